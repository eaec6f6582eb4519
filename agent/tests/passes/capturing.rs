//! What `dpu-agent check --capture` saves is read by the parsers, has no secret, and can be replayed.

use std::{env, fs, path::Path};

use agent::{
    Settings, capture,
    parse::{Kind, apply_answer},
};
use clap::Parser as _;
use serde_json::{Value, json};
use testbed::{NvArgs, Refusal, run_nv};

use crate::{
    answers::answer,
    checking_a_card::owned_card,
    process::output,
    sim::{Dpu, new_dpu},
};

/// The parsers that have read a file of a capture. Fails if one refuses what a command printed that succeeded.
fn read(directory: &Path) -> Vec<String> {
    let index = fs::read_to_string(directory.join("CAPTURES.tsv")).unwrap();
    let read = |line: &str| {
        let [file, parser, command, exit] = line.split('\t').collect::<Vec<_>>()[..] else { panic!("{line}") };
        let text = fs::read_to_string(directory.join(file)).unwrap();
        // `supervisorctl` exits with 3 if any program is stopped.
        let kind = Kind::named(parser).filter(|_| exit == "0" || (parser, exit) == ("supervisorctl", "3"))?;
        kind.read(&text).unwrap_or_else(|fault| panic!("{}, `{command}`: {fault}", directory.join(file).display()));
        Some(parser.to_owned())
    };
    index.lines().skip(1).filter_map(read).collect()
}

/// With `DPU_CAPTURE`, the capture in that directory is read as well.
#[tokio::test(flavor = "current_thread")]
async fn a_capture_is_read_by_the_parsers_and_has_no_secret() {
    let (controller, mut dpu) = new_dpu();
    dpu.configure(&json!({ "health": { "crictl": ["env", "DPU_DIR={dpu}", "{bin}/crictl"] } }));
    let mut config = answer(1);
    config.bgp_leaf_session_password = Some("canary-Zq7-bgp".into());
    controller.wants(config);
    assert!(dpu.agent().pass().await.healthy);
    let secrets = "{system: {aaa: {user: {a: {hashed-password: canary-hash}}}, hostname: canary-Zq7-bgp}}";
    dpu.write("other.yaml", &format!("- set: {secrets}"));
    dpu.nv("nv config patch {dpu}/other.yaml");
    let (running, written) = (dpu.running(), dpu.written());

    let directory = dpu.dir.join("capture");
    capture(Settings::parse(&dpu.settings_text()).unwrap(), &directory).await.unwrap();

    let read_by = read(&directory);
    for parser in "nv-system nv-interface nv-bgp nv-revision nv-diff nv-config bgp-json bgp-text crictl-ps".split(' ') {
        assert!(read_by.iter().any(|it| it == parser), "{parser} is not among {read_by:?}");
    }
    let files = fs::read_dir(&directory).unwrap().map(|file| fs::read_to_string(file.unwrap().path()).unwrap());
    let all: String = files.collect();
    assert!(all.contains("hashed-password: \"*\"") && !all.contains("canary"), "{all}");
    assert_eq!((dpu.running(), dpu.written()), (running, written), "it has changed something");
    if let Some(directory) = env::var_os("DPU_CAPTURE") {
        assert!(!read(directory.as_ref()).is_empty());
    }
}

/// Gives the stand-in each file of a capture with the same commands of `nv`. Returns how many answers were compared,
/// and those that the agent would read in another way than the card's.
fn replay(directory: &Path, stand_in: &Dpu) -> (usize, Vec<String>) {
    let exchanges: Vec<Value> = serde_json::from_slice(&fs::read(directory.join("EXCHANGES.json")).unwrap()).unwrap();
    let meaning = |is_success, text: &str| (is_success, std::mem::discriminant(&apply_answer(text)));
    let mut compared = 0;
    let mut differences = Vec::new();
    for exchange in &exchanges {
        stand_in.write("sample.yaml", exchange["file"].as_str().unwrap());
        for call in exchange["calls"].as_array().unwrap() {
            let command = call["command"].as_str().unwrap();
            // The card's paths and numbers of revisions mean nothing to the stand-in.
            let line = match command.split(' ').collect::<Vec<_>>()[..] {
                ["nv", "config", "replace", _] => stand_in.placed("nv config replace {dpu}/sample.yaml"),
                ["nv", "config", "apply", _, end @ "--confirm-no"] => format!("nv config apply {end}"),
                ["nv", "config", "apply" | "detach", ..] | ["nv", "config", "diff"] => command.to_owned(),
                _ => continue,
            };
            let ours = run_nv(&stand_in.dir, NvArgs::parse_from(line.split(' '))).unwrap();
            let theirs = format!("{}{}", call["stdout"].as_str().unwrap(), call["stderr"].as_str().unwrap());
            compared += 1;
            if meaning(call["exit"] == 0, &theirs) != meaning(ours.code == 0, &(ours.stdout.clone() + &ours.stderr)) {
                let subject = exchange["subject"].as_str().unwrap();
                differences.push(format!("{subject}, `{command}`: the card says {theirs:?}, the stand-in {ours:?}"));
            }
        }
    }
    (compared, differences)
}

/// With `DPU_CAPTURE`, this fails for each answer of that card that the stand-in lacks.
#[tokio::test(flavor = "current_thread")]
async fn a_capture_of_the_samples_shows_where_the_stand_in_differs() {
    let mut card = owned_card();
    card.refuses(&[Refusal::PrefixLimits]);
    let directory = card.dir.join("capture");
    let (code, stdout, _) =
        output(&card, &["check", "--apply", "--yes", "--capture", directory.to_str().unwrap()]).await;
    assert_eq!(code, 0, "{stdout}");
    let files = fs::read_dir(&directory).unwrap().map(|file| fs::read_to_string(file.unwrap().path()).unwrap());
    let all: String = files.collect();
    assert!(!all.contains("canary") && all.contains("vtysh -c show running-config") && all.contains(&stdout));

    let (compared, differences) = replay(&directory, &owned_card());
    assert!(compared > 40, "{compared}");
    assert!(differences[0].starts_with("limit of a host's routes, `nv config apply -y`"), "{differences:#?}");
    let mut corrected = owned_card();
    corrected.refuses(&[Refusal::PrefixLimits]);
    assert_eq!(replay(&directory, &corrected).1, [""; 0]);

    if let Some(directory) = env::var_os("DPU_CAPTURE") {
        let (_, differences) = replay(directory.as_ref(), &owned_card());
        assert!(differences.is_empty(), "{differences:#?}");
    }
}

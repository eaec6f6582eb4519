//! What `dpu-agent check --capture` saves is read by the parsers, and has no secret.

use std::{env, fs, path::Path};

use agent::{Settings, capture, parse::Kind};
use serde_json::json;

use crate::{answers::answer, sim::new_dpu};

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

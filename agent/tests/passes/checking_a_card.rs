//! `dpu-agent check` on a card that has no site, and the copy that the first `run` keeps.

use std::{fs, process::Stdio};

use agent::StateDirLock;
use rustix::process::Signal;
use serde_json::{Value, json};
use testbed::{Effect, Fault, Refusal, Revisions, Scenario, Step, Tree, Trials};

use crate::{
    process::{output, program, signal, until},
    sim::{Dpu, new_dpu},
};

const OWN: &str = "- set: {system: {hostname: own}, vrf: {default: {router: {bgp: {peer-group: {up: \
    {remote-as: external, password: canary-Zq7-own}}}}}}}\n";
const STARTUP: &str = "etc/nvue.d/startup.yaml";
const FRR: &str = "etc/frr/frr.conf";
const APPLY: [&str; 5] = ["check", "--apply", "--yes", "--output", "json"];

/// Returns a card with a configuration of its owner, whose settings name only the controller of the examples.
pub(crate) fn owned_card() -> Dpu {
    let mut card = Dpu::new("https://controller.example.net:1079");
    give_to_owner(&mut card);
    card
}

fn give_to_owner(card: &mut Dpu) {
    let hbn = json!({ "root_dir": "{dpu}", "nvue_file": "/nvue.yaml", "policy_dir": "/etc/cumulus/acl/policy.d" });
    card.configure(&json!({ "hbn": hbn }));
    card.write(STARTUP, OWN);
    card.nv("nv config replace {dpu}/etc/nvue.d/startup.yaml");
    card.nv("nv config apply -y");
}

/// Returns the exit status and the report on the card.
async fn check(card: &Dpu, arguments: &[&str]) -> (i32, Value) {
    let (code, stdout, stderr) = output(card, arguments).await;
    let found: Value = serde_json::from_str(&stdout).unwrap_or_else(|_| panic!("{stdout}{stderr}"));
    (code, found["card"].clone())
}

/// Returns the subjects of a section's rows that have this outcome.
fn with<'a>(outcome: &str, section: &'a Value) -> Vec<&'a str> {
    let rows = section.as_array().unwrap().iter().filter(|row| row["outcome"] == outcome);
    rows.map(|row| row["subject"].as_str().unwrap()).collect()
}

fn generated_files(card: &Dpu) -> [Option<String>; 3] {
    [FRR, "etc/frr/daemons", "etc/network/interfaces"].map(|name| card.read(name))
}

fn assert_is_as_before(card: &Dpu) {
    assert_eq!(card.running(), Tree::parse(OWN).unwrap());
    let revisions = Revisions::open(&card.dir).unwrap();
    assert!(!revisions.has_pending() && !revisions.has_trial());
    assert_eq!(card.read(STARTUP).as_deref(), Some(OWN));
    assert_eq!(generated_files(card), generated_files(&owned_card()));
    assert_eq!(card.dir.installed_policy().unwrap_or_default(), "");
    for left in ["state/before-check", "dpu-agent-check.yaml", "dpu-agent-check.yaml.error", "nvue.yaml"] {
        assert!(!card.dir.join(left).exists(), "{left}");
    }
}

fn has_applied(card: &Dpu) -> bool {
    card.commands().iter().any(|command| command.starts_with("nv config apply") || command == "cl-acltool -i")
}

#[tokio::test(flavor = "current_thread")]
async fn each_refusal_is_named_and_nothing_is_applied() {
    for (refusal, outcome, named) in [
        (Refusal::LinkDown, "fallback", "`link state down`"),
        (Refusal::OutboundRanges, "fallback", "a range of ports"),
        (Refusal::NeighborDiscovery, "fallback", "`ip neighbor-discovery`"),
        (Refusal::PrefixLimits, "fallback", "`prefix-limits`"),
        (Refusal::Related, "fallback", "`conntrack related`"),
        (Refusal::TrackingWithoutPort, "refused", "`conntrack` without a port, and for ICMP"),
        (Refusal::Icmpv6Type, "refused", "`icmpv6-type`, `conntrack` for IPv6"),
    ] {
        let mut card = owned_card();
        card.answers.refuses_at_replace = true;
        card.refuses(&[refusal]);
        let (code, report) = check(&card, &["check", "--output", "json"]).await;
        let rows = &report["assumptions"];
        assert_eq!(with(outcome, rows), [named], "{report:#}");
        assert_eq!(with("fallback", rows).len() + with("refused", rows).len(), 1, "{report:#}");
        let expected = if outcome == "refused" { (1, "would_not_work") } else { (0, "no_obstacle") };
        assert_eq!((code, report["verdict"].as_str().unwrap()), expected, "{report:#}");
        assert!(report["nv_call_millis"].is_u64() && !has_applied(&card) && !card.dir.join("state").exists());
        assert_is_as_before(&card);
    }
}

#[tokio::test(flavor = "current_thread")]
async fn a_card_that_refuses_every_file_would_not_work() {
    for (step, refused) in [(Step::Replace, "admin network: NVUE refused"), (Step::DhcpCheck, "DHCP server's files")] {
        let card = owned_card();
        let fault = Fault { complains: Some("Error: no".into()), ..Fault::on(step) };
        card.fails(Scenario { faults: vec![fault], ..Scenario::default() });
        let (code, stdout, _) = output(&card, &["check"]).await;
        assert!(stdout.contains(&format!("\nrefused      {refused}")), "{stdout}");
        assert!(code == 1 && stdout.contains("Verdict: would not work"), "{stdout}");
        assert_is_as_before(&card);
    }
}

#[tokio::test(flavor = "current_thread")]
async fn a_pending_change_and_a_running_agent_are_left_alone() {
    let card = owned_card();
    card.write("other.yaml", "- set: {system: {hostname: next}}");
    card.nv("nv config patch {dpu}/other.yaml");
    let pending = card.try_nv("nv config diff");
    for (lock, why) in [(false, "a change is pending"), (true, "another dpu-agent runs")] {
        let _lock = lock.then(|| StateDirLock::take(&card.dir.join("state")).unwrap());
        let (code, report) = check(&card, &["check", "--output", "json"]).await;
        assert_eq!((code, &report["verdict"]), (1, &json!("not_known")));
        assert_eq!(with("not_checked", &report["samples"]).len(), 11, "{report:#}");
        let (code, _, stderr) = output(&card, &APPLY).await;
        assert!(code == 2 && stderr.contains(why), "{stderr}");
    }
    assert_eq!(card.try_nv("nv config diff"), pending);
    assert!(!card.commands().iter().any(|command| command.contains("replace") || command.contains("detach")));
}

#[tokio::test(flavor = "current_thread")]
async fn applying_shows_late_refusals_tells_no_switch_and_puts_the_card_back() {
    let mut card = owned_card();
    card.answers.trials = Trials::Refused;
    card.refuses(&[Refusal::Related, Refusal::LinkDown, Refusal::Wildcards]);
    let (code, _, stderr) = output(&card, &["check", "--apply"]).await;
    assert!(code == 2 && stderr.contains("--yes") && card.commands().is_empty(), "{stderr}");

    let (code, report) = check(&card, &APPLY).await;
    assert_eq!((code, &report["verdict"]), (0, &json!("would_work")), "{report:#}");
    let fallbacks =
        ["`link state down`", "`conntrack related`", "`-i vlan+` in the policy file", "`nv config apply --confirm`"];
    assert_eq!(with("fallback", &report["assumptions"]), fallbacks);
    assert_is_as_before(&card);
    let revisions = fs::read_dir(card.dir.join("nv")).unwrap().map(|file| file.unwrap().path());
    let texts = revisions.filter(|path| path.extension().is_some_and(|it| it == "yaml")).map(fs::read_to_string);
    let samples: Vec<String> = texts.map(Result::unwrap).filter(|text| text.contains("192.0.2.1")).collect();
    assert!(samples.len() >= 11 && samples.iter().all(|text| !text.contains("peer-group: underlay")));
}

#[tokio::test(flavor = "current_thread")]
async fn nothing_is_applied_if_hidden_secrets_could_not_be_put_back() {
    let card = owned_card();
    let shown = OWN.replace("- set: {", "- set:\n    x:\n      password: '*'\n- set: {");
    let hides = Fault { says: Some(shown), exit: 0, ..Fault::on(Step::Show) };
    card.fails(Scenario { faults: vec![hides], ..Scenario::default() });
    card.write(STARTUP, "- set: {system: {hostname: outdated}}");
    let (code, _, stderr) = output(&card, &APPLY).await;
    assert!(code == 2 && stderr.contains("`startup.yaml` is outdated") && !has_applied(&card), "{stderr}");

    card.write(STARTUP, OWN);
    assert_eq!(check(&card, &APPLY).await.0, 0);
    assert_is_as_before(&card);
}

/// Sends a signal to a check while NVUE runs a sample, and waits for the check's end.
async fn interrupt(card: &Dpu, with: Signal) {
    disturb(card, |check| signal(check, with)).await;
}

/// Does something while NVUE runs a sample, and waits for the check to fail.
async fn disturb(card: &Dpu, meanwhile: impl FnOnce(&tokio::process::Child)) {
    // The check waits in `vtysh` until that is done, and only once a sample runs.
    let gate = "case \"$2\" in *running-config) touch {dpu}/waits; until [ -e {dpu}/goes ]; do sleep 0.02; done; \
        rm {dpu}/waits;; esac";
    let mut settings = card.config.clone();
    settings["hbn"]["vtysh"] = json!(["sh", "-c", card.placed(gate), "sh"]);
    let mut command = program(card, &APPLY);
    card.write("config.toml", &toml::to_string(&settings).unwrap());
    let mut child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    until("a sample to run", || card.dir.join("waits").exists()).await;
    assert_ne!(card.running(), Tree::parse(OWN).unwrap());
    meanwhile(&child);
    card.write("goes", "");
    assert!(!child.wait().await.unwrap().success());
    until("the command to end", || !card.dir.join("waits").exists()).await;
}

#[tokio::test(flavor = "current_thread")]
async fn the_card_is_put_back_after_an_interruption() {
    let card = owned_card();
    interrupt(&card, Signal::HUP).await;
    assert_is_as_before(&card);

    let card = owned_card();
    interrupt(&card, Signal::KILL).await;
    let (code, stdout, _) = output(&card, &["check"]).await;
    assert!(code == 1 && stdout.contains("an earlier check has not put back"), "{stdout}");
    // NVUE claims to apply the card's configuration, and does not.
    let says = Some("applied [rev_id: 4]\n".to_owned());
    let lies = Fault { says, exit: 0, does: Effect::Nothing, ..Fault::on(Step::Apply) };
    card.fails(Scenario { faults: vec![lies], ..Scenario::default() });
    let (code, _, stderr) = output(&card, &APPLY).await;
    assert!(code == 2 && stderr.contains("is NOT back"), "{stderr}");
    card.fails(Scenario::default());
    assert_eq!(check(&card, &APPLY).await.0, 0);
    assert_is_as_before(&card);
}

#[tokio::test(flavor = "current_thread")]
async fn the_first_run_keeps_what_it_replaces_and_the_owner_can_go_back() {
    for by_rest in [false, true] {
        let (controller, mut card) = new_dpu();
        give_to_owner(&mut card);
        if by_rest {
            card.reach_by_rest().await;
        }
        card.write("kea-dhcp4.conf", "the owner's");
        card.write(FRR, "router bgp 65001\n");
        for number in [1, 2] {
            controller.wants(crate::answers::answer(number));
            card.agent().keeping_former().pass().await;
            assert!(card.runs(number), "{:?}", card.status());
        }
        assert_eq!(card.read("state/former/startup.yaml").as_deref(), Some(OWN));
        assert_eq!(card.read("state/former/dhcp.conf").as_deref(), Some("the owner's"));
        assert_eq!(card.read("state/former/frr.conf").as_deref(), Some("router bgp 65001\n"));
        card.nv("nv config replace {dpu}/state/former/applied.yaml");
        card.nv("nv config apply -y");
        assert_eq!(card.running(), Tree::parse(OWN).unwrap());
    }
}

#[tokio::test(flavor = "current_thread")]
async fn an_agent_that_follows_a_killed_check_keeps_the_owners_configuration_and_not_a_sample() {
    let (_controller, mut card) = new_dpu();
    give_to_owner(&mut card);
    interrupt(&card, Signal::KILL).await;
    card.agent().keeping_former().pass().await;
    assert!(card.runs(1) && !card.dir.join("state/before-check").exists());
    assert_eq!(Tree::parse(&card.read("state/former/applied.yaml").unwrap()).unwrap(), Tree::parse(OWN).unwrap());
}

#[tokio::test(flavor = "current_thread")]
async fn a_card_that_is_configured_outside_nvue_gets_no_apply() {
    for name in [FRR, "etc/network/interfaces"] {
        for keeps_header in [false, true] {
            let card = owned_card();
            let header = if keeps_header { card.read(name).unwrap() } else { String::new() };
            card.write(name, &format!("{header}the owner's line\n"));
            let before = generated_files(&card);
            let (code, _, stderr) = output(&card, &APPLY).await;
            assert!(code == 2 && stderr.contains(name) && !has_applied(&card), "{stderr}");
            assert_eq!(generated_files(&card), before);
        }
    }
}

#[tokio::test(flavor = "current_thread")]
async fn the_copy_of_a_killed_check_is_never_put_over_a_newer_configuration() {
    const NEWER: &str = "- set: {system: {hostname: newer}}";
    for (verb, by_agent) in [("replace", false), ("patch", false), ("replace", true)] {
        let (_controller, mut card) = new_dpu();
        give_to_owner(&mut card);
        interrupt(&card, Signal::KILL).await;
        card.write("newer.yaml", NEWER);
        card.nv(&format!("nv config {verb} {{dpu}}/newer.yaml"));
        card.nv("nv config apply -y");
        let newer = card.running();
        if by_agent {
            card.agent().keeping_former().pass().await;
            assert_eq!(Tree::parse(&card.read("state/former/applied.yaml").unwrap()).unwrap(), newer);
        } else {
            let (code, _, stderr) = output(&card, &APPLY).await;
            assert!(code == 2 && stderr.contains("somebody has configured the card since"), "{stderr}");
            assert_eq!(card.running(), newer);
        }
        assert!(card.read("state/before-check.outdated/applied.yaml").unwrap().contains("own"));
    }
}

#[tokio::test(flavor = "current_thread")]
async fn the_agent_replaces_nothing_of_which_it_cannot_keep_a_copy_but_to_cut_the_host_off() {
    let (controller, mut card) = new_dpu();
    give_to_owner(&mut card);
    card.write("state/former", "a file is in the way");
    let mut agent = card.agent().keeping_former();
    agent.pass().await;
    assert!(controller.last_report().network_config_error().contains("cannot be kept") && !card.runs(1));
    controller.forgets();
    agent.pass().await;
    assert_ne!(card.running(), Tree::parse(OWN).unwrap());
}

#[tokio::test(flavor = "current_thread")]
async fn an_alert_that_would_hold_the_host_is_an_obstacle() {
    for (state, ifreload, obstacles) in [
        ("RUNNING", "true", &[][..]),
        ("FATAL", "true", &["probe ServiceRunning nl2doca"]),
        ("RUNNING", "false", &["probe Ifreload"]),
    ] {
        let mut card = owned_card();
        card.configure(&json!({
            "hbn": { "supervisorctl": ["env", "DPU_DIR={dpu}", "{bin}/supervisorctl"] },
            "health": { "services": ["frr", "nl2doca"], "ifreload": [ifreload] },
        }));
        card.fails(serde_json::from_value(json!({ "services": { "nl2doca": state } })).unwrap());
        let (code, report) = check(&card, &["check", "--output", "json"]).await;
        let rows = report["parts"].as_array().unwrap().iter().filter(|row| row["is_obstacle"] == true);
        assert_eq!(Vec::from_iter(rows.map(|row| row["subject"].as_str().unwrap())), obstacles);
        assert_eq!(code == 0, obstacles.is_empty());
    }
}

#[tokio::test(flavor = "current_thread")]
async fn what_somebody_configures_during_a_check_stays() {
    const NEWER: &str = "- set: {system: {hostname: newer}}";
    let card = owned_card();
    card.write("newer.yaml", NEWER);
    disturb(&card, |_| {
        ["nv config replace {dpu}/newer.yaml", "nv config apply -y"].into_iter().for_each(|it| card.nv(it))
    })
    .await;
    assert_eq!(card.running(), Tree::parse(NEWER).unwrap());

    let card = owned_card();
    disturb(&card, |_| card.write(FRR, "router bgp 65001\n")).await;
    assert_eq!(card.read(FRR).as_deref(), Some("router bgp 65001\n"));
    assert!(card.read("state/before-check.outdated/applied.yaml").is_some());
}

//! What a pack newly allows refuses it at every entrance, and what a site has run before is only a warning.

use std::{fs, path::Path};

use controller::Config;

use super::replay::sitectl;
use crate::support::{Daemon, config, refused, shipped_pack, start};

/// A lifecycle that is just large enough to have a tenant.
const PACK: &str = r#"initial("Ready");
action("network.use_tenant");
action("redfish.power_off");
action("redfish.force_restart");
state("Ready").no_sla()
    .go("Assigned/WaitingForRebootToReady").when(|h| h.instance.present && !h.host.cleaning_due)
        .does("network.use_tenant")
    .wait("Idle");
state("Assigned/WaitingForRebootToReady").no_sla().go("Assigned/Ready").does("redfish.force_restart");
state("Assigned/Ready").terminal().no_sla().wait("Rented");
never("A free host is restarted").does("redfish.force_restart").unless(|h| h.instance.present);
"#;

/// Returns a rule that powers tenants off if their host has the label `name`.
fn power_off(name: &str, exemption: &str) -> String {
    let arm = format!(r#".wait("Off").when(|h| "{name}=yes" in h.host.labels).does("redfish.power_off")"#);
    format!("any_state(\"{name}\").within(\"Assigned/Ready\"){arm}{exemption};\n")
}

/// Returns a rule that restarts free hosts.
fn restart(name: &str, condition: &str) -> String {
    let arm = format!(r#".wait("Restart").when(|h| {condition}).does("redfish.force_restart")"#);
    format!("any_state(\"{name}\").within(\"Ready\"){arm};\n")
}

fn write_pack(dir: &Path, name: &str, own: &str) {
    fs::create_dir_all(dir.join(name)).unwrap();
    fs::write(dir.join(name).join("a.rhai"), PACK).unwrap();
    fs::write(dir.join(name).join("own.rhai"), own).unwrap();
}

async fn start_with(dir: &Path, pack: &str, settings: &str) -> Daemon {
    start(dir, Config { rules: Some(dir.join(pack)), ..config(dir, settings) }).await
}

/// Runs commands in order. Each has to end with its code, and to say its words.
async fn expect(dir: &Path, daemon: &Daemon, commands: &[(&str, i32, &str)]) {
    for (line, code, words) in commands {
        let said = sitectl(dir, daemon, line, *code).await;
        assert!(said.contains(words), "{line}: {words}\n{said}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_new_harm_refuses_a_pack() {
    let dir = testbed::test_dir();
    let dir = dir.path();
    let old = power_off("old", "");
    write_pack(dir, "running", &old);
    write_pack(dir, "moved", &format!("// A comment moves the rule.\n{old}"));
    write_pack(dir, "wider", &old.replace("h.host.labels", "h.host.labels || h.hardware.gpus > 4"));
    write_pack(dir, "worse", &[old.clone(), power_off("new", "")].concat());
    write_pack(dir, "listed", &power_off("listed", ""));
    write_pack(dir, "declared", &power_off("new", r#".may_interrupt("a leak")"#));
    let daemon = start_with(dir, "running", "[interlocks]\nexempt_rules = ['listed']").await;
    let commands = [
        ("rules check running", 1, "own.rhai:1:"),
        ("rules test running -o json", 1, r#""check": "violated""#),
        ("rules test running -o junit", 1, "may_interrupt"),
        ("rules check moved --baseline running", 0, "NOT ALL IS PROVED"),
        ("rules check moved --baseline running --strict", 1, "own.rhai:2:"),
        ("rules check worse --baseline running", 1, "own.rhai:2:"),
        ("rules check declared --strict", 0, "no fault\n"),
        ("rules check declared", 0, "are proved\n  except for own.rhai:1:"),
        ("rules check declared -o json", 0, r#""reason": "a leak""#),
        ("rules apply wider --dry-run", 1, "refused: the pack violates 1 "),
        ("rules apply worse --yes --force", 1, "own.rhai:2:"),
        ("rules apply worse --yes --force --canary --selector name --for 1h", 1, "own.rhai:2:"),
        ("rules apply moved", 0, "an interlock would hold it"),
        ("rules apply listed", 0, "active: "),
        ("rules apply declared", 0, "active: "),
        ("rules apply running", 0, "an interlock would hold it"),
    ];
    expect(dir, &daemon, &commands).await;
    daemon.stop().await;

    let checked = controller::check_config(&Config { rules: Some(dir.join("worse")), ..config(dir, "") }).await;
    let checked = format!("{checked:?}");
    assert!(checked.contains("an interlock would hold it") && checked.contains("keeps the active rules"), "{checked}");
    let daemon = start_with(dir, "worse", "").await;
    expect(dir, &daemon, &[("rules history", 0, "were refused: the pack violates 1 ")]).await;
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_own_invariant_is_compared_with_the_baseline_too() {
    let dir = testbed::test_dir();
    let dir = dir.path();
    let old = restart("old", "h.hardware.gpus == 3");
    write_pack(dir, "proved", &restart("rented", "h.instance.present && h.hardware.gpus == 3"));
    write_pack(dir, "undecided", &restart("odd", "h.hardware.gpus * h.hardware.gpus == 2"));
    write_pack(dir, "violated", &old);
    write_pack(dir, "moved", &format!("// A comment moves the rule.\n{old}"));
    write_pack(dir, "worse", &[old, restart("new", "h.hardware.gpus == 5")].concat());
    let daemon = start_with(dir, "proved", "").await;
    let commands = [
        ("rules check moved --baseline violated", 0, "which is violated"),
        ("rules check worse --baseline violated", 1, "own.rhai:2:"),
        ("rules apply violated", 1, "refused: the pack violates 1 "),
        ("rules check undecided --baseline proved", 0, "NO LONGER PROVED"),
        ("rules check undecided --strict", 1, "undecided"),
        ("rules apply undecided --strict --yes", 1, "--strict refuses"),
        ("rules apply undecided", 0, "NO LONGER PROVED"),
    ];
    expect(dir, &daemon, &commands).await;
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_site_does_not_start_with_a_harmful_edit_of_the_shipped_pack() {
    let dir = testbed::test_dir();
    let dir = dir.path();
    for file in controller::read_pack_dir(&shipped_pack()).unwrap() {
        if file.path.ends_with(".rhai") {
            fs::write(dir.join(file.path), file.text).unwrap();
        }
    }
    fs::write(dir.join("own.rhai"), power_off("new", "")).unwrap();
    let said = refused(Config { rules: Some(dir.to_owned()), ..config(dir, "") }).await;
    assert!(said.contains("violated") && said.contains("own.rhai:1:"), "{said}");
}

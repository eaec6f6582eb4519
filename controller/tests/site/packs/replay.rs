//! What a running site gives the author of rules: a replay of its decisions, a trial that tells words from effects, and
//! a case from a live host.

use std::{fs, path::Path, process::Command};

use controller::{Config, ReplayLimits};
use serde_json::{Value, json};

use crate::support::{Daemon, Database, config_of, eventually, start};

on_each_database! {
    the_past_is_decided_again_with_other_rules,
}

/// Labels move the hosts.
const PACK: &str = r#"initial("Ready");
state("Ready").no_sla()
    .go("Parked").when(|h| "park=yes" in h.host.labels)
    .wait("Frozen").when(|h| "frozen=yes" in h.host.labels)
    .wait("Idle");
state("Parked").no_sla().go("Ready").unless(|h| "park=yes" in h.host.labels).wait("Parked");
"#;

fn write_pack(dir: &Path, name: &str, old: &str, new: &str) {
    fs::create_dir(dir.join(name)).unwrap();
    fs::write(dir.join(name).join("a.rhai"), PACK.replace(old, new)).unwrap();
}

pub(super) async fn sitectl(dir: &Path, daemon: &Daemon, line: &str, code: i32) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_sitectl"));
    command.current_dir(dir).env("SITECTL_CONTROLLER", daemon.url()).args(line.split(' '));
    let output = tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.code(), Some(code), "{line}: {text}");
    text
}

/// Waits until a host's wait is stored.
async fn waits(daemon: &Daemon, host: &str, reason: &str) {
    eventually(reason, async || {
        let request = proto::site::HostRef { host: host.into() };
        daemon.operators().await.get_host(request).await.unwrap().into_inner().summary.unwrap().reason == reason
    })
    .await;
}

async fn the_past_is_decided_again_with_other_rules(database: &Database) {
    let dir = testbed::test_dir();
    let dir = dir.path();
    write_pack(dir, "same", "", "");
    let config = Config { database: database.url.clone(), rules: Some(dir.join("same")), ..config_of(dir, 2, "") };
    let daemon = start(dir, config.clone()).await;
    waits(&daemon, "host-1", "Idle").await;
    waits(&daemon, "host-2", "Idle").await;
    for (label, reason) in [("frozen=yes", "Frozen"), ("park=yes", "Parked"), ("--remove park", "Frozen")] {
        sitectl(dir, &daemon, &format!("host label host-2 {label}"), 0).await;
        waits(&daemon, "host-2", reason).await;
    }
    daemon.stop().await;
    let daemon = start(dir, Config { new_site: false, ..config }).await;
    let acts = sitectl(dir, &daemon, "events", 0).await;
    let replay = async |line: &str| -> Value {
        serde_json::from_str(&sitectl(dir, &daemon, &format!("rules replay -o json --against {line}"), 0).await)
            .unwrap()
    };
    let figures = |answer: &Value| {
        ["decisions", "hosts", "different_decisions", "different_hosts", "undecidable_decisions", "lost_decisions"]
            .map(|figure| answer[figure].as_u64().unwrap())
    };
    // Two idle hosts; then one is frozen, goes, waits, comes back, and is frozen.
    assert_eq!(figures(&replay("same").await), [7, 2, 0, 0, 0, 0]);

    write_pack(dir, "thawed", r#".wait("Frozen")"#, r#".go("Parked")"#);
    let thawed = replay("thawed").await;
    assert_eq!(figures(&thawed), [7, 2, 2, 1, 0, 0]);
    let change = json!({ "host": "host-2", "state": "Ready", "before": "wait: Frozen", "after": "go Parked", "why": "a.rhai:4: go Parked", "aspect": "decision", "has_tenant": false });
    assert_eq!(thawed["differences"], json!([{ "at": thawed["differences"][0]["at"], "change": change, "later": 1 }]));
    let one = replay("thawed --host host-2").await;
    assert_eq!((figures(&one), one["differences"].as_array().unwrap().len()), ([6, 1, 2, 1, 0, 0], 2));
    sitectl(dir, &daemon, "rules replay --against thawed --host host-9", 3).await;

    write_pack(dir, "worded", "Idle", "Free");
    let worded = replay("worded").await;
    assert_eq!(figures(&worded), [7, 2, 0, 0, 0, 0]);
    assert_eq!(worded["reworded"], json!([{ "before": "Idle", "after": "Free", "hosts": 2 }]));

    write_pack(dir, "curious", r#".wait("Idle")"#, r#".wait("Off").when(|h| h.bmc.power == "off").wait("Idle")"#);
    let text = sitectl(dir, &daemon, "rules replay --against curious", 0).await;
    let expected = "0 of 2 hosts would have been decided differently, in 0 of 7 recorded decisions\n\
        unknown for 2 of them: the pack reads facts that no BMC was asked for then: `bmc.power` for 2\n\
        the record begins at ";
    assert!(text.starts_with(expected), "{text}");
    assert_eq!(sitectl(dir, &daemon, "events", 0).await, acts);
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rewording_needs_no_consent_and_a_host_becomes_a_case() {
    let dir = testbed::test_dir();
    let dir = dir.path();
    write_pack(dir, "first", "", "");
    write_pack(dir, "worded", "Idle", "Free");
    let replay = ReplayLimits { days: 0, ..ReplayLimits::default() };
    let daemon = start(dir, Config { rules: Some(dir.join("first")), replay, ..config_of(dir, 2, "") }).await;
    let run = async |line: &str, code| sitectl(dir, &daemon, line, code).await;
    assert!(run("rules replay --against first", 1).await.contains("this controller records no decisions"));
    let (reworded, same) = ("reworded: \"Free\" instead of \"Idle\"", "equivalent: every host is treated as before");
    assert_eq!(
        run("rules diff worded", 0).await,
        format!("For any host:\n  {same}\n\n~ state Ready\n    {reworded}\n")
    );
    let text = run("rules apply worded", 0).await;
    let expected =
        "ONLY REWORDED  TO    HOSTS\nIdle           Free  2\n\n0 of 2 hosts are decided differently\nactive: ";
    assert!(text.starts_with(expected), "{text}");

    run("host label host-1 frozen=yes", 0).await;
    let text = run("rules test worded --record host-1", 0).await;
    assert!(text.starts_with("worded/tests/recorded-host-1-1.yaml has the case `host-1 in Ready`"), "{text}");
    assert!(run("rules test worded --record host-1", 0).await.contains("recorded-host-1-2.yaml"));
    assert_eq!(run("rules test worded --filter host-1-1", 0).await, "1 tests, 0 failed\n");
    fs::write(dir.join("worded/a.rhai"), PACK.replace("frozen=yes", "frozen=no")).unwrap();
    assert!(run("rules test worded", 1).await.contains("expected wait \"Frozen\", but the decision is wait: Idle"));
    run("rules test worded --record host-9", 3).await;
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_commands_say_what_changes_and_count_tenants_apart() {
    let dir = testbed::test_dir();
    let dir = dir.path();
    let rented = r#".go("Rented").when(|h| h.instance.present).wait("Idle");
        state("Rented").no_sla().go("Ready").unless(|h| h.instance.present).wait("Rented");
        tenant_sees("Ready", |h| h.instance.present); boots("disk", |h| h.instance.present)"#;
    write_pack(dir, "first", r#".wait("Idle")"#, rented);
    let careless = rented.replace("disk", "discovery").replace(r#"sees("Ready""#, r#"sees("Failed""#);
    write_pack(dir, "careless", r#".wait("Idle")"#, &careless);
    let daemon = start(dir, Config { rules: Some(dir.join("first")), ..config_of(dir, 6, "") }).await;
    let run = async |line: &str, code| {
        let text = sitectl(dir, &daemon, line, code).await;
        text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ") + "\n").collect::<String>()
    };
    run("vpc create blue --tenant acme --prefix 10.20.0.0/24", 0).await;
    run("instance create --host host-1 --vpc blue --name web", 0).await;
    waits(&daemon, "host-1", "Rented").await;
    let expected = "HOST TENANT STATE WHAT BEFORE AFTER BECAUSE OF\n\
        host-1 yes Rented boots disk discovery a.rhai:7: boots\n\
        host-1 yes Rented tenant_sees Ready Failed a.rhai:7: tenant_sees\n\n\
        1 of 6 hosts would be decided differently\n\
        1 of 1 tenants' hosts would be decided differently\n\
        needs --force: 1 of 1 tenants' hosts would be decided differently, more than 20 %: insist with force\n";
    let text = run("rules apply careless --dry-run", 0).await;
    let (for_any, rest): (Vec<_>, Vec<_>) = text.split("\n\n").partition(|part| part.starts_with("For any host:"));
    assert_eq!(rest.join("\n\n"), expected);
    assert!(for_any[0].contains("can now boot discovery: Ready, Rented, Parked"), "{text}");
    let text = run("rules replay --against careless", 0).await;
    assert!(text.contains("\n1 of 1 tenants' hosts would have been decided differently\n"), "{text}");
    run("rules apply careless --canary --selector name --for 1h --yes --force", 0).await;
    let text = run("rules canary", 0).await;
    assert!(text.contains("1 of 1 tenants' hosts in trouble") && text.contains("host-1 acme Rented"), "{text}");
    daemon.stop().await;
}

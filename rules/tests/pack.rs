//! The shipped pack: it loads without a fault, its own tests pass, and they reach every arm.
#![allow(clippy::panic, reason = "helpers of one test program")]
#![allow(clippy::unwrap_used, reason = "helpers are called by tests alone")]

use std::path::PathBuf;

fn pack() -> PathBuf {
    testbed::workspace().join("rules/managed_host")
}

fn rules() -> rules::RuleSet {
    rules::load_pack(&pack()).map_err(|faults| faults.to_string()).unwrap()
}

#[test]
fn its_own_tests_pass_and_reach_every_arm() {
    let tests = rules::read_tests(&pack()).unwrap();
    let result = rules().run_tests(tests.iter().map(|(name, text)| (name.as_str(), text.as_str())));
    let failures: Vec<String> = result
        .cases
        .iter()
        .filter_map(|case| Some(format!("{}: {}: {}", case.file, case.name, case.failure.as_ref()?)))
        .collect();
    assert!(result.cases.len() > 100, "only {} cases were read", result.cases.len());
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    let untested: Vec<String> =
        result.untested.iter().map(|arm| format!("{} {}: {}", arm.at, arm.state, arm.arm)).collect();
    assert!(untested.is_empty(), "no test reaches\n{}", untested.join("\n"));
}

#[test]
fn a_misspelt_classification_in_a_case_is_a_fault() {
    let case = "cases: [{ facts: { state.path: Ready }, expect: { wait: '' },
        health: { 'host:operator': { alerts: [{ id: Maintenance, classifications: [PreventAlocations] }] } } }]";
    assert_eq!(
        rules().run_tests([("t.yaml", case)]).cases[0].failure.as_deref(),
        Some("the rules declare no classification `PreventAlocations`, did you mean `PreventAllocations`?")
    );
}

#[test]
fn a_recorded_case_has_the_facts_of_its_host() {
    let (rules, tests) = (rules(), rules::read_tests(&pack()).unwrap());
    let hosts = rules::test_snapshots(tests.iter().map(|(name, text)| (name.as_str(), text.as_str()))).unwrap();
    for (name, mut host) in hosts.into_iter().step_by(17) {
        // Real times are no whole seconds, and what happens within one has an order.
        host.now += 700_000;
        host.host.rebooted_at = Some(host.state.since + 5);
        let text = rules.record_case("recorded", &host).unwrap_or_else(|fault| panic!("{name}: {fault}"));
        let (_, read) = rules::test_snapshots([("t.yaml", text.as_str())]).unwrap().remove(0);
        for fact in rules::fact_dictionary() {
            let dpus = host.dpus.iter().zip(&read.dpus).map(|(was, is)| (Some(was), Some(is)));
            for (was, is) in dpus.chain((fact.area != "dpu").then_some((None, None))) {
                assert_eq!(fact.value(&read, is), fact.value(&host, was), "{} of {name}:\n{text}", fact.id);
            }
        }
        assert_eq!(rules.decide(&read).trace, rules.decide(&host).trace, "{name}:\n{text}");
    }
}

#[test]
fn it_is_formatted_and_no_file_is_too_long_to_read() {
    let rules = rules();
    for (file, text) in rules.sources() {
        assert!(text.lines().count() <= 400, "{file} has {} lines", text.lines().count());
        let formatted = rules::format(text);
        let differs = text.lines().zip(formatted.lines()).position(|(was, is)| was != is);
        let differs = differs.map(|line| (line + 1, formatted.lines().nth(line).unwrap_or_default()));
        assert!(formatted == **text, "{file} is laid out otherwise, first in {differs:?}");
    }
}

/// What the arms of a state ask for, in order: top states of moves, gates, and `wait` or `fail`, each once.
fn asks(state: &str) -> Vec<String> {
    let graph = rules().graph();
    let state = graph.states.iter().find(|one| one.path == state).unwrap();
    let mut asked: Vec<String> = Vec::new();
    for arm in &state.arms {
        let top = arm.to.as_ref().map(|to| to.split('/').next().unwrap_or(to).to_owned());
        let one = top.or_else(|| arm.gate.clone()).unwrap_or_else(|| arm.verb.to_owned());
        if !asked.contains(&one) {
            asked.push(one);
        }
    }
    asked
}

#[test]
fn requests_to_a_ready_host_are_served_in_their_order() {
    let order = [
        "wait",
        "Maintenance",
        "WaitingForCleanup",
        "Decommissioning",
        "HostInit",
        "Measuring",
        "LockingSuperNics",
        "PreAssignedMeasuring",
        "Assigned",
        "BootConfiguring",
        "BomValidating",
        "HostReprovision",
        "Validation",
        "DPUReprovision",
        "RotatingBmc",
        "RotatingHostUefi",
        "RotatingDpuUefi",
        "RotatingNicLockdown",
    ];
    assert_eq!(asks("Ready"), order);
}

#[test]
fn network_gates_are_passed_in_their_order() {
    let (synced, of_instance) = ("managed_host_config_synced", "instance_config_synced");
    let (health, uplink) = ("no_blocking_health", "primary_p0_ready");
    // A network that was changed meanwhile is sent before any acknowledgement counts.
    let (changed, gates) = (["Assigned", "wait", "segments_ready"], asks("Assigned/WaitingForNetworkConfig"));
    assert_eq!(gates[..3], changed);
    assert_eq!(gates[3..], [synced, "other_nics_synced", of_instance, health, uplink, "fabrics_synced"]);
    assert_eq!(asks("Assigned/WaitingForRebootToReady"), ["Assigned", health, uplink, "fail"]);
    let update = |state| asks(&format!("Assigned/NetworkConfigUpdate/{state}"));
    assert_eq!(update("WaitingForConfigSynced"), ["Assigned", "wait", "fail", synced, of_instance, health]);
    assert_eq!(update("ReleaseOldResources"), ["Assigned", "wait", "fail", synced, of_instance, health]);
}

#[test]
fn switches_that_a_site_does_not_set_are_named() {
    let unset = |site: &rules::Site| rules().unset_switches(site);
    let names: Vec<&str> = unset(&rules::Site::default()).iter().map(|switch| switch.name).collect();
    let site = rules::Site { dpf: false.into(), infiniband: true.into(), ..rules::Site::default() };
    let left: Vec<&str> = unset(&site).iter().map(|switch| switch.name).collect();
    assert!(names.contains(&"dpf") && names.contains(&"infiniband") && names.contains(&"attestation"), "{names:?}");
    assert_eq!(left, names.iter().copied().filter(|name| !["dpf", "infiniband"].contains(name)).collect::<Vec<_>>());
    let monitors = unset(&site).into_iter().find(|switch| switch.name == "hardware_health").unwrap();
    assert!(monitors.at.starts_with("host_init.rhai:"), "{monitors}");
    let one = unset(&site).remove(0).to_string();
    assert!(one.contains(".rhai:") && one.contains("does not set `") && one.ends_with("` in [site]"), "{one}");
}

#[test]
fn passwords_fall_due_by_age_once_a_site_sets_one() {
    let mut options = rules::LoadOptions::default();
    options.limits.insert("bmc_password_days".into(), 90);
    let aging = rules::load_pack_with(&pack(), &options).unwrap();
    let day = 86_400_000_000;
    for (rules, rotation, days, is_due) in [
        (&rules(), rules::Rotation::Converged, Some(900), false),
        (&aging, rules::Rotation::Converged, Some(89), false),
        (&aging, rules::Rotation::Converged, Some(90), true),
        (&aging, rules::Rotation::None, None, true),
        (&aging, rules::Rotation::BackedOff, Some(900), false),
    ] {
        let mut host = rules::Snapshot { now: 1000 * day, ..Default::default() };
        host.state.path = "RotatingBmc".into();
        (host.credentials.bmc, host.credentials.bmc_at) = (rotation.into(), days.map(|days| (1000 - days) * day));
        assert_eq!(matches!(rules.decision(&host), rules::Decision::Wait(_)), is_due, "{rotation:?} {days:?}");
    }
}

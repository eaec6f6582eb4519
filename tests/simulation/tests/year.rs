//! How a year and a script pass and fail. `tests/run --all` runs the known faults and some weeks, `--long` whole years.

use std::{fs, time::Duration};

use anyhow::Result;
use simulation::{Course, YearOutcome, YearPlan};

// These tests spend much of their time allocating. Linking mimalloc replaces `malloc`.
use mimalloc as _;

/// The classifications of the shipped alert `Leak`.
const WITHHOLDING: &str = r#"["Hardware", "Leak", "PreventAllocations"]"#;

fn live_script(text: &str) -> Result<YearOutcome> {
    let dir = testbed::test_dir();
    let file = dir.path().join("script.yaml");
    fs::write(&file, text)?;
    YearPlan::new(1, Course::Script(file)).live()
}

#[test]
fn a_seed_always_lives_the_same_year() {
    let mut plan = YearPlan::new(3, Course::Episodes(1));
    plan.topics = vec!["tenants".to_owned()];
    let one = plan.live().unwrap();
    // A year whose time is up ends with the episode that it is in.
    plan.course = Course::YEAR;
    plan.first_failure_within = Some(Duration::ZERO);
    let other = plan.live().unwrap();
    assert!(one.failures.is_empty() && one.counts.contains_key("events"), "{one}");
    assert_eq!(one.hash, other.hash);
    assert_eq!(one.to_string(), other.to_string());
}

#[test]
fn an_entry_fails_once_its_fault_no_longer_shows() {
    let script = "shows: [{check: offer, says: [it leaks]}]\nevents:\n- hardware: {do: leak, host: 1}\n- wait: 300";
    let expected = r#"no violation of `offer` says ["it leaks"]; if the fault is mended, strike it from `shows`"#;
    assert_eq!(live_script(script).unwrap().failures, [expected]);
}

#[test]
fn a_stop_that_is_told_to_wait_is_repeated_at_rest() {
    let script = "events:
        - tenants: {do: create_server, tenant: amber, name: a, host: 1}
        - tenants: {do: stop, tenant: amber, name: a}";
    let outcome = live_script(script).unwrap();
    assert_eq!(outcome.counts.get("requests repeated at rest"), Some(&1), "{outcome}");
    assert!(outcome.failures.is_empty() && !outcome.to_string().contains("Never accepted"), "{outcome}");
}

#[test]
fn the_report_lists_only_the_kinds_of_requests_that_were_never_accepted() {
    let script = "events:
        - tenants: {do: create_server, tenant: amber, name: a, vpc: none}
        - tenants: {do: create_server, tenant: amber, name: a}
        - tenants: {do: delete_vpc, tenant: amber, name: none}
        - tenants: {do: delete_vpc, tenant: blue, name: none}";
    let report = live_script(script).unwrap().to_string();
    let listed = Vec::from_iter(report.lines().filter_map(|line| line.strip_prefix("Never accepted: ")));
    assert_eq!(listed.len(), 1, "{report}");
    assert!(listed[0].starts_with("the event `tenants: delete_vpc` (2×). blue deletes VPC none: "), "{report}");
}

#[test]
fn the_site_accepts_the_waiver_of_each_harmless_fault() {
    let mut script = "events:\n".to_owned();
    for host in [1, 2] {
        for part in ["fan", "drive", "power_supply"] {
            script += &format!("- hardware: {{do: fail, host: {host}, part: {part}, how: warning}}\n");
        }
    }
    script += "- jump: 3600\n- wait: 90\n- hardware: {do: waive, host: 1}\n- hardware: {do: waive, host: 2}";
    let outcome = live_script(&script).unwrap();
    assert_eq!(outcome.counts.get("faults waived"), Some(&6), "{outcome}");
    assert!(outcome.failures.is_empty(), "{outcome}");
}

#[test]
fn an_own_pack_that_offers_leaking_hosts_is_found_out() {
    let dir = testbed::test_dir();
    let pack = dir.path().join("pack");
    fs::create_dir(&pack).unwrap();
    for file in controller::read_pack_dir(&testbed::workspace().join("rules/managed_host")).unwrap() {
        if file.path.ends_with(".rhai") {
            fs::write(pack.join(file.path), file.text.replace(WITHHOLDING, r#"["Hardware"]"#)).unwrap();
        }
    }
    let script = dir.path().join("leak.yaml");
    fs::write(&script, "events:\n- hardware: {do: leak, host: 1}\n- wait: 300").unwrap();
    let mut plan = YearPlan::new(1, Course::Script(script));
    plan.rules = Some(pack);
    assert_eq!(plan.live().unwrap().failures, ["offer: host-1 is on offer, but it leaks"]);
}

#[test]
fn a_mistake_in_a_script_is_refused_with_its_cause() {
    let mistakes = [
        ("events:\n- wait: 1\n- hardware: {do: leek, host: 1}", "script.yaml:3"),
        ("events:\n- hardware: {do: leak, host: 9}", "there is no host 9"),
        ("events:\n- tenants: {do: quarantine, host: 0}", "there is no host 0"),
        ("events: [wait: 9999999]", "use `jump`"),
        ("events: []", "has no events"),
    ];
    for (script, cause) in mistakes {
        let error = format!("{:#}", live_script(script).unwrap_err());
        assert!(error.contains(cause), "{error}");
    }
}

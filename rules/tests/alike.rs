//! Which states a change of a pack touches. The controller does not evaluate the hosts in the others.
#![allow(clippy::unwrap_used, reason = "helpers are called by tests alone")]

use rules::{Decision, LoadOptions, Prevented, RuleSet, Snapshot, load_files, load_pack};

const PACK: &str = r#"initial("A");
timeout("pause", seconds(100));
action("restart");
counter("tries").kept_in(["A"]);
probe("Fan");
report("health").with("host_merge");
fn is_rented(h) { h.instance.present }
gate("open", |h| is_rented(h)).waits("Nobody wants it");
state("A").sla(minutes(30))
    .wait("Restarting").when(|h| h.requests.reset && h.counter("tries") < 3).does("restart").count("tries")
    .pass("open")
    .go("B");
state("B").no_sla()
    .go("C").when(|h| h.state.elapsed > timeout("pause"))
    .wait("Pausing");
state("C").terminal().no_sla().wait("End");
"#;

fn load(text: &str) -> RuleSet {
    let loaded = load_files([("rules.rhai".to_owned(), text.to_owned())], &LoadOptions::default());
    loaded.map_err(|faults| faults.to_string()).unwrap()
}

fn touched(old: &RuleSet, new: &RuleSet) -> String {
    let states = old.states().filter(|state| !old.holds_alike(new, state) && !old.is_dpu_state(state));
    states.map(ToString::to_string).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_change_touches_the_states_that_use_it() {
    let old = load(PACK);
    for (before, after, expected) in [
        ("initial(", "// Other places.\ninitial(", ""),
        ("|h| is_rented(h)", "|host| host.instance.present", ""),
        ("state(\"A\").sla", "state(\"New\").legacy().no_sla().go(\"A\");\nstate(\"A\").sla", ""),
        ("{ h.instance", "{ !h.instance", "A"),
        ("Nobody wants it", "It is free", "A"),
        (".pass(\"open\")", ".pass(\"open\").or_fail()", "A"),
        ("minutes(30)", "minutes(31)", "A"),
        (".does(\"restart\")", ".does(\"restart\").ignoring_failure()", "A"),
        ("seconds(100)", "seconds(99)", "B"),
        (".go(\"C\").when", ".go(\"C\").unless", "B"),
        (".wait(\"Pausing\")", ".fail(\"Pausing\")", "B"),
        ("End", "Over", "C"),
        ("initial(", r#"any_state("x").within(["B"]).wait("No").when(|h| h.requests.retry); initial("#, "B"),
        ("host_merge", "rack_merge", "A B C"),
        ("Fan", "Disk", "A B C"),
        ("initial(", "boots(\"disk\", |h| h.instance.present);\ninitial(", "A B C"),
        ("initial(", "tenant_sees(\"Ready\", |h| h.instance.present);\ninitial(", "A B C"),
        ("initial(", "no_sla_while(|h| h.requests.retry);\ninitial(", "A B C"),
    ] {
        assert!(PACK.contains(before), "{before}");
        assert_eq!(touched(&old, &load(&PACK.replace(before, after))), expected, "{after}");
    }
}

/// All that the controller asks the rules of a host that stays.
fn staying(rules: &RuleSet, host: &Snapshot) -> impl PartialEq + std::fmt::Debug + use<> {
    let decision = Some(rules.decision(host)).filter(|decision| !matches!(decision, Decision::Go(_)));
    let alert = rules.prevented_by(Prevented::Allocation, host).map(|(alert, _)| alert);
    (decision, rules.sla(host), rules.scout_task(host, None), alert, rules.reads(&host.state.path))
}

#[test]
fn hosts_in_untouched_states_stay_as_before() {
    let dir = testbed::workspace().join("rules/managed_host");
    let (old, tests) = (load_pack(&dir).unwrap(), rules::read_tests(&dir).unwrap());
    let hosts = rules::test_snapshots(tests.iter().map(|(file, text)| (file.as_str(), text.as_str()))).unwrap();
    let (mut alike, mut different) = (0, 0);
    for (file, before, after) in [
        ("ready.rhai", "Nothing is requested", "Idle"),
        ("any_state.rhai", ".when(|h| ", ".when(|h| h.requests.retry || "),
        ("gates.rhai", ", |h| ", ", |h| h.instance.present || "),
        ("health.rhai", "[\"PreventAllocations\"]", "[\"PreventHostStateChanges\"]"),
        ("scout.rhai", "\"discover\"", "\"clean\""),
    ] {
        let files = old.sources().iter().map(|(name, text)| {
            (name.to_string(), if **name == *file { text.replacen(before, after, 1) } else { text.to_string() })
        });
        let new = load_files(files, &LoadOptions::default()).map_err(|faults| faults.to_string()).unwrap();
        assert_ne!(old.hash(), new.hash(), "{file}");
        for (case, host) in &hosts {
            let is_same = staying(&old, host) == staying(&new, host);
            let is_alike = old.holds_alike(&new, &host.state.path);
            assert!(is_same || !is_alike, "{file}: {case}");
            (alike, different) = (alike + usize::from(is_alike), different + usize::from(!is_same));
        }
    }
    assert!(alike > 0 && different > 0, "{alike} alike, {different} different");
}

//! The graph of a pack, and the differences between two packs in words.
#![allow(clippy::unwrap_used, reason = "helpers are called by tests alone")]

use rules::{LoadOptions, RuleSet, load_files};

const PACK: &str = r#"
initial("A");
timeout("pause", seconds(100));
limit("tries", 3);
action("restart");
action("report", #{ source: "text", urgent: "bool" });
failure_cause("Broken");
counter("tries").kept_in(["A", "B"]);
source("noise*");
report("health").with("host_merge").except("noise*");
no_sla_while(|h| h.host.never_locked);
gate("open", |h| broken(h) && h.instance.present).waits("Waiting for it");

state("A").sla(|h| if h.host.never_locked { 1 } else { timeout("pause") })
    .go("B").when(|h| h.requests.reset && h.counter("tries") < limit("tries"))
        .count("tries")
        .does("restart").ignoring_failure()
        .does("report", #{ source: "x", urgent: true }).or_go("Failed")
    .go("Failed").when(|h| h.requests.reset).cause("Broken")
    .pass("open")
    .wait("restarting").each_dpu(|h, d| !d.reachable).does("restart")
    .wait("nothing");

state("B").sla(minutes(30))
    .go("Gone").when(|h| h.requests.force_delete)
    .go("A");

state("Failed").no_sla()
    .go("A").when(|h| broken(h)).clears_failure()
    .wait("failed");

state("Gone").terminal().no_sla().delete();

fn broken(h) {
    if h.failure.cause == "Broken" { true } else { false }
}
"#;

fn load(rules: &str) -> RuleSet {
    load_files([("rules.rhai".to_owned(), rules.to_owned())], &LoadOptions::default())
        .map_err(|faults| faults.to_string())
        .unwrap()
}

/// The differences after these replacements in the pack.
fn changes(change: &[(&str, &str)]) -> Vec<String> {
    let mut text = PACK.to_owned();
    for (old, new) in change {
        assert!(text.contains(old), "{old}");
        text = text.replace(old, new);
    }
    rules::diff(&load(PACK), &load(&text)).iter().map(ToString::to_string).collect()
}

#[test]
fn what_changed_between_two_packs_is_said_in_words() {
    assert_eq!(
        changes(&[("seconds(100)", "minutes(3)"), ("wait(\"nothing\")", "wait(\"nothing at all\")")]),
        [
            "state A: reworded: \"nothing at all\" instead of \"nothing\"",
            "timeout pause: is 3 min instead of 1 min 40 s"
        ]
    );
    assert_eq!(
        changes(&[("state(\"Gone\")", "state(\"Away\")"), (".go(\"Gone\")", ".go(\"Away\")")]),
        [
            "state B: go Away instead of Gone",
            "state Gone is gone",
            "state Away is new: terminal; time limit none; delete"
        ]
    );
    assert_eq!(
        changes(&[("h.instance.present", "!h.instance.present")]),
        [
            "gate open: no longer open when |h| broken(h) && h.instance.present; now open when |h| broken(h) && !h.instance.present"
        ]
    );
}

/// The differences after a replacement in the shipped pack.
fn changes_of_shipped(old: &str, new: &str) -> Vec<String> {
    let shipped = rules::load_pack(&testbed::workspace().join("rules/managed_host")).unwrap();
    let files = shipped.sources().iter().map(|(name, text)| (name.to_string(), text.replacen(old, new, 1)));
    let changed = load_files(files, &LoadOptions::default()).map_err(|faults| faults.to_string()).unwrap();
    rules::diff(&shipped, &changed).iter().map(ToString::to_string).collect()
}

#[test]
fn a_new_state_is_not_listed_with_each_rule_for_any_state() {
    let new = r#"state("Audit").sla(minutes(90)).go("Ready").unless(|h| "audit=on" in h.host.labels).wait("Audited");
        state("Ready").go("Audit").when(|h| "audit=on" in h.host.labels)"#;
    assert_eq!(
        changes_of_shipped("state(\"Ready\")", new),
        [
            r#"state Ready: now go Audit when |h| "audit=on" in h.host.labels, before wait "The discovery image has fallen silent: its heartbeat alert is recorded""#,
            r#"state Audit is new: time limit 1 h 30 min; go Ready unless |h| "audit=on" in h.host.labels; wait "Audited""#,
        ]
    );
}

#[test]
fn another_order_of_views_is_a_difference() {
    for (verb, [one, other], said) in [
        ("tenant_sees", ["Ready", "Failed"], "what tenants see: the lines are tried in another order"),
        ("scout_task", ["clean", "measure"], "what the discovery image is told: the lines are tried in another order"),
    ] {
        let one = format!("{verb}(\"{one}\", |h| h.instance.present);");
        let other = format!("{verb}(\"{other}\", |h| h.requests.reset);");
        let changes = rules::diff(&load(&format!("{PACK}{one}{other}")), &load(&format!("{PACK}{other}{one}")));
        assert_eq!(changes.iter().map(ToString::to_string).collect::<Vec<_>>(), [said]);
    }
}

#[test]
fn what_states_share_is_said_once() {
    let pack = |reason: &str, scope: &str| {
        let states = (1..=6).map(|n| format!("state(\"S{n}\").entry().no_sla().steps(\"s\").go(\"End\");"));
        load(&format!(
            r#"initial("S1"); state("End").terminal().no_sla().wait("end"); {}
            steps("s").wait("{reason}").when(|h| h.requests.reset);
            any_state("hold").except({scope}).wait("held").when(|h| h.requests.retry);"#,
            states.collect::<String>()
        ))
    };
    let changes = rules::diff(&pack("old", r#""End""#), &pack("new", r#"["S2", "S3"]"#));
    assert_eq!(
        changes.iter().map(ToString::to_string).collect::<Vec<_>>(),
        [
            "states S1, S2, S3, S4 and 2 more: reworded: \"new\" instead of \"old\"",
            "scope of the rule hold: no longer applies to S2, S3; now applies to End"
        ]
    );
}

#[test]
fn every_change_of_decisions_shows_in_the_diff() {
    let (gate, restarting) =
        (".pass(\"open\")", ".wait(\"restarting\").each_dpu(|h, d| !d.reachable).does(\"restart\")");
    let (in_order, swapped) = (format!("{gate}\n    {restarting}"), format!("{restarting}{gate}"));
    for (old, new, said) in [
        ("urgent: true", "urgent: false", "now does report (source: \"x\", urgent: false) or goes to Failed"),
        (".ignoring_failure()", "", "state A: go B: no longer does restart which may fail, now does restart"),
        (".or_go(\"Failed\")", ".or_go(\"B\")", "urgent: true) or goes to B"),
        (".count(\"tries\")", ".count(\"tries\").reset(\"tries\")", "state A: go B: now resets tries"),
        (".cause(\"Broken\")", "", "state A: go Failed: no longer records Broken"),
        (".clears_failure()", "", "state Failed: go A: no longer clears the failure"),
        (".each_dpu(", ".first_dpu(", "now for the first DPU with |h, d| !d.reachable"),
        (gate, ".pass(\"open\").or_fail()", "state A: pass open: now fails if closed"),
        (gate, ".pass(\"open\").unless(|h| h.host.paired)", "state A: pass open: now unless |h| h.host.paired"),
        (&in_order, &swapped, "state A: the order has changed"),
        ("except(\"noise*\")", "only(\"noise*\")", "report health: no longer with host_merge except noise*"),
        ("[\"A\", \"B\"]", "[\"A\", \"B\", \"Gone\"]", "counter tries: now kept in Gone"),
        ("{ true } else { false }", "{ false } else { true }", "function broken: no longer fn broken(h)"),
        ("limit(\"tries\", 3)", "limit(\"tries\", 4)", "limit tries: is 4 instead of 3"),
        ("minutes(30)", "hours(25)", "state B: time limit 1 d 1 h instead of 30 min"),
        ("{ 1 }", "{ 2 }", "state A: time limit |h| if h.host.never_locked { 2 }"),
        ("state(\"B\")", "state(\"B\").entry()", "state B: now an entry"),
        ("initial(\"A\")", "initial(\"B\")", "initial state: B instead of A"),
        ("initial(", "classification(\"Slow\"); initial(", "classification Slow is new"),
        ("|h| h.host.never_locked)", "|h| h.host.paired)", "now do not count when |h| h.host.paired"),
    ] {
        let changes = changes(&[(old, new)]).join("; ");
        assert!(changes.contains(said), "{old} -> {new}: {changes}");
    }
    assert_eq!(changes(&[("initial", "// a comment\ninitial")]), [""; 0]);
    let (own, other) = (load(PACK), load(&format!("{PACK}\n")));
    assert_ne!(own.hash(), other.hash());
    assert_eq!(own.hash(), load(PACK).hash());
}

#[test]
fn the_graph_is_known_without_running_anything() {
    let graph = load(PACK).graph();
    let edges: Vec<(&str, &str)> = graph.edges().map(|(from, to, _)| (from, to)).collect();
    assert_eq!(edges, [("A", "B"), ("A", "Failed"), ("A", "Failed"), ("B", "Gone"), ("B", "A"), ("Failed", "A")]);
    let [a, ..] = graph.states.as_slice() else { unreachable!() };
    assert!(a.sla_computed && a.sla_seconds.is_none());
    let first = &a.arms[0];
    assert_eq!(first.guards, ["|h| h.requests.reset && h.counter(\"tries\") < limit(\"tries\")"]);
    let actions: Vec<String> = first.actions.iter().map(ToString::to_string).collect();
    assert_eq!(
        actions,
        ["restart which may fail", "report (source: \"x\", urgent: true) and on failure goes to Failed"]
    );
    assert_eq!(first.records, ["counts tries"]);
    assert_eq!(a.arms[2].guards, ["|h| broken(h) && h.instance.present"], "a gate's name is no part of its guard");
    let part = graph.top("B");
    assert_eq!(part.edges().map(|(from, to, _)| (from, to)).collect::<Vec<_>>(), [("B", "Gone"), ("B", "A")]);
}

#[test]
fn invariants_that_are_gone_or_changed_come_first_and_new_ones_after_the_states() {
    let pack = |reason: &str, most: i64, other: &str| {
        load(&format!(
            r#"initial("A"); limit("most", {most});
            state("A").no_sla().go("B").when(|h| h.requests.reset).wait("{reason}");
            state("B").terminal().no_sla().wait("Ended");
            never("Large").enters("B").when(|h| h.hardware.gpus > limit("most"));
            never("{other}").enters("B").when(|h| h.instance.present);"#
        ))
    };
    let old = pack("Idle", 4, "Former");
    let new = pack("Free", 8, "Later");
    let items = |changes: Vec<rules::Change>| Vec::from_iter(changes.into_iter().map(|change| change.what));
    let [former, large, later] = ["Former", "Large", "Later"].map(|name| format!("invariant \"{name}\""));
    assert_eq!(items(rules::diff(&old, &new)), [&former, &large, "state A", &later, "limit most"]);
    assert_eq!(items(rules::invariant_changes(&old, &new)), [former, later, large]);
}

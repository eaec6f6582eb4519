//! Lowered guards and rhai's interpreter give the same answers, errors included, for random guards and random hosts.

mod guards;
mod hosts;
mod oracle;

use std::fmt::Write as _;

use guards::truth;
use hosts::host;
use oracle::Oracle;
use proptest::prelude::*;
use rules::{Decision, Dpu, LoadOptions, RuleSet, Snapshot, load_files};

const NAMES: &str = r#"
initial("S0");
timeout("pause", minutes(2));
limit("tries", 3);
classification("Stop");
classification("Mild");
probe("Link");
probe("Fan");
source("noise*");
source("mon*");
failure_cause("Broken");
action("act");
counter("tries").kept_in("S0");
note("mode", ["fast", "slow"]).kept_in("S0");
dpu_report("dpu_health")
    .replaced_by("dpu_replace")
    .with("dpu_agent").or_alert("Fan", ["Stop"], "silent").unclassified_when(|h, d| d.reachable)
    .alert("Link", ["Mild"], "x").when(|h, d| d.config_error != "")
    .with("dpu_merge").except("noise*");
report("health")
    .replaced_by("host_replace")
    .with_dpus("dpu_health")
    .with("host_merge").only("mon*").when(|h| h.instance.present);
any_state("records").except("End")
    .wait("never").when(|h| h.dpus.len() < 0).count("tries").does("act")
    .go("End").when(|h| h.dpus.len() < 0).note("mode", "fast");
"#;

/// Functions that guards call.
const FUNCTIONS: &str = r#"
fn later(h, n) { h.state.elapsed > n }
fn pick(c, a, b) { if c { a } else { b } }
fn same(d, e) { d.observed_network_version == e.desired_network_version }
fn early(h, n) { if n > 3 { return h.instance.present; } let twice = n * 2; twice == 4 }
fn like_another(h, p) { h.dpus.any(|e| e.primary != p) }
"#;

/// One state a guard: whether the guard holds shows in where the host goes.
fn text_of(guards: &[String]) -> String {
    let mut text = format!("{NAMES}{FUNCTIONS}");
    for (n, guard) in guards.iter().enumerate() {
        let _ = writeln!(text, "state(\"S{n}\").entry().no_sla().go(\"End\").when(|h| {guard}).wait(\"no\");");
    }
    text + "state(\"End\").terminal().no_sla().wait(\"end\");\n"
}

fn pack(guards: &[String]) -> Result<RuleSet, TestCaseError> {
    load_files([("rules.rhai".to_owned(), text_of(guards))], &LoadOptions::default())
        .map_err(|faults| TestCaseError::fail(faults.to_string()))
}

/// The guards as a pack can have them: one whose answer is written in it is a fault, and is compared with a fact instead.
fn varied(guards: Vec<String>) -> Vec<String> {
    let first = format!("{NAMES}{FUNCTIONS}").lines().count() + 1;
    let loaded = load_files([("rules.rhai".to_owned(), text_of(&guards))], &LoadOptions::default());
    let faults = loaded.map_or_else(|faults| faults.diagnostics, |_| Vec::new());
    let constant = |n: usize| faults.iter().any(|fault| fault.check == "constant" && fault.place.line == first + n);
    let vary = |(n, guard)| if constant(n) { format!("({guard}) == h.instance.present") } else { guard };
    guards.into_iter().enumerate().map(vary).collect()
}

fn answer(rules: &RuleSet, host: &Snapshot) -> String {
    match rules.decide(host).decision {
        Decision::Go(_) => "yes".to_owned(),
        Decision::Wait(_) => "no".to_owned(),
        Decision::Error(fault) => fault.reason.rsplit(": ").next().unwrap_or_default().to_owned(),
        Decision::Delete(_) => "delete".to_owned(),
    }
}

#[test]
fn a_remainder_that_has_no_value_fails_alike() {
    let guards = ["h.instance.extension_services % h.host.associated_dpus == 0".to_owned()];
    let (rules, oracle) = (pack(&guards).unwrap(), Oracle::new(FUNCTIONS, &guards));
    for (number, divisor, told) in [(7, 0, "division by zero"), (i64::MIN, -1, "integer overflow")] {
        let mut host = Snapshot::default();
        host.state.path = "S0".into();
        (host.instance.extension_services, host.host.associated_dpus) = (number, divisor);
        assert_eq!(answer(&rules, &host), told, "{number} % {divisor}");
        assert_eq!(oracle.answer(0, &host), told, "{number} % {divisor}");
    }
}

#[test]
fn switch_cases_are_found_whatever_their_literals() {
    let guards = [
        r##"switch h.bmc.bios_job { "a\"#b" => true, "\n" | "1" => h.instance.present, "" => false, _ => true }"##,
        r#"switch h.instance.generated_segments { -1 => true, 0 | 1 => h.instance.present, -9..=-7 => false, _ => true }"#,
        r#"switch h.instance.generated_segments { 3..3 => true, -9..-7 if h.instance.present => true, _ => false }"#,
        r#"switch h.instance.present { true => false, _ => true }"#,
    ]
    .map(str::to_owned);
    let (rules, oracle) = (pack(&guards).unwrap(), Oracle::new(FUNCTIONS, &guards));
    for (text, number) in [("a\"#b", -1), ("\n", 0), ("1", 1), ("", 3), ("x", -7), ("x", -8), ("x", -9)] {
        for present in [true, false] {
            let mut host = Snapshot::default();
            host.bmc.bios_job = text.to_owned().into();
            (host.instance.generated_segments, host.instance.present) = (number, present);
            for (n, guard) in guards.iter().enumerate() {
                host.state.path = format!("S{n}").as_str().into();
                assert_eq!(answer(&rules, &host), oracle.answer(n, &host), "{guard} of {text:?}, {number}, {present}");
            }
        }
    }
}

#[test]
fn a_dpus_health_is_read_of_that_dpu_beside_other_reads() {
    let of_others = "h.dpus.any(|d| d.observed_instance_version == h.instance.network_version)";
    let guard = format!("h.dpus.any(|d| pick({of_others}, h.instance.present, d.dpu_health.has_class(\"Stop\")))");
    let mut host = Snapshot::default();
    host.state.path = "S0".into();
    // A DPU that is not reachable would be in alert.
    host.dpus = vec![Dpu { reachable: true.into(), ..Dpu::default() }];
    let guards = [guard];
    assert_eq!(answer(&pack(&guards).unwrap(), &host), "no");
    assert_eq!(Oracle::new(FUNCTIONS, &guards).answer(0, &host), "no");
}

#[test]
fn a_dpu_bound_outside_a_function_is_not_the_one_inside() {
    let guards = [
        "h.dpus.all(|d| like_another(h, d.primary))".to_owned(),
        "h.dpus.all(|d| { let own = d.primary; h.dpus.any(|e| e.primary != own) })".to_owned(),
    ];
    let (rules, oracle) = (pack(&guards).unwrap(), Oracle::new(FUNCTIONS, &guards));
    for (primary, expected) in [([true, false], "yes"), ([true, true], "no")] {
        let dpus = primary.map(|primary| Dpu { primary, ..Dpu::default() });
        let mut host = Snapshot { dpus: dpus.into(), ..Snapshot::default() };
        for (number, guard) in guards.iter().enumerate() {
            host.state.path = format!("S{number}").as_str().into();
            assert_eq!(answer(&rules, &host), expected, "{guard} {primary:?}");
            assert_eq!(oracle.answer(number, &host), expected, "{guard} {primary:?}");
        }
    }
}

#[test]
fn the_report_of_an_inner_dpu_is_not_asked_of_the_outer_one() {
    let guards = ["h.dpus.any(|d0| h.dpus.all(|d1| d0.reachable == d1.dpu_health.has_probe(\"Link\")))".to_owned()];
    let (rules, oracle) = (pack(&guards).unwrap(), Oracle::new(FUNCTIONS, &guards));
    let dpu = |n: u32, alert: bool| Dpu {
        id: format!("dpu{n}"),
        config_error: if alert { "x".into() } else { String::new() },
        reachable: false.into(),
        ..Dpu::default()
    };
    for (alerts, expected) in [([true, false], "no"), ([false, true], "no"), ([false, false], "yes")] {
        let mut host = Snapshot { dpus: vec![dpu(0, alerts[0]), dpu(1, alerts[1])], ..Snapshot::default() };
        host.state.path = "S0".into();
        assert_eq!(answer(&rules, &host), expected, "{alerts:?}");
        assert_eq!(oracle.answer(0, &host), expected, "{alerts:?}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, ..ProptestConfig::default() })]

    #[test]
    fn lowered_and_interpreted_guards_agree(
        guards in prop::collection::vec(truth(3, 0), 12),
        hosts in prop::collection::vec(host(), 8),
    ) {
        let guards = varied(guards);
        let (rules, oracle) = (pack(&guards)?, Oracle::new(FUNCTIONS, &guards));
        for (n, guard) in guards.iter().enumerate() {
            for host in &hosts {
                let mut host = host.clone();
                host.state.path = format!("S{n}").as_str().into();
                let (a, b) = (answer(&rules, &host), oracle.answer(n, &host));
                prop_assert_eq!(a, b, "{} over {:?}", guard, host);
            }
        }
    }

    #[test]
    fn an_answer_does_not_change_before_it_is_due(
        guards in prop::collection::vec(truth(3, 0), 12),
        hosts in prop::collection::vec(host(), 4),
        later in 1_u64..400,
    ) {
        let guards = varied(guards);
        let rules = pack(&guards)?;
        for (n, guard) in guards.iter().enumerate() {
            for host in &hosts {
                let mut host = host.clone();
                host.state.path = format!("S{n}").as_str().into();
                let due = match rules.decide(&host).decision {
                    Decision::Wait(wait) => wait.recheck_after,
                    _ => continue,
                };
                let mut then = host.clone();
                then.now += later * 1_000_000;
                if due.is_none_or(|due| u64::try_from(due).is_ok_and(|due| later < due)) {
                    prop_assert_eq!(answer(&rules, &then), "no", "{} after {} s, due {:?}", guard, later, due);
                }
            }
        }
    }

    #[test]
    fn what_the_rules_do_not_see_changes_no_answer(
        guards in prop::collection::vec(truth(3, 0), 6),
        before in host(),
        after in host(),
    ) {
        let guards = varied(guards);
        let rules = pack(&guards)?;
        for (n, guard) in guards.iter().enumerate() {
            let (mut before, mut after) = (before.clone(), after.clone());
            before.state.path = format!("S{n}").as_str().into();
            after.state = before.state.clone();
            if rules.seen(&before).unwrap().is_like(&rules.seen(&after).unwrap()) {
                prop_assert_eq!(answer(&rules, &before), answer(&rules, &after), "{}", guard);
            }
        }
    }
}

//! Verdicts on guards as operators write them, and the reasons of those that stay undecided.

use rules::{Harm, Verdict};

use super::{assert_passes, proof_of, shipped::impact, with_any_state};
use crate::small;

/// Decides `never(…)` with this ending for a pack in which `Ready` begins with these arms.
fn verdict(arms: &str, never: &str) -> Verdict {
    let rules = small::load(&format!(
        r#"initial("Ready");
        state("Ready").no_sla(){arms}.go("Rented").when(|h| h.instance.present).wait("Idle");
        state("Rented").no_sla().go("Hit").when(|h| h.requests.reset).wait("Rented");
        state("Hit").terminal().no_sla().wait("Hit");
        never("It"){never};"#
    ));
    let verdict = rules.prove(impact).remove(0).verdict;
    if let Verdict::Violated(found) = &verdict {
        assert_passes(&rules, &found.test);
    }
    verdict
}

/// Decides that no host satisfies a guard.
fn of_guard(guard: &str) -> Verdict {
    verdict(&format!(r#".go("Hit").when(|h| {guard})"#), r#".enters("Hit").when(|h| h.state.path == "Ready")"#)
}

fn assert_is_undecided(verdict: &Verdict, cause: &str) {
    assert!(matches!(verdict, Verdict::Undecided { why } if why.contains(cause)), "{cause}: {verdict:?}");
}

#[test]
fn powering_off_on_a_leak_is_violated_by_a_host_with_one() {
    let rules = with_any_state(
        r#"any_state("leak").within("Assigned/Ready").wait("Off").when(|h| has_leak(h)).does("redfish.power_off");"#,
    );
    let found = proof_of(&rules, Harm::InterruptsTenant).sites.remove(0).violation;
    assert!(found.test.contains("sensors.leaks: [x]"), "{}", found.test);
    assert_passes(&rules, &found.test);
}

#[test]
fn guards_on_sensors_labels_and_times_get_a_host() {
    for guard in [
        r#"h.sensors.critical.any(|p| p.starts_with("sensor ") && p.contains("GPU") && p.ends_with("Temp"))"#,
        r#"h.sensors.critical.count(|p| p.to_lower().contains("fan")) >= 3 && !("fan" in h.sensors.critical)"#,
        r#"h.sensors.critical.any(|p| p.starts_with("drive ")) && "a\tb" in h.sensors.leaks"#,
        r#"h.sensors.critical.len() > 2 && h.sensors.critical.all(|p| p.ends_with("PSU"))"#,
        r#"h.sensors.critical.any(|p| !(("ignore=" + p) in h.host.labels)) && "ignore=x" in h.host.labels"#,
        r#"h.sensors.leaks.first().or("").starts_with("tray") && "pump" in h.sensors.leaks"#,
        r#"h.sensors.critical.len() + h.sensors.warnings.len() >= 4"#,
        r#"h.host.labels.any(|l| l.starts_with("pool=") && l != "pool=") && !("pool=x" in h.host.labels)"#,
        r#"h.host.reserved_for != "" && ("owner=" + h.host.reserved_for) in h.host.labels"#,
        r#"h.site.weekday in ["saturday", "sunday"] && h.site.local_time / 3600 == 3"#,
        r#"h.sensors.critical_age.or(0) > h.state.elapsed && h.state.elapsed > days(30)"#,
    ] {
        let verdict = of_guard(guard);
        assert!(matches!(verdict, Verdict::Violated(_)), "{guard}: {verdict:?}");
    }
}

#[test]
fn questions_to_one_list_depend_on_each_other() {
    for guard in [
        r#"h.sensors.leaks.any(|p| p != "pump") && h.sensors.leaks.is_empty()"#,
        r#""hold=legal" in h.host.labels && !h.host.labels.any(|l| l.starts_with("hold="))"#,
        r#"h.host.labels.any(|l| l == "a=b") && !("a=b" in h.host.labels)"#,
        r#"h.sensors.critical.any(|p| p.starts_with("GPU 1")) && h.sensors.critical.all(|p| !p.contains("GPU"))"#,
        r#"h.sensors.critical.any(|p| p.starts_with("fan")) && h.sensors.critical.all(|p| p.starts_with("drive"))"#,
        r#"h.sensors.critical.count(|p| p.contains("fan")) > 2 && h.sensors.critical.len() <= 2"#,
        r#"h.sensors.leaks.first() == "pump" && !("pump" in h.sensors.leaks)"#,
    ] {
        assert_eq!(of_guard(guard), Verdict::Proved, "{guard}");
    }
}

#[test]
fn an_undecided_verdict_names_its_cause() {
    for (guard, cause) in [
        ("h.state.elapsed * 2 == 7", "arithmetic on `state.elapsed`"),
        ("h.dpus.len() > 2", "more than two DPUs"),
        ("h.host.labels.any(|l| h.sensors.leaks.any(|p| l.ends_with(p)))", "a second closure"),
        (r#"h.host.reserved_for.to_lower() == "A""#, "the text of `host.reserved_for`"),
    ] {
        assert_is_undecided(&of_guard(guard), cause);
    }
}

#[test]
fn an_allocation_is_judged_with_the_tenant_who_asks() {
    let reserved = r#"h.instance.present && h.host.reserved_for != "" && h.instance.tenant != h.host.reserved_for"#;
    let never = format!(".allocates().when(|h| {reserved})");
    let gate = format!(r#".wait("Reserved").when(|h| {reserved})"#);
    assert_eq!(verdict(&gate, &never), Verdict::Proved);

    let with_exception = verdict(&format!(r#"{gate}.unless(|h| h.host.reserved_for == "pool")"#), &never);
    let Verdict::Violated(found) = with_exception else { panic!("{with_exception:?}") };
    assert!(found.test.contains("host.reserved_for: pool"), "{}", found.test);

    // This arm does not move a free host, which has no tenant until one asks.
    let shortcut = verdict(&format!(r#".go("Rented").when(|h| h.instance.tenant == "acme"){gate}"#), &never);
    assert!(matches!(shortcut, Verdict::Violated(_)), "{shortcut:?}");
}

#[test]
fn an_invariant_that_contradicts_its_event_says_so() {
    for (never, cause) in [
        (".allocates().when(|h| h.instance.present)", "`allocates` can never apply"),
        (".interrupts().allocates().when(|h| h.instance.deletion_requested)", "`allocates` can never apply"),
        (r#".enters("Hit").when(|h| h.state.path == "Hit")"#, "`enters Hit` can never apply"),
    ] {
        assert_is_undecided(&verdict("", never), cause);
    }
}

//! A site's files add to the shipped pack, and cannot switch one of its guards off.
#![allow(clippy::unwrap_used, clippy::panic, reason = "helpers of one test program")]

use rules::RuleSet;

use crate::{
    manual_examples::assert_proved,
    proofs::shipped::{files, load, load_site},
};

const PLACES: [&str; 7] = [
    "before_offer",
    "while_idle",
    "before_hand_over",
    "while_rented",
    "before_tenant_update",
    "before_wipe",
    "on_failure",
];

fn try_site(text: &str) -> Result<RuleSet, String> {
    load_site(&[("mine.rhai".to_owned(), text.to_owned())])
}

fn site(text: &str) -> RuleSet {
    try_site(text).unwrap_or_else(|faults| panic!("{faults}"))
}

fn assert_cases(rules: &RuleSet, cases: &str) {
    let result = rules.run_tests([("mine.yaml", cases)]);
    let failures = Vec::from_iter(result.cases.iter().filter_map(|case| Some((&case.name, case.failure.as_ref()?))));
    assert!(failures.is_empty() && !result.cases.is_empty(), "{failures:#?}");
}

#[test]
fn what_could_pass_over_a_guard_or_would_never_apply_is_refused() {
    let waits = r#".waits("Waiting").sla(hours(1))"#;
    for (text, words) in [
        (
            r#"any_state("a").within("Ready").wait("a").when(|h| h.instance.present);"#.to_owned(),
            "cannot declare `any_state`",
        ),
        (r#"state("Mine").no_sla().go("Ready");"#.to_owned(), "cannot declare `state`"),
        (r#"gate("no_blocking_health", |h| h.instance.present).waits("a");"#.to_owned(), "cannot declare `gate`"),
        (r#"boots("disk", |h| h.instance.present);"#.to_owned(), "cannot declare `boots`"),
        (r#"based_on("0.7.0");"#.to_owned(), "cannot declare `based_on`"),
        ("enforces_reservations();".to_owned(), "cannot declare `enforces_reservations`"),
        (r#"timeout("infiniband_detach_wait", seconds(1));"#.to_owned(), "a shipped guard reads"),
        (r#"timeout("image_boot_wiat", minutes(1));"#.to_owned(), "image_boot_wait"),
        (r#"site_step("a").at("on_failure").count("boot_repairs");"#.to_owned(), "no lasting counter"),
        (r#"site_step("a").at("before_offer").when(|h| h.host.is_new).asks_for("validation");"#.to_owned(), ".once()"),
        (r#"site_step("a").at("before_offer").every(days(1)).asks_for("validation");"#.to_owned(), "has no period"),
        (
            r#"site_step("a").at("while_idle").every(days(1)).once().asks_for("validation");"#.to_owned(),
            "has no `.once`",
        ),
        (r#"site_step("a").at("when_stuck").asks_for("power_cycle");"#.to_owned(), "cannot ask for"),
        (r#"withhold("a", |h| h.failure.cause == "Discovery");"#.to_owned(), "says nothing in a `withhold`"),
        (r#"action("billing.approve");"#.to_owned(), "site.billing.approve"),
        (r#"withhold("a", |h| reprovisioning_approved(h));"#.to_owned(), "reprovisioning_approved"),
        (format!(r#"site_step("a").at("before_wipe").orders("scout.clean"){waits};"#), "only the site's own work"),
        (format!(r#"site_step("a").at("before_wpie").passes_at_limit(){waits};"#), "before_wipe"),
        (format!(r#"site_step("a").at("before_wipe"){waits};"#), "no host would ever pass"),
        (r#"site_step("a").at("before_wipe").passes_at_limit().waits("a");"#.to_owned(), "has no time limit"),
        (r#"site_step("a").at("while_rented").asks_for("power_cycle");"#.to_owned(), "cannot ask for"),
        (
            format!(r#"site_step("a").at("before_wipe").when(|h| h.instance.tenant == "acme"){waits};"#),
            "h.tenancy.former_tenant",
        ),
        (
            format!(r#"action("site.a").destroys(); site_step("a").at("while_idle").orders("site.a"){waits};"#),
            "is not harmless",
        ),
    ] {
        let faults = try_site(&text).err().unwrap_or_else(|| panic!("{text} is accepted"));
        assert!(faults.contains(words) && faults.contains("mine.rhai"), "{text}: {faults}");
    }
}

#[test]
fn a_function_that_is_not_offered_stays_the_sites_own() {
    let rules = site(
        r#"fn is_reserved_for_another(h) { "mine=yes" in h.host.labels }
        withhold("Mine", |h| is_reserved_for_another(h));"#,
    );
    assert_cases(
        &rules,
        "cases:
  - { name: shipped, facts: { host.reserved_for: globex, instance.tenant: acme }, expect: { offered: false } }
  - { name: own, facts: { host.labels: [mine=yes] }, expect: { offered: false } }
  - { name: neither, expect: { offered: true } }",
    );
}

#[test]
fn a_function_of_a_released_directory_can_have_the_name_of_a_later_verb() {
    let rules = site(r#"fn every(h) { h.host.rack == "r1" } withhold("Mine", |h| every(h));"#);
    assert_cases(&rules, "cases: [{ name: own, facts: { host.rack: r1 }, expect: { offered: false } }]");
}

#[test]
fn steps_of_every_kind_at_every_place_keep_all_proofs() {
    let mut text = String::from(r#"action("site.work");"#);
    for place in PLACES.into_iter().chain(["when_stuck"]) {
        text += &format!(
            r#"site_step("{place}").at("{place}").when(|h| "a=b" in h.host.labels)
                .orders("site.work").waits("Waiting").sla(hours(1)).passes_at_limit();"#
        );
    }
    let requests = ["validation", "power_cycle", "bmc_reset"];
    let asking = ["before_offer", "while_idle", "on_failure"].map(|place| requests.map(|request| (place, request)));
    for (place, request) in asking.into_iter().flatten().chain([("on_failure", "retry"), ("when_stuck", "bmc_reset")]) {
        text += &format!(r#"site_step("{place}_{request}").at("{place}").asks_for("{request}");"#);
    }
    for place in ["before_offer", "while_idle", "before_hand_over", "while_rented", "before_wipe", "on_failure"] {
        text += &format!(
            r#"site_step("{place}_off").at("{place}").when(|h| has_leak(h)).asks_for("power_off").may_interrupt("Leak");"#
        );
    }
    assert_proved(&site(&text));
}

#[test]
fn a_line_that_can_never_act_or_end_is_reported() {
    for (text, words) in [
        (
            r#"site_step("a").at("on_failure").when(|h| h.failure.cause == "Discovery").asks_for("retry");"#,
            "step `a` can never act",
        ),
        (
            r#"site_step("a").at("before_offer").when(|h| h.host.rack == "r1" && h.host.rack == "r2").asks_for("validation");"#,
            "step `a` can never act",
        ),
        (
            r#"action("site.page"); site_step("off").at("while_idle").when(|h| has_leak(h)).asks_for("power_off");
            site_step("a").at("while_idle").when(|h| has_leak(h)).orders("site.page").waits("Paging").sla(hours(1));"#,
            "step `a` is only for hosts that `off` turns off first",
        ),
        (r#"withhold("a", |h| "spare" in h.host.labels);"#, "no host has the label `spare`"),
        (r#"withhold("a", |h| h.hardware.gpus > 8 && h.hardware.gpus < 4);"#, "can never apply"),
    ] {
        let said = match try_site(text) {
            Ok(rules) => rules.idle_lines().iter().map(ToString::to_string).collect(),
            Err(faults) => faults,
        };
        assert!(said.contains(words), "{text}: {said}");
    }
}

#[test]
fn a_step_that_takes_the_time_in_a_state_for_its_period_is_doubted() {
    let doubts = |clock: &str| {
        let rules = site(&format!(r#"site_step("a").at("while_idle"){clock}.asks_for("validation");"#));
        rules.doubtful_steps().len()
    };
    assert_eq!(doubts(".when(|h| h.state.elapsed >= days(30))"), 1);
    assert_eq!(doubts(".every(days(30))"), 0);
}

#[test]
fn ignoring_one_sensor_reads_differently_from_ignoring_leaks() {
    let lost = |operator: &str| {
        let function =
            format!(r#"fn is_false_alarm(h, part) {{ h.host.rack == "r1" {operator} part == "temperature Inlet" }}"#);
        rules::lost_alerts(&site(""), &site(&function)).join("\n")
    };
    assert!(!lost("&&").contains("Leak"), "{}", lost("&&"));
    assert!(lost("||").contains("alert Leak can no longer be raised"), "{}", lost("||"));
}

#[test]
fn the_difference_of_two_directories_has_only_their_own_lines() {
    let new = site(r#"timeout("image_boot_wait", minutes(30)); withhold("Spare", |h| h.host.rack == "r1");"#);
    let old = site(r#"site_step("a").at("before_offer").asks_for("validation");"#);
    let lines = Vec::from_iter(rules::site_diff(&old, &new).unwrap().iter().map(ToString::to_string));
    assert_eq!(lines.len(), 3, "{lines:#?}");
    for (line, words) in lines.iter().zip(["step a is gone", "Spare", "image_boot_wait"]) {
        assert!(line.contains(words), "{lines:#?}");
    }
}

#[test]
fn a_step_holds_no_request_up_and_alerts_past_its_limit() {
    let step = |place: &str| {
        format!(
            r#"site_step("{place}").at("{place}").passes_when(|h| "go=yes" in h.host.labels).waits("a").sla(hours(1));"#
        )
    };
    assert_cases(
        &site(&PLACES.map(step).concat()),
        "cases:
  - { name: held, at: before_hand_over, expect: { step: before_hand_over, tenant_sees: Provisioning, alerts: [] } }
  - { name: late, at: before_hand_over, waited: 3600, expect: { step: before_hand_over, alerts: [StepOverdue] } }
  - { name: passed, at: before_hand_over, facts: { host.labels: [go=yes] }, expect: { step: none } }
  - { name: withdrawn, at: before_hand_over, facts: { instance.deletion_requested: true }, expect: { step: none } }
  - { name: withheld, at: before_offer, expect: { step: before_offer, offered: false } }
  - { name: decommissioned, at: before_offer, facts: { requests.decommission: true }, expect: { step: none } }
  - { name: rented, at: while_rented, expect: { step: while_rented, tenant_sees: Ready } }
  - { name: restarted, at: while_rented, facts: { instance.reboot_requested: true }, expect: { step: none } }
  - { name: released, at: before_tenant_update, facts: { instance.deletion_requested: true }, expect: { step: none } }
  - { name: retried, at: on_failure, facts: { requests.retry: true }, expect: { step: none } }",
    );
}

#[test]
fn a_step_with_once_remembers_its_condition() {
    let rules = site(
        r#"site_step("sign_off").at("before_offer").once()
            .passes_when(|h| "signed=yes" in h.host.labels).waits("Unsigned").sla(days(1));"#,
    );
    assert_cases(
        &rules,
        "at: before_offer
cases:
  - { name: unsigned, expect: { step: sign_off, offered: false } }
  - { name: signed, facts: { host.labels: [signed=yes] }, expect: { offered: true } }
  - { name: signed before, facts: { state.counters: { step.sign_off.once: 3 } }, expect: { offered: true } }",
    );
}

#[test]
fn an_alert_that_refuses_releases_leads_the_comparison() {
    let rules = site(r#"alert("Hold", ["PreventInstanceDeletion"], "Held").when(|h| h.host.rack == "r1");"#);
    let causes = rules::compare(&site(""), &rules, crate::proofs::shipped::impact).causes;
    assert_eq!(causes[0].consequences[0].what, "can now refuse a tenant's release");
}

#[test]
fn a_longer_timeout_is_not_blamed_for_the_work_that_hosts_then_get_to() {
    let rules = site(r#"timeout("dpu_up_threshold", minutes(10));"#);
    let all = rules::compare(&site(""), &rules, crate::proofs::shipped::impact).consequences;
    let is_alarming = |what: &str| what.contains("destroy") || what.contains("interrupt");
    assert!(!all.is_empty() && !all.iter().any(|one| is_alarming(&one.what)), "{all:#?}");
}

#[test]
fn no_example_is_said_to_offer_or_harm_a_host() {
    let mut all = Vec::new();
    for entry in std::fs::read_dir(testbed::workspace().join("rules/examples")).unwrap() {
        all.extend(rules::read_pack_files(&entry.unwrap().path(), "rhai", 10).unwrap());
    }
    assert_eq!(load_site(&all).unwrap().idle_lines(), []);
    // These two are meant to turn a host off, and to restart its BMC.
    all.retain(|(name, _)| !["leak.rhai", "stuck_host.rhai"].contains(&name.as_str()));
    let comparison = rules::compare(&site(""), &load_site(&all).unwrap(), crate::proofs::shipped::impact);
    let mut told = Vec::from_iter(comparison.consequences.iter().map(|one| &one.what));
    assert!(told.len() > 8);
    told.retain(|what| ["can now offer", "destroy", "interrupt", "hold up"].iter().any(|words| what.contains(words)));
    assert!(told.is_empty(), "{told:?}");
}

#[test]
fn a_failure_after_a_retry_is_counted_again_while_the_retries_stay_limited() {
    let rules = site(
        r#"counter("failures").kept_for_good(); site_step("a").at("on_failure").count("failures");
        site_step("b").at("on_failure").asks_for("validation").times(2);"#,
    );
    assert_cases(
        &rules,
        "cases:
  - name: retry
    at: on_failure
    expect: { go: Validation/RebootHost, counters: { failures: 1, step.b: 1 } }",
    );
}

#[test]
fn a_failure_is_counted_while_an_earlier_step_waits() {
    let rules = site(
        r#"counter("failures").kept_for_good(); action("site.ticket");
        site_step("a").at("on_failure").orders("site.ticket").waits("Opening a ticket").sla(hours(1));
        site_step("b").at("on_failure").count("failures");"#,
    );
    assert_cases(
        &rules,
        "cases:
  - { name: counted, at: on_failure, expect: { step: a, counters: { failures: 1, step.a: 2, step.b: 3 } } }",
    );
}

#[test]
fn a_power_off_does_not_wait_for_a_rented_host_to_come_to_rest() {
    let rules =
        site(r#"site_step("a").at("while_rented").when(|h| has_leak(h)).asks_for("power_off").may_interrupt("a");"#);
    assert_cases(
        &rules,
        "base: { instance.present: true, sensors.leaks: [ColdPlate] }
cases:
  - { name: stuck, facts: { state.path: Assigned/WaitingForNetworkConfig }, expect: { step: a } }",
    );
}

#[test]
fn a_tenants_restart_does_not_repeat_a_step() {
    let rules = site(r#"counter("rentals").kept_for_good(); site_step("a").at("while_rented").count("rentals");"#);
    assert_cases(
        &rules,
        "cases:
  - name: restart
    at: while_rented
    facts: { instance.reboot_requested: true, state.counters: { rentals: 1, step.a: 3 } }
    expect: { go: Assigned/Ready, counters: { rentals: 1, step.a: 3 } }",
    );
}

#[test]
fn a_tenant_whose_host_is_in_a_state_of_the_site_sees_how_far_it_is() {
    let own = r#"any_state("own").within(["Ready", "Assigned/Ready"]).go("Own").when(|h| "own=yes" in h.host.labels);
        state("Own").sla(hours(1)).go("Ready").unless(|h| h.instance.present).wait("Waiting");"#;
    let rules = load(&[files(), vec![("mine.rhai".to_owned(), own.to_owned())]].concat()).unwrap();
    assert_cases(
        &rules,
        "base: { state.path: Own, instance.present: true }
cases:
  - { name: before, expect: { tenant_sees: Provisioning } }
  - { name: after, facts: { tenancy.in_use: true }, expect: { tenant_sees: Configuring } }",
    );
}

#[test]
fn the_manual_lists_all_that_the_pack_offers() {
    let manual = include_str!("../../docs/site-rules.md");
    let mut offered = Vec::new();
    for (_, text) in files() {
        for line in text.lines().map(str::trim) {
            let mut quoted = line.split('"').skip(1).step_by(2).map(str::to_owned);
            if line.starts_with("place(") || line.starts_with(".offers(") {
                offered.extend(quoted.next());
            } else if line.starts_with("callable(") || line.starts_with("replaceable(") {
                offered.extend(quoted);
            }
        }
    }
    assert!(PLACES.iter().all(|place| offered.iter().any(|name| name == place)));
    offered.retain(|name| !manual.contains(&format!("`{name}`")) && !manual.contains(&format!("`{name}(")));
    assert_eq!(offered, [""; 0]);
}

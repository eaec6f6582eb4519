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
fn steps_of_every_kind_at_every_place_keep_all_proofs() {
    let mut text = String::from(r#"action("site.work");"#);
    for place in PLACES {
        text += &format!(
            r#"site_step("{place}").at("{place}").when(|h| "a=b" in h.host.labels)
                .orders("site.work").waits("Waiting").sla(hours(1)).passes_at_limit();"#
        );
    }
    let requests = ["validation", "power_cycle", "bmc_reset"];
    let asking = ["before_offer", "while_idle", "on_failure"].map(|place| requests.map(|request| (place, request)));
    for (place, request) in asking.into_iter().flatten().chain([("on_failure", "retry")]) {
        text += &format!(r#"site_step("{place}_{request}").at("{place}").asks_for("{request}");"#);
    }
    assert_proved(&site(&text));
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
    let comparison = rules::compare(&site(""), &load_site(&all).unwrap(), crate::proofs::shipped::impact);
    let mut told = Vec::from_iter(comparison.consequences.iter().map(|one| &one.what));
    assert!(told.len() > 8);
    told.retain(|what| ["can now offer", "destroy", "interrupt", "hold up"].iter().any(|words| what.contains(words)));
    assert!(told.is_empty(), "{told:?}");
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

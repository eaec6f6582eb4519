//! What a pack can do to any host: invariants, and the consequences of an edit.
#![allow(clippy::unwrap_used, clippy::panic, reason = "helpers of one test program")]

mod causes;
mod harms;
mod lists;
mod mutants;
pub(crate) mod shipped;
mod verdicts;

use rules::{Comparison, Harm, HarmProof, RuleSet, Sameness, Verdict, Violation, compare};

use self::shipped::{files, impact, load};

/// The shipped pack after replacing the first `old` in a file.
fn edited(file: &str, old: &str, new: &str) -> RuleSet {
    let mut files = files();
    let (_, text) = files.iter_mut().find(|(name, _)| name == file).unwrap();
    assert!(text.contains(old), "{file} lacks {old}");
    *text = text.replacen(old, new, 1);
    load(&files).unwrap_or_else(|faults| panic!("{faults}"))
}

fn with_any_state(rule: &str) -> RuleSet {
    let next = "any_state(\"admin_force_delete\")";
    edited("any_state.rhai", next, &format!("{rule}\n{next}"))
}

fn proof_of(rules: &RuleSet, harm: Harm) -> HarmProof {
    rules.prove_safety(impact, &[]).harms.into_iter().find(|proof| proof.harm == harm).unwrap()
}

fn assert_is_safe(rules: &RuleSet, exempt_rules: &[String]) {
    let safety = rules.prove_safety(impact, exempt_rules);
    assert!(!safety.invariants.is_empty());
    for proof in safety.invariants {
        assert_eq!(proof.verdict, Verdict::Proved, "{}", proof.never);
    }
    let mut found = Vec::new();
    for proof in safety.harms {
        found.extend(proof.sites.iter().map(|site| format!("{} by {:?}", site.key, site.violation.way)));
        found.extend(proof.doubts);
    }
    assert!(found.is_empty(), "{}", found.join("\n"));
}

/// The nearest way to a harm, whose host has to pass as a test of the pack.
fn violation(rules: &RuleSet, harm: Harm) -> Violation {
    let proof = proof_of(rules, harm);
    let found = proof.sites.first().unwrap_or_else(|| panic!("{proof:?}")).violation.clone();
    assert_passes(rules, &found.test);
    found
}

fn assert_passes(rules: &RuleSet, test: &str) {
    let cases = rules.run_tests([("pasted.yaml", test)]).cases;
    assert_eq!(Vec::from_iter(cases.iter().map(|case| case.failure.clone())), [None], "{test}");
}

fn from_shipped(new: &RuleSet) -> Comparison {
    compare(&load(&files()).unwrap(), new, impact)
}

#[test]
fn the_shipped_invariants_are_proved() {
    assert_is_safe(&load(&files()).unwrap(), &[]);
}

#[test]
fn a_drain_by_label_ends_an_instance_unasked() {
    let rules = with_any_state(
        r#"any_state("drain").within("Assigned/Ready")
            .go("Assigned/SwitchToAdminNetwork").when(|h| "drain=yes" in h.host.labels);"#,
    );
    let found = violation(&rules, Harm::EndsInstance);
    assert_eq!(found.what, "do network.use_admin in Assigned/SwitchToAdminNetwork");
    assert!(found.way.ends_with(&["Assigned/Ready".into(), "Assigned/SwitchToAdminNetwork".into()]), "{:?}", found.way);
}

#[test]
fn a_cleaning_by_label_leads_from_a_tenant_to_an_erase() {
    let rules = with_any_state(
        r#"any_state("clean").except("WaitingForCleanup")
            .go("WaitingForCleanup/Init").when(|h| "clean=yes" in h.host.labels);"#,
    );
    let found = violation(&rules, Harm::DestroysData);
    assert!(found.way.iter().any(|state| state.starts_with("Assigned/")), "{:?}", found.way);
    assert!(found.what.contains("in WaitingForCleanup/"), "{}", found.what);
}

#[test]
fn a_restart_on_saturdays_is_found_unless_it_spares_tenants() {
    let weekly = |more: &str| {
        with_any_state(&format!(
            r#"any_state("weekly").wait("Restarting").does("redfish.force_restart")
                .when(|h| h.site.weekday == "saturday" && h.site.local_time >= hours(2) && h.site.local_time < hours(3){more});"#
        ))
    };
    let found = violation(&weekly(""), Harm::InterruptsTenant);
    assert_eq!(
        (found.what.as_str(), &*found.by.file),
        ("do redfish.force_restart in Assigned/Ready", "any_state.rhai")
    );
    assert!(found.test.contains("saturday"), "{}", found.test);

    let careful = weekly(" && !h.instance.present");
    assert_is_safe(&careful, &[]);
    let all = from_shipped(&careful).consequences;
    let restart = all.iter().find(|one| one.what.starts_with("can now") && one.what.contains("force_restart")).unwrap();
    assert_eq!((restart.what.as_str(), restart.tenants), ("can now do redfish.force_restart", false));
}

#[test]
fn an_edit_of_boots_is_a_violation_and_a_consequence_for_tenants() {
    let first = "boots(\"installer\"";
    let rules = edited("boot.rhai", first, &format!("boots(\"discovery\", |h| \"a=b\" in h.host.labels);\n{first}"));
    assert_eq!(violation(&rules, Harm::ReplacesSystem).what, "boot discovery in Assigned/Ready");
    let gravest = from_shipped(&rules).consequences.remove(0);
    assert_eq!((gravest.what.as_str(), gravest.tenants, gravest.confirmed), ("can now boot discovery", true, true));
}

#[test]
fn an_alert_for_the_wrong_number_of_gpus_withholds_hosts() {
    let dpus = ".with_dpus(\"dpu_health\")";
    let alert =
        r#".alert("HeartbeatTimeout", ["PreventAllocations"], "A GPU is missing").when(|h| h.hardware.gpus <= 8)"#;
    let rules = edited("health.rhai", dpus, &format!("{dpus}{alert}"));
    let all = from_shipped(&rules).consequences;
    let withheld = all.iter().find(|one| one.what == "can now withhold a host from tenants");
    let withheld = withheld.unwrap_or_else(|| panic!("{all:#?}"));
    assert!(withheld.confirmed && withheld.states.contains(&"Ready".to_owned()), "{withheld:?}");
    assert_passes(&rules, withheld.test.as_ref().unwrap());
}

#[test]
fn other_words_and_another_order_of_conditions_are_equivalent() {
    let reworded = edited("any_state.rhai", "A DPU's agent has fallen silent", "An agent is silent");
    let (was, is) = ("h.requests.reset && !h.instance.present", "!(h.instance.present || !h.requests.reset)");
    for rules in [reworded, edited("any_state.rhai", was, is)] {
        let comparison = from_shipped(&rules);
        assert_eq!((comparison.verdict, comparison.consequences), (Sameness::Equivalent, Vec::new()));
    }
}

#[test]
fn arithmetic_is_never_called_proved() {
    let rules = with_any_state(
        r#"any_state("odd").wait("Restarting").does("redfish.force_restart")
            .when(|h| h.host.associated_dpus * h.host.associated_dpus == 7921 + h.dpus.len());"#,
    );
    assert!(!proof_of(&rules, Harm::InterruptsTenant).is_proved());
}

#[test]
fn an_invariant_that_a_function_has_emptied_is_named_and_not_proved() {
    let was = "h.dpus.len() >= h.host.associated_dpus &&";
    let rules = edited("never_unchecked.rhai", was, "h.host.associated_dpus != 0 ||");
    let proof = rules.prove(impact).into_iter().find(|proof| proof.never.contains("Addresses are released")).unwrap();
    assert!(matches!(&proof.verdict, Verdict::Undecided { why } if why.contains("forbids nothing")), "{proof:?}");
    let changes = rules::diff(&load(&files()).unwrap(), &rules);
    assert!(changes.iter().any(|change| change.what == format!("invariant \"{}\"", proof.never)), "{changes:?}");
}

//! `purpose(…)`: its defaults, its errors and warnings, and what comparisons and proofs make of it.
#![allow(clippy::unwrap_used, reason = "helpers are called by tests alone")]

use rules::{Impact, LoadOptions, Purpose, RuleSet, Sameness, Verdict, compare, diff, load_files, load_pack};

use crate::small::load;

const STATES: &str = r#"
initial("Ready");
probe("Complaint");
state("Ready").no_sla().go("Rented/Start").when(|h| h.instance.present).wait("Free");
state("Rented/Start").no_sla().go("Rented/Running");
state("Rented/Running").no_sla().go("Ready").unless(|h| h.instance.present).wait("In use");
"#;

fn with(lines: &str) -> RuleSet {
    load(&format!("{STATES}{lines}"))
}

#[test]
fn a_declaration_replaces_only_its_own_default_and_lines_add_up() {
    let rules =
        with(r#"purpose("assigned", "Rented/*"); purpose("in_use", "*Running"); purpose("in_use", ["Rented/Start"]);"#);
    assert_eq!(rules.names_for(Purpose::Free), ["Ready"]);
    assert_eq!(rules.names_for(Purpose::InUse), ["Rented/Start", "Rented/Running"]);
    assert_eq!(rules.first_state_for(Purpose::InUse), Some(&"Rented/Running".into()));
    for (state, is_assigned) in [("Rented", true), ("Rented/A/B", true), ("RentedOut", false), ("Assigned", false)] {
        assert_eq!(rules.is_for(Purpose::Assigned, &state.into()), is_assigned, "{state}");
    }
}

#[test]
fn the_shipped_pack_declares_every_purpose_as_the_defaults_give_it() {
    let shipped = load_pack(&testbed::workspace().join("rules/managed_host")).unwrap();
    let others = shipped.sources().iter().filter(|(name, _)| &***name != "purposes.rhai");
    let undeclared =
        load_files(others.map(|(name, text)| (name.to_string(), text.to_string())), &LoadOptions::default()).unwrap();
    for purpose in Purpose::all() {
        assert!(shipped.sources()["purposes.rhai"].contains(&format!("purpose(\"{}\"", purpose.name())), "{purpose:?}");
        assert_eq!(shipped.names_for(purpose), undeclared.names_for(purpose));
    }
    assert_eq!(undeclared.missing_purposes(), []);
    assert_eq!(diff(&undeclared, &shipped), []);
}

#[test]
fn every_released_pack_has_a_state_for_every_purpose() {
    // The pack of 0.1.0 is never loaded: the controller replaces it by its successor.
    for release in ["4a98ad9f", "561a43b1", "e88c0f99", "5360ecfc", "415d74cc"] {
        let missing = load_pack(&testbed::workspace().join("rules/released").join(release)).unwrap().missing_purposes();
        assert!(missing.iter().all(|warning| warning.message.starts_with("no probe")), "{missing:?}");
    }
}

#[test]
fn a_purpose_that_nothing_has_is_a_warning() {
    for (lines, start, is_named) in [
        ("", "no state has the purpose `in_use`", true),
        ("", "no state has the purpose `free`", false),
        ("", "no probe has the purpose `tenant_issue`", true),
        ("", "no probe has the purpose `fenced_dpu`", true),
        (r#"probe("NeverGivenVersion");"#, "no probe has the purpose `fenced_dpu`", false),
        ("", "no classification has the purpose `holds_host`", true),
        (r#"purpose("tenant_issue", "Complaint");"#, "no probe has the purpose `tenant_issue`", false),
        (r#"purpose("deletion", []);"#, "no state has the purpose `deletion`", false),
        (r#"purpose("in_use", []);"#, "no state has the purpose `in_use`", true),
    ] {
        let warnings = with(lines).missing_purposes();
        assert_eq!(warnings.iter().any(|warning| warning.message.starts_with(start)), is_named, "{lines} {start}");
    }
}

#[test]
fn a_wrong_declaration_is_one_error() {
    let too_many = format!(r#"purpose("free", [{}]);"#, r#""Ready","#.repeat(100)).repeat(3);
    for (lines, words) in [
        (r#"purpose("inuse", "Ready");"#, "did you mean `in_use`?"),
        (r#"purpose("free", "Readdy");"#, "did you mean `Ready`?"),
        (r#"purpose("in_use", "Assigned/Ready");"#, "the state that has the purpose `in_use` now"),
        (r#"purpose("assigned", "Rented");"#, "write `Rented/*`"),
        (r#"purpose("silence", "*");"#, "unknown probe `*`"),
        (r#"purpose("no_paging", "Complaint");"#, "unknown classification `Complaint`"),
        (r#"purpose("free", [1]);"#, "takes a name or a list"),
        (r#"purpose("in_use", "Rented/Running");"#, "`in_use`, but not `assigned`"),
        (r#"purpose("phase_setup", "Ready");"#, "both purposes `free` and `phase_setup`"),
        (r#"purpose("failed", "Ready");"#, "both purposes `free` and `failed`"),
        (r#"classification("Hold"); purpose("holds_host", "Hold");"#, "lacks `PreventHostStateChanges`"),
        (too_many.as_str(), "more than 256 names"),
    ] {
        let files = [("rules.rhai".to_owned(), format!("{STATES}{lines}"))];
        let error = load_files(files, &LoadOptions::default()).unwrap_err();
        assert!(error.diagnostics.len() == 1 && error.to_string().contains(words), "{lines}: {error}");
    }
}

#[test]
fn a_classification_beside_the_reported_one_is_raised_if_it_comes_first() {
    let rules = with(
        r#"classification("Hold"); classification("PreventHostStateChanges");
        purpose("holds_host", ["Hold", "PreventHostStateChanges"]);"#,
    );
    assert_eq!(rules.purposes().name_to_raise(Purpose::HoldsHost), "Hold");
}

#[test]
fn no_declaration_makes_a_fault_of_the_alert_with_which_agents_settle() {
    for (lines, is_own_settling) in
        [("", false), (r#"purpose("settling", []);"#, false), (r#"purpose("settling", "Complaint");"#, true)]
    {
        let rules = with(lines);
        assert!(rules.purposes().is_settling("PostConfigCheckWait"), "{lines}");
        assert_eq!(rules.purposes().is_settling("Complaint"), is_own_settling, "{lines}");
    }
}

#[test]
fn a_pack_keeps_its_own_function_named_purpose() {
    let rules =
        with(r#"fn purpose(h) { h.instance.present } boots("disk", |h| purpose(h)); purpose("deletion", "Ready");"#);
    assert_eq!(rules.names_for(Purpose::Deletion), ["Ready"]);
}

#[test]
fn a_changed_purpose_is_a_difference() {
    let old = with("");
    let new = with(r#"purpose("free", "Rented/Start");"#);
    let changes: Vec<_> = diff(&old, &new).iter().map(ToString::to_string).collect();
    assert_eq!(changes, ["purpose free: no longer Ready; now Rented/Start"]);
    assert_eq!(compare(&old, &new, |_| Impact::Harmless).verdict, Sameness::Different);
    assert!(!old.holds_alike(&new, &"Ready".into()));
    let spelt_out = with(r#"purpose("free", "Ready");"#);
    assert_eq!(compare(&old, &spelt_out, |_| Impact::Harmless).verdict, Sameness::Equivalent);
}

#[test]
fn a_proof_covers_hosts_that_are_taken_over_in_a_renamed_free_state() {
    let pack = r#"
        initial("New");
        note("checked", ["yes"]).kept_in(["New", "Idle"]);
        state("New").no_sla().go("Idle").note("checked", "yes");
        state("Idle").no_sla().go("End").when(|h| h.requests.reset).wait("Idle");
        state("End").terminal().no_sla().wait("Ended");
        never("An unchecked host ends").enters("End").unless(|h| h.note("checked") == "yes");"#;
    let verdict = |lines: &str| load(&format!("{pack}{lines}")).prove(|_| Impact::Harmless).remove(0).verdict;
    assert_eq!(verdict(""), Verdict::Proved);
    assert!(matches!(verdict(r#"purpose("free", "Idle");"#), Verdict::Violated(_)));
}

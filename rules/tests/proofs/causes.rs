//! A comparison and a violation name the line that the author has edited.

use rules::{Cause, ChangeKind, Harm, Place, RuleSet, Verdict, compare};

use super::{
    from_shipped, proof_of,
    shipped::{files, impact, load},
};
use crate::small;

const PACK: &str = r#"initial("Ready");
action("redfish.power_off");
state("Ready").no_sla()
    .wait("Frozen").when(|h| is_frozen(h))
    .go("Draining").when(|h| "drain=yes" in h.host.labels)
    .wait("Idle");
state("Draining").sla(hours(1))
    .go("Off").when(|h| h.state.elapsed > minutes(5))
    .wait("Draining");
state("Off").sla(hours(1))
    .go("Ready").does("redfish.power_off");
never("A frozen host is drained").enters("Draining").when(|h| "frozen=yes" in h.host.labels);
fn is_frozen(h) {
    "frozen=yes" in h.host.labels
}
"#;

fn with_file(text: &str) -> RuleSet {
    let mut files = files();
    files.push(("mine.rhai".to_owned(), text.to_owned()));
    load(&files).unwrap_or_else(|faults| panic!("{faults}"))
}

fn line(place: &Place) -> String {
    format!("{}:{}", place.file, place.line)
}

fn headline(cause: &Cause) -> String {
    assert!(cause.consequences[0].confirmed, "{cause:?}");
    let place = cause.at.as_ref().map(line).unwrap_or_default();
    format!("{place} {}", cause.consequences[0].what)
}

fn causes_in_small_pack(old: &str, new: &str) -> Vec<Cause> {
    compare(&small::load(PACK), &small::load(&PACK.replace(old, new)), impact).causes
}

#[test]
fn each_edit_has_one_cause_and_the_gravest_is_first() {
    let rules = with_file(
        r#"any_state("degrade").within("Assigned/Ready").go("Assigned/Degraded").when(|h| has_critical_part(h));
any_state("retire").within("Ready").go("Decommissioning/SuppressingSiteExplorer").when(|h| has_leak(h) && !h.instance.present);
state("Assigned/Degraded").sla(hours(1)).go("Assigned/Off");
state("Assigned/Off").sla(hours(1)).go("Assigned/Ready").does("redfish.power_off");"#,
    );
    let causes = from_shipped(&rules).causes;
    assert_eq!(
        Vec::from_iter(causes.iter().map(headline)),
        [
            "mine.rhai:2 can now destroy a host, by sending it to Decommissioning/SuppressingSiteExplorer",
            "mine.rhai:1 can now interrupt a tenant",
            " has a new state",
        ]
    );
    assert!(!causes[0].consequences[0].tenants && causes[1].consequences[0].tenants);
    assert!(causes[1].passed_over.len() > 5);
    assert!(causes[1].consequences.iter().all(|one| !one.what.starts_with("may no longer")), "{:?}", causes[1]);
}

#[test]
fn a_host_that_only_gets_somewhere_sooner_is_not_newly_interrupted() {
    let causes = causes_in_small_pack("minutes(5)", "minutes(4)");
    assert_eq!(Vec::from_iter(causes.iter().map(headline)), ["rules.rhai:8 can now go to Off"]);
}

#[test]
fn an_edit_is_not_blamed_for_another_that_lies_behind_it() {
    let before = PACK.replace("minutes(5)", "minutes(6)").replace(r#".does("redfish.power_off")"#, "");
    let causes = compare(&small::load(&before), &small::load(PACK), impact).causes;
    assert_eq!(
        Vec::from_iter(causes.iter().map(headline)),
        ["rules.rhai:11 can now do redfish.power_off", "rules.rhai:8 can now go to Off"]
    );
}

#[test]
fn an_action_that_is_taken_from_an_arm_is_not_summed_up() {
    let causes = causes_in_small_pack(r#".does("redfish.power_off")"#, "");
    assert_eq!(headline(&causes[0]), "rules.rhai:11 may no longer do redfish.power_off");
    assert_eq!(causes[0].passed_over, []);
}

#[test]
fn a_removed_arm_is_named_by_its_old_line() {
    let causes = causes_in_small_pack("    .wait(\"Frozen\").when(|h| is_frozen(h))\n", "");
    assert_eq!(headline(&causes[0]), "rules.rhai:4 can now go to Draining");
    assert!(causes[0].removed);
}

#[test]
fn an_edited_function_is_the_cause_and_the_place_of_the_violation() {
    let baseline = small::load(PACK);
    let rules = small::load(&PACK.replace("    \"frozen=yes\"", "    \"frozen=true\""));
    assert_eq!(compare(&baseline, &rules, impact).causes[0].at.as_ref().map(line).unwrap(), "rules.rhai:14");
    let Verdict::Violated(found) = rules.prove(impact).remove(0).verdict else { panic!("it is not violated") };
    assert_eq!(line(&found.edited_place(&rules, &baseline)), "rules.rhai:14");
    assert_eq!(found.edited_place(&rules, &rules), found.by);
}

#[test]
fn a_violation_in_a_shipped_state_is_shown_at_the_rule_that_leads_there() {
    let rules = with_file(
        r#"any_state("clean").within("Assigned/Ready")
            .go("WaitingForCleanup/Init").when(|h| "clean=yes" in h.host.labels);"#,
    );
    let shipped = load(&files()).unwrap();
    let found = proof_of(&rules, Harm::InterruptsTenant).sites.remove(0).violation;
    assert_ne!(&*found.by.file, "mine.rhai");
    assert_eq!(line(&found.edited_place(&rules, &shipped)), "mine.rhai:2");
    let way = found.way_in_words(&rules, &shipped);
    let edited = Vec::from_iter(way.lines().filter(|step| step.contains("edited")));
    assert_eq!(edited, ["  → WaitingForCleanup/Init, by mine.rhai:2:14 (edited)"], "{way}");
    assert!(way.contains("→ Assigned/Ready, by assigned.rhai:"), "{way}");
}

#[test]
fn a_report_that_is_declared_before_the_others_edits_no_line() {
    let added = r#"report("override").with("host_replace");
        never("A spare is offered").allocates().when(|h| "spare=yes" in h.host.labels && h.override.missing);"#;
    let mut files = files();
    let shipped = load(&files).unwrap();
    files.insert(0, ("added.rhai".to_owned(), added.to_owned()));
    let rules = load(&files).unwrap();
    let changes = rules::diff(&shipped, &rules);
    assert_eq!(Vec::from_iter(changes.iter().map(|change| change.kind)), [ChangeKind::Added; 2], "{changes:?}");
    let violations = Vec::from_iter(rules.prove(impact).into_iter().filter_map(|proof| match proof.verdict {
        Verdict::Violated(violation) => Some(violation.way_in_words(&rules, &shipped)),
        _ => None,
    }));
    assert!(violations.len() == 1 && !violations[0].contains("edited"), "{violations:?}");
}

#[test]
fn a_harm_that_needs_a_later_request_is_told_too() {
    let pack = r#"initial("Ready");
        action("instance.release_and_force_restart");
        state("Ready").no_sla().go("Rented").when(|h| h.instance.present).wait("Idle");
        state("Rented").no_sla()
            .go("Parked").when(|h| h.instance.deletion_requested)
            .wait("Rented");
        state("Parked").no_sla().go("Ready").when(|h| h.requests.reset).does("instance.release_and_force_restart")
            .wait("Parked");"#;
    let edited = pack.replace("h.instance.deletion_requested", "!h.sensors.leaks.is_empty()");
    let causes = compare(&small::load(pack), &small::load(&edited), impact).causes;
    assert_eq!(headline(&causes[0]), format!("rules.rhai:5 can now {}", Harm::EndsInstance.consequence()));
}

#[test]
fn the_first_line_names_an_offer_or_a_held_up_request_and_no_harm_to_a_free_host() {
    for (rule, wanted) in [
        (
            r#"within("Failed").go("Validation/RebootHost").when(|h| h.host.rack == "r2" && !h.instance.present)"#,
            "can now go to Validation/RebootHost",
        ),
        (
            r#"within("Failed").go("Ready").when(|h| h.state.elapsed > hours(1) && !h.instance.present).clears_failure()"#,
            "can now offer a host that has failed, by sending it to Ready",
        ),
        (
            r#"within("Assigned/Ready").wait("Window").when(|h| reprovisioning_approved(h) && h.site.weekday != "sunday")"#,
            "can now hold up a tenant's release or restart",
        ),
    ] {
        let causes = from_shipped(&with_file(&format!(r#"any_state("mine").{rule};"#))).causes;
        assert_eq!(headline(&causes[0]), format!("mine.rhai:1 {wanted}"));
    }
}

#[test]
fn a_state_of_the_site_does_not_empty_the_invariants_on_the_hand_over() {
    let rules = with_file(
        r#"any_state("approval").within("Ready").go("Approval").when(|h| h.instance.present && h.host.rack == "r1");
        state("Approval").sla(hours(4)).go("Assigned/WaitingForNetworkSegmentToBeReady");
        any_state("settle").within("Assigned/WaitingForNetworkConfig").go("Assigned/Settling").when(|h| h.host.rack == "r2");
        state("Assigned/Settling").sla(minutes(30)).go("Assigned/WaitingForRebootToReady");"#,
    );
    let violated = rules.prove(impact).into_iter().filter(|proof| matches!(proof.verdict, Verdict::Violated(_)));
    assert_eq!(
        Vec::from_iter(violated.map(|proof| proof.never.to_string())),
        ["An instance goes on before its DPUs run its network", "A tenant gets a host whose SuperNICs are not locked"]
    );
}

#[test]
fn a_violation_blames_no_edit_that_it_does_not_need() {
    let shipped = load(&files()).unwrap();
    let rules = with_file(
        r#"never("A held host is wiped").does("scout.clean").when(|h| "hold=legal" in h.host.labels);
        alert("Hold", ["PreventInstanceDeletion"], "Legal hold").when(|h| "hold=legal" in h.host.labels);"#,
    );
    let proof = rules.prove(impact).into_iter().find(|proof| proof.never.contains("held host")).unwrap();
    let Verdict::Violated(found) = proof.verdict else { panic!("{proof:?}") };
    assert!(!found.compared_with(&shipped).needs_edit(&rules, &shipped));
}

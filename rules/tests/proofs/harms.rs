//! The harms that are checked in every pack. A proof lists all of its sites, so one pack carries many edits.

use rules::{Harm, RuleSet, Verdict};

use super::{
    assert_is_safe, assert_passes,
    shipped::{Files, directory, files, impact, load},
};

/// Returns a rule for the hosts in `within` that have the rule's name as a label.
fn rule(name: &str, within: &str, arm: &str) -> String {
    format!(r#"any_state("{name}").within("{within}").{arm}.when(|h| "{name}=yes" in h.host.labels);"#)
}

fn with_lines(mut files: Files, lines: &[String]) -> RuleSet {
    files.insert(0, ("a.rhai".to_owned(), lines.join("\n")));
    load(&files).unwrap_or_else(|faults| panic!("{faults}"))
}

fn released(commit: &str) -> Files {
    rules::read_pack_files(&directory().join("../released").join(commit), "rhai", 1000).unwrap()
}

#[test]
fn each_harm_is_found_whatever_invariants_the_pack_has() {
    const USED: &str = "Assigned/Ready";
    const DECOMMISSION: &str = r#"go("Decommissioning/SuppressingSiteExplorer")"#;
    let edits = [
        ("degraded", USED, r#"go("Assigned/Degraded")"#, Harm::InterruptsTenant),
        ("second_way", USED, r#"go("Assigned/Degraded")"#, Harm::InterruptsTenant),
        ("erase", USED, r#"wait("x").does("redfish.boss_secure_erase").may_interrupt("why")"#, Harm::DestroysData),
        ("unlock", USED, r#"wait("x").does("redfish.disable_lockdown")"#, Harm::OpensHost),
        ("ipmi", USED, r#"wait("x").does("redfish.enable_ipmi_over_lan")"#, Harm::OpensHost),
        ("start", USED, r#"wait("x").does("redfish.power_on")"#, Harm::StartsStoppedServer),
        ("deaf", USED, r#"wait("x").does("instance.clear_reboot_request")"#, Harm::DropsRequest),
        (
            "swap",
            USED,
            r#"wait("x").does("redfish.bmc_reset").does("db.clear_request", #{ kind: "maintenance" })"#,
            Harm::DropsRequest,
        ),
        ("keep", "Ready", r#"wait("x").does("db.clear_decommission_request")"#, Harm::DropsRequest),
        ("tidy", "Ready", r#"wait("x").does("health.remove_report", #{ source: "maintenance" })"#, Harm::DropsRequest),
        (
            "faster",
            USED,
            r#"go("Assigned/SwitchToAdminNetwork").when(|h| h.instance.deletion_requested)"#,
            Harm::ExposesAdminNetwork,
        ),
        ("skip", "Assigned/WaitingForNetworkConfig", r#"go("Assigned/Ready")"#, Harm::SkipsHandOver),
        ("eol", "WaitingForCleanup/Init", DECOMMISSION, Harm::LeavesUnwiped),
        ("gone", "WaitingForCleanup/Init", r#"go("ForceDeletion").may_retire("why")"#, Harm::LeavesUnwiped),
        ("forget", "Failed", r#"wait("x").does("secrets.delete_device_credentials")"#, Harm::LeavesUnwiped),
        ("retire", "Ready", DECOMMISSION, Harm::RetiresFreeHost),
        (
            "hasty",
            "Assigned/WaitingForNetworkSegmentToBeReady",
            r#"go("Assigned/WaitingForNetworkConfig").does("network.use_tenant")"#,
            Harm::HandsOverUnwiped,
        ),
    ];
    let mut lines = Vec::from_iter(edits.iter().map(|(name, within, arm, _)| rule(name, within, arm)));
    lines.push(
        r#"state("Assigned/Degraded").no_sla().go("Assigned/Ready").does("redfish.power_off");
        source("maintenance");
        boots("disk", |h| h.state.path == "Failed");
        boots("installer", |h| "again=yes" in h.host.labels && h.state.path == "Assigned/Ready");"#
            .to_owned(),
    );
    let mut files = files();
    files.retain(|(name, _)| !name.starts_with("never_"));
    let rules = with_lines(files, &lines);

    let proofs = rules.prove_safety(impact, &[]).harms;
    let boots = [("boot disk in Failed", Harm::ExposesAdminNetwork), ("boot installer", Harm::Reinstalls)];
    for (name, harm) in edits.iter().map(|(name, _, _, harm)| (*name, *harm)).chain(boots) {
        let proof = proofs.iter().find(|proof| proof.harm == harm).unwrap();
        let site = proof.sites.iter().find(|site| site.key.contains(&format!(" {name}")));
        assert_passes(&rules, &site.unwrap_or_else(|| panic!("{name}: {proof:?}")).violation.test);
    }
}

#[test]
fn careful_edits_of_the_same_kinds_are_proved() {
    let edits = r#"
        any_state("watch").within("Assigned/Ready").go("Assigned/Watched").when(|h| "watch=yes" in h.host.labels);
        state("Assigned/Watched").no_sla()
            .go("Assigned/Ready").unless(|h| "watch=yes" in h.host.labels)
            .wait("Leak").when(|h| has_leak(h)).does("redfish.power_off").may_interrupt("Coolant destroys hosts")
            .wait("Watched");
        any_state("later").within("Assigned/Ready").go("Assigned/Restarting").when(|h| h.instance.reboot_requested);
        state("Assigned/Restarting").no_sla()
            .go("Assigned/Ready").does("redfish.force_restart").does("instance.clear_reboot_request");
        any_state("faster").within("Assigned/Ready")
            .go("Assigned/SwitchToAdminNetwork").when(|h| h.instance.deletion_requested && "fast=yes" in h.host.labels)
                .does("redfish.force_restart");
        any_state("retire").within("Ready")
            .go("Decommissioning/SuppressingSiteExplorer").may_retire("End of life")
                .when(|h| "eol=yes" in h.host.labels && !h.instance.present && !h.tenancy.unwiped);
        any_state("check").within("Ready").go("LastChecks").when(|h| h.requests.decommission && !h.instance.present);
        state("LastChecks").no_sla()
            .go("Ready").when(|h| h.tenancy.unwiped)
            .go("Decommissioning/SuppressingSiteExplorer").does("db.clear_decommission_request");
        any_state("unlock").wait("Unlocking").does("redfish.disable_lockdown")
            .when(|h| "open=yes" in h.host.labels && !h.tenancy.in_use);"#;
    assert_is_safe(&with_lines(files(), &[edits.to_owned()]), &[]);
}

#[test]
fn an_exemption_covers_the_invariant_of_the_last_release_and_none_of_the_author() {
    let power_off = r#"wait("Leak").does("redfish.power_off")"#;
    let lines = [
        rule("declared", "Assigned/Ready", &format!(r#"{power_off}.may_interrupt("A leak")"#)),
        rule("listed", "Assigned/Ready", power_off),
        r#"never("Own").interrupts().when(|h| h.state.path == "Assigned/Ready" && "declared=yes" in h.host.labels);"#
            .to_owned(),
    ];
    let safety = with_lines(released("e88c0f99"), &lines).prove_safety(impact, &["listed".to_owned()]);
    let unproved = safety.invariants.iter().filter(|proof| proof.verdict != Verdict::Proved);
    assert_eq!(Vec::from_iter(unproved.map(|proof| &proof.never)), ["Own"]);
    for proof in safety.harms {
        assert!(proof.is_proved(), "{proof:?}");
    }
}

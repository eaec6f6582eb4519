//! What a pack says beside decisions: what tenants see, and what alerts prevent.

#![allow(clippy::unwrap_used, reason = "helpers are called by tests alone")]

use rules::{
    BootTarget, ChangeKind, HealthAlert, HealthReport, LoadError, LoadOptions, Prevented, RuleSet, Snapshot,
    TenantState, load_files,
};

const PACK: &str = r#"
initial("Ready");
state("Ready").terminal().no_sla().wait("ready");

report("health").with("host_merge");
judged_by("health");
classification("NoTenant").prevents("allocation");
classification("Broken").prevents("allocation").prevents("readiness");
classification("Noted");

tenant_sees("Terminating", |h| h.instance.deletion_requested);
tenant_sees("Provisioning", |h| !h.instance.phone_home_seen).detail("has not called home");
tenant_sees("Ready", |h| h.instance.present);
"#;

fn try_load(rules: &str) -> Result<RuleSet, LoadError> {
    load_files([("rules.rhai".to_owned(), rules.to_owned())], &LoadOptions::default())
}

fn load(rules: &str) -> RuleSet {
    try_load(rules).map_err(|faults| faults.to_string()).unwrap()
}

fn host() -> Snapshot {
    let mut host = Snapshot::default();
    host.state.path = "Ready".into();
    host
}

#[test]
fn a_tenant_sees_the_first_line_that_holds() {
    let rules = load(PACK);
    let mut host = host();
    host.instance.phone_home_seen = true;
    assert_eq!(rules.tenant_sees(&host), (TenantState::Provisioning, ""));
    host.instance.present = true;
    assert_eq!(rules.tenant_sees(&host), (TenantState::Ready, ""));
    host.instance.phone_home_seen = false;
    assert_eq!(rules.tenant_sees(&host), (TenantState::Provisioning, "has not called home"));
    host.instance.deletion_requested = true;
    assert_eq!(rules.tenant_sees(&host), (TenantState::Terminating, ""));
}

#[test]
fn an_alert_prevents_only_what_its_classification_says() {
    let rules = load(PACK);
    for (class, allocation, readiness) in
        [("NoTenant", true, false), ("Broken", true, true), ("Noted", false, false), ("Unheard", false, false)]
    {
        let mut host = host();
        let alert = HealthAlert { id: "Probe".into(), classifications: vec![class.into()], ..HealthAlert::default() };
        let report = HealthReport { source: "s".into(), alerts: vec![alert], ..HealthReport::default() };
        host.health.merges.insert("s".into(), report);
        let by = |what| rules.prevented_by(what, &host).map(|(alert, class)| (alert.id, class.to_owned()));
        let named = |prevents: bool| prevents.then(|| ("Probe".to_owned(), class.to_owned()));
        assert_eq!(by(Prevented::Allocation), named(allocation), "{class}");
        assert_eq!(by(Prevented::Readiness), named(readiness), "{class}");
        assert_eq!(by(Prevented::Release), None, "{class}");
    }
}

#[test]
fn words_that_do_not_exist_are_refused_with_the_nearest() {
    for (from, to, fault) in [
        ("tenant_sees(\"Ready\"", "tenant_sees(\"Raedy\"", "unknown state of an instance `Raedy`"),
        (".prevents(\"readiness\")", ".prevents(\"readyness\")", "unknown thing to prevent `readyness`"),
        ("judged_by(\"health\")", "judged_by(\"helth\")", "unknown report `helth`"),
        ("judged_by(\"health\");", "", "the pack does not say in which report alerts prevent this"),
        ("report(\"health\").with(\"host_merge\")", "dpu_report(\"health\").with(\"dpu_agent\")", "not of a DPU"),
    ] {
        let faults = try_load(&PACK.replacen(from, to, 1)).unwrap_err();
        let found = faults.diagnostics.iter().map(|fault| fault.message.clone()).collect::<Vec<_>>();
        assert!(found.iter().any(|found| found.contains(fault)), "{to}: {found:?}");
        assert!(faults.diagnostics.iter().all(|found| !found.hint.is_empty()), "{faults}");
    }
}

#[test]
fn a_change_of_either_shows_between_packs() {
    let changed =
        PACK.replace(".prevents(\"readiness\")", "").replace("!h.instance.phone_home_seen", "h.site.attestation");
    let changes = rules::diff(&load(PACK), &load(&changed));
    let said = changes.iter().map(ToString::to_string).collect::<Vec<_>>();
    assert_eq!(
        said,
        [
            "what tenants see as Provisioning: no longer when |h| !h.instance.phone_home_seen; now when |h| h.site.attestation",
            "what alerts prevent: readiness is gone",
        ]
    );
    assert_eq!(changes[1].kind, ChangeKind::Removed);
}

#[test]
fn health_that_depends_on_an_unknown_fact_is_not_good() {
    let pack = r#"
        initial("A");
        state("A").terminal().no_sla().wait("nothing");
        classification("Stop").prevents("allocation");
        report("whole").with("host_merge").when(|h| h.site.nvlink);
        judged_by("whole");
    "#;
    let rules = rules::load_files([("a.rhai".to_owned(), pack.to_owned())], &rules::LoadOptions::default()).unwrap();
    let mut host = Snapshot::default();
    let (alert, class) = rules.prevented_by(Prevented::Allocation, &host).unwrap();
    assert_eq!((alert.id.as_str(), class), ("HealthUnknown", "Stop"));
    host.site.nvlink = false.into();
    assert_eq!(rules.prevented_by(Prevented::Allocation, &host), None);
}

const BOOTS: &str = r#"
boots("installer", |h| h.instance.install_pending);
boots("disk", |h| h.instance.present && h.bmc.lockdown == "enabled");
boots("discovery", |h| true);
"#;

fn with_boots(lines: &str) -> Result<RuleSet, LoadError> {
    let files = [("rules.rhai", PACK), ("boot.rhai", lines)].map(|(name, text)| (name.to_owned(), text.to_owned()));
    load_files(files, &LoadOptions::default())
}

#[test]
fn a_host_boots_the_first_line_that_holds_and_nothing_on_an_unknown_fact() {
    let (rules, mut host) = (with_boots(BOOTS).unwrap(), host());
    let boots = |host: &Snapshot| rules.boots(host).map(|choice| (choice.target, choice.at.line));
    assert_eq!(boots(&host), Some((BootTarget::Discovery, 4)));
    host.instance.present = true;
    assert_eq!(boots(&host), None);
    host.bmc.lockdown = rules::Lockdown::Enabled.into();
    assert_eq!(boots(&host), Some((BootTarget::Disk, 3)));
    host.instance.install_pending = true;
    assert_eq!(boots(&host), Some((BootTarget::Installer, 2)));
}

#[test]
fn a_pack_without_boots_is_valid_and_warned_of_only_with_the_boot_service() {
    let (without, with) = (load(PACK), with_boots(BOOTS).unwrap());
    let site = |boot_service| rules::Site { boot_service, ..rules::Site::default() };
    assert_eq!(without.boots(&host()), None);
    assert!(without.site_warnings(&site(false)).is_empty());
    assert!(with.site_warnings(&site(true)).is_empty());
    assert!(without.site_warnings(&site(true)).concat().contains("the rules have no `boots` line"));
}

#[test]
fn boots_lines_that_cannot_work_are_refused() {
    for (lines, message) in [
        (r#"boots("disc", |h| true);"#, "did you mean `disk`"),
        (r#"boots("disk", |h, d| d.primary);"#, "takes the host alone"),
        (r#"boots("disk", |h| false);"#, "holds for no host"),
        (r#"boots("disk", |h| true); boots("discovery", |h| h.instance.present);"#, "never applies"),
    ] {
        let error = with_boots(lines).unwrap_err().to_string();
        assert!(error.contains(message), "{lines}: {error}");
    }
}

#[test]
fn tests_expect_and_cover_boots_lines() {
    let cases = "base: { state.path: Ready }\ncases:\n\
        - { expect: { boots: discovery } }\n\
        - { facts: { instance.present: true }, expect: { boots: nothing } }\n\
        - { facts: { instance.present: true }, expect: { boots: disk } }\n\
        - { facts: { instance.install_pending: true }, expect: { boots: disk } }\n\
        - { facts: { instance.present: true, bmc.lockdown: enabled }, expect: { wait: ready } }\n";
    let result = with_boots(BOOTS).unwrap().run_tests([("t.yaml", cases)]);
    let failures: Vec<_> = result.cases.iter().map(|case| case.failure.as_deref()).collect();
    assert_eq!(
        failures,
        [None, None, Some("the host boots nothing"), Some("the host boots installer (boot.rhai:2)"), None]
    );
    let untested: Vec<_> = result.untested.iter().map(|line| format!("{} {}", line.at, line.arm)).collect();
    assert_eq!(untested, ["boot.rhai:3 boots disk"]);
}

#[test]
fn changed_and_reordered_boots_lines_are_differences() {
    let changes = |lines: &str| {
        let changes = rules::diff(&with_boots(BOOTS).unwrap(), &with_boots(lines).unwrap());
        changes.iter().map(ToString::to_string).collect::<Vec<_>>()
    };
    assert_eq!(
        changes(&BOOTS.replace("\"installer\"", "\"disk\"")),
        ["boot choice of hosts: boots disk instead of installer"]
    );
    let mut lines: Vec<_> = BOOTS.lines().collect();
    lines.swap(1, 2);
    assert_eq!(changes(&lines.join("\n")), ["boot choice of hosts: the order has changed"]);
}

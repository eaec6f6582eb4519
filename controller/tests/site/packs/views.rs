//! Dry runs, the limit, replays and canaries compare all that a pack decides, and count tenants' hosts apart.

use std::{fs, path::Path, sync::Arc, time::Duration};

use controller::{DecisionLog, DirtyHosts, ReconcileSettings, ReplayLimits, RulePacks, RuleSettings};
use proto::site::{self, site_server::Site as _};
use tonic::Request;

use crate::support::{Database, ManagedSite, host, record_as_run_before, rule_settings, settings, shipped_pack};

/// A replacement in one file of the shipped pack. An empty text stands for the file's beginning.
type Edit = (&'static str, &'static str, &'static str);

const TENANTS_BOOT_DISCOVERY: Edit =
    ("boot.rhai", "", r#"boots("discovery", |h| h.instance.present && "canary=yes" in h.host.labels);"#);

/// A slip for `<`.
const ALL_LACK_GPUS: Edit = (
    "health.rhai",
    r#".with("rack_replace")"#,
    r#".alert("Power", ["PreventAllocations"], "GPUs").when(|h| h.hardware.gpus <= 8).with("rack_replace")"#,
);

fn files((path, old, new): Edit) -> Vec<site::RuleFile> {
    let files = controller::read_pack_dir(&shipped_pack()).unwrap().into_iter();
    let file = |file: controller::store::PackFile| {
        assert!(file.path != path || file.text.contains(old), "{old}");
        let text = if file.path == path { file.text.replacen(old, new, 1) } else { file.text };
        site::RuleFile { path: file.path, text }
    };
    // The invariants would refuse some of the edits.
    files.filter(|file| file.path.ends_with(".rhai") && !file.path.starts_with("never_")).map(file).collect()
}

/// Lets the site accept an edit that is harmful.
async fn has_run(site: &ManagedSite, edit: Edit) {
    let files = files(edit).into_iter().map(|file| controller::store::PackFile { path: file.path, text: file.text });
    record_as_run_before(&site.store, &files.collect::<Vec<_>>()).await;
}

fn write(dir: &Path, edit: Edit) {
    files(edit).into_iter().for_each(|file| fs::write(dir.join(file.path), file.text).unwrap());
}

/// The first host has a tenant, and the others are free.
async fn rented(pack: &Path, hosts: usize) -> ManagedSite {
    let site = ManagedSite::of_pack(Database::sqlite(), pack.to_owned(), hosts, "Ready", 0).await;
    for n in 1..=hosts {
        site.acknowledge_all(n).await;
    }
    site.create_instance(1, &site.create_vpc().await).await;
    site.put_in_use().await;
    site
}

async fn label(site: &ManagedSite) {
    let set = [("canary".to_owned(), "yes".to_owned())].into();
    let label = site::LabelHostRequest { host: "host-1".into(), set, remove: Vec::new() };
    site.operators.label_host(Request::new(label)).await.unwrap();
}

async fn apply(site: &ManagedSite, files: Vec<site::RuleFile>, force: bool) -> site::ApplyRulesResponse {
    let request = site::ApplyRulesRequest { files, force, ..Default::default() };
    let answer = site.operators.apply_rules(Request::new(request)).await.unwrap().into_inner();
    assert_eq!(answer.faults, [""; 0]);
    answer
}

fn words(change: &site::DecisionChange) -> String {
    format!("{} {}: {} → {}", change.host, change.aspect, change.before, change.after)
}

#[tokio::test]
async fn one_tenant_is_not_hidden_by_free_hosts_in_any_aspect() {
    let site = rented(&shipped_pack(), 6).await.with_boot_service();
    label(&site).await;
    site.put_alert("Power", "Hardware").await.unwrap();
    let dpu = site.record(1).await.dpus[0].name.clone();
    let (class, on_dpu) = (r#"classification("Hardware")"#, format!("image_task: none → discover on DPU {dpu}"));
    for (edit, expected, why) in [
        (TENANTS_BOOT_DISCOVERY, "boots: disk → discovery", "boot.rhai:1: boots"),
        (
            ("scout.rhai", "", r#"scout_task("clean", |h| h.instance.present);"#),
            "image_task: none → clean",
            "scout.rhai:1: scout_task",
        ),
        (
            ("scout.rhai", "", r#"scout_task("discover", |h, d| h.instance.present && d.primary);"#),
            on_dpu.as_str(),
            "scout.rhai:1: scout_task",
        ),
        (
            ("tenants.rhai", "", r#"tenant_sees("Failed", |h| "canary=yes" in h.host.labels);"#),
            "tenant_sees: Ready → Failed",
            "tenants.rhai:1: tenant_sees",
        ),
        (
            ("health.rhai", class, r#"classification("Hardware").prevents("readiness")"#),
            "tenant_sees: Ready → Configuring (not healthy)",
            "alert Power has Hardware",
        ),
        (
            ("health.rhai", class, r#"classification("Hardware").prevents("release")"#),
            "release: allowed → refused",
            "alert Power has Hardware",
        ),
    ] {
        has_run(&site, edit).await;
        let answer = apply(&site, files(edit), false).await;
        let changes: Vec<_> = answer.changes.iter().map(|one| (words(one), &*one.why, one.has_tenant)).collect();
        assert_eq!(changes, [(format!("host-1 {expected}"), why, true)]);
        let tenants = (answer.tenant_hosts_changed, answer.tenant_hosts_evaluated);
        assert_eq!((answer.hosts_changed, answer.hosts_evaluated, tenants), (1, 6, (1, 1)));
        assert!(answer.refusal.starts_with("1 of 1 tenants' hosts would be decided differently"), "{answer:?}");
    }
}

#[tokio::test]
async fn hosts_that_become_unallocatable_or_allocatable_count() {
    let site = rented(&shipped_pack(), 3).await;
    let refused = apply(&site, files(ALL_LACK_GPUS), false).await;
    let changes: Vec<_> = refused.changes.iter().map(words).collect();
    assert_eq!(changes, ["host-2 allocatable: yes → no", "host-3 allocatable: yes → no"]);
    assert_eq!((&*refused.changes[0].why, refused.tenant_hosts_changed), ("alert Power has PreventAllocations", 0));
    assert!(refused.refusal.starts_with("2 of 3 hosts would be decided differently"), "{refused:?}");
    assert!(apply(&site, files(ALL_LACK_GPUS), true).await.applied);
    let back = apply(&site, files(("", "", "")), false).await;
    assert_eq!((words(&back.changes[0]).as_str(), back.applied), ("host-2 allocatable: no → yes", false));
    assert_eq!(back.changes[0].why, "this reason is gone: alert Power has PreventAllocations");
}

#[tokio::test]
async fn what_only_operators_notice_is_listed_and_needs_no_force() {
    let site = rented(&shipped_pack(), 2).await;
    let mut files = files(("ready.rhai", r#"state("Ready")"#, r#"state("Ready").waits_for_operator()"#));
    for file in &mut files {
        file.text = file.text.replace(r#""max_concurrent_updates", 10)"#, r#""max_concurrent_updates", 99)"#);
    }
    let answer = apply(&site, files, false).await;
    assert_eq!(answer.changes.iter().map(words).collect::<Vec<_>>(), ["host-2 attention: none → needs an operator"]);
    assert!(answer.warnings.contains(&"max_concurrent_updates changes from 10 to 99".to_owned()), "{answer:?}");
    assert!(answer.applied);
}

#[tokio::test]
async fn a_start_and_a_reload_see_past_the_silence_of_dpus() {
    let (site, dir) = (rented(&shipped_pack(), 2).await, testbed::test_dir());
    let options = rules::LoadOptions { timeouts: [("dpu_up_threshold".to_owned(), 0)].into(), ..Default::default() };
    let settings = RuleSettings { options, dir: Some(dir.path().to_owned()), ..rule_settings() };
    tokio::time::sleep(Duration::from_millis(1_100)).await;
    write(dir.path(), ALL_LACK_GPUS);
    let packs = RulePacks::open(site.store.clone(), DirtyHosts::default(), settings).await.unwrap();
    assert!(packs.rules().offers().refusal.unwrap().starts_with("1 of 2 hosts would be decided differently"));

    let arm = r#"state("Ready").wait("Off").when(|h| h.host.name == "host-2").does("redfish.power_off")"#;
    write(dir.path(), ("ready.rhai", r#"state("Ready")"#, arm));
    let verdict = packs.reload().await.unwrap();
    assert!(!verdict.applied && verdict.changes[0].after == "wait: Off after redfish.power_off", "{verdict:?}");
}

#[tokio::test]
async fn a_host_whose_boot_may_have_changed_is_evaluated_again() {
    let (site, dirty) = (rented(&shipped_pack(), 1).await, DirtyHosts::default());
    site.evaluate(settings()).await;
    assert_eq!(site.record(1).await.life.outcome.kind, fleet::OutcomeKind::Wait);
    let dir = testbed::test_dir();
    has_run(&site, TENANTS_BOOT_DISCOVERY).await;
    write(dir.path(), TENANTS_BOOT_DISCOVERY);
    let active = site.packs.rules().current();
    let timeouts = active.timeouts().map(|(name, seconds)| (name.to_owned(), seconds)).collect();
    let options = rules::LoadOptions { timeouts, ..Default::default() };
    let settings = RuleSettings { options, dir: Some(dir.path().to_owned()), ..rule_settings() };
    let packs = RulePacks::resume(site.store.clone(), dirty.clone(), settings, active);
    let files = controller::read_pack_dir(dir.path()).unwrap();
    assert!(packs.apply(controller::Proposal { files, ..Default::default() }).await.unwrap().applied);
    let marked = tokio::time::timeout(Duration::from_secs(60), dirty.take()).await.unwrap();
    assert_eq!(Vec::from_iter(marked), [host(1)]);
}

#[tokio::test]
async fn an_upgrade_of_a_released_pack_needs_no_force() {
    for (release, has_boot_service, expected) in [
        ("4a98ad9f", false, &[][..]),
        ("4a98ad9f", true, &["host-2 boots: disk → discovery", "host-3 boots: disk → discovery"]),
        ("561a43b1", true, &[]),
        ("e88c0f99", true, &[]),
    ] {
        let site = rented(&testbed::workspace().join("rules/released").join(release), 3).await;
        site.create_instance(3, &site.vpc("green", &["10.30.0.0/24"]).await).await;
        site.put_in_state(&host(3), "Assigned/WaitingForNetworkConfig").await;
        let site = if has_boot_service { site.with_boot_service() } else { site };
        let answer = apply(&site, files(("", "", "")), false).await;
        assert_eq!(answer.changes.iter().map(words).collect::<Vec<_>>(), expected, "{release}");
        assert!(answer.applied, "{answer:?}");
    }
}

#[tokio::test]
async fn a_canary_is_reverted_for_its_tenants_and_for_unallocatable_hosts() {
    for (edit, reason) in [
        (
            TENANTS_BOOT_DISCOVERY,
            "1 of 1 tenants' hosts in trouble, more than 50 %; host-1 would boot discovery instead of disk",
        ),
        (ALL_LACK_GPUS, "2 of 3 hosts in trouble, more than 50 %; host-2 cannot be allocated"),
    ] {
        let site = rented(&shipped_pack(), 3).await;
        label(&site).await;
        has_run(&site, edit).await;
        let rules = Some(site::ApplyRulesRequest { files: files(edit), force: true, ..Default::default() });
        let selector = "name".to_owned();
        let plan =
            site::StartCanaryRequest { rules, selector, seconds: 600, patience_seconds: 1, tolerated_percent: 50 };
        site.operators.start_canary(Request::new(plan)).await.unwrap();
        let canary = async || site.operators.get_canary(Request::new(site::CanaryRequest {})).await.unwrap();
        let tenants: Vec<_> = canary().await.into_inner().hosts.into_iter().map(|host| host.tenant).collect();
        assert_eq!(tenants, [crate::support::TENANT, "", ""]);
        site.packs.watch_canary().await.unwrap();
        tokio::time::sleep(Duration::from_millis(1_100)).await;
        site.packs.watch_canary().await.unwrap();
        let ended = canary().await.into_inner();
        assert!(ended.status == "reverted" && ended.end_reason.starts_with(reason), "{ended:?}");
    }
}

#[tokio::test]
async fn a_replay_compares_views_with_the_pack_of_their_time_and_up_to_now() {
    let site = rented(&shipped_pack(), 2).await;
    let decisions = DecisionLog::new(site.store.clone(), ReplayLimits::default()).map(Arc::new);
    let reconciler = site.reconciler(ReconcileSettings { decisions: decisions.clone(), ..settings() });
    for n in 1..=2 {
        reconciler.evaluate(&host(n)).await.unwrap();
    }
    // This changes no decision, so it leaves no record.
    label(&site).await;
    let operators = site.operators.clone().replaying(decisions);
    let replay = async |edit| {
        let request = site::ReplayRulesRequest { files: files(edit), since_seconds: 3_600, host: String::new() };
        let answer = operators.replay_rules(Request::new(request)).await.unwrap().into_inner();
        let changes: Vec<_> = answer.differences.iter().flat_map(|one| &one.change).map(words).collect();
        (changes.join(", "), [answer.different_hosts, answer.hosts, answer.different_tenant_hosts, answer.tenant_hosts])
    };
    assert_eq!(replay(TENANTS_BOOT_DISCOVERY).await, ("host-1 boots: disk → discovery".to_owned(), [1, 2, 1, 1]));
    assert!(apply(&site, files(ALL_LACK_GPUS), true).await.applied);
    assert_eq!(replay(ALL_LACK_GPUS).await, ("host-2 allocatable: yes → no".to_owned(), [1, 2, 0, 1]));
}

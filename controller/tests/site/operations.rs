//! Operations as any interface calls them, without gRPC: permissions, the one commit, and the rules that they share.

use std::{fs, path::Path, sync::Arc, time::Duration};

use app::{
    ops::{Caller, ConfigPoll, OpError, Operations, Role, RunningVersions},
    rule_packs::{ActiveRules, RuleQueries},
};
use proto::{forge::HealthReportApplyMode, site};
use store::{Author, DirtyHosts, StoreError};
use types::Timestamp;

use crate::support::{
    Database, ManagedSite, TestSite, acknowledgement, alert, allocation, bare_site, copy_pack, dpu, host, interface,
    ready_site, shipped_pack,
};

/// Operations on the site's database, with a set of changed hosts of their own.
fn operations(site: &TestSite, pack: &Path) -> (Operations, DirtyHosts) {
    let queries = RuleQueries::new(Arc::new(ActiveRules::new(rules::load_pack(pack).unwrap())), bare_site());
    let dirty = DirtyHosts::default();
    (Operations::new(site.store.clone(), Some(site.network.clone()), queries, dirty.clone()), dirty)
}

fn operator() -> Caller {
    Caller::new(Role::Operator, Some(Author { name: "ada".into(), reason: "a test".into(), ..Author::default() }))
}

/// Pauses the site as a start after a restore does.
async fn pause(site: &TestSite) {
    let now = Timestamp::now().micros().to_string();
    site.write(async |tx| {
        tx.put_site_note("restored_newest_version", &now).await.unwrap();
        tx.put_site_note("restored_at", &now).await.unwrap();
    })
    .await;
    site.store.load_pause().await.unwrap();
}

#[tokio::test]
async fn an_operation_refuses_a_role_without_its_permission() {
    let database = Database::sqlite();
    let site = TestSite::start(&database.url).await;
    let (ops, _) = operations(&site, &shipped_pack());
    for role in [Role::Nobody, Role::Tenant, Role::Observer, Role::Machine(dpu(1, 0)), Role::Machine(host(1))] {
        let refusal = ops.set_quarantine(&Caller::new(role.clone(), None), &host(1), None).await;
        assert!(matches!(refusal, Err(OpError::PermissionDenied(_))), "{role}: {refusal:?}");
    }
    assert_eq!(ops.quarantine(&operator(), &host(1)).await.unwrap(), None);
}

#[tokio::test]
async fn a_commit_records_its_author_and_marks_the_hosts_that_changed() {
    let database = Database::sqlite();
    let site = TestSite::start(&database.url).await;
    let (ops, dirty) = operations(&site, &shipped_pack());
    // A token is audited for its host, but changes nothing that rules read.
    let choice = site::DpuChoice { machines: vec!["host-1-dpu0".into()], ..Default::default() };
    ops.create_enrolment_token(&operator(), &choice, Duration::from_secs(60)).await.unwrap();
    ops.remove_dpu(&operator(), "host-2-dpu1").await.unwrap();
    assert_eq!(dirty.take().await, [host(2)]);
    let (events, _) = ops.audit_events_detailed(&operator(), &site::ListActsRequest::default()).await.unwrap();
    let found: Vec<_> = events.iter().map(|event| [&event.author, &event.reason, &event.host, &event.what]).collect();
    let expected = [
        ["ada", "a test", "host-2", "forgot DPU host-2-dpu1"],
        ["ada", "a test", "host-1", "created an enrolment token for DPU host-1-dpu0"],
    ];
    assert_eq!(found, expected);
}

#[tokio::test]
async fn added_hosts_are_audited_and_marked_like_any_change() {
    let database = Database::sqlite();
    let site = TestSite::start(&database.url).await;
    let (ops, dirty) = operations(&site, &shipped_pack());
    let bmc = site::BmcSpec {
        url: "https://127.0.0.7:1".into(),
        username: "root".into(),
        password: "unused".into(),
        ..Default::default()
    };
    let new = site::HostSpec {
        machine_id: Some((&host(7)).into()),
        name: "host-7".into(),
        bmc: Some(bmc),
        ..Default::default()
    };
    assert_eq!(ops.add_hosts(&operator(), &[new]).await.unwrap().added, 1);
    assert_eq!(dirty.take().await, [host(7)]);
    let (events, _) = ops.audit_events_detailed(&operator(), &site::ListActsRequest::default()).await.unwrap();
    let found: Vec<_> = events.iter().map(|event| [&event.author, &event.reason, &event.host, &event.what]).collect();
    assert_eq!(found, [["ada", "a test", "host-7", "added hosts: 1 new, 0 known"]]);
}

on_each_database!(pages_of_audit_events_miss_and_repeat_none_while_more_are_added);

async fn pages_of_audit_events_miss_and_repeat_none_while_more_are_added(database: &Database) {
    let site = TestSite::start(&database.url).await;
    let ((ops, _), ada) = (operations(&site, &shipped_pack()), operator());
    for n in [1, 2] {
        ops.set_quarantine(&ada, &host(n), None).await.unwrap();
        ops.clear_quarantine(&ada, &host(n)).await.unwrap();
    }
    let (all, _) = ops.audit_events_detailed(&ada, &site::ListActsRequest::default()).await.unwrap();
    let (first, page_token) =
        ops.audit_events_detailed(&ada, &site::ListActsRequest { limit: 2, ..Default::default() }).await.unwrap();
    ops.set_quarantine(&ada, &host(1), None).await.unwrap();
    let request = site::ListActsRequest { limit: 2, page_token, ..Default::default() };
    let (second, end) = ops.audit_events_detailed(&ada, &request).await.unwrap();
    // The plain token of an earlier release.
    let page_token = format!("{}_{}", first[1].at.micros(), first[1].request_id);
    assert_eq!(
        ops.audit_events_detailed(&ada, &site::ListActsRequest { page_token, ..request }).await.unwrap().0,
        second
    );
    assert_eq!(([first, second].concat(), end.as_str()), (all, ""));
}

#[tokio::test]
async fn a_paused_site_refuses_a_change_whoever_asks_unless_the_operation_allows_it() {
    let database = Database::sqlite();
    let site = TestSite::start(&database.url).await;
    let (ops, _) = operations(&site, &shipped_pack());
    pause(&site).await;
    ops.set_quarantine(&operator(), &host(1), None).await.unwrap();
    for caller in [operator(), Caller::new(Role::Anybody, None)] {
        let refusal = ops.clear_quarantine(&caller, &host(1)).await;
        assert!(matches!(refusal, Err(OpError::Store(StoreError::Paused))), "{caller}: {refusal:?}");
    }
}

#[tokio::test]
async fn a_dpu_without_its_instance_network_has_not_confirmed_a_restored_site() {
    let database = Database::sqlite();
    let (site, vpc) = ready_site(&database).await;
    site.rent(1, &vpc).await;
    site.put_in_use().await;
    let (ops, _) = operations(&site, &shipped_pack());
    pause(&site).await;
    site.acknowledge_all(1).await;
    site.acknowledge_all(2).await;
    let unconfirmed = async || {
        let request = site::ResumeSiteRequest { dry_run: true, ..Default::default() };
        let all = ops.resume_site(&operator(), &request).await.unwrap().unconfirmed;
        all.into_iter().map(|one| format!("{} {}", one.dpu, one.why)).collect::<Vec<_>>()
    };
    assert_eq!(unconfirmed().await, [""; 0]);
    let mut status = acknowledgement(&dpu(1, 0), &site.config(&dpu(1, 0)).await.unwrap());
    status.instance_network_config_version = None;
    site.report(status).await.unwrap();
    assert_eq!(unconfirmed().await, ["host-1-dpu0 does not run the site's configuration yet"]);
}

#[tokio::test]
async fn an_allocation_tells_a_lost_race_from_a_host_that_nobody_can_have() {
    let database = Database::sqlite();
    let (site, vpc) = ready_site(&database).await;
    let (ops, _) = operations(&site, &shipped_pack());
    let on = |n| allocation(n, vec![interface(&vpc.prefixes[0])]);
    ops.allocate_instance_detailed(&operator(), on(1)).await.unwrap();
    let second = ops.allocate_instance_detailed(&operator(), on(1)).await.map_err(OpError::from);
    assert!(matches!(&second, Err(OpError::HostTaken { host: taken, .. }) if *taken == host(1)), "{second:?}");

    // Without its primary DPU, a host is refused by name and skipped by the search.
    site.forget_dpu(&dpu(2, 0)).await;
    let named = ops.allocate_instance_detailed(&operator(), on(2)).await.map_err(OpError::from);
    assert!(matches!(&named, Err(OpError::InvalidArgument(why)) if why.ends_with("no primary DPU")), "{named:?}");
    let any = ops.allocate_any_host_detailed(&operator(), on(2)).await.map_err(OpError::from).unwrap_err();
    assert_eq!(any.to_string(), "none of 1 Ready hosts can be allocated: 1 × no primary DPU");
}

#[tokio::test]
async fn the_alert_of_a_fenced_dpu_has_the_classifications_of_the_rules() {
    let (database, dir) = (Database::sqlite(), tempfile::tempdir().unwrap());
    let (site, vpc) = ready_site(&database).await;
    let pack = dir.path().join("pack");
    copy_pack(&pack);
    // Only a pack without purposes can replace a classification that agents report.
    fs::remove_file(pack.join("purposes.rhai")).unwrap();
    for path in fs::read_dir(&pack).unwrap().map(|entry| entry.unwrap().path()) {
        let text = fs::read_to_string(&path).unwrap().replace("PreventAllocations", "NoTenants");
        // Its moves are stopped even if no classification prevents readiness.
        fs::write(&path, text.replace(r#".prevents("readiness")"#, "")).unwrap();
    }
    let (ops, _) = operations(&site, &pack);
    let running = RunningVersions { network: "V70-T1733950583707475".parse().ok(), instance: None };
    ops.dpu_config(&operator(), &dpu(1, 0), ConfigPoll { running, ..ConfigPoll::default() }).await.unwrap_err();
    let refusal = ops
        .allocate_instance_detailed(&operator(), allocation(1, vec![interface(&vpc.prefixes[0])]))
        .await
        .map_err(OpError::from);
    assert!(matches!(refusal, Err(OpError::Unallocatable { .. })), "{refusal:?}");
    let reports = ops.machine_reports(&operator(), &dpu(1, 0)).await.unwrap();
    let alerts: Vec<_> = reports.iter().flat_map(|one| &one.report.alerts).map(|one| &one.classifications).collect();
    assert_eq!(alerts, [&["NoTenants", "PreventHostStateChanges"]]);
}

#[tokio::test]
async fn a_replacing_report_decides_a_dpus_health_in_lists_as_in_the_rules() {
    let site = ManagedSite::start(1, "Ready").await;
    site.acknowledge_all(1).await;
    let is_healthy = async || (site.list_dpus().await[0].healthy, site.explain(1).await.withheld.is_empty());
    let down = vec![alert("BgpPeeringTor", "p0", &["PreventAllocations"])];
    site.put_report(&dpu(1, 0), "monitor", HealthReportApplyMode::Merge, down.clone()).await.unwrap();
    assert_eq!(is_healthy().await, (false, false));
    site.put_report(&dpu(1, 0), "override", HealthReportApplyMode::Replace, Vec::new()).await.unwrap();
    assert_eq!(is_healthy().await, (true, true));
    site.put_report(&dpu(1, 0), "override", HealthReportApplyMode::Replace, down).await.unwrap();
    assert_eq!(is_healthy().await, (false, false));
}

/// Rust files in a folder and below that have one of the words in their code.
fn files_naming(folder: &Path, words: &[&str]) -> Vec<String> {
    let mut found = Vec::new();
    for path in fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            found.extend(files_naming(&path, words));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = fs::read_to_string(&path).unwrap();
            let mut code = text.lines().filter(|line| !line.trim_start().starts_with("//"));
            if code.any(|line| words.iter().any(|word| line.contains(word))) {
                found.push(path.file_name().unwrap().to_string_lossy().into_owned());
            }
        }
    }
    found
}

#[test]
fn handlers_and_pages_open_no_transaction_and_operations_write_in_one_place() {
    let controller = testbed::workspace().join("controller");
    let writes = [".write()", ".write_batched(", ".write_alone("];
    let transactions = [&writes[..], &["Tx", ".read()", ".read_for_list("]].concat();
    for folder in ["src/api", "src/ui"] {
        assert_eq!(files_naming(&controller.join(folder), &transactions), [""; 0], "{folder}");
    }
    // Recorded decisions are no change of the site.
    for (folder, files) in [("ops", &[][..]), ("inventory", &[]), ("rule_packs", &["decision_log.rs"])] {
        assert_eq!(files_naming(&controller.join("app/src").join(folder), &writes), files, "{folder}");
    }
}

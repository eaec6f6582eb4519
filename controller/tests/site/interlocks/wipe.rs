//! No host goes to a tenant unwiped, unless an operator waives the wipe.

use ::store::Author;
use app::ops::{Caller, OpError, Role};
use controller::{Timestamp, store::Finding};
use proto::site::{self, site_server::Site as _};
use tonic::Request;

use super::{hold, pass, reach, settle};
use crate::support::{Database, ManagedSite, host, settings};

async fn make_cleaning_due(site: &ManagedSite) {
    let due = Finding::new(rules::Host::cleaning_due, true, Timestamp::now());
    site.write(async |tx| tx.put_finding(&host(1), &due).await.unwrap()).await;
}

async fn records(site: &ManagedSite) -> Vec<(String, String)> {
    let wipes = site.operators.list_wipes(Request::new(site::ListWipesRequest::default())).await.unwrap().into_inner();
    wipes.wipes.into_iter().map(|wipe| (wipe.result, wipe.detail)).collect()
}

/// An allocated host whose disk has appeared since, under rules that do not look for that.
async fn with_new_disk() -> (ManagedSite, proto::common::InstanceId) {
    let pack = testbed::workspace().join("rules/released/561a43b1");
    let site = ManagedSite::of_pack(Database::sqlite(), pack, 1, "Ready", 0).await;
    let instance = site.create_instance(1, &site.create_vpc().await).await;
    site.evaluate(settings()).await;
    make_cleaning_due(&site).await;
    settle(&site, 1).await;
    assert_eq!(hold(&site, 1).await.as_deref(), Some("wipe: network.use_tenant"));
    assert!(site.record(1).await.host.use_admin_network);
    (site, instance)
}

#[tokio::test]
async fn an_unwiped_host_is_handed_over_only_with_a_waiver() {
    let (site, _) = with_new_disk().await;
    pass(&site, 1, "wipe").await.unwrap();
    reach(&site, 1, "Assigned/Ready", settings).await;
    assert_eq!(records(&site).await, [("waived".to_owned(), String::new())]);
}

#[tokio::test]
async fn an_instance_on_an_unwiped_host_can_be_released() {
    let (site, instance) = with_new_disk().await;
    site.release(&instance).await.unwrap();
    reach(&site, 1, "WaitingForCleanup/HostCleanup", settings).await;
}

#[tokio::test]
async fn with_the_boot_service_only_an_operator_reports_a_cleaning_and_that_is_recorded() {
    let event = |kind: &str, arguments: &[(&str, &str)]| site::HostEvent {
        host: "host-1".into(),
        kind: kind.into(),
        arguments: arguments.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect(),
    };
    let site = ManagedSite::start(1, "WaitingForCleanup/HostCleanup").await.with_boot_service();
    make_cleaning_due(&site).await;
    settle(&site, 1).await;
    let (ops, order) = (site.app.operations(), site.record(1).await.work[0].id.to_string());
    let (observer, image) = (Caller::new(Role::Observer, None), Caller::new(Role::Machine(host(1)), None));
    for caller in [&observer, &image] {
        for event in [event("cleaned", &[]), event("work_done", &[("action", "scout.clean")])] {
            assert!(matches!(ops.report_event(caller, event).await, Err(OpError::PermissionDenied(_))));
        }
    }
    assert!(ops.report_event(&observer, event("host.cleaning_due", &[("value", "false")])).await.is_err());
    let take = site::TakeWorkRequest { order: order.clone(), holder: "me".into(), lease_seconds: 0 };
    ops.take_work(&image, &take).await.unwrap();
    let done = site::WorkReport { order, lease: 1, report: Some(site::work_report::Report::Done(Default::default())) };
    assert!(matches!(ops.report_work(&image, done).await, Err(OpError::PermissionDenied(_))));
    assert!(site.record(1).await.finding(&host(1), rules::Host::cleaning_due).is_some());
    assert_eq!(records(&site).await, []);

    let author = Author { name: "ada".into(), ..Author::controller("the disks are new") };
    ops.report_event(&Caller::new(Role::Operator, Some(author)), event("cleaned", &[])).await.unwrap();
    assert_eq!(records(&site).await, [("waived".to_owned(), "by ada: the disks are new".to_owned())]);
    let acts =
        site.operators.list_acts(Request::new(site::ListActsRequest::default())).await.unwrap().into_inner().acts;
    assert_eq!(acts[0].what, "reported cleaned, which waives the wipe");
}

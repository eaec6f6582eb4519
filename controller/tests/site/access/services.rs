//! Services with real certificates: each sees, takes and reports the work that the configuration names for it.

use std::fs;

use proto::site::{
    HostEvent, ListHostsRequest, ListWorkRequest, TakeWorkRequest, WorkDone, WorkOrder, WorkReport,
    site_client::SiteClient, work_report::Report,
};
use tonic::{Code, transport::Channel};

use crate::support::{Guarded, Signer, config, config_of, eventually, host, start, write_tls};

async fn orders(service: &mut SiteClient<Channel>) -> Vec<WorkOrder> {
    service.list_work(ListWorkRequest::default()).await.unwrap().into_inner().orders
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_service_does_the_work_that_is_named_for_it_alone() {
    let dir = testbed::test_dir();
    let ca = Signer::new("site-ca");
    let tls = write_tls(dir.path(), &ca);
    let services = "[access.services]\n'OU=nics' = ['nics.*']\n'OU=dpf' = ['dpf.*']\n";
    let config = config(dir.path(), &format!("{tls}{services}"));
    let file = dir.path().join("site.yaml");
    let text = fs::read_to_string(&file).unwrap();
    fs::write(&file, text.replace("Ready", "ConfigureAstra")).unwrap();
    let site = Guarded { ca, daemon: start(dir.path(), config).await, _dir: dir };
    let client = |unit: &str| SiteClient::new(site.channel(Some(&site.ca.unit(unit))));

    let (mut nics, mut dpf) = (client("nics"), client("dpf"));
    eventually("an order", async || !orders(&mut nics.clone()).await.is_empty()).await;
    let order = orders(&mut nics).await.remove(0);
    assert_eq!((order.action.as_str(), order.host.as_str()), ("nics.enable_astra", "host-1"));
    assert_eq!(orders(&mut dpf).await, []);
    let take = TakeWorkRequest { order: order.id.clone(), holder: "a-1".into(), lease_seconds: 60 };
    let refusal = dpf.take_work(take.clone()).await.unwrap_err();
    let told = "the service for dpf.acknowledge_reboot, dpf.delete, dpf.register, dpf.release_hold, dpf.reprovision may not do the work of \
                `nics.enable_astra`";
    assert_eq!((refusal.code(), refusal.message()), (Code::PermissionDenied, told));
    let refusal = client("observers").take_work(take.clone()).await.unwrap_err();
    assert_eq!(refusal.message(), "an observer may not call /site.Site/TakeWork");
    assert_eq!(nics.list_hosts(ListHostsRequest::default()).await.unwrap_err().code(), Code::PermissionDenied);

    let event = |kind: &str, value: &str| HostEvent {
        host: "host-1".into(),
        kind: kind.into(),
        arguments: [("dpu".into(), "host-1-dpu0".into()), ("value".into(), value.into())].into(),
    };
    dpf.report_host_event(event("dpu.dpf_held", "true")).await.unwrap();
    for (mut service, kind) in
        [(dpf.clone(), "dpu.reachable"), (dpf.clone(), "cleaned"), (nics.clone(), "dpu.dpf_held")]
    {
        assert_eq!(service.report_host_event(event(kind, "true")).await.unwrap_err().code(), Code::PermissionDenied);
    }

    let lease = nics.take_work(take).await.unwrap().into_inner().lease;
    let report = WorkReport { order: order.id, lease, report: Some(Report::Done(WorkDone::default())) };
    assert_eq!(nics.report_work(report).await.unwrap().into_inner().status, "done");
    // Whoever follows work hears that the controller stops, and is not cut off.
    let mut followed = client("operators").follow_work(ListWorkRequest::default()).await.unwrap().into_inner();
    site.daemon.stop().await;
    while followed.message().await.unwrap().is_some() {}
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_does_only_the_work_of_its_own_discovery_image() {
    let (dir, ca) = (testbed::test_dir(), Signer::new("site-ca"));
    let pack = dir.path().join("rules");
    fs::create_dir(&pack).unwrap();
    let rules = r#"initial("Ready"); action("scout.start_upgrade"); action("attestation.measure");
        state("Ready").no_sla().go("Done").does("scout.start_upgrade").does("attestation.measure");
        state("Done").terminal().no_sla().wait("nothing");"#;
    fs::write(pack.join("all.rhai"), rules).unwrap();
    let config = controller::Config { rules: Some(pack), ..config_of(dir.path(), 2, write_tls(dir.path(), &ca)) };
    let site = Guarded { daemon: start(dir.path(), config).await, ca, _dir: dir };
    let [mut image, mut operator] =
        [site.ca.machine(&host(1)), site.ca.unit("operators")].map(|pair| SiteClient::new(site.channel(Some(&pair))));
    let take =
        |order: &WorkOrder| TakeWorkRequest { order: order.id.clone(), holder: "image".into(), lease_seconds: 60 };

    eventually("an order for each host", async || orders(&mut operator).await.len() == 2).await;
    let [own] = orders(&mut image).await.try_into().unwrap();
    assert_eq!((own.action.as_str(), own.host.as_str()), ("scout.start_upgrade", "host-1"));
    let lease = image.take_work(take(&own)).await.unwrap().into_inner().lease;
    image
        .report_work(WorkReport { order: own.id, lease, report: Some(Report::Done(WorkDone::default())) })
        .await
        .unwrap();

    let cleaned = proto::site::HostEvent { host: "host-1".into(), kind: "cleaned".into(), ..Default::default() };
    assert_eq!(image.report_host_event(cleaned).await.unwrap_err().code(), Code::FailedPrecondition, "nobody asked");

    // Its own attestation, and the other host's upgrade.
    eventually("its next order", async || orders(&mut operator).await.len() == 2).await;
    assert_eq!(orders(&mut image).await, []);
    for order in orders(&mut operator).await {
        let refusal = image.take_work(take(&order)).await.unwrap_err();
        assert_eq!((refusal.code(), refusal.message()), (Code::PermissionDenied, "that is not for a host"));
    }
    site.daemon.stop().await;
}

//! Reports that must keep a host from tenants: whatever arrives later, and also if nothing does.

use std::time::Duration;

use controller::{
    Evaluated, Timestamp,
    store::{Event, EventKind},
};
use proto::{
    forge::{self, forge_server::Forge as _},
    health,
    site::{self, site_server::Site as _},
};
use tonic::{Code, Request, Status};

use crate::support::{Database, ManagedSite, alert, allocation, dpu, healthy, host, interface, settings};

fn entry(source: &str, alerts: Vec<health::HealthProbeAlert>, age: u64) -> Option<forge::HealthReportEntry> {
    let observed_at = Some(Timestamp::now().before(Duration::from_secs(age)).into());
    let report = Some(health::HealthReport { source: source.into(), alerts, observed_at, ..Default::default() });
    Some(forge::HealthReportEntry { report, ..Default::default() })
}

async fn alerts(site: &ManagedSite) -> Vec<String> {
    site.list_hosts().await.remove(0).alerts
}

async fn put(site: &ManagedSite, probe: Option<&str>, replace: bool, seconds: u64) -> Result<(), Status> {
    let alerts = probe.into_iter().map(|probe| alert(probe, "", &["PreventAllocations"])).collect();
    let request = site::PutReportRequest {
        subject: "host-1".into(),
        health_report_entry: entry("ada", alerts, 0),
        replace,
        seconds,
    };
    site.operators.put_report(Request::new(request)).await.map(drop)
}

#[tokio::test]
async fn a_report_that_arrives_late_does_not_displace_a_newer_one() {
    let site = ManagedSite::start(1, "Ready").await;
    let fault = vec![alert("BmcSensor", "fan1", &["Hardware", "SensorCritical"])];
    for (sent, age, expected) in [(fault, 600, "BmcSensor"), (Vec::new(), 1_200, "BmcSensor"), (Vec::new(), 0, "")] {
        let health_report_entry = entry("sensors", sent, age);
        let request =
            forge::InsertMachineHealthReportRequest { machine_id: Some((&host(1)).into()), health_report_entry };
        site.forge.insert_machine_health_report(Request::new(request)).await.unwrap();
        assert_eq!(alerts(&site).await.concat(), expected, "{age} s old");
    }
}

#[tokio::test]
async fn an_operators_second_alert_ends_the_first_only_with_replace() {
    let site = ManagedSite::start(1, "Ready").await;
    put(&site, Some("Maintenance"), false, 0).await.unwrap();
    for (probe, seconds) in [(Some("FanSpeed"), 3_600), (None, 0)] {
        let refused = put(&site, probe, false, seconds).await.unwrap_err();
        assert_eq!(refused.code(), Code::FailedPrecondition);
        assert!(refused.message().contains("would remove the alert Maintenance"), "{refused}");
    }
    put(&site, Some("FanSpeed"), false, 0).await.unwrap();
    assert_eq!(alerts(&site).await, ["FanSpeed", "Maintenance"]);
    put(&site, Some("FanSpeed"), true, 0).await.unwrap();
    assert_eq!(alerts(&site).await, ["FanSpeed"]);
}

#[tokio::test]
async fn an_issue_that_comes_with_a_release_keeps_the_next_tenant_off() {
    let database = Database::sqlite();
    let site = ManagedSite::ready(&database).await;
    let vpc = site.create_vpc().await;
    let id = site.create_instance(1, &vpc).await;
    let issue = forge::Issue { category: 1, summary: "GPU 3 drops off the bus".into(), details: "Under load".into() };
    let request = forge::InstanceReleaseRequest { id: Some(id.clone()), issue: Some(issue), is_repair_tenant: None };
    site.forge.release_instance(Request::new(request)).await.unwrap();
    site.drop_instance(&id).await;
    site.clean(1).await;
    let why = site.list_hosts().await.remove(0).withheld;
    assert!(why.starts_with("alert TenantReportedIssue") && why.contains("(hardware)"), "{why}");
    assert!(why.ends_with("GPU 3 drops off the bus: Under load"), "{why}");
    let refused = site.allocate(allocation(1, vec![interface(&vpc.prefixes[0])])).await.unwrap_err();
    assert!(refused.message().contains("TenantReportedIssue"), "{refused}");
}

#[tokio::test]
async fn an_agent_that_stops_after_a_harmless_alert_makes_its_host_unallocatable() {
    let site = ManagedSite::start(1, "Ready").await;
    let mut status = healthy(&dpu(1, 0));
    status.dpu_health.as_mut().unwrap().alerts.push(alert("BgpPeeringTor", "p1_if", &[]));
    site.report(status).await.unwrap();
    site.evaluate(settings()).await;
    assert_eq!(site.list_hosts().await[0].withheld, "");

    let mut seen = *site.record(1).await.observations.remove(&dpu(1, 0)).unwrap();
    seen.observed_at = Timestamp::now().before(Duration::from_secs(600));
    site.write(async |tx| tx.put_observation(&seen).await.unwrap()).await;
    let site = site.reopen().await;
    site.evaluate(settings()).await;
    let why = site.list_hosts().await.remove(0).withheld;
    assert!(why.starts_with("alert HeartbeatTimeout"), "{why}");
}

/// Hosts in this state, after a start. Their DPUs last reported ten minutes ago.
async fn after_an_outage(state: &str) -> ManagedSite {
    let site = ManagedSite::start(2, state).await;
    for n in [1, 2] {
        for (_, mut seen) in site.record(n).await.observations {
            seen.observed_at = Timestamp::now().before(Duration::from_secs(600));
            site.write(async |tx| tx.put_observation(&seen).await.unwrap()).await;
        }
    }
    site.reopen().await
}

#[tokio::test]
async fn after_an_outage_dpus_get_time_to_reconnect_before_their_silence_is_recorded() {
    let site = after_an_outage("Ready").await;
    let reconciler = site.reconciler(settings());
    let alerts = async || site.list_hosts().await.into_iter().map(|host| host.alerts.join(" ")).collect::<Vec<_>>();
    reconciler.listening_since(Timestamp::now());

    // The first DPU's report has its host evaluated while the second is still to connect.
    site.report(healthy(&dpu(1, 0))).await.unwrap();
    for n in [1, 2] {
        let evaluated = reconciler.evaluate(&host(n)).await.unwrap();
        let is_looked_at_again = matches!(evaluated, Evaluated::Stays(Some(delay)) if delay.as_secs() <= 120);
        assert!(is_looked_at_again, "{evaluated:?}");
    }
    assert_eq!(alerts().await, ["", ""]);
    let not_allocatable = async || {
        let request = site::ListHostsRequest { not_allocatable: true, ..Default::default() };
        let hosts = site.operators.list_hosts(Request::new(request)).await.unwrap().into_inner().hosts;
        hosts.into_iter().map(|host| host.name).collect::<Vec<_>>()
    };
    assert_eq!(not_allocatable().await, ["host-1", "host-2"], "each host has a silent DPU");

    site.report(healthy(&dpu(1, 1))).await.unwrap();
    assert_eq!(not_allocatable().await, ["host-2"], "the report is enough");
    reconciler.listening_since(Timestamp::now().before(Duration::from_secs(120)));
    for n in [1, 2] {
        reconciler.evaluate(&host(n)).await.unwrap();
    }
    assert_eq!(alerts().await, ["", "HeartbeatTimeout"]);
}

#[tokio::test]
async fn silence_that_is_not_recorded_yet_prevents_only_what_its_alert_would() {
    let site = after_an_outage("Ready").await;
    let vpc = site.create_vpc().await;
    let request = |n, allow_unhealthy_machine| forge::InstanceAllocationRequest {
        allow_unhealthy_machine,
        ..allocation(n, vec![interface(&vpc.prefixes[0])])
    };
    for n in [1, 2] {
        let at = Timestamp::now().before(Duration::from_secs(86_400));
        let seen = Event { kind: EventKind::Seen, at, arguments: Default::default() };
        site.write(async |tx| tx.put_event(&host(n), &seen).await.unwrap()).await;
    }
    let reconciler = site.reconciler(settings());
    reconciler.listening_since(Timestamp::now());
    reconciler.evaluate(&host(1)).await.unwrap();
    let refused = site.allocate(request(1, false)).await.unwrap_err();
    assert!(refused.message().contains("A DPU's agent has fallen silent"), "{refused}");
    site.allocate(request(1, true)).await.unwrap();

    // The alert about a discovery image keeps no tenant off.
    site.acknowledge_all(2).await;
    assert!(site.explain(2).await.reason.contains("The discovery image has fallen silent"));
    site.allocate(request(2, false)).await.unwrap();

    reconciler.listening_since(Timestamp::now().before(Duration::from_secs(120)));
    for _ in 0..4 {
        reconciler.evaluate(&host(1)).await.unwrap();
    }
    assert!(site.state(1).await.starts_with("Assigned/"), "{}", site.state(1).await);
    assert!(alerts(&site).await.contains(&"HeartbeatTimeout".to_owned()));
}

#[tokio::test]
async fn silence_that_is_not_recorded_yet_hides_no_other_reason_for_a_refusal() {
    let site = after_an_outage("HostInit/WaitingForDiscovery").await;
    let mut request = allocation(1, vec![interface(&site.create_vpc().await.prefixes[0])]);
    request.allow_unhealthy_machine = true;
    let refused = site.allocate(request).await.unwrap_err();
    assert!(refused.message().contains("in which the rules take no instance"), "{refused}");
}

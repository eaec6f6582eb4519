//! Alerts that no report on the host has: those of its rack, and those that the rules raise.

use controller::{
    RulePacks, RuleSettings, SiteService, Timestamp,
    store::{AppliedReport, ApplyMode, HealthReport},
};
use proto::{
    forge, health,
    site::{self, site_server::Site as _},
};
use tonic::{Code, Request};

use crate::support::{Database, ManagedSite, alert, bare_site, host, new_hosts};

on_each_database! {
    a_report_on_a_rack_counts_for_the_hosts_in_it,
}

async fn shown(operators: &SiteService) -> Vec<String> {
    let detail = operators.get_host(Request::new(site::HostRef { host: "host-1".into() })).await.unwrap().into_inner();
    detail.alerts.iter().map(|alert| format!("{} by {}", alert.probe, alert.source)).collect()
}

async fn a_report_on_a_rack_counts_for_the_hosts_in_it(database: &Database) {
    let site = ManagedSite::ready(database).await;
    let place = async |racks: [&str; 2]| {
        let mut hosts = new_hosts(2);
        hosts.iter_mut().zip(racks).for_each(|(host, rack)| host.rack = Some(rack.into()));
        site.add(&hosts).await;
    };
    let withheld = async || site.list_hosts().await.into_iter().map(|host| host.withheld).collect::<Vec<_>>();
    let alerts = vec![alert("Maintenance", "pdu", &["PreventAllocations"])];
    let report = Some(health::HealthReport { source: "power".into(), alerts, ..Default::default() });
    let health_report_entry = Some(forge::HealthReportEntry { report, ..Default::default() });
    let request = site::InsertRackReportRequest { rack: "r7".into(), health_report_entry };
    let insert = async || site.operators.insert_rack_report(Request::new(request.clone())).await;
    assert_eq!(insert().await.unwrap_err().code(), Code::NotFound);
    place(["r7", "r8"]).await;
    assert_eq!(withheld().await, ["", ""]);
    insert().await.unwrap();
    insert().await.unwrap();
    let why = "alert Maintenance (pdu) has PreventAllocations: down";
    assert_eq!(withheld().await, [why, ""]);
    assert_eq!(shown(&site.operators).await, ["Maintenance by power on rack r7"]);
    place(["r8", "r7"]).await;
    assert_eq!(withheld().await, ["", why]);
    let listed = async || {
        let request = Request::new(site::ListRackReportsRequest { rack: "r7".into() });
        site.operators.list_rack_reports(request).await.unwrap().into_inner().health_report_entries.len()
    };
    place(["r8", "r8"]).await;
    assert_eq!(listed().await, 1, "a rack without hosts keeps its reports");
    place(["r8", "r7"]).await;
    let request = site::RemoveRackReportRequest { rack: "r7".into(), source: "power".into() };
    site.operators.remove_rack_report(Request::new(request)).await.unwrap();
    assert_eq!((withheld().await.concat(), listed().await), (String::new(), 0));
}

#[tokio::test]
async fn a_monitor_that_has_fallen_silent_is_shown() {
    let site = ManagedSite::start(1, "Ready").await;
    let switches = rules::Site { hardware_health: rules::HardwareHealth::Enabled.into(), ..bare_site() };
    let options = Default::default();
    let settings = RuleSettings { switches: switches.clone(), options, dir: None, changed_share: 0.2, replace: false };
    let packs = RulePacks::open(site.store.clone(), site.dirty.clone(), settings).await.unwrap();
    let operators = SiteService::new(site.store.clone(), None, packs.into(), switches, site.dirty.clone());
    assert_eq!(shown(&operators).await, ["HeartbeatTimeout by rules"]);
    for (source, minutes, expected) in [
        ("hardware-health.fans", 29, ""),
        ("operator", 99, ""),
        ("hardware-health.disks", 31, "MissingReport by rules"),
        ("hardware-health.disks", 0, ""),
    ] {
        let observed_at = Some(Timestamp::from_micros(Timestamp::now().micros() - minutes * 60_000_000));
        let report = HealthReport { source: source.into(), observed_at, ..Default::default() };
        let applied = AppliedReport { mode: ApplyMode::Merge, report };
        site.write(async |tx| tx.put_health_report(&host(1), &applied).await.unwrap()).await;
        assert_eq!(shown(&operators).await.concat(), expected, "{source} {minutes}");
        let hosts = operators.list_hosts(Request::new(Default::default())).await.unwrap().into_inner().hosts;
        assert_eq!(hosts[0].withheld.contains("MissingReport"), !expected.is_empty(), "{source} {minutes}");
    }
}

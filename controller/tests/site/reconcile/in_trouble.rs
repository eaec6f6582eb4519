//! A rented host is not fine because it is rented: lists, explanations and metrics show its gravest alert.

use proto::{forge::HealthReportApplyMode::Merge, health::HealthProbeAlert};
use types::Timestamp;

use crate::{
    interlocks::rent,
    support::{Desk, ManagedSite, alert, dpu, host, settings},
};

const CRITICAL: &[&str] = &["PreventAllocations", "PreventHostStateChanges"];

async fn rented() -> Desk<ManagedSite> {
    let site = ManagedSite::start(1, "Ready").await;
    rent(&site, 1).await;
    Desk::serving(site).await
}

/// Returns an alert that began long ago.
fn lasting(probe: &str, message: &str, classifications: &[&str]) -> HealthProbeAlert {
    let in_alert_since = Some(Timestamp::from_micros(1_000_000).into());
    HealthProbeAlert { in_alert_since, message: message.into(), ..alert(probe, "", classifications) }
}

async fn line(desk: &Desk<ManagedSite>) -> String {
    let table = desk.printed("host list --columns reason").await;
    table.lines().nth(1).unwrap().trim().to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_line_of_a_rented_host_begins_with_its_gravest_alert_and_keeps_the_cordon() {
    let desk = rented().await;
    let site = &desk.controller;
    assert_eq!(line(&desk).await, "The tenant owns the host");

    site.put_report(&host(1), "fans", Merge, vec![lasting("FanSpeed", "slow", &[])]).await.unwrap();
    assert_eq!(line(&desk).await, "alert FanSpeed: slow; The tenant owns the host");

    site.put_report(&dpu(1, 0), "tor", Merge, vec![lasting("BgpPeeringTor", "down", CRITICAL)]).await.unwrap();
    desk.succeed("host cordon host-1 --reason cables").await;
    let expected = "alert BgpPeeringTor on host-1-dpu0: down; out of service: cables; The tenant owns the host";
    assert_eq!(line(&desk).await, expected);

    site.put_report(&host(1), "floor", Merge, vec![lasting("Leak", "wet", &["Leak"])]).await.unwrap();
    desk.succeed("dpu quarantine host-1").await;
    assert!(line(&desk).await.starts_with("alert Leak: wet; quarantine not in effect yet; out of service: cables"));
    site.acknowledge_all(1).await;
    assert!(line(&desk).await.starts_with("alert Leak: wet; in quarantine; out of service: cables"));
    assert_eq!(site.list_hosts().await[0].gravity, "danger");

    assert_eq!(site.list_hosts().await[0].gist, "alert Leak");

    let explained = site.explain(1).await;
    let probes = Vec::from_iter(explained.alerts.iter().map(|alert| alert.probe.as_str()));
    assert_eq!(probes, ["Leak", "BgpPeeringTor", "FanSpeed", "Maintenance", "Quarantine"]);
    assert!(explained.headline.starts_with("alert Leak"));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_explanation_lists_the_skipped_rules_only_on_request() {
    let desk = rented().await;
    let skipped = |text: &str| text.lines().filter(|line| line.split_whitespace().nth(1) == Some("skipped")).count();
    let whole = desk.printed("host explain host-1 --all-rules").await;
    let brief = desk.printed("host explain host-1").await;
    assert!(skipped(&whole) > 10 && skipped(&brief) == 0, "{brief}");
    assert!(brief.contains("The tenant owns the host") && brief.contains("rules tried"), "{brief}");
    assert!(brief.contains(&format!("skipped rules: {}, which `--all-rules` lists", skipped(&whole))), "{brief}");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_critical_alert_that_lasts_counts_as_an_outage_and_a_silent_cordon_suppresses_it() {
    let desk = rented().await;
    let site = &desk.controller;
    let counted = async || {
        let reconciler = site.reconciler(settings());
        reconciler.evaluate(&host(1)).await.unwrap();
        let gauges = reconciler.counters().host_gauges();
        [gauges.rented_critical, gauges.rented_critical_suppressed]
    };
    site.put_report(&dpu(1, 0), "tor", Merge, vec![lasting("HostPort", "down", CRITICAL)]).await.unwrap();
    assert_eq!(counted().await, [0, 0], "the host has only just been started");

    site.write(async |tx| tx.remove_finding(&host(1), rules::Bmc::last_power_request).await.unwrap()).await;
    for (fault, outages) in [
        (lasting("BgpPeeringTor", "one uplink is down", &["PreventAllocations"]), 0),
        (lasting("PostConfigCheckWait", "settling", CRITICAL), 0),
        (alert("DhcpServer", "just now", CRITICAL), 0),
        (lasting("HostPort", "down", CRITICAL), 1),
    ] {
        site.put_report(&dpu(1, 0), "tor", Merge, vec![fault.clone()]).await.unwrap();
        assert_eq!(counted().await, [outages, 0], "{fault:?}");
    }
    desk.succeed("host cordon host-1 --silence").await;
    assert_eq!(counted().await, [1, 1]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_list_of_instances_shows_a_fault_beside_planned_maintenance() {
    let desk = rented().await;
    desk.controller.put_report(&dpu(1, 0), "tor", Merge, vec![lasting("BgpStats", "down", CRITICAL)]).await.unwrap();
    desk.succeed("host cordon host-1").await;
    let listed = desk.printed("instance list").await;
    assert!(listed.contains("plan maintenance") && listed.contains("the host is not healthy"), "{listed}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_operator_who_gives_a_leaking_host_power_is_warned() {
    let desk = Desk::serving(ManagedSite::start(1, "Ready").await).await;
    let is_warned = async |line: &str| desk.run(line).await.text().contains("it is in danger: alert Leak: wet");
    assert!(!is_warned("host power host-1 on --no-wait").await);
    desk.controller.put_report(&host(1), "floor", Merge, vec![lasting("Leak", "wet", &["Leak"])]).await.unwrap();
    assert!(is_warned("host power host-1 on --no-wait").await);
    assert!(is_warned("host reboot host-1 --no-wait").await);
    assert!(!is_warned("host power host-1 off --no-wait").await);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_an_open_request_is_said_to_be_withdrawn() {
    let desk = rented().await;
    desk.succeed("host request host-1 host_reprovision").await;
    desk.expect(&[
        ("host request host-1 host_reprovision --withdraw", 0, "host_reprovision withdrawn for host-1"),
        ("host request host-1 host_reprovision --withdraw", 0, "nothing withdrawn"),
        ("host request host-1 host_reprovision --withdraw -o json", 0, "nothing_open"),
        ("host request host-1 host_reprovision", 0, "requested"),
        ("host request --selector name=host-1 host_reprovision --withdraw", 0, "withdrawn for 1 of 1 hosts"),
        ("host request --selector name=host-1 host_reprovision --withdraw -o json", 0, "nothing_open"),
        ("host request --selector name=host-1 host_reprovision --withdraw -o json", 0, "\"withdrawn\": 0"),
    ])
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_tenants_power_cycle_is_withdrawn_only_before_the_bmc_has_it() {
    let desk = rented().await;
    let cycle = ("host power host-1 cycle --force --no-wait", 0, "");
    let withdrawal = "host power host-1 --withdraw";
    desk.expect(&[cycle, (withdrawal, 0, "power withdrawn for host-1"), (withdrawal, 0, "nothing withdrawn"), cycle])
        .await;

    let bmc = desk.controller.bmc(1);
    bmc.set_faults(|faults| faults.holds_resets = true);
    let running = desk.controller.reconcile_patiently();
    desk.controller.until_intended(1, "redfish.ac_power_cycle").await;
    desk.expect(&[(withdrawal, 1, "has got its command")]).await;
    bmc.set_faults(|faults| faults.holds_resets = false);
    running.stop().await;
}

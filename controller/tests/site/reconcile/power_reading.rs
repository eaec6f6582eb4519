//! What everybody sees of a host's power, and how a system is shut down.

use std::time::Duration;

use app::{drivers::Driver as _, sensors::SensorWatch};
use fleet::{Finding, FindingId};
use serde_json::Value;
use testbed::VendorBmc;
use types::Timestamp;

use super::sensors::watch;
use crate::{
    interlocks::rent,
    support::{Desk, ManagedSite, bare_site, eventually, host, new_hosts, settings, vendor_at},
};

const SYSTEM: &str = "/redfish/v1/Systems/437XR1138R2";

async fn rented(hosts: usize) -> Desk<ManagedSite> {
    let site = ManagedSite::start(hosts, "Ready").await;
    rent(&site, hosts).await;
    Desk::serving(site).await
}

async fn instance_of(desk: &Desk<ManagedSite>, n: usize) -> String {
    desk.controller.record(n).await.instance.unwrap().id.to_string()
}

async fn server(desk: &Desk<ManagedSite>, n: usize) -> Value {
    desk.json(&format!("instance show {} --details", instance_of(desk, n).await)).await
}

async fn until_power(site: &ManagedSite, watch: &mut SensorWatch, power: &str) {
    eventually(&format!("the power `{power}`"), async || {
        watch.pass().await.unwrap();
        let is_read = site.record(1).await.finding(&host(1), FindingId::POWER_WATCH).is_some();
        is_read && site.list_hosts().await[0].power == power
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_that_shuts_itself_down_is_stopped_with_one_alert_until_its_tenant_starts_it() {
    let desk = rented(1).await;
    let site = &desk.controller;
    let mut watch = watch(site);
    until_power(site, &mut watch, "on").await;
    site.bmc(1).turn_off();
    until_power(site, &mut watch, "off").await;
    assert_eq!(server(&desk, 1).await["state"], "stopped");
    assert_eq!(site.list_hosts().await[0].alerts, ["PoweredOff"]);

    let running = site.reconcile(settings());
    site.until(1, "its wait", |record| record.life.outcome.reason == "The host is off").await;
    assert!(site.bmc(1).is_off());
    desk.succeed(&format!("instance start {} --wait", instance_of(&desk, 1).await)).await;
    assert!(!site.bmc(1).is_off());
    assert_eq!(site.list_hosts().await[0].alerts, [""; 0]);
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_power_is_unknown_while_the_bmc_does_not_tell_it_and_the_instance_stays_ready() {
    let desk = rented(1).await;
    let site = &desk.controller;
    let mut watch = watch(site);
    until_power(site, &mut watch, "on").await;
    site.bmc(1).set_faults(|faults| faults.down = true);
    until_power(site, &mut watch, "unknown").await;
    assert!(desk.printed("host show host-1").await.contains("unknown (last read as on, "));
    let shown = server(&desk, 1).await;
    assert_eq!([&shown["state"], &shown["power"]], ["ready", "unknown"]);
    site.bmc(1).set_faults(|faults| faults.down = false);
    until_power(site, &mut watch, "on").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_host_that_comes_on_is_offered_only_when_its_parts_have_been_read() {
    let site = ManagedSite::start(1, "Ready").await.with_boot_switches(rules::Site { sensors: true, ..bare_site() });
    site.acknowledge_all(1).await;
    let withheld = async || site.list_hosts().await[0].withheld.clone();
    assert_eq!(withheld().await, "");
    let command = Finding::new(rules::Bmc::last_power_request, "on", Timestamp::now());
    site.write(async |tx| tx.put_finding(&host(1), &command).await.unwrap()).await;
    assert!(withheld().await.contains("parts to be read"), "{}", withheld().await);
    let mut watch = watch(&site);
    eventually("the offer", async || {
        watch.pass().await.unwrap();
        withheld().await.is_empty()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn many_hosts_that_are_turned_off_and_on_leave_a_stopped_instance_stopped() {
    let desk = rented(2).await;
    let site = &desk.controller;
    let running = site.reconcile(settings());
    desk.succeed(&format!("instance stop {} --graceful --wait", instance_of(&desk, 1).await)).await;
    assert_eq!(site.bmc(1).resets().last().unwrap(), "GracefulShutdown");
    for n in 1..=2 {
        desk.succeed(&format!("host label host-{n} row=a")).await;
    }
    for (operation, is_second_off) in [("off", true), ("on", false), ("on", false), ("cycle", false)] {
        desk.succeed(&format!("host power --selector row=a {operation} --force")).await;
        for n in 1..=2 {
            site.until(n, "the end of its request", |record| record.requests.is_empty()).await;
        }
        assert_eq!([site.bmc(1).is_off(), site.bmc(2).is_off()], [true, is_second_off], "{operation}");
    }
    assert_eq!(server(&desk, 1).await["state"], "stopped");
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_system_that_ignores_the_shutdown_loses_its_power_only_after_the_grace_period() {
    let bmc = VendorBmc::start("generic").await.unwrap();
    bmc.set_faults(|faults| faults.ignored_resets = 1);
    let mut hosts = new_hosts(1);
    hosts[0].bmc = vendor_at(bmc.url());
    hosts[0].state = "Ready".into();
    let desk = Desk::serving(ManagedSite::of_hosts(&hosts, vec![bmc]).await).await;
    let site = &desk.controller;
    desk.expect(&[
        ("host power host-1 on --graceful", 2, "only for `off`"),
        ("host power host-1 off --graceful --grace-period 2h", 2, "from 1 to 3600 seconds"),
    ])
    .await;
    let running = site.reconcile(settings());
    desk.succeed("host power host-1 off --graceful --grace-period 2s").await;
    assert_eq!(site.vendor().property(SYSTEM, "/PowerState").unwrap(), "Off");
    let record = site.record(1).await;
    let sent_at = |name: &str| record.actions.iter().find(|line| line.name == name).unwrap().intended_at;
    assert!(sent_at("redfish.power_off").since(sent_at("redfish.shut_down")) >= Duration::from_secs(2));
    site.until(1, "its rest", |record| record.life.outcome.reason.contains("all work on it rests")).await;
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deleted_instance_loses_its_network_although_its_bmc_is_dead() {
    let desk = rented(2).await;
    let site = &desk.controller;
    let [deleted, other] = [instance_of(&desk, 1).await, instance_of(&desk, 2).await];
    let ways = [format!("instance reach {deleted} {other}"), format!("instance reach {other} {deleted}")];
    for way in &ways {
        assert!(desk.printed(way).await.contains("permitted"));
    }
    let version = site.record(1).await.host.desired_network_version;
    site.bmc(1).set_faults(|faults| faults.down = true);
    desk.succeed(&format!("instance delete {deleted}")).await;
    for way in &ways {
        assert!(desk.run(way).await.text().contains("denied"), "{way}");
    }
    let record = site.record(1).await;
    assert!(record.host.desired_network_version != version && !record.host.use_admin_network);
}

#[tokio::test(flavor = "multi_thread")]
async fn work_on_many_hosts_starts_none_that_is_off_for_a_reason_of_its_own() {
    let desk = rented(4).await;
    let site = &desk.controller;
    let running = site.reconcile(settings());
    for n in 1..=4 {
        desk.succeed(&format!("host label host-{n} row=a")).await;
    }
    let until_done = async || {
        for n in 1..=4 {
            site.until(n, "the end of its request", |record| record.requests.is_empty()).await;
        }
    };
    desk.succeed("host power host-2 off --force").await;
    site.bmc(3).turn_off();
    site.put_raw_finding(&host(3), "bmc.power", "off").await;
    desk.succeed("host power --selector row=a off --force").await;
    until_done().await;
    site.put_alert("Leak", "PreventAllocations").await.unwrap();

    let ended = desk.run("host power --selector row=a on --force").await;
    for words in ["host-1 is left out, because it has the alert Leak", "turned off on its own"] {
        assert!(ended.code != 0 && ended.text().contains(words), "{}", ended.text());
    }
    until_done().await;
    assert_eq!([1, 2, 3, 4].map(|n| site.bmc(n).is_off()), [true, true, true, false]);
    assert_eq!(site.list_hosts().await[2].alerts, ["PoweredOff"]);
    desk.succeed("host power host-2 on --force").await;
    desk.succeed(&format!("instance start {} --wait", instance_of(&desk, 3).await)).await;
    assert!(!site.bmc(2).is_off() && !site.bmc(3).is_off());
    running.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_system_that_follows_a_shutdown_raises_no_alert() {
    let desk = rented(1).await;
    let site = &desk.controller;
    desk.succeed("host power host-1 off --graceful --force --no-wait").await;
    site.bmc(1).turn_off();
    site.put_raw_finding(&host(1), "bmc.power", "off").await;
    assert_eq!(site.list_hosts().await[0].alerts, [""; 0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_power_off_is_not_withdrawn_by_work_on_many_hosts_nor_once_the_system_shuts_down() {
    let bmc = VendorBmc::start("generic").await.unwrap();
    bmc.set_faults(|faults| faults.ignored_resets = 1);
    let mut hosts = new_hosts(1);
    hosts[0].bmc = vendor_at(bmc.url());
    hosts[0].state = "Ready".into();
    let desk = Desk::serving(ManagedSite::of_hosts(&hosts, vec![bmc]).await).await;
    desk.succeed("host label host-1 row=a").await;
    desk.succeed("host power host-1 off --graceful --no-wait").await;
    assert!(desk.run("host power --selector row=a --withdraw").await.text().contains("withdraw that by its name"));
    desk.controller.evaluate(settings()).await;
    assert!(desk.run("host power host-1 --withdraw").await.text().contains("goes off in any case"));
    assert_eq!(desk.controller.record(1).await.requests.len(), 1);
}

//! A site's steps turn hosts off and help stuck ones, and the rules limit the updates of a rack.

use std::time::Duration;

use controller::{ReconcileSettings, Timestamp};
use proto::{site::site_server::Site as _, tenants::ServerRef};
use testbed::{BmcFaults, SimBmc};
use tonic::Request;

use super::site_steps::{apply, edited, example, finish, label, orders, own_rules, reason, site_with};
use crate::{
    interlocks::{rent, settle},
    support::{ManagedSite, bmc_at, eventually, host, new_hosts, settings},
};

/// The step of the example `stuck_host` has restarted the first host's BMC so often.
async fn bmc_restarts(site: &ManagedSite) -> usize {
    site.record(1).await.actions.iter().filter(|line| line.name == "redfish.bmc_reset").count()
}

/// Returns a site whose first host waits for its DPUs since two hours ago.
async fn overdue_under(files: Vec<::store::PackFile>) -> ManagedSite {
    let site = site_with(files).await;
    site.create_instance(1, &site.create_vpc().await).await;
    reason(&site).await;
    assert_eq!(bmc_restarts(&site).await, 0);
    let long_ago = Timestamp::now().before(Duration::from_secs(7_200));
    site.put_in_state_at(&host(1), "Assigned/WaitingForNetworkConfig", long_ago).await;
    site
}

#[tokio::test]
async fn a_stuck_host_gets_one_restart_of_its_bmc_and_then_a_ticket_which_holds_nothing_up() {
    let site = overdue_under(edited("stuck_host", "minutes(15)).passes", "seconds(1)).passes")).await;
    let own_reason = reason(&site).await;
    assert!(own_reason.contains("DPU"), "{own_reason}");
    eventually("the ticket", async || {
        settle(&site, 1).await;
        !orders(&site).await.is_empty()
    })
    .await;
    assert!(orders(&site).await[0].starts_with("site.report_stuck_host reason=Waiting"));
    assert_eq!(bmc_restarts(&site).await, 1);
    assert_eq!(reason(&site).await, own_reason);

    site.acknowledge_all(1).await;
    reason(&site).await;
    assert_ne!(site.state(1).await, "Assigned/WaitingForNetworkConfig");
    assert_eq!(orders(&site).await, [""; 0]);
}

#[tokio::test]
async fn a_lasting_error_opens_one_ticket() {
    let text = r#"timeout("stuck_error_wait", seconds(1)); action("site.ticket");
        site_step("ticket").at("when_stuck").orders("site.ticket").waits("Opening a ticket").sla(hours(1));"#;
    let site = site_with(own_rules(text)).await;
    site.bmc(1).set_faults(|faults| faults.refuse_resets = 1_000);
    site.create_instance(1, &site.create_vpc().await).await;
    reason(&site).await;
    site.acknowledge_all(1).await;
    let running = site.reconcile(settings());
    eventually("the ticket", async || orders(&site).await == ["site.ticket "]).await;
    running.stop().await;
    finish(&site, "site.ticket").await;
    reason(&site).await;
    assert_eq!(orders(&site).await, [""; 0]);
}

#[tokio::test]
async fn the_order_for_a_stuck_host_is_withdrawn_when_it_recovers_in_the_same_state() {
    let text = r#"action("site.page");
        site_step("ack").at("while_rented").passes_when(|h| "ack=yes" in h.host.labels).waits("Waiting").sla(seconds(1));
        site_step("page").at("when_stuck").orders("site.page").waits("Paging").sla(hours(1));"#;
    let site = site_with(own_rules(text)).await;
    rent(&site, 1).await;
    eventually("the page", async || {
        settle(&site, 1).await;
        !orders(&site).await.is_empty()
    })
    .await;
    label(&site, "ack", "yes").await;
    reason(&site).await;
    assert_eq!(orders(&site).await, [""; 0]);
}

#[tokio::test]
async fn a_step_keeps_a_stopped_instance_off() {
    let text = r#"site_step("off").at("while_rented").when(|h| "off=yes" in h.host.labels)
        .asks_for("power_off").may_interrupt("It is meant to");"#;
    let site = site_with(own_rules(text)).await;
    let server = rent(&site, 1).await.remove(0).value;
    site.operators.stop_server(Request::new(ServerRef { server, ..Default::default() })).await.unwrap();
    assert!(reason(&site).await.contains("its tenant has stopped it"));

    label(&site, "off", "yes").await;
    let reason = reason(&site).await;
    assert!(reason.starts_with("The rules have turned the host off: step `off`"), "{reason}");
}

#[tokio::test]
async fn no_bmc_is_restarted_while_firmware_may_be_being_written() {
    let site = site_with(example("stuck_host")).await;
    let rules = site.packs.rules().current();
    let flashing = rules
        .states()
        .find(|state| state.as_str().starts_with("HostReprovision") && rules.is_for(rules::Purpose::Flashing, state));
    let flashing = flashing.unwrap().to_string();
    site.put_in_state_at(&host(1), &flashing, Timestamp::now().before(Duration::from_secs(30 * 86_400))).await;
    site.reconciler(settings()).evaluate(&host(1)).await.unwrap();
    assert_eq!(bmc_restarts(&site).await, 0);
}

/// Returns a site with a free host in each of these racks.
async fn racks(racks: &[&str]) -> (ManagedSite, Vec<SimBmc>) {
    let mut hosts = new_hosts(racks.len());
    let mut bmcs = Vec::new();
    for (host, rack) in hosts.iter_mut().zip(racks) {
        let bmc = SimBmc::start(BmcFaults::default()).await.unwrap();
        host.bmc = bmc_at(bmc.url());
        host.rack = Some((*rack).into());
        bmcs.push(bmc);
    }
    let site = ManagedSite::of_hosts(&hosts, Vec::new()).await;
    for n in 1..=racks.len() {
        site.acknowledge_all(n).await;
    }
    (site, bmcs)
}

#[tokio::test]
async fn one_wrong_condition_turns_only_one_host_off() {
    let site = site_with(own_rules(r#"site_step("off").at("while_idle").asks_for("power_off");"#)).await;
    reason(&site).await;
    settle(&site, 2).await;
    assert_eq!(site.bmc(1).resets(), ["ForceOff"]);
    assert_eq!(site.explain(2).await.held.unwrap().interlock, "fleet");
    assert!(site.bmc(2).resets().is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rack_has_one_update_at_a_time_and_keeps_no_other_rack_waiting() {
    let (site, _bmcs) = racks(&["r1", "r1", "r1", "r2"]).await;
    apply(&site, own_rules(r#"limit("max_concurrent_updates_per_rack", 1);"#)).await;
    // Only a free slot has a queued host evaluated again.
    let running = site.reconcile(ReconcileSettings { sweep: Duration::from_secs(3_600), ..settings() });
    let updating = async || {
        let hosts = site.list_hosts().await.into_iter().filter(|host| host.state.starts_with("HostReprovision"));
        Vec::from_iter(hosts.map(|host| host.name))
    };
    for n in 1..=4 {
        site.request_of(n, "host_reprovision", &[("rack", "true")]).await.unwrap();
        site.until(n, "its slot or its place in the queue", |record| record.update_slot().is_some()).await;
    }
    eventually("one update in each rack", async || updating().await == ["host-1", "host-4"]).await;

    site.event_of(1, "firmware.rack_upgrade", &[("value", "ok")]).await.unwrap();
    site.until_state(1, "Ready").await;
    eventually("the rack's next update", async || updating().await.len() == 2).await;
    running.stop().await;
    assert_eq!(updating().await.len(), 2);
}

//! Harms that neither erase nor restart anything are held too: to the site, to a former tenant, and to a request.

use proto::site::{self, site_server::Site as _};
use tonic::Request;

use super::{activate, hold, pass, reach, rent, settle};
use crate::support::{ManagedSite, allocation_without_dpus, host, settings};

/// Sets the first host's label `do`.
async fn label(site: &ManagedSite, value: &str) {
    let set = [("do".to_owned(), value.to_owned())].into();
    let label = site::LabelHostRequest { host: "host-1".into(), set, remove: Vec::new() };
    site.operators.label_host(Request::new(label)).await.unwrap();
}

#[tokio::test]
async fn a_hasty_pack_is_held_at_the_hand_over_the_admin_network_and_the_way_out() {
    let site = ManagedSite::start(1, "Ready").await;
    let rules = r#"
        any_state("skip").within("Assigned/WaitingForNetworkConfig").go("Assigned/Ready").when(|h| h.instance.present);
        any_state("faster").within("Assigned/Ready")
            .go("Assigned/SwitchToAdminNetwork").when(|h| h.instance.deletion_requested);
        any_state("retire").within("WaitingForCleanup/Init")
            .go("Decommissioning/SuppressingSiteExplorer").when(|h| h.tenancy.unwiped);"#;
    activate(&site, rules).await;
    let instance = site.create_instance(1, &site.create_vpc().await).await;
    settle(&site, 1).await;
    assert_eq!(hold(&site, 1).await.as_deref(), Some("tenant: hand-over"));
    pass(&site, 1, "tenant").await.unwrap();
    reach(&site, 1, "Assigned/Ready", settings).await;

    site.release(&instance).await.unwrap();
    settle(&site, 1).await;
    assert_eq!(hold(&site, 1).await.as_deref(), Some("tenant: network.use_admin"));
    assert!(!site.record(1).await.host.use_admin_network);
    pass(&site, 1, "tenant").await.unwrap();
    settle(&site, 1).await;
    assert!(site.record(1).await.is_quarantined(), "the tenant's system still runs");
    site.acknowledge_all(1).await;
    settle(&site, 1).await;
    assert!(!site.record(1).await.is_quarantined(), "the release has restarted the host");
    site.acknowledge_all(1).await;

    settle(&site, 1).await;
    assert_eq!(hold(&site, 1).await.as_deref(), Some("wipe: decommission"));
    assert_eq!(site.state(1).await, "WaitingForCleanup/Init");
    pass(&site, 1, "wipe").await.unwrap();
    settle(&site, 1).await;
    assert_eq!(hold(&site, 1).await, None);
}

#[tokio::test]
async fn no_rule_opens_a_tenants_host_or_undoes_a_request_but_a_declared_one_interrupts() {
    let site = ManagedSite::start(1, "Ready").await;
    rent(&site, 1).await;
    // No rule runs on a host that somebody wants off, so here a rule has turned it off.
    site.bmc(1).turn_off();
    let command = fleet::Finding::new(rules::Bmc::last_power_request, "off", types::Timestamp::now());
    site.write(async |tx| tx.put_finding(&host(1), &command).await.unwrap()).await;
    site.request("host_reprovision", &[]).await.unwrap();
    settle(&site, 1).await;
    let held = ["redfish.disable_lockdown", "redfish.power_on", "db.clear_host_reprovision_request"];
    let arm = |action: &str| format!(r#".wait("{action}").when(|h| "do={action}" in h.host.labels).does("{action}")"#);
    let declared = format!(r#"{}.may_interrupt("A test")"#, arm("redfish.ac_power_cycle"));
    activate(&site, &format!(r#"any_state("wrong").within("Assigned/Ready"){}{declared};"#, held.map(arm).concat()))
        .await;

    for action in held {
        label(&site, action).await;
        settle(&site, 1).await;
        assert_eq!(hold(&site, 1).await, Some(format!("tenant: {action}")));
    }
    assert!(site.bmc(1).is_off());
    let resets = site.bmc(1).resets().len();
    label(&site, "redfish.ac_power_cycle").await;
    settle(&site, 1).await;
    assert!(site.bmc(1).resets().len() > resets);
    assert!(site.store.interruptions().allowed.is_empty());
}

#[tokio::test]
async fn an_approval_from_before_the_instance_is_not_its_tenants() {
    let site = ManagedSite::start(1, "Ready").await;
    activate(&site, r#"any_state("later").within("Ready").wait("Not now").unless(|h| h.instance.present);"#).await;
    site.request("host_reprovision", &[("approved", "true")]).await.unwrap();
    rent(&site, 1).await;
    let requests = site.record(1).await.requests;
    assert_eq!(Vec::from_iter(requests.iter().map(|request| request.is_approved())), [false]);
    assert_eq!(site.bmc(1).resets().len(), 1);
}

#[tokio::test]
async fn a_move_of_a_free_host_takes_no_instance_along_that_has_arrived_meanwhile() {
    let site = ManagedSite::start(1, "Ready").await;
    let rule = r#"any_state("away").within("Ready")
        .go("Failed").when(|h| "do=leave" in h.host.labels && !h.instance.present).does("redfish.force_restart");"#;
    activate(&site, rule).await;
    let vpc = site.create_vpc().await;
    label(&site, "leave").await;
    site.bmc(1).set_faults(|faults| faults.holds_resets = true);
    let allocation = async {
        site.until_intended(1, "redfish.force_restart").await;
        label(&site, "stay").await;
        site.create_instance(1, &vpc).await;
        site.bmc(1).set_faults(|faults| faults.holds_resets = false);
    };
    tokio::join!(site.evaluate(settings()), allocation);
    assert_eq!(site.state(1).await, "Ready");
}

#[tokio::test]
async fn a_rule_that_lets_hosts_without_an_instance_wait_offers_none_in_its_setup_or_before_its_first_wipe() {
    let site = ManagedSite::without_dpus("HostInit/Discovered").await;
    let rules = r#"any_state("idle").wait("Idle").unless(|h| h.instance.present);
        any_state("on").within("HostInit/Discovered").go("Ready").when(|h| h.instance.present);"#;
    activate(&site, rules).await;
    let refusal = site.allocate(allocation_without_dpus(1)).await.unwrap_err();
    assert!(refusal.message().contains("in which the rules take no instance"), "{refusal}");

    site.put_in_state(&host(1), "Ready").await;
    let site = site.with_boot_service();
    let refusal = site.allocate(allocation_without_dpus(1)).await.unwrap_err();
    assert!(refusal.message().contains("clean"), "{refusal}");
}

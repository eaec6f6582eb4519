//! Waits of an assigned host that never end by themselves: a network that a DPU refuses, a system that never calls home.

use std::time::Duration;

use controller::{Timestamp, store::Finding};
use proto::{
    common,
    forge::{self, TenantState, forge_server::Forge as _},
};
use tonic::{Code, Request};

use crate::support::{DPUS, ManagedSite, acknowledgement, allocation, dpu, for_virtual, host, interface, settings};

const REFUSED: u32 = 7;
const UPDATING: &str = "Assigned/NetworkConfigUpdate/WaitingForConfigSynced";

/// Each DPU of the first host acknowledges its configuration, or refuses one with the function [`REFUSED`].
async fn answer(site: &ManagedSite) {
    for id in (0..DPUS).map(|place| dpu(1, place)) {
        let config = site.config(&id).await.unwrap();
        let mut status = acknowledgement(&id, &config);
        if config.tenant_interfaces.iter().any(|one| one.virtual_function_id == Some(REFUSED)) {
            status.network_config_error = Some("Invalid config".into());
            (status.network_config_version, status.instance_network_config_version) = (None, None);
        }
        site.report(status).await.unwrap();
    }
}

/// Evaluates the first host until it stays where it is, and returns that state.
async fn settle(site: &ManagedSite) -> String {
    let mut unchanged = 0;
    while unchanged < 3 {
        let before = site.state(1).await;
        site.evaluate(settings()).await;
        unchanged = if site.state(1).await == before { unchanged + 1 } else { 0 };
    }
    site.state(1).await
}

/// DPUs and the discovery image answer, and the reconciler runs, until the first host has no instance.
async fn until_released(site: &ManagedSite) {
    let running = site.reconcile(settings());
    let answering = async {
        loop {
            answer(site).await;
            site.event("rebooted", &[]).await.unwrap();
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::select! {
        () = answering => {}
        () = site.until(1, "the release", |record| record.instance.is_none()) => {}
    }
    running.stop().await;
}

/// An instance whose primary DPU refuses its live update.
async fn refused_update() -> (ManagedSite, controller::store::Vpc, common::InstanceId) {
    let site = ManagedSite::start(1, "Ready").await;
    let running = site.reconcile(settings());
    let (vpc, instance) = site.instance_in_use().await;
    running.stop().await;
    site.change(&instance, &vpc, &[REFUSED]).await;
    assert_eq!(settle(&site).await, UPDATING);
    answer(&site).await;
    assert_eq!(settle(&site).await, UPDATING);
    assert_eq!(site.instance_addresses().await, ["10.20.0.2", "10.20.1.2"]);
    (site, vpc, instance)
}

async fn tenant_sees(site: &ManagedSite, id: &common::InstanceId) -> TenantState {
    site.instance(id).await.status.unwrap().tenant.unwrap().state()
}

#[tokio::test]
async fn a_refused_update_is_taken_back_and_keeps_its_address_until_every_dpu_acknowledges() {
    let (site, vpc, instance) = refused_update().await;
    site.change(&instance, &vpc, &[]).await;
    assert_eq!(settle(&site).await, UPDATING, "what the second DPU has acknowledged is outdated");
    site.acknowledge(&dpu(1, 0)).await;
    assert_eq!(settle(&site).await, UPDATING);
    assert_eq!(site.instance_addresses().await, ["10.20.0.2", "10.20.1.2"]);

    site.acknowledge(&dpu(1, 1)).await;
    assert_eq!(settle(&site).await, "Assigned/Ready");
    assert_eq!(site.instance_addresses().await, ["10.20.0.2"]);
    assert_eq!(tenant_sees(&site, &instance).await, TenantState::Ready);
}

#[tokio::test]
async fn a_refused_update_is_replaced() {
    let (site, vpc, instance) = refused_update().await;
    for function in [6, REFUSED, 6] {
        site.change(&instance, &vpc, &[function]).await;
    }
    assert_eq!(site.instance_addresses().await, ["10.20.0.2", "10.20.1.2", "10.20.1.3"], "each port keeps its own");
    answer(&site).await;
    assert_eq!(settle(&site).await, "Assigned/Ready");
    assert_eq!(site.instance_addresses().await, ["10.20.0.2", "10.20.1.3"]);
    assert_eq!(site.config(&dpu(1, 0)).await.unwrap().tenant_interfaces[1].virtual_function_id, Some(6));
}

#[tokio::test]
async fn an_update_is_taken_back_before_the_rules_have_seen_it() {
    let site = ManagedSite::start(1, "Ready").await;
    let running = site.reconcile(settings());
    let (vpc, instance) = site.instance_in_use().await;
    running.stop().await;
    site.change(&instance, &vpc, &[REFUSED]).await;
    site.change(&instance, &vpc, &[]).await;
    assert_eq!(settle(&site).await, UPDATING);
    assert_eq!(site.instance_addresses().await.len(), 2);
    answer(&site).await;
    assert_eq!(settle(&site).await, "Assigned/Ready");
    assert_eq!(site.instance_addresses().await, ["10.20.0.2"]);
}

#[tokio::test]
async fn a_release_ends_although_a_dpu_refuses_the_update() {
    let (site, _, instance) = refused_update().await;
    site.release(&instance).await.unwrap();
    let told = site.config(&dpu(1, 0)).await.unwrap().tenant_interfaces;
    assert_eq!(Vec::from_iter(told.iter().map(|one| one.ip.as_str())), ["10.20.0.2"], "the host can boot as before");
    settle(&site).await;
    assert_eq!(site.instance_addresses().await.len(), 2, "no DPU has acknowledged anything");
    until_released(&site).await;
    assert_eq!(site.instance_addresses().await, [""; 0]);
}

/// The primary DPU reports an error, and that it runs these versions.
async fn refuse(site: &ManagedSite, host_version: Option<&str>) {
    let mut status = acknowledgement(&dpu(1, 0), &site.config(&dpu(1, 0)).await.unwrap());
    status.network_config_error = Some("Invalid config".into());
    (status.network_config_version, status.instance_network_config_version) = (host_version.map(str::to_owned), None);
    site.report(status).await.unwrap();
}

async fn has_release_alert(site: &ManagedSite) -> bool {
    let record = site.record(1).await;
    let mut alerts = record.health.values().flatten().flat_map(|applied| &applied.report.alerts);
    alerts.any(|alert| alert.id == "ReleaseHeldUp")
}

/// An instance that is released two hours after its primary DPU has refused an update.
async fn released_long_after_a_refusal() -> ManagedSite {
    let (site, _, instance) = refused_update().await;
    site.put_in_state_at(&host(1), UPDATING, Timestamp::now().before(Duration::from_secs(7200))).await;
    site.release(&instance).await.unwrap();
    site
}

#[tokio::test]
async fn a_release_passes_the_checks_of_the_update_that_it_takes_back() {
    let site = released_long_after_a_refusal().await;
    site.put_alert("Maintenance", "PreventHostStateChanges").await.unwrap();
    assert_eq!(settle(&site).await, UPDATING, "no DPU has polled");
    assert!(!has_release_alert(&site).await, "the error is of the abandoned version");
    assert_eq!(site.request("retry", &[]).await.unwrap_err().code(), Code::FailedPrecondition);

    refuse(&site, None).await;
    settle(&site).await;
    assert!(has_release_alert(&site).await);
    answer(&site).await;
    assert_eq!(settle(&site).await, UPDATING);
    assert!(!has_release_alert(&site).await, "the DPU has accepted after all");
    assert_eq!(site.record(1).await.life.outcome.gate, "no_blocking_health");
    assert_eq!(site.instance_addresses().await.len(), 2);
}

#[tokio::test]
async fn only_an_operator_ends_a_release_whose_network_a_dpu_refuses_too() {
    let site = released_long_after_a_refusal().await;
    let running = site.reconcile(settings());
    // The same words as about the abandoned version.
    refuse(&site, None).await;
    site.until(1, "the way out", |record| record.life.outcome.reason.contains("host retry HOST")).await;
    running.stop().await;
    site.release(&site.record(1).await.instance.unwrap().id.into()).await.unwrap();
    assert_eq!(settle(&site).await, UPDATING, "a tenant cannot end it");
    assert!(has_release_alert(&site).await);

    site.request("retry", &[]).await.unwrap();
    assert_ne!(settle(&site).await, UPDATING);
    assert!(!has_release_alert(&site).await);
    assert_eq!((site.record(1).await.requests, site.instance_addresses().await.len()), (vec![], 2));
    until_released(&site).await;
}

#[tokio::test]
async fn a_release_over_a_primary_dpu_that_refuses_the_first_network_ends_or_says_how() {
    const BOOTING: &str = "Assigned/BootingWithDiscoveryImage";
    for stays_on_admin_network in [true, false] {
        let site = ManagedSite::start(1, "Ready").await;
        let admin_version = site.config(&dpu(1, 0)).await.unwrap().managed_host_config_version;
        let instance = site.create_instance(1, &site.create_vpc().await).await;
        settle(&site).await;
        site.release(&instance).await.unwrap();
        site.put_in_state(&host(1), BOOTING).await;
        refuse(&site, stays_on_admin_network.then_some(admin_version.as_str())).await;
        let record = site.record(1).await;
        let switches = rules::Site { boot_service: true, ..settings().site };
        let mut snapshot = app::facts::snapshot(&record, &switches, Timestamp::now());
        snapshot.instance.boot_relay = true;
        let decision = site.packs.rules().current().decision(&snapshot);
        let goes_on = matches!(&decision, rules::Decision::Go(go) if go.to.as_str() == "Assigned/SwitchToAdminNetwork");
        assert_eq!(goes_on, stays_on_admin_network, "{decision:?}");
        if !stays_on_admin_network {
            assert_eq!(settle(&site).await, BOOTING);
            let reason = site.record(1).await.life.outcome.reason;
            assert!(reason.starts_with("The primary DPU refuses the instance's network"), "{reason}");
            site.request("retry", &[]).await.unwrap();
            assert_eq!(settle(&site).await, "Assigned/WaitingForNetworkReconfig");
        }
    }
}

#[tokio::test]
async fn a_cleaning_that_becomes_due_after_the_allocation_comes_before_the_same_instance() {
    let site = ManagedSite::start(1, "Ready").await.with_boot_service();
    site.acknowledge_all(1).await;
    let instance = site.create_instance(1, &site.create_vpc().await).await;
    site.put_in_state(&host(1), "Assigned/WaitingForNetworkSegmentToBeReady").await;
    let due = Finding::new(rules::Host::cleaning_due, true, Timestamp::now());
    site.write(async |tx| tx.put_finding(&host(1), &due).await.unwrap()).await;
    let address = site.record(1).await.numbers_of(&dpu(1, 0)).admin_address.unwrap();
    for (state, result) in
        [("WaitingForCleanup/HostCleanup", "cleaned"), ("BomValidating/UpdatingInventory", "discovered")]
    {
        assert_eq!(settle(&site).await, state);
        assert!(site.record(1).await.host.use_admin_network);
        assert_eq!(tenant_sees(&site, &instance).await, TenantState::Provisioning);
        let script = site.app.operations().boot_script_by_address(address).await.unwrap().text;
        assert!(script.contains(&format!("rackgate.machine_id={}", host(1))), "{state}: {script}");
        site.event(result, &[]).await.unwrap();
    }
    assert_eq!(settle(&site).await, "Assigned/WaitingForNetworkConfig");
    site.acknowledge_all(1).await;
    assert_eq!(settle(&site).await, "Assigned/Ready");
    assert_eq!(tenant_sees(&site, &instance).await, TenantState::Ready);
}
#[tokio::test]
async fn a_repeated_release_leaves_only_the_boot_interface_of_a_refused_network() {
    let site = ManagedSite::start(1, "Ready").await;
    let vpc = site.create_vpc().await;
    let interfaces = vec![interface(&vpc.prefixes[0]), for_virtual(REFUSED, interface(&vpc.prefixes[1]))];
    let instance = site.allocate(allocation(1, interfaces)).await.unwrap().id.unwrap();
    settle(&site).await;
    let ports = async || site.config(&dpu(1, 0)).await.unwrap().tenant_interfaces.len();
    site.release(&instance).await.unwrap();
    site.release(&instance).await.unwrap();
    assert_eq!(ports().await, 2, "no DPU has refused anything");

    answer(&site).await;
    site.release(&instance).await.unwrap();
    assert_eq!((ports().await, site.instance_addresses().await.len()), (1, 2));
    until_released(&site).await;
    assert_eq!(site.instance_addresses().await, [""; 0]);
}

#[tokio::test]
async fn a_first_network_that_is_refused_is_changed_or_released() {
    for is_released in [false, true] {
        let site = ManagedSite::start(1, "Ready").await;
        let vpc = site.create_vpc().await;
        let interfaces = vec![interface(&vpc.prefixes[0]), for_virtual(REFUSED, interface(&vpc.prefixes[1]))];
        let instance = site.allocate(allocation(1, interfaces)).await.unwrap().id.unwrap();
        settle(&site).await;
        answer(&site).await;
        assert_eq!(settle(&site).await, "Assigned/WaitingForNetworkConfig");
        site.change(&instance, &vpc, &[]).await;
        if is_released {
            site.release(&instance).await.unwrap();
            until_released(&site).await;
            assert_eq!(site.instance_addresses().await, [""; 0]);
            continue;
        }
        settle(&site).await;
        assert_eq!(site.instance_addresses().await.len(), 2);
        answer(&site).await;
        let running = site.reconcile(settings());
        site.until(1, "the update's end", |record| record.instance.as_ref().unwrap().network_update.is_none()).await;
        running.stop().await;
        assert_eq!(site.state(1).await, "Assigned/Ready");
        assert_eq!(site.instance_addresses().await, ["10.20.0.2"]);
    }
}

/// An instance in `Assigned/Ready` whose system has yet to call home.
async fn booting() -> (ManagedSite, common::InstanceId) {
    let site = ManagedSite::start(1, "Ready").await;
    let mut request = allocation(1, vec![interface(&site.create_vpc().await.prefixes[0])]);
    request.config.as_mut().unwrap().os =
        Some(forge::InstanceOperatingSystemConfig { phone_home_enabled: true, ..Default::default() });
    let instance = site.allocate(request).await.unwrap().id.unwrap();
    site.put_in_use().await;
    (site, instance)
}

async fn call_home(site: &ManagedSite, id: &common::InstanceId) {
    let call = forge::InstancePhoneHomeLastContactRequest { instance_id: Some(id.clone()) };
    site.forge.update_instance_phone_home_last_contact(Request::new(call)).await.unwrap();
}

#[tokio::test]
async fn a_system_that_never_calls_home_exceeds_a_time_limit() {
    let (site, instance) = booting().await;
    assert!(!site.list_hosts().await[0].above_sla);
    let two_hours_ago = Timestamp::from_micros(Timestamp::now().micros() - 2 * 3_600 * 1_000_000);
    site.put_in_state_at(&host(1), "Assigned/Ready", two_hours_ago).await;
    settle(&site).await;
    let listed = site.list_hosts().await.remove(0);
    assert_eq!((listed.above_sla, listed.trouble.as_str()), (true, "above_limit"));
    assert_eq!(listed.reason, "Waiting for the tenant's operating system to call home");

    call_home(&site, &instance).await;
    settle(&site).await;
    let listed = site.list_hosts().await.remove(0);
    assert_eq!((listed.above_sla, listed.reason.as_str()), (false, "The tenant owns the host"));
}

#[tokio::test]
async fn a_release_that_is_held_up_gives_a_rented_host_a_time_limit_again() {
    let (site, instance) = booting().await;
    call_home(&site, &instance).await;
    let limit_after = async |minutes| {
        let record = site.record(1).await;
        let operations = site.app.operations();
        let snapshot = operations.queries().snapshot(&record, Timestamp::now().after(Duration::from_mins(minutes)));
        operations.queries().rules_of(&record).sla(&snapshot)
    };
    assert_eq!(limit_after(11).await, None);
    site.release(&instance).await.unwrap();
    assert_eq!([limit_after(9).await, limit_after(11).await], [None, Some(600)]);
}

#[tokio::test]
async fn a_reinstalled_system_has_to_call_home_again() {
    let (site, instance) = booting().await;
    call_home(&site, &instance).await;
    assert_eq!(tenant_sees(&site, &instance).await, TenantState::Ready);
    site.request("custom_ipxe", &[]).await.unwrap();
    assert_eq!(tenant_sees(&site, &instance).await, TenantState::Provisioning);

    // The former system runs until the restart.
    site.put_in_state(&host(1), "Assigned/WaitingForRebootToReady").await;
    call_home(&site, &instance).await;
    let running = site.reconcile(settings());
    site.until_state(1, "Assigned/Ready").await;
    running.stop().await;
    assert_eq!(site.record(1).await.requests, []);
    assert_eq!(tenant_sees(&site, &instance).await, TenantState::Provisioning);
    call_home(&site, &instance).await;
    assert_eq!(tenant_sees(&site, &instance).await, TenantState::Ready);
}

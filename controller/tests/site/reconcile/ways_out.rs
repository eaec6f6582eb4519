//! Waits of an assigned host that never end by themselves: a network that a DPU refuses, a system that never calls home.

use std::time::Duration;

use controller::Timestamp;
use proto::{
    common,
    forge::{self, TenantState, forge_server::Forge as _},
};
use tonic::Request;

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

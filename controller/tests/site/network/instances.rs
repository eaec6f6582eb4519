//! Instances: allocation, and what DPUs and tenants see of them.

use std::collections::BTreeSet;

use controller::store::AddressPool;
use proto::{
    common,
    forge::{self, HealthReportApplyMode, SyncState, TenantState, forge_server::Forge},
    health,
};
use tonic::{Code, Request};

use crate::support::{
    Database, TENANT, TestSite, alert, allocation, dpu, for_virtual, host, interface, interface_at, ready_site,
};

on_each_database! {
    an_instance_gives_the_tenant_network_to_its_dpu_alone,
    named_devices_and_virtual_functions_go_to_their_dpus,
    a_host_is_given_once_and_only_when_ready_and_healthy,
    an_unhealthy_host_is_given_to_whom_insists,
    a_tenant_sees_ready_only_after_every_dpu_said_so,
    a_quarantined_host_blocks_its_traffic_and_goes_to_no_tenant,
    a_tenant_that_waits_for_a_call_home_is_ready_after_it,
    instances_are_found_by_tenant_vpc_and_label,
    a_released_instance_is_found_for_ten_minutes,
    no_address_is_held_twice_when_many_ask_at_once,
}

async fn an_instance_gives_the_tenant_network_to_its_dpu_alone(database: &Database) {
    let (site, vpc) = ready_site(database).await;
    let instance = site.rent(1, &vpc).await;
    assert!(site.config(&dpu(1, 0)).await.unwrap().use_admin_network, "until the rules say otherwise");
    site.use_admin_network(&host(1), false).await;
    let config = site.config(&dpu(1, 0)).await.unwrap();
    assert!(!config.use_admin_network && config.admin_interface.is_some());
    assert_eq!(config.instance_id, instance.id);
    assert_eq!(config.instance_network_config_version, instance.network_config_version);
    assert_eq!((config.vpc_vni, config.network_virtualization_type), (Some(vpc.vni), Some(0)));
    let [port] = &config.tenant_interfaces[..] else { panic!("{:?}", config.tenant_interfaces) };
    assert_eq!(
        (port.ip.as_str(), port.gateway.as_str(), port.prefix.as_str(), port.interface_prefix.as_str()),
        ("192.0.2.2", "192.0.2.1/24", "192.0.2.0/24", "192.0.2.2/32")
    );
    assert_eq!((port.vni, port.vlan_id, port.vpc_vni), (vpc.prefixes[0].vni, 100, vpc.vni));
    assert_eq!(port.vpc_prefixes, ["192.0.2.0/24", "198.51.100.0/24"]);
    assert!(port.is_l2_segment && port.internal_uuid.is_some());
    assert_eq!(config.instance.unwrap().network_config_version, instance.network_config_version);
    let other = site.config(&dpu(1, 1)).await.unwrap();
    assert!(other.use_admin_network && other.tenant_interfaces.is_empty() && other.instance_id.is_none());
    assert_eq!(other.managed_host_config_version, config.managed_host_config_version);
}

async fn named_devices_and_virtual_functions_go_to_their_dpus(database: &Database) {
    let (site, vpc) = ready_site(database).await;
    let on = |place| interface_at(&vpc.prefixes[0], place);
    let virtual_one = forge::InstanceInterfaceConfig {
        ip_address: Some("198.51.100.77".into()),
        ..for_virtual(3, interface_at(&vpc.prefixes[1], 1))
    };
    site.allocate(allocation(1, vec![on(0), on(1), virtual_one])).await.unwrap();
    site.use_admin_network(&host(1), false).await;
    let ports = async |place| {
        let config = site.config(&dpu(1, place)).await.unwrap();
        config.tenant_interfaces.iter().map(|port| (port.ip.clone(), port.virtual_function_id)).collect::<Vec<_>>()
    };
    assert_eq!(ports(0).await, [("192.0.2.2".into(), None)]);
    assert_eq!(ports(1).await, [("192.0.2.3".into(), None), ("198.51.100.77".into(), Some(3))]);
}

async fn a_host_is_given_once_and_only_when_ready_and_healthy(database: &Database) {
    let (site, vpc) = ready_site(database).await;
    let request = |n| allocation(n, vec![interface(&vpc.prefixes[0])]);
    site.allocate(request(1)).await.unwrap();
    let refusal = site.allocate(request(1)).await.unwrap_err();
    assert_eq!(refusal.code(), Code::FailedPrecondition);
    assert!(refusal.message().contains("has instance"), "{refusal}");

    site.put_in_state(&host(2), "Assigned/Ready").await;
    let refusal = site.allocate(request(2)).await.unwrap_err();
    assert!(refusal.message().contains("in which the rules take no instance"), "{refusal}");
    site.put_in_state(&host(2), "Ready").await;

    let p0 = vec![alert("BgpPeeringTor", "p0_if", &["PreventAllocations"])];
    site.put_report(&dpu(2, 0), "overrides.test", HealthReportApplyMode::Merge, p0).await.unwrap();
    let refusal = site.allocate(request(2)).await.unwrap_err();
    assert!(
        refusal.message().contains("alert BgpPeeringTor (p0_if) of DPU host-2-dpu0 has PreventAllocations"),
        "{refusal}"
    );
    site.put_report(&dpu(2, 0), "overrides.clear", HealthReportApplyMode::Replace, vec![]).await.unwrap();
    site.allocate(request(2)).await.unwrap();
}

async fn an_unhealthy_host_is_given_to_whom_insists(database: &Database) {
    let site = TestSite::start(&database.url).await;
    let vpc = site.vpc("blue", &["192.0.2.0/24"]).await;
    let mut request = allocation(1, vec![interface(&vpc.prefixes[0])]);
    let refusal = site.allocate(request.clone()).await.unwrap_err();
    assert!(
        refusal.message().contains("alert HeartbeatTimeout has PreventAllocations: The DPU's agent has not reported"),
        "{refusal}"
    );
    assert_eq!(refusal.message().matches("has not reported").count(), 1, "both DPUs say the same: {refusal}");
    request.allow_unhealthy_machine = true;
    site.allocate(request).await.unwrap();
}

async fn a_tenant_sees_ready_only_after_every_dpu_said_so(database: &Database) {
    let (site, vpc) = ready_site(database).await;
    let instance = site.rent(1, &vpc).await;
    let id = instance.id.clone().unwrap();
    let seen = async || {
        let status = site.instance(&id).await.status.unwrap();
        let addresses = status.network.unwrap().interfaces[0].addresses.len();
        let tenant = status.tenant.unwrap();
        (tenant.state(), tenant.state_details, SyncState::try_from(status.configs_synced).unwrap(), addresses)
    };
    assert_eq!(seen().await.0, TenantState::Provisioning);
    site.put_in_state(&host(1), "Assigned/Ready").await;
    site.use_admin_network(&host(1), false).await;
    let (state, details, sync, addresses) = seen().await;
    assert_eq!((state, sync, addresses), (TenantState::Configuring, SyncState::Pending, 0));
    let unconfirmed = "the network has not confirmed the configuration yet";
    assert_eq!(details, unconfirmed);
    site.acknowledge(&dpu(1, 0)).await;
    let (state, details, ..) = seen().await;
    assert_eq!((state, details.as_str()), (TenantState::Configuring, unconfirmed), "the second DPU counts, too");
    site.acknowledge(&dpu(1, 1)).await;
    assert_eq!(seen().await, (TenantState::Ready, String::new(), SyncState::Synced, 1));
    let mut sick = crate::support::acknowledgement(&dpu(1, 0), &site.config(&dpu(1, 0)).await.unwrap());
    for (probe, told, details) in [
        (
            "BgpPeeringTor",
            None,
            "the host is not healthy; the host's network card reports a fault, such as a link that is down",
        ),
        ("PostConfigCheckWait", None, "the network is checking its new configuration"),
        ("PostConfigCheckWait", Some("Please wait a minute"), "Please wait a minute"),
    ] {
        let alert = alert(probe, "", &["PreventHostStateChanges"]);
        let alerts = vec![health::HealthProbeAlert { tenant_message: told.map(str::to_owned), ..alert }];
        sick.dpu_health.as_mut().unwrap().alerts = alerts;
        site.report(sick.clone()).await.unwrap();
        let (state, said, ..) = seen().await;
        assert_eq!((state, said.as_str()), (TenantState::Configuring, details));
    }
    site.acknowledge(&dpu(1, 0)).await;
    // A repair service was asked for.
    let repair = vec![alert("RequestOnlineRepair", "", &["PreventAllocations"])];
    site.put_report(&host(1), "request-online-repair", HealthReportApplyMode::Merge, repair).await.unwrap();
    assert_eq!(seen().await.0, TenantState::Repairing);
}

async fn a_released_instance_is_found_for_ten_minutes(database: &Database) {
    let (site, vpc) = ready_site(database).await;
    for (n, minutes, found) in [(1, 9, 1), (2, 11, 0)] {
        let id = site.rent(n, &vpc).await.id.unwrap();
        let at = controller::Timestamp::from_micros(controller::Timestamp::now().micros() - minutes * 60_000_000);
        site.write(async |tx| {
            let instance = tx.instance_on(&host(n)).await.unwrap().unwrap();
            tx.note_instance(&instance, "released", "the rules", at).await.unwrap();
        })
        .await;
        site.drop_instance(&id).await;
        let request = Request::new(forge::InstancesByIdsRequest { instance_ids: vec![id] });
        assert_eq!(site.forge.find_instances_by_ids(request).await.unwrap().into_inner().instances.len(), found);
    }
}

async fn instances_are_found_by_tenant_vpc_and_label(database: &Database) {
    let (site, vpc) = ready_site(database).await;
    let mut request = allocation(1, vec![interface(&vpc.prefixes[0])]);
    request.metadata = Some(forge::Metadata {
        labels: vec![forge::Label { key: "rack".into(), value: Some("7".into()) }],
        ..Default::default()
    });
    let id = site.allocate(request).await.unwrap().id.unwrap();
    site.rent(2, &vpc).await;
    let find = async |filter: forge::InstanceSearchFilter| {
        site.forge.find_instance_ids(Request::new(filter)).await.unwrap().into_inner().instance_ids
    };
    assert_eq!(find(forge::InstanceSearchFilter::default()).await.len(), 2);
    let label = |value: &str| forge::InstanceSearchFilter {
        label: Some(forge::Label { key: "rack".into(), value: Some(value.into()) }),
        tenant_org_id: Some(TENANT.into()),
        vpc_id: Some(vpc.id.to_string()),
        ..Default::default()
    };
    assert_eq!(find(label("7")).await, [id]);
    assert!(find(label("8")).await.is_empty());
}

async fn no_address_is_held_twice_when_many_ask_at_once(database: &Database) {
    let site = TestSite::with_hosts(&database.url, 24).await;
    // 29 hosts fit; 24 hosts ask, each at once with a rival for the same machine.
    let vpc = site.vpc("blue", &["192.0.2.0/27"]).await;
    let mut tasks = tokio::task::JoinSet::new();
    for n in (1..=24).chain(1..=24) {
        let forge = site.forge.clone();
        let mut request = allocation(n, vec![interface(&vpc.prefixes[0])]);
        request.allow_unhealthy_machine = true;
        tasks
            .spawn(async move { forge.allocate_instance(Request::new(request)).await.map_err(|status| status.code()) });
    }
    let answers = tasks.join_all().await;
    let given = answers.iter().filter(|answer| answer.is_ok()).count();
    assert_eq!(given, 24);
    assert!(answers.iter().filter_map(|answer| answer.as_ref().err()).all(|code| *code == Code::FailedPrecondition));
    let mut tx = site.store.read().await.unwrap();
    let held = tx.addresses().await.unwrap();
    let instances: Vec<_> = held.iter().filter(|held| held.pool == AddressPool::Instance).collect();
    assert_eq!(instances.len(), 24);
    let addresses: BTreeSet<_> = instances.iter().map(|held| held.address).collect();
    let owners: BTreeSet<_> = instances.iter().map(|held| &held.owner).collect();
    assert_eq!((addresses.len(), owners.len()), (24, 24));
}

async fn a_quarantined_host_blocks_its_traffic_and_goes_to_no_tenant(database: &Database) {
    let (site, vpc) = ready_site(database).await;
    let id: Option<common::MachineId> = Some((&host(1)).into());
    let wanted = forge::ManagedHostQuarantineState { mode: 0, reason: Some("scan".into()) };
    let set =
        forge::SetManagedHostQuarantineStateRequest { machine_id: id.clone(), quarantine_state: Some(wanted.clone()) };
    let before = site.config(&dpu(1, 1)).await.unwrap();
    let answer = site.forge.set_managed_host_quarantine_state(Request::new(set.clone())).await.unwrap().into_inner();
    assert_eq!(answer.prior_quarantine_state, None);
    for place in 0..2 {
        let config = site.config(&dpu(1, place)).await.unwrap();
        assert_eq!(config.managed_host_config.unwrap().quarantine_state, Some(wanted.clone()));
        assert_ne!(config.managed_host_config_version, before.managed_host_config_version);
    }
    let blocked = site.config(&dpu(1, 1)).await.unwrap();
    let again = site.forge.set_managed_host_quarantine_state(Request::new(set)).await.unwrap().into_inner();
    assert_eq!(again.prior_quarantine_state, Some(wanted.clone()));
    assert_eq!(site.config(&dpu(1, 1)).await.unwrap(), blocked, "the same again makes no new version");
    let refusal = site.allocate(allocation(1, vec![interface(&vpc.prefixes[0])])).await.unwrap_err();
    assert!(
        refusal
            .message()
            .contains("alert Quarantine has PreventAllocations: The host's DPUs are to block all its traffic"),
        "{refusal}"
    );

    let get = forge::GetManagedHostQuarantineStateRequest { machine_id: id.clone() };
    let seen = site.forge.get_managed_host_quarantine_state(Request::new(get)).await.unwrap().into_inner();
    assert_eq!(seen.quarantine_state, Some(wanted.clone()));
    let clear = forge::ClearManagedHostQuarantineStateRequest { machine_id: id };
    let cleared = site.forge.clear_managed_host_quarantine_state(Request::new(clear)).await.unwrap().into_inner();
    assert_eq!(cleared.prior_quarantine_state, Some(wanted));
    assert_eq!(site.config(&dpu(1, 0)).await.unwrap().managed_host_config.unwrap().quarantine_state, None);
    site.rent(1, &vpc).await;
}

async fn a_tenant_that_waits_for_a_call_home_is_ready_after_it(database: &Database) {
    let (site, vpc) = ready_site(database).await;
    let mut request = allocation(1, vec![interface(&vpc.prefixes[0])]);
    request.config.as_mut().unwrap().os =
        Some(forge::InstanceOperatingSystemConfig { phone_home_enabled: true, ..Default::default() });
    let rented = async || {
        let id = site.allocate(request.clone()).await.unwrap().id.unwrap();
        site.put_in_use().await;
        id
    };
    let state_of = async |id: &common::InstanceId| site.instance(id).await.status.unwrap().tenant.unwrap().state();
    let id = rented().await;
    let state = async || state_of(&id).await;
    assert_eq!(state().await, TenantState::Provisioning);
    let call = forge::InstancePhoneHomeLastContactRequest { instance_id: Some(id.clone()) };
    let answer = site.forge.update_instance_phone_home_last_contact(Request::new(call)).await.unwrap().into_inner();
    assert!(answer.timestamp.is_some());
    assert_eq!(state().await, TenantState::Ready);
    let foreign = forge::InstancePhoneHomeLastContactRequest {
        instance_id: Some(common::InstanceId { value: "00000000-0000-0000-0000-000000000001".into() }),
    };
    let refusal = site.forge.update_instance_phone_home_last_contact(Request::new(foreign)).await.unwrap_err();
    assert_eq!(refusal.code(), Code::NotFound);

    // What the former tenant's system did says nothing about the next one's.
    site.drop_instance(&id).await;
    site.clean(1).await;
    site.put_in_state(&host(1), "Ready").await;
    site.use_admin_network(&host(1), true).await;
    site.acknowledge_all(1).await;
    let next = rented().await;
    assert_eq!(state_of(&next).await, TenantState::Provisioning);
}

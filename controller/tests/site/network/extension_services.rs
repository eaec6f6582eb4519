//! Extension services count as running, and as ended, only once every DPU has said so.

use proto::{
    common,
    forge::{
        self,
        DpuExtensionServiceDeploymentStatus::{
            self as State, DpuExtensionServiceFailed as Failed, DpuExtensionServiceRunning as Running,
            DpuExtensionServiceTerminated as Terminated, DpuExtensionServiceTerminating as Terminating,
        },
        InstanceDpuExtensionServiceConfig as Service, SyncState, TenantState,
    },
    site::{self, site_server::Site as _},
};
use tonic::Request;

use crate::support::{
    DPUS, Database, ManagedSite, TENANT, acknowledgement, allocation, dpu, host, interface, settings,
};

on_each_database! {
    a_service_is_synced_once_all_dpus_run_only_its_version,
}

const NICO: &str = "v2026.04.1";

async fn put(site: &ManagedSite, name: &str, tenant: &str, data: &str) -> Service {
    let request = site::PutExtensionServiceRequest {
        name: name.into(),
        tenant_organization_id: tenant.into(),
        data: data.into(),
    };
    let made = site.operators.put_extension_service(Request::new(request)).await.unwrap().into_inner();
    Service { service_id: made.id, version: made.version }
}

/// An agent reports these states of the wanted and of the removed services.
async fn report(site: &ManagedSite, place: usize, agent: &str, [wanted, removed]: [State; 2]) {
    let config = site.config(&dpu(1, place)).await.unwrap();
    let mut status = acknowledgement(&dpu(1, place), &config);
    status.dpu_agent_version = Some(agent.into());
    status.dpu_extension_service_version = config.instance.map(|instance| instance.dpu_extension_service_version);
    for told in config.dpu_extension_services {
        status.dpu_extension_services.push(forge::DpuExtensionServiceStatusObservation {
            state: if told.removed.is_some() { removed } else { wanted }.into(),
            service_id: told.service_id,
            version: told.version,
            removed: told.removed,
            ..Default::default()
        });
    }
    site.report(status).await.unwrap();
}

async fn all_obey(site: &ManagedSite) {
    for place in 0..DPUS {
        report(site, place, NICO, [Running, Terminated]).await;
    }
}

/// An instance in use with the service `dns`, of which no DPU has reported yet.
async fn rent(site: &ManagedSite) -> (common::InstanceId, Service) {
    all_obey(site).await;
    let service = put(site, "dns", TENANT, "first").await;
    let mut request = allocation(1, vec![interface(&site.create_vpc().await.prefixes[0])]);
    request
        .config
        .as_mut()
        .unwrap()
        .dpu_extension_services
        .get_or_insert_default()
        .service_configs
        .push(service.clone());
    let id = site.allocate(request).await.unwrap().id.unwrap();
    assert_eq!(told(site).await, "", "nothing of a tenant starts on the admin network");
    site.put_in_use().await;
    (id, service)
}

async fn change(site: &ManagedSite, id: &common::InstanceId, services: Vec<Service>) -> Result<(), String> {
    let mut config = site.instance(id).await.config.unwrap();
    config.dpu_extension_services.get_or_insert_default().service_configs = services;
    let answer = site.update(id, config).await;
    answer.map(drop).map_err(|status| status.message().replace("config.dpu_extension_services.service_configs", ""))
}

async fn told(site: &ManagedSite) -> String {
    let services = site.config(&dpu(1, 1)).await.unwrap().dpu_extension_services;
    let lines =
        services.iter().map(|one| format!("{} {}", if one.removed.is_some() { "end" } else { "run" }, one.data));
    lines.collect::<Vec<_>>().join(", ")
}

/// What the tenant waits for. It is ready and synced exactly if that is nothing.
async fn wait(site: &ManagedSite, id: &common::InstanceId) -> String {
    let status = site.instance(id).await.status.unwrap();
    let (synced, tenant) = (status.configs_synced() == SyncState::Synced, status.tenant.unwrap());
    assert_eq!([synced, tenant.state() == TenantState::Ready], [tenant.state_details.is_empty(); 2]);
    assert_eq!(status.network.unwrap().configs_synced(), SyncState::Synced);
    tenant.state_details.replace("extension service `dns` ", "")
}

async fn a_service_is_synced_once_all_dpus_run_only_its_version(database: &Database) {
    let site = ManagedSite::ready(database).await;
    let (id, first) = rent(&site).await;
    for (place, agent, state, expected) in [
        (0, NICO, Running, "is not running yet"),
        (1, NICO, Failed, "has failed"),
        (1, proto::AGENT, Running, "waits for the site's operators: the host no longer supports extension services"),
        (1, NICO, Running, ""),
    ] {
        report(&site, place, agent, [state; 2]).await;
        assert_eq!(wait(&site, &id).await, expected);
    }
    assert_eq!(put(&site, "dns", TENANT, "first").await, first);
    let second = put(&site, "dns", TENANT, "second").await;
    assert_eq!(told(&site).await, "run first");
    change(&site, &id, vec![second]).await.unwrap();
    assert_eq!([told(&site).await, wait(&site, &id).await], ["run second, end first", "is not running yet"]);
    report(&site, 0, NICO, [Running, Terminated]).await;
    report(&site, 1, NICO, [Running, Terminating]).await;
    assert_eq!(wait(&site, &id).await, "has not ended yet");
    assert_eq!(change(&site, &id, vec![first]).await.unwrap_err(), ": removed services have to end first");
    all_obey(&site).await;
    assert_eq!([told(&site).await, wait(&site, &id).await], ["run second", ""]);

    let request = site::DeleteExtensionServiceRequest { service: "dns".into() };
    let refusal = site.operators.delete_extension_service(Request::new(request.clone())).await.unwrap_err();
    assert_eq!(refusal.message(), format!("extension service `dns` is used by instance {}", id.value));
    change(&site, &id, Vec::new()).await.unwrap();
    site.operators.delete_extension_service(Request::new(request)).await.unwrap();
    assert_eq!(told(&site).await, "end second");
}

#[tokio::test]
async fn a_service_that_would_not_run_is_refused() {
    let database = Database::sqlite();
    let site = ManagedSite::ready(&database).await;
    let (id, dns) = rent(&site).await;
    all_obey(&site).await;
    report(&site, 1, proto::AGENT, [Running; 2]).await;
    let unknown = format!("[0].version: is unknown: the newest is {}", dns.version);
    for (services, expected) in [
        (vec![put(&site, "theirs", "other", "pod").await], "[0].service_id: the tenant has no such service"),
        (vec![Service { version: "V9-T9".into(), ..dns.clone() }], &unknown),
        (vec![dns.clone(); 2], "[1].service_id: is named twice"),
        (vec![dns; 9], ": more than 8 services"),
        (vec![put(&site, "ntp", TENANT, "pod").await], ": this host does not support extension services"),
    ] {
        assert_eq!(change(&site, &id, services).await.unwrap_err(), expected);
    }
}

#[tokio::test]
async fn an_instance_is_released_only_after_its_services_have_ended() {
    let database = Database::sqlite();
    let site = ManagedSite::ready(&database).await;
    let (id, _) = rent(&site).await;
    site.release(&id).await.unwrap();
    site.put_in_state(&host(1), "Assigned/SwitchToAdminNetwork").await;
    let running = site.reconcile(settings());
    site.until_state(1, "Assigned/WaitingForNetworkReconfig").await;
    assert_eq!(told(&site).await, "end first");
    report(&site, 0, NICO, [Terminated; 2]).await;
    for (agent, state) in [(NICO, Terminating), (proto::AGENT, Terminated)] {
        report(&site, 1, agent, [state; 2]).await;
        assert_eq!(site.explain(1).await.gate, "extension_services_gone");
    }
    all_obey(&site).await;
    site.until(1, "the release", |record| record.instance.is_none()).await;
    assert_eq!(told(&site).await, "");
    running.stop().await;
}

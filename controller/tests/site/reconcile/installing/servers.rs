//! The calls on servers, on a host that the rules really restart and install.

use app::ops::{Caller, Role};
use proto::{
    forge::{self, forge_server::Forge as _},
    site::{self, site_server::Site as _},
    tenants::{CreateServersRequest, Image, ReinstallServerRequest, Server, ServerRef, UpdateServerRequest},
};
use tonic::{Code, Request, Status};

use super::{KEY, Tenant, good_image};
use crate::support::{Database, ManagedSite, TENANT, alert, allocation, eventually, host, interface};

fn with_key<T>(key: Option<&str>, message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.extensions_mut().insert(Caller::new(Role::OfTenant(TENANT.into()), None).with_request_key(key));
    request
}

impl Tenant {
    fn reference(&self) -> ServerRef {
        ServerRef { server: self.id.value.clone(), ..Default::default() }
    }

    async fn server(&self) -> Server {
        self.site.operators.get_server(with_key(None, self.reference())).await.unwrap().into_inner()
    }

    async fn reinstall_by_name(&self, key: Option<&str>, image: &str) -> Result<Server, Status> {
        let request = ReinstallServerRequest {
            server: self.id.value.clone(),
            image: image.into(),
            ssh_keys: vec![KEY.into()],
            ..Default::default()
        };
        Ok(self.site.operators.reinstall_server(with_key(key, request)).await?.into_inner())
    }
}

#[tokio::test]
async fn a_repeated_restart_or_reinstallation_happens_once() {
    let database = Database::sqlite();
    let tenant = Tenant::with(&database, good_image()).await;
    tenant.install().await;
    let resets = tenant.site.bmc(1).resets().len();
    for _repeat in 0..2 {
        tenant.site.operators.restart_server(with_key(Some("a"), tenant.reference())).await.unwrap();
        tenant.reach("Assigned/Ready").await;
    }
    assert_eq!(tenant.site.bmc(1).resets().len(), resets + 1);

    let url = "http://images.example/next";
    let image = Image { name: "next".into(), url: url.into(), sha256: "cd".repeat(32), ..Default::default() };
    tenant.site.operators.put_image(Request::new(image)).await.unwrap();
    assert_eq!(tenant.reinstall_by_name(Some("a"), "next").await.unwrap_err().code(), Code::InvalidArgument);
    let begun = tenant.reinstall_by_name(Some("b"), "next").await.unwrap();
    assert_eq!([&begun.state, &begun.image, &begun.ssh_keys[0]], ["provisioning", "next", KEY]);
    tenant.reach("Assigned/Ready").await;
    assert_eq!(tenant.reinstall_by_name(None, "next").await.unwrap().version, begun.version);
    assert_eq!(tenant.installer().await.url, url);
    tenant.install().await;
    assert_eq!(tenant.reinstall_by_name(Some("b"), "next").await.unwrap().state, "ready");
    assert_eq!(tenant.site.bmc(1).resets().len(), resets + 2);
}

#[tokio::test]
async fn nothing_reinstalls_a_protected_server() {
    let database = Database::sqlite();
    let tenant = Tenant::with(&database, good_image()).await;
    tenant.install().await;
    let protect = UpdateServerRequest { server: tenant.id.value.clone(), protected: Some(true), ..Default::default() };
    tenant.site.operators.update_server(Request::new(protect)).await.unwrap();
    let mut config = tenant.site.instance(&tenant.id).await.config.unwrap();
    let without_labels = forge::InstanceConfigUpdateRequest {
        instance_id: Some(tenant.id.clone()),
        config: Some(config.clone()),
        metadata: Some(forge::Metadata::default()),
        if_version_match: None,
    };
    tenant.site.forge.update_instance_config(Request::new(without_labels)).await.unwrap();
    let version = tenant.server().await.version;

    config.os.as_mut().unwrap().run_provisioning_instructions_on_every_boot = true;
    for refusal in [
        tenant.reinstall_by_name(None, "").await.unwrap_err(),
        tenant.power(true, false).await.unwrap_err(),
        tenant.site.request("custom_ipxe", &[]).await.unwrap_err(),
        tenant.site.update(&tenant.id, config).await.unwrap_err(),
    ] {
        assert!(refusal.message().contains("protected"), "{refusal}");
    }
    assert_eq!(tenant.server().await.version, version);
    assert_eq!(tenant.boots().await, "disk");
}

#[tokio::test]
async fn a_tenant_is_told_when_operators_cut_its_server_off_or_stop_it() {
    let database = Database::sqlite();
    let tenant = Tenant::with(&database, good_image()).await;
    tenant.install().await;
    let quarantine = forge::SetManagedHostQuarantineStateRequest {
        machine_id: Some((&host(1)).into()),
        quarantine_state: Some(forge::ManagedHostQuarantineState {
            reason: Some("abuse".into()),
            ..Default::default()
        }),
    };
    tenant.site.forge.set_managed_host_quarantine_state(Request::new(quarantine)).await.unwrap();
    tenant.reach("Assigned/Ready").await;
    let server = tenant.server().await;
    assert_eq!(server.state, "configuring");
    assert_eq!(server.conditions, ["quarantined"]);
    assert!(tenant.sees().await.1.contains("has quarantined the host"));

    tenant.site.request("maintenance", &[("operation", "power_off"), ("approved", "true")]).await.unwrap();
    eventually("the server to be stopped", async || tenant.server().await.state == "stopped").await;
    assert!(tenant.server().await.details.contains("operators have turned the host off"));
    let request = with_key(None, site::InstanceRef { instance_id: tenant.id.value.clone() });
    let history = format!("{:?}", tenant.site.operators.get_instance_history(request).await.unwrap());
    assert!(history.contains("quarantined by") && history.contains("stop requested by"), "{history}");
    assert!(!history.contains("abuse"), "{history}");
}

#[tokio::test]
async fn a_reported_host_that_is_not_withheld_is_chosen_last() {
    let site = ManagedSite::start(3, "Ready").await;
    let vpc = site.create_vpc().await;
    for number in 1..=3 {
        site.acknowledge_all(number).await;
    }
    let alerts = vec![alert("TenantReportedIssue", "", &[])];
    site.put_report(&host(1), "tenant-reported-issue", forge::HealthReportApplyMode::Merge, alerts).await.unwrap();
    let mut any = allocation(1, vec![interface(&vpc.prefixes[0])]);
    any.machine_id.as_mut().unwrap().id = proto::ANY_HOST.into();
    assert_eq!(site.allocate(any).await.unwrap().machine_id, Some((&host(2)).into()));
    for (name, number) in [("first", 3), ("last", 1)] {
        let request = CreateServersRequest { name: name.into(), tenant: TENANT.into(), ..Default::default() };
        site.operators.create_servers(Request::new(request)).await.unwrap();
        assert_eq!(site.record(number).await.instance.unwrap().metadata.name, name);
    }
}

//! Wishes that only a DPU, or its metadata service, fulfils are refused where there is none.

use controller::store::NewHost;
use proto::forge::{self, forge_server::Forge as _};
use serde_json::{Value, json};
use tonic::{Code, Request};

use super::{
    security_groups::{group, put},
    wishes::set,
};
use crate::support::{
    Database, TestSite, allocation, allocation_without_dpus, for_virtual, host, interface, new_hosts, ready_site,
};

fn with(request: &forge::InstanceAllocationRequest, field: &str, value: &Value) -> forge::InstanceAllocationRequest {
    let mut request = json!(request);
    set(&mut request, field, value);
    serde_json::from_value(request).unwrap()
}

/// Adds host 3.
async fn add_host_without_dpus(site: &TestSite) {
    site.add(&[NewHost { dpus: Vec::new(), ..new_hosts(3).remove(2) }]).await;
}

#[tokio::test]
async fn wishes_that_no_dpu_would_serve_are_refused() {
    let database = Database::sqlite();
    let (site, vpc) = ready_site(&database).await;
    add_host_without_dpus(&site).await;
    put(&site, group("web", 443)).await;
    let wishes = [
        ("config.os.user_data", json!("#cloud-config")),
        ("config.os.ipxe", json!({ "ipxe_script": "#!ipxe" })),
        ("config.os.phone_home_enabled", json!(true)),
        ("config.network_security_group_id", json!("web")),
        ("config.tenant.hostname", json!("web-7")),
    ];
    let ipv6 = site.vpc("ipv6", &["2001:db8::/64"]).await;
    let ipv4_only_virtual =
        allocation(1, vec![interface(&ipv6.prefixes[0]), for_virtual(0, interface(&vpc.prefixes[0]))]);
    for (plain, lost, needs) in [
        (ipv4_only_virtual, &wishes[..3], "a physical interface with IPv4"),
        (with(&allocation_without_dpus(3), wishes[1].0, &wishes[1].1), &wishes[2..], "a host with DPUs"),
    ] {
        for (field, value) in lost {
            let refusal = site.allocate(with(&plain, field, value)).await.unwrap_err();
            assert_eq!(refusal.message(), format!("{field}: needs {needs}"));
        }
        let id = site.allocate(plain.clone()).await.unwrap().id.unwrap();
        for (field, value) in lost {
            let refusal = site.update(&id, with(&plain, field, value).config.unwrap()).await.unwrap_err();
            assert_eq!(refusal.message(), format!("{field}: needs {needs}"));
        }

        // What an earlier release accepted does not prevent other changes.
        let accepted = with(&plain, lost[0].0, &lost[0].1);
        site.write(async |tx| {
            let mut instance = tx.instance(id.value.parse().unwrap()).await.unwrap().unwrap();
            instance.config = accepted.config.clone().unwrap();
            tx.store_instance(&instance, instance.config_version, instance.desired_instance_version).await.unwrap();
        })
        .await;
        let changed = with(&accepted, "config.tenant.tenantKeysetIds", &json!(["keys"]));
        site.update(&id, changed.config.unwrap()).await.unwrap();
    }
}

#[tokio::test]
async fn a_host_without_dpus_cannot_be_quarantined() {
    let database = Database::sqlite();
    let site = TestSite::start(&database.url).await;
    add_host_without_dpus(&site).await;
    let request = forge::SetManagedHostQuarantineStateRequest {
        machine_id: Some((&host(3)).into()),
        quarantine_state: Some(Default::default()),
    };
    let refusal = site.forge.set_managed_host_quarantine_state(Request::new(request)).await.unwrap_err();
    assert_eq!(refusal.code(), Code::FailedPrecondition, "{refusal}");
}

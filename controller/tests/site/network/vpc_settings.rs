//! A VPC's name servers and domain, and its tenant's routing profile.

use proto::{
    forge,
    site::{self, site_server::Site as _},
    tenants::CreateTenantRequest,
};
use tonic::Request;

use crate::support::{Database, ManagedSite, dpu};

on_each_database! {
    a_host_has_its_vpcs_name_servers_until_its_release,
    a_routed_vpc_gets_the_profile_of_its_tenant,
}

async fn a_host_has_its_vpcs_name_servers_until_its_release(database: &Database) {
    let site = ManagedSite::ready(database).await;
    let id = site.create_instance(1, &site.vpc("blue", &["192.0.2.0/24"]).await).await;
    site.put_in_use().await;
    let before = site.config(&dpu(1, 0)).await.unwrap();
    let request = site::UpdateVpcRequest {
        vpc: "blue".into(),
        nameservers: vec!["192.0.2.53".into()],
        domain: Some("acme.example".into()),
        ..Default::default()
    };
    site.operators.update_vpc(Request::new(request)).await.unwrap();
    assert_eq!(site.instance(&id).await.status.unwrap().configs_synced(), forge::SyncState::Pending);
    let changed = site.config(&dpu(1, 0)).await.unwrap();
    assert_eq!(changed.servers.unwrap().vpc_nameservers, ["192.0.2.53"]);
    assert!(changed.tenant_interfaces[0].fqdn.ends_with(".acme.example"));

    site.release(&id).await.unwrap();
    let released = site.config(&dpu(1, 0)).await.unwrap();
    assert_eq!(released.servers, before.servers);
    assert_eq!(released.tenant_interfaces[0].fqdn, before.tenant_interfaces[0].fqdn);
}

async fn a_routed_vpc_gets_the_profile_of_its_tenant(database: &Database) {
    let site = ManagedSite::ready(database).await;
    for (profile, exists) in [("open", false), ("closed", true)] {
        let tenant =
            CreateTenantRequest { name: "globex".into(), routing_profile: profile.into(), ..Default::default() };
        assert_eq!(site.operators.create_tenant(Request::new(tenant)).await.is_ok(), exists);
    }
    for (kind, prefix, profile) in [("fnn", "192.0.2.0/25", "closed"), ("etv", "192.0.2.128/25", "")] {
        let request = site::CreateVpcRequest {
            name: kind.into(),
            tenant_organization_id: "globex".into(),
            prefixes: vec![prefix.into()],
            virtualization: kind.into(),
            ..Default::default()
        };
        site.operators.create_vpc(Request::new(request)).await.unwrap();
        let stored = site.operators.get_vpc(Request::new(site::VpcRef { vpc: kind.into() })).await.unwrap();
        assert_eq!(stored.get_ref().routing_profile, profile);
    }
}

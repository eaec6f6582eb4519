//! What a new site has from its first start, and an older one only once it asks for it.

use controller::check_config;
use proto::{
    forge,
    site::{self, site_server::Site as _},
};
use tonic::Request;

use super::{Rolling, edited, request, vpc};
use crate::support::{Daemon, TENANT, TestSite, allocation, config, dpu, for_virtual, interface, start};

async fn config_of_first(daemon: &Daemon) -> forge::ManagedHostNetworkConfigResponse {
    let request = forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&dpu(1, 0)).into()) };
    daemon.forge().await.get_managed_host_network_config(request).await.unwrap().into_inner()
}

#[tokio::test]
async fn a_new_site_has_them_at_every_start() {
    let dir = tempfile::tempdir().unwrap();
    let mut configs = Vec::new();
    for _ in 0..2 {
        let daemon = start(dir.path(), config(dir.path(), "")).await;
        configs.push(config_of_first(&daemon).await);
        daemon.stop().await;
    }
    let all = forge::DpuSafeguards { requires_policy: true, password_on_all_dpus: true, max_host_routes: 256 };
    assert!(configs[0].safeguards == Some(all) && configs[0].bgp_leaf_session_password.is_some());
    assert!(configs[0] == configs[1]);
}

#[tokio::test]
async fn an_older_site_is_warned_and_changes_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let older = TestSite::with_hosts(&format!("sqlite:{}", dir.path().join("site.db").display()), 1).await;
    older.store.close().await;
    let checked = format!("{:#?}", check_config(&config(dir.path(), "")).await);
    assert!(checked.contains("set `network.safeguards.require_dpu_policy`"), "{checked}");
    let daemon = start(dir.path(), config(dir.path(), "")).await;
    let told = config_of_first(&daemon).await;
    assert!(told.safeguards.is_none() && told.bgp_leaf_session_password.is_none());
    daemon.stop().await;
}

#[tokio::test]
async fn the_rules_of_a_group_count_for_each_port() {
    let site = Rolling::start(3).await;
    site.apply(request(("domain:", "safeguards: {max_group_rules: 10}\n  domain:"))).await.unwrap();
    site.finish().await;
    let put = async |rules: u16| {
        let rule = |port| serde_json::json!({ "direction": "ingress", "action": "permit", "protocol": "tcp", "destination_ports": format!("{port}") });
        let rules: Vec<_> = (1..=rules).map(rule).collect();
        let group = serde_json::json!({ "name": "web", "tenant_organization_id": TENANT, "rules": rules });
        site.operators
            .put_security_group(Request::new(serde_json::from_value::<site::SecurityGroup>(group).unwrap()))
            .await
    };
    put(6).await.unwrap();
    let vpc = site.vpc("green", &["10.20.0.0/24", "10.20.1.0/24"]).await;
    site.write(async |tx| {
        controller::network::attach_security_group(tx, &vpc, Some("web"), controller::Timestamp::now()).await.unwrap()
    })
    .await;
    let ports = vec![interface(&vpc.prefixes[0]), for_virtual(0, interface(&vpc.prefixes[1]))];
    let refusal = site.allocate(allocation(3, ports)).await.unwrap_err();
    assert!(refusal.message().contains("12 rules of security groups, counted for each port"), "{refusal}");
    site.rent(3, &vpc).await;
    put(10).await.unwrap();
    assert!(put(11).await.unwrap_err().message().contains("`max_group_rules` is 10"));
}

#[tokio::test]
async fn an_instance_that_could_never_be_released_is_refused() {
    let site = Rolling::start(3).await;
    let file = edited(("domain:", "boot_url: http://10.180.61.80:8080/ipxe.efi\n  domain:"));
    let with_profile = file.replace("routing_profiles: {", "routing_profiles: {sealed: {}, ");
    let site_file = Some(with_profile.clone());
    site.apply(site::RolloutRequest { site_file, ..Default::default() }).await.unwrap();
    site.finish().await;
    let (virtualization, routing_profile) = ("fnn".into(), "sealed".into());
    let vpc = site::CreateVpcRequest { virtualization, routing_profile, ..vpc("vault", "10.20.0.0/24") };
    site.operators.create_vpc(Request::new(vpc)).await.unwrap();
    let vpcs = site.store.read().await.unwrap().vpcs().await.unwrap();
    let prefix = &vpcs.iter().find(|vpc| vpc.name == "vault").unwrap().prefixes[0];
    let refusal = site.allocate(allocation(3, vec![interface(prefix)])).await.unwrap_err();
    assert!(refusal.message().contains("no route to the boot server 10.180.61.80"), "{refusal}");

    // Nor does a rollout take the route from a running one.
    site.rent(3, &site.vpc_of(controller::store::Virtualization::Fnn, "green", &["10.21.0.0/24"]).await).await;
    let site_file = Some(with_profile.replace("leak_default_route_from_underlay: true, ", ""));
    let refusal = site.apply(site::RolloutRequest { site_file, ..Default::default() }).await.unwrap_err();
    assert!(refusal.message().contains("VPC `green` would have no route to the boot server"), "{refusal}");
}

//! Segments that are added to VPCs, networks with IPv6 only, and routing profiles.

use controller::{
    Timestamp,
    network::adopt_settings,
    store::Virtualization::{Etv, Fnn},
};
use proto::{
    common, forge,
    site::{self, site_server::Site as _},
};
use tonic::Request;

use crate::support::{
    Database, ManagedSite, TENANT, allocation, dpu, for_virtual, healthy, host, instance_config, interface,
};

on_each_database! {
    a_deleted_segment_is_held_until_all_dpus_have_dropped_it,
    a_vpc_has_the_routing_profile_that_it_names,
}

/// Adds the segment `back` to a VPC, and returns an interface in it.
async fn add(site: &ManagedSite, vpc: &str, prefixes: &str) -> Result<forge::InstanceInterfaceConfig, String> {
    let prefixes = prefixes.split(' ').map(str::to_owned).collect();
    let request = site::CreateSegmentRequest { vpc: vpc.into(), name: "back".into(), prefixes };
    let made = site.operators.create_segment(Request::new(request)).await.map_err(|status| status.message().to_owned());
    let network_segment_id = Some(common::NetworkSegmentId { value: made?.into_inner().id });
    Ok(forge::InstanceInterfaceConfig { network_segment_id, ..Default::default() })
}

async fn delete(site: &ManagedSite) -> Result<String, String> {
    let request = site::DeleteSegmentRequest { vpc: "blue".into(), segment: "back".into() };
    let answer = site.operators.delete_segment(Request::new(request)).await;
    answer.map(|answer| answer.into_inner().held).map_err(|status| status.message().to_owned())
}

async fn port(site: &ManagedSite, n: usize) -> forge::FlatInterfaceConfig {
    site.config(&dpu(n, 0)).await.unwrap().tenant_interfaces.remove(0)
}

/// The host's address, the gateway and the DPU's second address, of IPv4 and of IPv6.
fn addresses(port: &forge::FlatInterfaceConfig) -> [String; 2] {
    let ipv6 = port.ipv6_interface_config.clone().unwrap_or_default();
    let families: [[&str; 3]; 2] =
        [[&port.ip, &port.gateway, port.svi_ip()], [&ipv6.ip, &ipv6.interface_prefix, ipv6.svi_ip()]];
    families.map(|family| family.join(" ").trim().to_owned())
}

async fn refusal(site: &ManagedSite, interfaces: Vec<forge::InstanceInterfaceConfig>) -> String {
    site.allocate(allocation(2, interfaces)).await.unwrap_err().message().replace("config.network.interfaces", "")
}

#[tokio::test]
async fn hosts_share_a_segment_in_either_kind_of_vpc() {
    for (kind, prefixes, expected) in [
        (Etv, "10.9.0.0/24", ["10.9.0.2 10.9.0.1/24", ""]),
        (Etv, "fd00::/64", ["", "fd00::2 fd00::1/64"]),
        (Fnn, "fd00::/64 10.9.0.0/24", ["10.9.0.3 10.9.0.1/24 10.9.0.2/24", "fd00::3 fd00::1/64 fd00::2/64"]),
    ] {
        let database = Database::sqlite();
        let site = ManagedSite::ready(&database).await;
        site.vpc_of(kind, "blue", &["192.0.2.0/24"]).await;
        let wanted = add(&site, "blue", prefixes).await.unwrap();
        let id = site.allocate(allocation(1, vec![wanted.clone()])).await.unwrap().id.unwrap();
        site.put_in_use().await;
        let port = port(&site, 1).await;
        assert_eq!(addresses(&port), expected);
        assert_eq!((port.is_l2_segment, port.vni), (true, 10_002));
        let shown = site.instance(&id).await.status.unwrap().network.unwrap().interfaces.remove(0);
        assert_eq!(
            shown.addresses,
            expected.iter().filter_map(|all| all.split_whitespace().next()).collect::<Vec<_>>()
        );
        let in_use = format!("the segment is in use: {} holds address {}", id.value, shown.addresses[0]);
        assert_eq!(delete(&site).await, Err(in_use));
        let twice = refusal(&site, vec![wanted.clone(), for_virtual(0, wanted)]).await;
        assert!(twice.starts_with("[1].network_segment_id: another interface on this DPU"), "{twice}");
    }
}

#[tokio::test]
async fn a_segment_that_cannot_work_is_refused() {
    let database = Database::sqlite();
    let site = ManagedSite::ready(&database).await;
    site.vpc_of(Fnn, "blue", &["192.0.2.0/24"]).await;
    for (prefixes, expected) in [
        ("10.9.0.0/30", Some("prefix 10.9.0.0/30: it is too small for the DPUs' addresses and a host")),
        ("192.0.2.0/25", Some("prefix 192.0.2.0/25 overlaps with prefix 192.0.2.0/24 of VPC `blue`")),
        ("10.9.0.0/24 10.9.1.0/24", Some("prefixes: must be an IPv4 prefix, an IPv6 prefix, or one of each")),
        ("10.9.0.0/24", None),
        ("10.9.1.0/24", Some("segment name `back` is already taken")),
    ] {
        assert_eq!(add(&site, "blue", prefixes).await.err().as_deref(), expected);
    }
}

async fn a_deleted_segment_is_held_until_all_dpus_have_dropped_it(database: &Database) {
    let site = ManagedSite::ready(database).await;
    let id = site.create_instance(1, &site.vpc("blue", &["192.0.2.0/24"]).await).await;
    site.rent(2, &site.vpc("red", &["198.51.100.0/24"]).await).await;
    site.peer("blue", "red", true).await.unwrap();
    site.use_admin_network(&host(2), false).await;
    site.put_in_use().await;
    let wanted = add(&site, "blue", "10.9.0.0/24").await.unwrap();
    assert_eq!(site.instance(&id).await.status.unwrap().configs_synced(), forge::SyncState::Pending);
    assert_eq!(port(&site, 2).await.vpc_peer_prefixes, ["10.9.0.0/24", "192.0.2.0/24"]);
    site.acknowledge_all(1).await;
    site.acknowledge_all(2).await;

    assert_ne!(delete(&site).await.unwrap(), "");
    assert_eq!(port(&site, 1).await.vpc_prefixes, ["192.0.2.0/24"]);
    assert_eq!(port(&site, 2).await.vpc_peer_prefixes, ["192.0.2.0/24"]);
    let late = site.update(&id, instance_config(vec![wanted])).await.unwrap_err();
    assert!(late.message().contains("network_segment_id: no VPC has segment"), "{late}");
    site.acknowledge_all(1).await;
    assert_eq!(delete(&site).await.unwrap(), "DPU host-2-dpu0 has not confirmed that it is deleted");
    assert!(add(&site, "red", "10.9.0.0/24").await.unwrap_err().contains("overlaps"));
    site.acknowledge_all(2).await;
    assert_eq!(delete(&site).await.unwrap(), "");
    add(&site, "red", "10.9.0.0/24").await.unwrap();
}

#[tokio::test]
async fn a_link_has_the_ipv6_prefix_and_address_that_it_names() {
    let database = Database::sqlite();
    let site = ManagedSite::ready(&database).await;
    let vpc = site.vpc_of(Fnn, "blue", &["192.0.2.0/24", "fd00::/64", "fd01::/64"]).await;
    let other = site.vpc_of(Fnn, "red", &["fd02::/64"]).await;
    let [both, only] = &vpc.prefixes[..] else { panic!("{vpc:?}") };
    let wish = |own, ipv6: controller::VpcPrefixId, address: &str| {
        let ipv6 =
            forge::InstanceInterfaceIpv6Config { vpc_prefix_id: Some(ipv6.into()), ip_address: Some(address.into()) };
        vec![forge::InstanceInterfaceConfig { ipv6_interface_config: Some(ipv6), ..interface(own) }]
    };
    let id = site.create_instance(1, &vpc).await;
    site.put_in_use().await;
    for (wanted, expected) in [
        (wish(both, only.id, ""), ["192.0.2.1 192.0.2.0/31", "fd01::1 fd01::/127"]),
        (wish(only, only.id, "fd01::77"), ["", "fd01::77 fd01::76/127"]),
    ] {
        site.update(&id, instance_config(wanted)).await.unwrap();
        let id = id.value.parse().unwrap();
        site.write(async |tx| tx.promote_network_update(id, Timestamp::now()).await.unwrap()).await;
        assert_eq!(addresses(&port(&site, 1).await), expected);
        site.write(async |tx| tx.release_after_network_update(id).await.unwrap()).await;
    }
    assert_eq!(site.instance_addresses().await, ["fd01::77"]);

    let of_nico = forge::DpuNetworkStatus { dpu_agent_version: Some("v2026.04.1".into()), ..healthy(&dpu(2, 0)) };
    site.report(of_nico).await.unwrap();
    for (wanted, expected) in [
        (
            wish(both, other.prefixes[0].id, ""),
            "[0].ipv6_interface_config.vpc_prefix_id: is not a prefix of the interface's VPC",
        ),
        (wish(both, only.id, "fd00::3"), "[0].ipv6_interface_config.ip_address: fd00::3 is not in prefix fd01::/64"),
        (wish(only, only.id, ""), "[0].vpc_prefix_id: has IPv6 only, and this host needs IPv4"),
    ] {
        assert_eq!(refusal(&site, wanted).await, expected);
    }
}

async fn a_vpc_has_the_routing_profile_that_it_names(database: &Database) {
    let site = ManagedSite::ready(database).await;
    for (virtualization, profile, works) in [("etv", "closed", false), ("fnn", "open", false), ("fnn", "closed", true)]
    {
        let request = site::CreateVpcRequest {
            name: "blue".into(),
            tenant_organization_id: TENANT.into(),
            prefixes: vec!["192.0.2.0/24".into()],
            virtualization: virtualization.into(),
            routing_profile: profile.into(),
            ..Default::default()
        };
        assert_eq!(site.operators.create_vpc(Request::new(request)).await.is_ok(), works, "{virtualization} {profile}");
    }
    let vpc = site.store.read().await.unwrap().vpcs().await.unwrap().remove(0);
    site.rent(1, &vpc).await;
    site.put_in_use().await;
    let route_target_imports = vec![common::RouteTarget { asn: 65_001, vni: 7 }];
    let closed = Some(forge::RoutingProfile { route_target_imports, ..Default::default() });
    assert_eq!(port(&site, 1).await.vpc_routing_profile, closed);
    assert_eq!(site.config(&dpu(1, 0)).await.unwrap().routing_profile, closed);

    // The default profile would allow it.
    let mut announcing = interface(&vpc.prefixes[0]);
    let entry = forge::PrefixFilterPolicyEntry { prefix: "203.0.113.7/32".into() };
    announcing.routing_profile.get_or_insert_default().allowed_anycast_prefixes.push(entry);
    assert!(refusal(&site, vec![announcing]).await.ends_with("is in no prefix that the site lets hosts announce"));

    let mut without = (*site.network).clone();
    without.routed.as_mut().unwrap().profiles.clear();
    let error = adopt_settings(&site.store, &without, Timestamp::now()).await.unwrap_err().to_string();
    assert!(error.ends_with("fnn.routing_profiles: `closed` is missing, but VPC `blue` has it"), "{error}");
}

#[tokio::test]
async fn a_service_prepares_and_removes_generated_segments() {
    let database = Database::sqlite();
    let site = ManagedSite::ready(&database).await;
    let mut settings = crate::support::settings();
    settings.site.segment_service = true;
    let running = site.reconcile(settings);
    // The links of the order, and the state and the addresses while it is open.
    let serve = async |action: &str| {
        site.until(1, action, |record| record.work.iter().any(|order| order.line.name == action)).await;
        let orders = site.operators.list_work(Request::new(Default::default())).await.unwrap().into_inner().orders;
        let links = orders.into_iter().find(|order| order.action == action).unwrap().segments;
        let seen = [links.join(" "), site.state(1).await, site.instance_addresses().await.join(" ")];
        site.event("work_done", &[("action", action)]).await.unwrap();
        seen
    };
    let vpc = site.vpc_of(Fnn, "blue", &["10.1.0.0/24", "10.2.0.0/24"]).await;
    let id = site.create_instance(1, &vpc).await;
    assert_eq!(
        serve("segments.prepare").await,
        ["10.1.0.0/31", "Assigned/WaitingForNetworkSegmentToBeReady", "10.1.0.1"]
    );
    site.until_state(1, "Assigned/WaitingForNetworkConfig").await;
    site.acknowledge_all(1).await;
    site.until_state(1, "Assigned/Ready").await;

    site.update(&id, instance_config(vec![interface(&vpc.prefixes[1])])).await.unwrap();
    let (update, both) = (|state| format!("Assigned/NetworkConfigUpdate/{state}"), "10.1.0.1 10.2.0.1");
    assert_eq!(serve("segments.prepare").await, ["10.2.0.0/31", &update("WaitingForNetworkSegmentToBeReady"), both]);
    site.until_state(1, &update("WaitingForConfigSynced")).await;
    site.acknowledge_all(1).await;
    assert_eq!(serve("segments.remove").await, ["10.1.0.0/31", &update("ReleaseOldResources"), both]);
    site.until_state(1, "Assigned/Ready").await;
    assert_eq!(site.instance_addresses().await, ["10.2.0.1"]);
    running.stop().await;
}

#[tokio::test]
async fn a_replaced_update_uses_no_missing_segment_and_leaves_none() {
    let database = Database::sqlite();
    let site = ManagedSite::ready(&database).await;
    let (mut settings, mut rule_settings) = (crate::support::settings(), crate::support::rule_settings());
    (settings.site.segment_service, rule_settings.switches.segment_service) = (true, true);
    let (network, rules) = (Some(site.network.clone()), site.packs.rules().current());
    let tenant =
        crate::support::TestSite::of(&controller::Site::resume(site.store.clone(), network, rule_settings, rules));
    let running = site.reconcile(settings);
    let links_of = async |action: &str| {
        site.until(1, action, |record| record.work.iter().any(|order| order.line.name == action)).await;
        let orders = site.operators.list_work(Request::new(Default::default())).await.unwrap().into_inner().orders;
        orders.into_iter().find(|order| order.action == action).unwrap().segments
    };
    let serve = async |action: &str| {
        let links = links_of(action).await;
        site.event("work_done", &[("action", action)]).await.unwrap();
        links
    };
    let vpc = site.vpc_of(Fnn, "blue", &["10.1.0.0/24", "10.2.0.0/24", "10.3.0.0/24"]).await;
    let id = site.create_instance(1, &vpc).await;
    let [first, second, third] = [0, 1, 2].map(|n| interface(&vpc.prefixes[n]));
    let update = async |interfaces: Vec<forge::InstanceInterfaceConfig>| {
        let updated = tenant.update(&id, instance_config(interfaces)).await;
        site.dirty.mark(host(1));
        updated.map(drop).map_err(|status| status.message().contains("these interfaces need new segments"))
    };
    let confirm = async || {
        site.until_state(1, "Assigned/NetworkConfigUpdate/WaitingForConfigSynced").await;
        site.acknowledge_all(1).await;
    };
    serve("segments.prepare").await;
    site.until_state(1, "Assigned/WaitingForNetworkConfig").await;
    site.acknowledge_all(1).await;
    site.until_state(1, "Assigned/Ready").await;

    // An update that is taken back before its segment is prepared cannot come back at once.
    update(vec![second.clone()]).await.unwrap();
    links_of("segments.prepare").await;
    update(vec![first.clone()]).await.unwrap();
    assert_eq!(update(vec![second.clone()]).await, Err(true));
    serve("segments.prepare").await;
    confirm().await;
    serve("segments.remove").await;
    site.until_state(1, "Assigned/Ready").await;

    update(vec![second.clone(), for_virtual(0, third)]).await.unwrap();
    let prepared = serve("segments.prepare").await;
    confirm().await;
    assert_eq!(links_of("segments.remove").await, ["10.1.0.0/31"]);
    // The service is removing the first link, and knows nothing of the one that is dropped now.
    update(vec![second]).await.unwrap();
    assert!(site.record(1).await.work.is_empty());
    assert_eq!(update(vec![first]).await, Err(true));
    site.acknowledge_all(1).await;
    assert_eq!(serve("segments.remove").await, ["10.1.0.0/31", prepared[1].as_str()]);
    site.until_state(1, "Assigned/Ready").await;
    running.stop().await;
}

//! Holes and dead ends that this or another system has had, on the example site, for bridged and routed VPCs.

use controller::{
    Timestamp,
    network::{self, Destination, Layer},
};
use proto::forge;
use testbed::Probe;
use traffic::{Packet, Protocol};

use super::site::{Site, example_network, interface};

const PORT: &str = "pf0hpf_if";
const HOST: &str = "10.20.0.3";
const NEIGHBOR: &str = "10.20.0.9";
const BOOT_SERVER: &str = "10.180.61.80";
const ALL_EGRESS: &str = "[{direction: egress, action: permit, protocol: any}]";

/// A site whose host 1 is in a VPC with 10.20.0.0/24, with a group if it has rules.
async fn rented(changes: &str, routed: bool, stateful: bool, rules: Option<&str>) -> (Site, forge::Instance) {
    let site = Site::start(changes).await;
    let vpc = site.vpc("blue", "acme", routed, "10.20.0.0/24 2001:db8:20::/64").await;
    if let Some(rules) = rules {
        site.group(&vpc, stateful, rules).await;
    }
    let instance = site.rent(1, "acme", vec![interface(&vpc, 0, None)]).await.unwrap();
    (site, instance)
}

#[tokio::test]
async fn neither_a_group_nor_an_override_opens_the_walls() {
    let by_override = format!("policy_overrides: {ALL_EGRESS}");
    let bare_fabric = "site_fabric_prefixes: [10.20.0.0/14]\ndeny_prefixes: [10.180.61.96/27]";
    for routed in [false, true] {
        for (changes, group) in [("{}", Some(ALL_EGRESS)), (&by_override, None), (bare_fabric, Some(ALL_EGRESS))] {
            let lists = rented(changes, routed, true, group).await.0.lists(1).await;
            // Another tenant, the admin network, a BMC, a DPU, a route server.
            for closed in ["10.22.0.2", "10.180.60.2", "10.180.61.101", "10.180.62.1", "10.180.61.5"] {
                assert!(!lists.sends(PORT, Probe::tcp(HOST, closed, 443)), "{closed} with {changes}");
            }
            for open in [NEIGHBOR, BOOT_SERVER, "192.0.2.1"] {
                assert!(lists.sends(PORT, Probe::tcp(HOST, open, 443)), "{open} with {changes}");
            }
        }
    }
}

#[tokio::test]
async fn a_service_is_open_on_its_ports_and_a_group_can_narrow_it() {
    let only_dns = "[{direction: egress, action: permit, protocol: udp, destination_ports: 53}]";
    for routed in [false, true] {
        for (group, boots) in [(None, true), (Some(only_dns), false)] {
            let lists = rented("deny_prefixes: [10.180.0.0/16]", routed, false, group).await.0.lists(1).await;
            assert_eq!(lists.sends(PORT, Probe::tcp(HOST, BOOT_SERVER, 8080)), boots);
            assert!(lists.sends(PORT, Probe { protocol: "udp", ..Probe::tcp(HOST, "10.180.61.53", 53) }));
            assert!(!lists.sends(PORT, Probe::tcp(HOST, "10.180.61.53", 22)));
        }
    }
}

#[tokio::test]
async fn without_a_list_of_services_an_override_for_one_address_is_one() {
    let changes = "services: null\npolicy_overrides:\n\
        - {direction: egress, action: permit, protocol: any, destination: 10.180.61.80/32}\n\
        - {direction: egress, action: permit, protocol: any, destination: 10.180.62.1/32}\n\
        - {direction: egress, action: permit, protocol: any, destination: 10.22.0.0/24}";
    let lists = rented(changes, false, false, None).await.0.lists(1).await;
    let sent = [BOOT_SERVER, "10.180.62.1", "10.22.0.2"].map(|to| lists.sends(PORT, Probe::tcp(HOST, to, 80)));
    assert_eq!(sent, [true, false, false]);
}

#[tokio::test]
async fn a_host_sends_only_from_its_vpc_unless_that_is_for_routers() {
    for routed in [false, true] {
        let (site, _) = rented("anycast_site_prefixes: [203.0.113.0/24]", routed, false, None).await;
        let sources = [HOST, "203.0.113.7", "10.22.0.2", "192.0.2.1"];
        let sent = async || {
            let lists = site.lists(1).await;
            sources.map(|source| [NEIGHBOR, BOOT_SERVER].map(|to| lists.sends(PORT, Probe::tcp(source, to, 80))))
        };
        assert_eq!(sent().await, [[true; 2], [true; 2], [false; 2], [false; 2]]);
        assert!(!site.lists(1).await.sends(PORT, Probe::tcp("2001:db8:22::2", "2001:db8:20::9", 80)));
        let before = site.response((1, 0), true).await.instance_network_config_version;
        site.write(async |tx| {
            let vpc = tx.vpcs().await.unwrap().remove(0);
            network::set_source_check(tx, &vpc, false, Timestamp::now()).await.unwrap();
        })
        .await;
        assert_eq!(sent().await, [[true; 2]; 4]);
        assert_ne!(site.response((1, 0), true).await.instance_network_config_version, before);
    }
}

#[tokio::test]
async fn a_free_host_reaches_the_services_and_neither_tenants_nor_tunnels() {
    for (changes, reaches_tenants) in [("{}", false), ("services: null", true)] {
        let lists = Site::start(changes).await.lists(1).await;
        let from_host = |to, port| Probe::tcp("10.180.60.2", to, port);
        assert!(lists.sends(PORT, from_host(BOOT_SERVER, 8080)));
        assert!(!lists.sends(PORT, from_host("10.180.62.3", 22)));
        assert!(!lists.sends(PORT, Probe { protocol: "udp", ..from_host("192.0.2.1", 4789) }));
        assert!(!lists.sends(PORT, Probe::tcp(HOST, "192.0.2.1", 80)));
        assert_eq!(lists.sends(PORT, from_host(NEIGHBOR, 22)), reaches_tenants);
    }
}

#[tokio::test]
async fn an_instance_needs_the_port_that_its_host_boots_from() {
    let site = Site::start("{}").await;
    let vpc = site.vpc("blue", "acme", false, "10.20.0.0/24").await;
    let device = Some("BlueField".to_owned());
    let second_dpu = forge::InstanceInterfaceConfig { device, device_instance: 1, ..interface(&vpc, 0, None) };
    for only in [second_dpu, interface(&vpc, 0, Some(0))] {
        let refusal = site.rent(1, "acme", vec![only]).await.unwrap_err();
        assert!(refusal.message().contains("must include the physical interface of the primary DPU"), "{refusal}");
    }
}

#[tokio::test]
async fn the_admin_port_of_a_tenant_that_is_only_on_the_second_dpu_is_closed_until_its_release() {
    let (site, instance) = rented("{}", false, false, None).await;
    site.write(async |tx| {
        let mut stored = tx.instances().await.unwrap().remove(0);
        stored.interfaces[0].dpu_position = 1;
        tx.store_instance(&stored, stored.config_version, stored.desired_instance_version).await.unwrap();
    })
    .await;
    assert!(site.response((1, 0), true).await.use_admin_network);
    let is_down = async || site.nvue(1).await.contains("down: {}");
    assert!(is_down().await);
    site.release(&instance).await;
    assert!(!is_down().await);
}

#[tokio::test]
async fn each_port_has_its_own_group_and_its_own_vpc() {
    for routed in [false, true] {
        let site = Site::start("{}").await;
        let mut interfaces = Vec::new();
        for (n, (port, function)) in [(Some(443), None), (Some(5432), Some(0)), (None, Some(1))].into_iter().enumerate()
        {
            let vpc = site.vpc(&format!("vpc-{n}"), "acme", routed, &format!("10.20.{n}.0/24")).await;
            if let Some(port) = port {
                let rules =
                    format!("[{{direction: ingress, action: permit, protocol: tcp, destination_ports: {port}}}]");
                site.group(&vpc, false, &rules).await;
            }
            interfaces.push(interface(&vpc, 0, function));
        }
        site.rent(1, "acme", interfaces).await.unwrap();
        let lists = site.lists(1).await;
        let open = |port| [443, 5432, 22].map(|to| lists.receives(port, Probe::tcp(NEIGHBOR, HOST, to)));
        assert_eq!([PORT, "pf0vf0_if", "pf0vf1_if"].map(open), [[true, false, false], [false, true, false], [true; 3]]);
        let sent = ["10.20.2.9", NEIGHBOR].map(|to| lists.sends("pf0vf1_if", Probe::tcp("10.20.2.3", to, 22)));
        assert_eq!(sent, [true, false]);
    }
}

#[tokio::test]
async fn an_override_holds_within_a_vpc_beside_denied_prefixes() {
    let changes = "deny_prefixes: [198.51.100.0/24]\n\
        policy_overrides: [{direction: egress, action: deny, protocol: tcp, destination_ports: 25}]";
    for routed in [false, true] {
        let lists = rented(changes, routed, false, None).await.0.lists(1).await;
        for to in [NEIGHBOR, BOOT_SERVER, "192.0.2.1"] {
            assert_eq!([25, 26].map(|port| lists.sends(PORT, Probe::tcp(HOST, to, port))), [false, true], "{to}");
        }
    }
}

#[tokio::test]
async fn the_number_of_a_route_target_is_never_a_vni() {
    let fnn = "fnn: {asn_pool: {first: 4200000000, last: 4200000099}, vrf_loopback_prefix: 10.180.63.0/24, \
        common_internal_route_target: '64512:10002', routing_profile: {route_targets_on_exports: ['65000:10003']}}";
    let site = Site::start(fnn).await;
    let mut vnis = Vec::new();
    for n in 0..2 {
        let vpc = site.vpc(&format!("vpc-{n}"), "acme", true, &format!("10.20.{n}.0/24")).await;
        vnis.extend([vpc.vni, vpc.prefixes[0].vni]);
    }
    assert_eq!(vnis, [10000, 10001, 10004, 10005]);
}

#[tokio::test]
async fn a_stateful_group_passes_replies_of_both_families_and_all_its_permits() {
    let rules = "[{direction: egress, action: permit, protocol: any}, \
        {direction: egress, action: permit, protocol: tcp, destination_ports: 443, ipv6: true}]";
    for routed in [false, true] {
        let lists = rented("{}", routed, true, Some(rules)).await.0.lists(1).await;
        for (host, server) in [(HOST, "192.0.2.1"), (HOST, BOOT_SERVER), ("2001:db8:20::3", "2001:db8:20::9")] {
            assert!(lists.tracks(PORT, Probe::tcp(host, server, 443)), "{server}");
            let reply = |established| Probe { established, source_port: 443, ..Probe::tcp(server, host, 49152) };
            assert_eq!([true, false].map(|established| lists.receives(PORT, reply(established))), [true, false]);
        }
    }
}

#[tokio::test]
async fn neighbor_discovery_passes_any_group_and_nothing_else_with_it() {
    let lists = rented("{}", false, false, Some("[]")).await.0.lists(1).await;
    for (to, kind, passes) in [
        ("ff02::1:ff00:9", 135, true),
        ("2001:db8:20::9", 136, true),
        ("2001:db8:20::9", 128, false),
        ("ff02::1", 134, false),
        ("2001:db8:22::9", 135, false),
    ] {
        let probe = Probe { protocol: "icmpv6", ..Probe::tcp("2001:db8:20::3", to, kind) };
        assert_eq!([lists.sends(PORT, probe), lists.receives(PORT, probe)], [passes; 2], "{probe:?}");
    }
}

#[tokio::test]
async fn a_wide_range_of_ports_is_one_rule() {
    for (ports, passed) in [("1-65535", [true; 3]), ("1024-65535", [false, true, true])] {
        let rules = format!("[{{direction: ingress, action: permit, protocol: tcp, destination_ports: {ports}}}]");
        let (site, _) = rented("{}", false, false, Some(&rules)).await;
        let lists = site.lists(1).await;
        assert_eq!([1023, 1024, 65535].map(|port| lists.receives(PORT, Probe::tcp(NEIGHBOR, HOST, port))), passed);
        assert!(!site.nvue(1).await.contains("'2001':"), "a second rule of the group");
    }
}

#[tokio::test]
async fn a_release_reaches_the_boot_server_whatever_the_group_says() {
    let database = "[{direction: ingress, action: permit, protocol: tcp, destination_ports: 5432}]";
    for (changes, server) in [("{}", BOOT_SERVER), ("services: null", "192.0.2.80")] {
        let (site, instance) = rented(changes, false, false, Some(database)).await;
        let boots = async || {
            let (lists, reply) = (site.lists(1).await, Probe { source_port: 8080, ..Probe::tcp(server, HOST, 49152) });
            [lists.sends(PORT, Probe::tcp(HOST, server, 8080)), lists.receives(PORT, reply)]
        };
        let version = async || site.response((1, 0), true).await.managed_host_config_version;
        let before = version().await;
        assert_eq!(boots().await, [false; 2]);
        site.release(&instance).await;
        assert_eq!(boots().await, [true; 2]);
        assert_ne!(version().await, before);
        assert!(!site.lists(1).await.receives(PORT, Probe::tcp(NEIGHBOR, HOST, 5432)));
    }
}

#[tokio::test]
async fn a_routed_vpc_has_blackholes_that_spare_the_services() {
    let (site, _) = rented("services: [{name: boot, address: 10.180.0.0/19}]", true, false, None).await;
    let response = site.response((1, 0), false).await;
    assert!(response.vpc_peer_vnis_authoritative);
    let expected = ["10.20.0.0/14", "10.180.32.0/19", "10.180.64.0/18", "10.180.128.0/17"];
    assert_eq!(response.site_fabric_null_routes.unwrap().items, expected);
    let nvue: serde_yaml::Value = serde_yaml::from_str(&site.nvue(1).await).unwrap();
    for prefix in expected {
        let route = &nvue[1]["set"]["vrf"]["vpc_10000"]["router"]["static"][prefix];
        assert_eq!(route["distance"]["250"]["via"]["blackhole"]["type"], "blackhole", "{prefix}");
    }
}

#[tokio::test]
async fn a_routed_vpc_outside_the_fabric_has_no_route_from_others() {
    let (site, _) = rented("{}", true, false, None).await;
    let other = site.vpc("red", "rival", true, "192.0.2.0/24").await;
    let layers = site.ports(1, |ports| {
        ["192.0.2.9", "198.51.100.9"].map(|to| {
            let (source, destination) = (ports[0].address(false).unwrap(), to.parse().unwrap());
            let packet = Packet { source, destination, protocol: Protocol::ICMP, source_port: 0, destination_port: 0 };
            let verdict = network::reach(&ports[0], Destination::of(destination, &[], [&other].into_iter()), &packet);
            (verdict.permitted, verdict.layer)
        })
    });
    assert_eq!(layers.await, [(false, Layer::Routes), (true, Layer::Walls)]);
}

#[tokio::test]
async fn a_service_that_would_open_tenants_or_dpus_is_refused() {
    for (service, error) in [
        ("{name: all, address: 10.0.0.0/8}", "services[0].address: 10.0.0.0/8 overlaps with loopback_prefix"),
        ("{name: x, address: 10.180.60.7}", "overlaps with admin.prefix"),
        ("{name: x, address: boot.example}", "`boot.example` is neither an IP address nor a prefix"),
        ("{address: 10.180.61.80}", "services[0].name: is missing"),
        ("{name: x, address: 10.180.61.80, ports: http}", "services[0].ports: `http` is neither a port"),
        ("{name: x, address: 10.180.61.80, protocol: sctp}", "services[0].protocol: unknown variant `sctp`"),
        ("{name: x, address: 10.180.61.80, port: 80}", "services[0].port: unknown key"),
    ] {
        let refusal = example_network(&format!("services: [{service}]")).unwrap_err();
        assert!(refusal.contains(error), "{refusal}");
    }
    let site = Site::start("services: [{name: dns, address: 10.21.0.53}]").await;
    let refusal = site.try_vpc("blue", "acme", false, "10.21.0.0/24").await.unwrap_err();
    assert_eq!(refusal, "prefix 10.21.0.0/24 overlaps with a service of the site");
}

//! A site gives its DPU the documented response: that of the README's example, and that of the protocol's documentation.

use std::{fs, path::Path};

use controller::{
    InstanceId, Timestamp, VpcId, VpcPrefixId,
    network::{AdminSegment, DesiredInput, Isolation, SiteNetwork, desired_config},
    store::{Bmc, Dpu, Host, Instance, InstanceInterface, PortFunction, Virtualization, Vpc, VpcPrefix},
};
use proto::forge::ManagedHostNetworkConfigResponse;

use crate::support::{dpu, host};

/// The values in which the sites of the two examples differ.
struct Example {
    asn: u32,
    loopbacks: &'static str,
    loopback: &'static str,
    route_servers: &'static [&'static str],
    dhcp_server: &'static str,
    fabric: &'static [&'static str],
    admin_prefix: &'static str,
    admin_gateway: &'static str,
    admin_address: &'static str,
    admin_vlan: u16,
    vpc_vni: u32,
    prefix: &'static str,
    address: &'static str,
    vlan: u16,
    vni: u32,
}

const README: Example = Example {
    asn: 4_200_000_100,
    loopbacks: "192.0.2.0/25",
    loopback: "192.0.2.7",
    route_servers: &["192.0.2.201", "192.0.2.202"],
    dhcp_server: "192.0.2.210",
    fabric: &["198.51.100.0/24", "10.50.0.0/16"],
    admin_prefix: "203.0.113.0/24",
    admin_gateway: "203.0.113.1",
    admin_address: "203.0.113.30",
    admin_vlan: 30,
    vpc_vni: 7000,
    prefix: "198.51.100.0/26",
    address: "198.51.100.20",
    vlan: 120,
    vni: 20_120,
};

const PROTOCOL: Example = Example {
    asn: 4_294_967_000,
    loopbacks: "192.168.96.0/24",
    loopback: "192.168.96.36",
    route_servers: &["192.168.126.5", "192.168.126.11", "192.168.126.12"],
    dhcp_server: "192.168.126.2",
    fabric: &["192.168.4.128/26", "192.168.98.0/24", "172.16.205.0/24"],
    admin_prefix: "192.168.97.0/24",
    admin_gateway: "192.168.97.1",
    admin_address: "192.168.97.49",
    admin_vlan: 14,
    vpc_vni: 42,
    prefix: "192.168.98.0/26",
    address: "192.168.98.11",
    vlan: 16,
    vni: 1_025_032,
};

#[test]
fn the_documented_response_comes_from_the_documented_site() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/fixtures/nvue/docs_example_etv.input.json");
    check(&README, &fs::read_to_string(path).unwrap());
}

#[test]
#[ignore = "needs SITE_TEST_FIXTURES"]
fn needs_fixtures_the_response_of_the_protocols_documentation_comes_from_its_site() {
    check(&PROTOCOL, &testbed::reference_fixture("nvue/docs_example_etv.input.json"));
}

fn check(example: &Example, response: &str) {
    let documented: ManagedHostNetworkConfigResponse = serde_json::from_str(response).unwrap();
    let mut ours = made(example, &documented);
    assert!(ours.instance.is_some() && ours.tenant_interfaces[0].internal_uuid.is_some());
    assert_eq!(ours.admin_interface.as_ref().unwrap().fqdn, "host-1.example.com");

    // What differs on purpose: names of hosts are the site's, the instance and its ids come along, the old name of the
    // virtualization and fields that no agent reads any more are not sent.
    ours.instance = None;
    ours.tenant_interfaces[0].internal_uuid = None;
    ours.admin_interface.as_mut().unwrap().fqdn.clone_from(&documented.admin_interface.as_ref().unwrap().fqdn);
    ours.tenant_interfaces[0].fqdn.clone_from(&documented.tenant_interfaces[0].fqdn);
    ours.network_virtualization_type = Some(2);
    ours.remote_id.clone_from(&documented.remote_id);
    ours.deprecated_deny_prefixes.clone_from(&documented.deprecated_deny_prefixes);
    ours.dpu_network_pinger_type.clone_from(&documented.dpu_network_pinger_type);
    // The example is older than these.
    (ours.walls, ours.vpc_peer_vnis_authoritative) = (None, false);
    ours.admin_interface.as_mut().unwrap().source_check = false;
    assert_eq!(ours, documented);
}

/// What the site of `example` sends, with the ids and versions of `documented`.
fn made(example: &Example, documented: &ManagedHostNetworkConfigResponse) -> ManagedHostNetworkConfigResponse {
    let (site, vpc) = (documented_site(example), documented_vpc(example));
    let instance = documented_instance(example, documented, &vpc);
    let the_host = Host {
        id: host(1),
        name: "host-1".into(),
        mac: String::new(),
        oob_macs: None,
        instance_type: None,
        rack: None,
        labels: Default::default(),
        operator_labels: Default::default(),
        bmc: Bmc::default(),
        added_at: Timestamp::default(),
        desired_network_version: documented.managed_host_config_version.parse().unwrap(),
        use_admin_network: false,
        quarantine: None,
    };
    let the_dpu = Dpu {
        id: dpu(1, 0),
        host: host(1),
        position: 0,
        name: "host-1-dpu0".into(),
        bmc: Bmc::default(),
        oob_mac: String::new(),
        host_interface_id: documented.host_interface_id.clone().unwrap(),
    };
    desired_config(DesiredInput {
        site: &site,
        host: &the_host,
        dpu: &the_dpu,
        loopback: example.loopback.parse().unwrap(),
        admin_address: example.admin_address.parse().unwrap(),
        asn: None,
        intercept_vtep: None,
        instance: Some(&instance),
        groups: &[],
        requests: &[],
        vpcs: &[&vpc],
    })
}

fn documented_site(example: &Example) -> SiteNetwork {
    SiteNetwork {
        asn: example.asn,
        datacenter_asn: 0,
        loopbacks: example.loopbacks.parse().unwrap(),
        admin: AdminSegment {
            prefix: example.admin_prefix.parse().unwrap(),
            gateway: example.admin_gateway.parse().unwrap(),
            vlan: example.admin_vlan,
            vni: 0,
            vpc_vni: 0,
            svi: None,
        },
        vnis: 1..=10,
        vlans: 16..=120,
        route_servers: example.route_servers.iter().map(|one| one.parse().unwrap()).collect(),
        deny_prefixes: vec![],
        site_fabric_prefixes: example.fabric.iter().map(|one| one.parse().unwrap()).collect(),
        anycast_site_prefixes: vec![],
        isolation: Isolation::Mutual,
        virtualization: Virtualization::Etv,
        min_dpu_functioning_links: None,
        dhcp_servers: vec![example.dhcp_server.parse().unwrap()],
        boot_url: None,
        domain: "example.com".into(),
        mtu: None,
        routed: None,
        services: None,
        policy_overrides: Vec::new(),
        intercept: None,
        safeguards: Default::default(),
    }
}

fn documented_vpc(example: &Example) -> Vpc {
    Vpc {
        id: VpcId::random(),
        name: "docs".into(),
        tenant: "docs".into(),
        virtualization: Virtualization::Etv,
        vni: example.vpc_vni,
        prefixes: vec![VpcPrefix {
            id: VpcPrefixId::random(),
            prefix: example.prefix.parse().unwrap(),
            ipv6: None,
            vni: example.vni,
            vlan: Some(example.vlan),
            name: None,
            deleted: false,
        }],
        security_group: None,
        routing_profile: None,
        source_check: false,
        peers: vec![],
        created_at: Timestamp::default(),
    }
}

fn documented_instance(example: &Example, documented: &ManagedHostNetworkConfigResponse, vpc: &Vpc) -> Instance {
    let id: InstanceId = documented.instance_id.as_ref().unwrap().value.parse().unwrap();
    Instance {
        id,
        host: host(1),
        tenant: "docs".into(),
        instance_type_id: None,
        config: Default::default(),
        metadata: Default::default(),
        config_version: documented.instance_network_config_version.parse().unwrap(),
        desired_instance_version: documented.instance_network_config_version.parse().unwrap(),
        interfaces: vec![InstanceInterface {
            dpu_position: 0,
            function: PortFunction::Physical,
            vpc: vpc.id,
            prefix: vpc.prefixes[0].id,
            address: example.address.parse().unwrap(),
            ipv6: None,
            vrf_loopback: None,
            in_added_segment: false,
            vlan: None,
            anycast_prefixes: None,
            internal_uuid: uuid::Uuid::new_v4(),
            device: None,
            device_instance: 0,
        }],
        network_update: None,
        services: None,
        created_at: Timestamp::default(),
        deletion_requested_at: None,
        phone_home_at: None,
    }
}

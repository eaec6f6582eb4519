//! How a host learns its IPv6 address: FRR advertises, Kea or dhcpd serves what the agent renders, and dhcpcd is the host.
#![allow(clippy::unwrap_used, clippy::panic, reason = "helpers of tests, which end by panicking")]

use std::{fs, time::Duration};

use agent::render::{self, DhcpServer, DhcpSettings, Environment, NetworkConfig, RenderedFiles, Templates};
use proto::forge::ManagedHostNetworkConfigResponse;
use serde_json::json;
use testbed::{
    Process, Tree, block_until,
    real::{Lab, Part, Router, ServerKind, admin_answer, require},
};

const ETV: i32 = 0;
const FNN: i32 = 5;
const LIMIT: Duration = Duration::from_secs(60);

/// The files for a physical function with IPv6 only, and a virtual one whose address the host must not get there.
fn files(server: DhcpServer, virtualization: i32, gateway: &str, address: &str) -> RenderedFiles {
    let port = |function: u32, gateway, address| {
        json!({
            "function_type": function, "virtual_function_id": 0, "vlan_id": 100 + function, "vni": 7 + function,
            "vpc_vni": 42, "vpc_routing_profile": {}, "is_l2_segment": virtualization == ETV, "mtu": 1400,
            "ipv6_interface_config": { "ip": address, "interface_prefix": gateway },
        })
    };
    let ports = json!([port(0, gateway, address), port(1, "2001:db8:1::2/127", "2001:db8:1::3")]);
    let response = ManagedHostNetworkConfigResponse {
        use_admin_network: false,
        network_virtualization_type: Some(virtualization),
        datacenter_asn: 11_414,
        tenant_interfaces: serde_json::from_value(ports).unwrap(),
        ..admin_answer(1, Default::default())
    };
    let ipv6_nameservers = vec!["2001:db8:53::53".parse().unwrap()];
    let kea_hooks = ServerKind::Kea.hooks().filter(|_| server == DhcpServer::Kea);
    let dhcp = DhcpSettings { server, ipv6: true, ipv6_nameservers, kea_hooks, ..Default::default() };
    let config = NetworkConfig::try_from(&response).unwrap();
    render::files(&config, &Environment { dhcp, ..Default::default() }, &Templates::embedded().unwrap()).unwrap()
}

/// Does NVUE's part for an interface: gives its address to the kernel, and its advertisements to FRR.
fn advertise(lab: &Lab, router: &Router, files: &RenderedFiles, interface: &str) {
    let tree = Tree::parse(&files.nvue).unwrap();
    for (address, _) in tree.entries(&["interface", interface, "ip", "address"]) {
        lab.ip("dpu", &format!("addr replace {address} dev {interface}"));
    }
    let discovery = tree.at(&["interface", interface, "ip", "neighbor-discovery"]).unwrap();
    let advertisement = discovery.at(&["router-advertisement"]).unwrap();
    let set = |line: &str| router.vtysh(&["configure terminal", &format!("interface {interface}"), line]);
    set(&format!("ipv6 nd mtu {}", discovery.text(&["mtu"]).unwrap()));
    set(&format!("ipv6 nd ra-lifetime {}", advertisement.text(&["lifetime"]).unwrap()));
    for (prefix, _) in discovery.entries(&["prefix"]).filter(|(_, prefix)| !prefix.is_on(&["autoconfig"], true)) {
        set(&format!("ipv6 nd prefix {prefix} no-autoconfig"));
    }
    for (key, line) in [("managed-config", "ipv6 nd managed-config-flag"), ("enable", "no ipv6 nd suppress-ra")] {
        if advertisement.is_on(&[key], false) {
            set(line);
        }
    }
}

fn serve(lab: &Lab, server: DhcpServer, files: &RenderedFiles) -> Process {
    let rendered = &files.dhcp.files().unwrap().beside[0];
    let file = lab.path().join(rendered.name);
    fs::write(&file, &rendered.text).unwrap();
    if server == DhcpServer::Dhcpd {
        // The command that is shipped for HBN's supervisord.
        let program = include_str!("../../agent/bluefield/dpu-agent-dhcpd.conf");
        let line = program.lines().find_map(|line| line.strip_prefix("command = sh -c \"")?.strip_suffix('"')).unwrap();
        fs::write(lab.path().join("dhcpd.conf"), &files.dhcp.files().unwrap().config).unwrap();
        let line = line.replace("/var/support/dpu-agent", lab.path().to_str().unwrap());
        // It passes a signal on to its whole group, as `stopasgroup` does.
        let mut command = lab.command("dpu", "timeout");
        command.args(["300", "sh", "-c", &line]);
        return lab.start("dpu", "dhcpd", command);
    }
    let mut command = lab.command("dpu", "kea-dhcp6");
    command.arg("-c").arg(file).env("KEA_PIDFILE_DIR", lab.path()).env("KEA_LOCKFILE_DIR", lab.path());
    lab.start("dpu", "kea", command)
}

/// Boots a system on the host, each with its own identity and stored lease, until it has just this address. Returns the
/// host's routes.
fn boot(lab: &Lab, server: &Process, system: u8, address: &str) -> String {
    lab.ip("host", "addr flush dev eth0 scope global");
    let disk = lab.subdirectory(&format!("system-{system}"));
    let config = format!("duid 00:03:00:01:02:00:00:00:00:{system:02}\noption dhcp6_name_servers\nnodelay\n");
    fs::write(disk.join("config"), config).unwrap();
    // Only this command sees its mounts. dhcpcd asks for an address only if an advertisement says so.
    let script = "mount -t tmpfs none /run && mount -t tmpfs none /var/lib && mkdir /var/lib/dhcpcd \
        && mount --bind $0 /var/lib/dhcpcd && exec dhcpcd -6 -B -f $0/config -c /usr/bin/env eth0";
    let mut command = lab.command("host", "sh");
    command.args(["-c", script]).arg(&disk);
    let mut client = lab.start("host", &format!("dhcpcd-{system}-{address}"), command);
    block_until(address, LIMIT, || {
        let (shown, log) = (lab.ip("host", "-brief addr show dev eth0 scope global"), client.log());
        let addresses: Vec<&str> = shown.split_whitespace().skip(2).collect();
        let done = addresses == [format!("{address}/128")] && log.contains("name_servers=2001:db8:53::53");
        if done { Ok(()) } else { Err(format!("{shown}\n{log}\n{}", server.log())) }
    });
    let routes = lab.ip("host", "-6 route");
    client.block_stop();
    // A helper process of dhcpcd can outlive it, and would keep the DHCP port from the next system.
    lab.kill_all("host");
    routes
}

/// A host whose address changes once; returns its routes at the end.
fn a_host_follows(
    kind: DhcpServer,
    virtualization: i32,
    interfaces: [&str; 2],
    addresses: [(&str, &str); 2],
) -> String {
    let lab = Lab::new(&["dpu", "host"]);
    lab.link(("dpu", interfaces[0]), ("host", "eth0"));
    lab.link(("dpu", interfaces[1]), ("host", "eth1"));
    let router = Router::start(&lab, "dpu", &[], "");
    let mut routes = String::new();
    for (gateway, address) in addresses {
        let files = files(kind, virtualization, gateway, address);
        advertise(&lab, &router, &files, interfaces[0]);
        let mut server = serve(&lab, kind, &files);
        for system in [1, 2] {
            routes = boot(&lab, &server, system, address);
        }
        server.block_stop();
    }
    routes
}

#[test]
#[ignore = "needs root, FRR and Kea"]
fn needs_frr_needs_kea_a_bridged_host_learns_its_address_and_segment() {
    require(&[Part::Namespaces, Part::Frr, Part::Dhcp6]);
    let addresses = [("2001:db8::1/64", "2001:db8::5"), ("2001:db8::1/64", "2001:db8::6")];
    let routes = a_host_follows(DhcpServer::Kea, ETV, ["vlan100", "vlan101"], addresses);
    assert!(routes.contains("2001:db8::/64 dev eth0") && !routes.contains("default"), "{routes}");
}

#[test]
#[ignore = "needs root, FRR and Kea"]
fn needs_frr_needs_kea_a_routed_host_learns_its_address_and_router() {
    require(&[Part::Namespaces, Part::Frr, Part::Dhcp6]);
    let addresses = [("2001:db8::4/127", "2001:db8::5"), ("2001:db8::6/127", "2001:db8::7")];
    let routes = a_host_follows(DhcpServer::Kea, FNN, ["pf0hpf_if", "pf0vf0_if"], addresses);
    assert!(routes.contains("default via fe80::") && routes.contains("mtu 1400"), "{routes}");
}

#[test]
#[ignore = "needs root, FRR and dhcpd"]
fn needs_frr_needs_kea_needs_dhcpd_a_host_learns_its_address_from_the_shipped_dhcpd() {
    require(&[Part::Namespaces, Part::Frr, Part::Dhcp6, Part::Dhcpd]);
    let addresses = [("2001:db8::4/127", "2001:db8::5"), ("2001:db8::6/127", "2001:db8::7")];
    let routes = a_host_follows(DhcpServer::Dhcpd, FNN, ["pf0hpf_if", "pf0vf0_if"], addresses);
    assert!(routes.contains("default via fe80::"), "{routes}");
}

//! Builds what the product does not configure: nodes, cables, the leaf and the route server.

use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt as _,
    time::Duration,
};

use anyhow::Result;

use crate::{
    daemon::directory,
    frr,
    model::{ROUTER_MAC_PREFIX, Routing, gateway_mac, mac_text},
    netns::{inside, ip, run, sysctl},
    topology::{Dpu, LEAF, Machines, OUTSIDE, ROUTE_SERVER, SERVERS, VNIS, server_nodes},
    wait::until,
};

pub(crate) const UPLINKS: [&str; 2] = ["p0_if", "p1_if"];
const EVERY_NODE: [(&str, &str); 5] = [
    ("ipv4/conf/all/rp_filter", "0"),
    ("ipv4/conf/default/rp_filter", "0"),
    ("ipv6/conf/all/accept_dad", "0"),
    ("ipv6/conf/default/accept_dad", "0"),
    ("ipv6/conf/all/keep_addr_on_down", "1"),
];
const ROUTER: [(&str, &str); 2] = [("ipv4/ip_forward", "1"), ("ipv6/conf/all/forwarding", "1")];
/// Bridged packets pass iptables, also with a VLAN tag.
const BRIDGES: [(&str, &str); 3] = [
    ("bridge/bridge-nf-call-iptables", "1"),
    ("bridge/bridge-nf-call-ip6tables", "1"),
    ("bridge/bridge-nf-filter-vlan-tagged", "1"),
];

/// Builds the lab's network. The DPUs' ports are down until their agents configure them.
pub(crate) fn build(machines: Machines, with_vrfs: bool) -> Result<()> {
    let add: String = machines.nodes().iter().map(|node| format!("netns add {node}\n")).collect();
    run("ip -batch -", &format!("link set lo up\n{add}"))?;
    for node in machines.nodes() {
        fs::create_dir_all(directory(node))?;
        // FRR's daemons drop root.
        fs::set_permissions(directory(node), Permissions::from_mode(0o777))?;
        sysctl(node, &EVERY_NODE)?;
    }
    sysctl(LEAF, &ROUTER)?;
    for dpu in machines.dpus() {
        wire(dpu)?;
        if with_vrfs {
            // The worst case: the DPU's own UDP sockets, also that of VXLAN, hear every VRF.
            sysctl(dpu.name, &[("ipv4/udp_l3mdev_accept", "1")])?;
            use_downstream_vnis(dpu)?;
        }
    }
    for port in machines.ports() {
        ip(port.name, &["link set lo up".into(), "link set eth0 up".into()])?;
    }
    wire_leaf(machines)?;
    frr::start(LEAF, &leaf(machines))?;
    frr::start(ROUTE_SERVER.node, &route_server())
}

fn leaf_ports(machines: Machines) -> Vec<String> {
    machines.dpus().iter().flat_map(|dpu| UPLINKS.map(|uplink| leaf_port(*dpu, uplink))).collect()
}

fn leaf_port(dpu: Dpu, uplink: &str) -> String {
    format!("{}-{uplink}", dpu.name)
}

fn wire(dpu: Dpu) -> Result<()> {
    sysctl(dpu.name, &[&ROUTER[..], &BRIDGES].concat())?;
    let mut lines = vec!["link set lo up".to_owned(), "link add pf0dpu1_if type veth peer name pf0dpu1".into()];
    for uplink in UPLINKS {
        let peer = leaf_port(dpu, uplink);
        lines.push(format!("link add {uplink} mtu 9216 type veth peer name {peer} mtu 9216 netns {LEAF}"));
    }
    for port in dpu.ports() {
        let (own, hosts) = (mac_text(gateway_mac(dpu.number)), mac_text(port.mac()));
        let peer = format!("eth0 address {hosts} mtu 9000 netns {}", port.name);
        lines.push(format!("link add {} address {own} mtu 9166 type veth peer name {peer}", port.device));
    }
    ip(dpu.name, &lines)
}

/// HBN sends a packet for a peered VPC with the VNI of that VPC's route. FRR 8 installs the route and its router's MAC
/// address, but uses the sender's VNI. That MAC address ends with the right one, so the uplinks put it in.
fn use_downstream_vnis(dpu: Dpu) -> Result<()> {
    let prefix = u16::from_be_bytes(ROUTER_MAC_PREFIX);
    let mut lines = String::new();
    for uplink in UPLINKS {
        lines += &format!("qdisc add dev {uplink} clsact\n");
        for vni in VNIS {
            // From the start of the outer IP header, the VNI is at 32 and the inner destination at 36.
            lines += &format!(
                "filter add dev {uplink} egress protocol ip prio 1 u32 match ip protocol 17 0xff match ip dport 4789 0xffff \
                 match u16 {prefix:#x} 0xffff at 36 match u16 {vni:#x} 0xffff at 40 \
                 action pedit munge offset 32 u32 set {:#x}\n",
                vni << 8
            );
        }
    }
    inside(dpu.name, || run("tc -batch -", &lines).map(drop))
}

fn wire_leaf(machines: Machines) -> Result<()> {
    let mut lines = vec!["link set lo up".to_owned()];
    lines.extend(leaf_ports(machines).iter().map(|port| format!("link set {port} up")));
    ip(LEAF, &lines)?;
    for (node, place) in server_nodes().into_iter().zip(0..) {
        let (near, far) = (format!("192.0.2.{}", 2 * place), format!("192.0.2.{}", 2 * place + 1));
        let mut leaf = vec![
            format!("link add name {node} up mtu 9216 type veth peer name eth0 mtu 9216 netns {node}"),
            format!("address add {near}/31 dev {node}"),
        ];
        let mut own = vec![
            "link set lo up".to_owned(),
            "link set eth0 up".into(),
            format!("address add {far}/31 dev eth0"),
            format!("route add default via {near}"),
        ];
        for server in SERVERS.iter().filter(|server| server.node == node) {
            own.push(format!("address add {}/32 dev lo", server.address));
            leaf.push(format!("route add {} via {far}", server.address));
        }
        leaf.extend((node == OUTSIDE.node).then(|| format!("route add default via {far}")));
        ip(LEAF, &leaf)?;
        ip(node, &own)?;
    }
    Ok(())
}

fn commands(text: &str) -> Vec<String> {
    text.lines().map(|line| line.trim().to_owned()).collect()
}

/// The leaf accepts every route, and announces a default route besides. It opens no session, because on a slow machine
/// two that cross keep resetting each other.
fn leaf(machines: Machines) -> Routing {
    // An unnumbered session waits for the peer's next router advertisement.
    let advertise = |port: &String| format!("interface {port}\nipv6 nd ra-interval 1\nno ipv6 nd suppress-ra\nexit\n");
    let neighbors: String =
        leaf_ports(machines).iter().map(|port| format!("neighbor {port} interface peer-group dpus\n")).collect();
    let bgpd = format!(
        "router bgp 65001
         bgp router-id 192.0.2.255
         timers bgp 60 180
         coalesce-time 100
         neighbor dpus peer-group
         neighbor dpus remote-as external
         neighbor dpus passive
         {neighbors} address-family ipv4 unicast
         neighbor dpus default-originate
         exit-address-family
         address-family ipv6 unicast
         neighbor dpus activate"
    );
    let zebra: String = leaf_ports(machines).iter().map(advertise).collect();
    Routing { zebra: commands(&zebra), staticd: Vec::new(), bgpd: commands(&bgpd) }
}

fn route_server() -> Routing {
    let address = ROUTE_SERVER.address;
    let bgpd = format!(
        "router bgp 11415
         bgp router-id {address}
         timers bgp 60 180
         coalesce-time 100
         no bgp default ipv4-unicast
         neighbor dpus peer-group
         neighbor dpus remote-as external
         neighbor dpus ebgp-multihop 255
         neighbor dpus update-source {address}
         bgp listen range 10.180.62.0/24 peer-group dpus
         address-family l2vpn evpn
         neighbor dpus activate
         neighbor dpus attribute-unchanged next-hop"
    );
    Routing { zebra: commands("ip nht resolve-via-default"), staticd: Vec::new(), bgpd: commands(&bgpd) }
}

/// Makes the leaf spread the connections to an address over all DPUs that announce it, as the switches of a site do.
/// Otherwise it keeps to the oldest route, and no packet would show a wrong one.
pub(crate) fn spread_over_all_routes() -> Result<()> {
    sysctl(LEAF, &[("ipv4/fib_multipath_hash_policy", "1")])?;
    frr::configure(LEAF, "bgpd", &commands("router bgp 65001\nbgp bestpath as-path multipath-relax"))
}

/// Waits until these DPUs' sessions with the site are up, and no router has had an update since the previous look.
pub(crate) fn converge(dpus: &[Dpu]) -> Result<()> {
    let route_server = ROUTE_SERVER.address.to_string();
    let mut before = Vec::new();
    until(Duration::from_millis(400), || {
        let (mut missing, mut now) = (Vec::new(), vec![frr::sessions(LEAF)?, frr::sessions(ROUTE_SERVER.node)?]);
        for dpu in dpus {
            let mut sessions = frr::sessions(dpu.name)?;
            sessions.retain(|session| UPLINKS.contains(&session.peer.as_str()) || session.peer == route_server);
            let busy = sessions.iter().filter(|session| !session.quiet);
            missing.extend(busy.map(|session| format!("BGP of {} with {} is not up", dpu.name, session.peer)));
            now.push(sessions);
        }
        missing.extend((now != before).then(|| "routes change".into()));
        before = now;
        Ok(missing)
    })
}

/// Makes the DPUs drop their EVPN routes and learn them again.
pub(crate) fn reset_evpn_sessions(dpus: &[Dpu]) -> Result<()> {
    frr::ask_bgpd(ROUTE_SERVER.node, "clear bgp l2vpn evpn *")?;
    converge(dpus)
}

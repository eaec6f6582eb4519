//! What a DPU forwards, read from the text that NVUE was given and without any code of the agent.

use std::{collections::BTreeSet, net::IpAddr};

use anyhow::Result;
use ipnet::IpNet;
use testbed::{HostSide, Tree};

use crate::{
    config::Config,
    packets::{Filter, Packet, Service},
};

/// One configuration of NVUE. The default is that of the factory.
#[derive(Debug, Default)]
pub(crate) struct Plane {
    pub(crate) text: String,
    pub(crate) loopback: Option<IpAddr>,
    pub(crate) asn: Option<u32>,
    /// Ports of the host that lead anywhere, or would without its quarantine.
    pub(crate) ports: Vec<Port>,
    /// These ports forward nothing, because they lack an address, a route or a list.
    incomplete_ports: Vec<String>,
}

/// A port of the host.
#[derive(Debug)]
pub(crate) struct Port {
    /// The host's address, to which the DPU has a route or a BGP session.
    pub(crate) address: IpAddr,
    subnet: IpNet,
    /// The DPU routes these further addresses by way of the host.
    pub(crate) public_addresses: Vec<IpAddr>,
    pub(crate) vlan: Option<u32>,
    /// Of its bridge or its VRF.
    pub(crate) vnis: Vec<u32>,
    pub(crate) vrf_loopback: Option<IpAddr>,
    /// Route targets; the default VRF has `underlay`.
    imports: BTreeSet<String>,
    exports: BTreeSet<String>,
    pub(crate) is_down: bool,
    pub(crate) from_host: Filter,
    pub(crate) to_host: Filter,
}

fn keys<'t>(tree: &'t Tree, path: &[&str]) -> Vec<&'t str> {
    let names = |map: &'t Tree| map.entries(&[]).map(|(key, _)| key).collect();
    tree.at(path).map(names).unwrap_or_default()
}

fn is_down(port: &Tree) -> bool {
    port.at(&["link", "state", "down"]).is_some()
}

fn address_of(text: &str) -> Option<IpAddr> {
    text.split('/').next()?.parse().ok()
}

impl Port {
    fn of(tree: &Tree, name: &str) -> Option<Self> {
        let port = tree.at(&["interface", name])?;
        let vlan = port.text(&["bridge", "domain", "br_default", "access"]);
        let routed = vlan.map_or(Some(port), |vlan| tree.at(&["interface", &format!("vlan{vlan}")]))?;
        let vrf_name = routed.text(&["ip", "vrf"]);
        let vrf = tree.at(&["vrf", vrf_name.unwrap_or("default")])?;
        let net: IpNet = keys(routed, &["ip", "address"]).first()?.parse().ok()?;
        let known = [keys(vrf, &["router", "static"]), keys(vrf, &["router", "bgp", "neighbor"])].concat();
        let bridged = keys(tree, &["bridge", "domain", "br_default", "vlan", vlan.unwrap_or_default(), "vni"]);
        let targets = |verb, side| match vrf_name {
            None => BTreeSet::from(["underlay".to_owned()]),
            Some(_) => {
                keys(vrf, &["router", "bgp", verb, side, "route-target"]).into_iter().map(str::to_owned).collect()
            }
        };
        // A route to a whole network can begin with an address of the port's subnet.
        let is_of_one_address =
            |key: &&str| key.parse().ok().is_none_or(|net: IpNet| net.prefix_len() == net.max_prefix_len());
        let address =
            known.into_iter().filter(is_of_one_address).filter_map(address_of).find(|address| net.contains(address))?;
        let mut by_host = keys(vrf, &["router", "static"]);
        by_host.retain(|route| vrf.at(&["router", "static", route, "via", &address.to_string()]).is_some());
        Some(Self {
            address,
            public_addresses: by_host.into_iter().filter_map(address_of).collect(),
            subnet: net,
            vlan: vlan.and_then(|vlan| vlan.parse().ok()),
            vnis: bridged.iter().chain(&keys(vrf, &["evpn", "vni"])).filter_map(|vni| vni.parse().ok()).collect(),
            vrf_loopback: keys(vrf, &["loopback", "ip", "address"]).into_iter().find_map(address_of),
            imports: targets("route-import", "from-evpn"),
            exports: targets("route-export", "to-evpn"),
            is_down: is_down(port),
            from_host: Filter::of(tree, port, "inbound").ok()?,
            to_host: Filter::of(tree, port, "outbound").ok()?,
        })
    }

    fn shares_vni_with(&self, other: &Self) -> bool {
        self.vnis.iter().any(|vni| other.vnis.contains(vni))
    }

    /// Whether a packet that passes the lists of both ports finds its way to the other.
    pub(crate) fn has_route_to(&self, other: &Self) -> bool {
        if self.subnet.contains(&other.address) {
            // The host asks for its neighbour by ARP, and sends nothing to the gateway.
            return self.shares_vni_with(other);
        }
        self.shares_vni_with(other) || !self.imports.is_disjoint(&other.exports)
    }

    /// Whether what its host sends can arrive at the other port. A shared VNI is enough, since lists stop only IP.
    pub(crate) fn reaches(&self, other: &Self) -> bool {
        let is_routed = !self.imports.is_disjoint(&other.exports);
        let packet = Packet::first(self.address, other.address, Service::UNNAMED);
        let passes = |filter: &Filter| filter.dropping_list(&packet).is_none();
        self.shares_vni_with(other) || is_routed && passes(&self.from_host) && passes(&other.to_host)
    }

    /// By its lists, as the agent does without `link state down` after a failure.
    fn is_blocked(&self) -> bool {
        self.from_host.permits_nothing() && self.to_host.permits_nothing()
    }
}

impl Plane {
    pub(crate) fn read(text: String) -> Result<Self> {
        let tree = Tree::parse(&text)?;
        let quarantined = tree.entries(&["interface"]).filter(|(_, port)| is_down(port) && port.at(&["acl"]).is_some());
        let mut names = HostSide::of(&tree).open_ports;
        names.extend(quarantined.map(|(name, _)| name.to_owned()));
        let mut ports = Vec::new();
        let mut incomplete_ports = Vec::new();
        for name in names {
            match Port::of(&tree, &name) {
                Some(port) => ports.push(port),
                None => incomplete_ports.push(name),
            }
        }
        Ok(Self {
            loopback: keys(&tree, &["interface", "lo", "ip", "address"]).into_iter().find_map(address_of),
            asn: tree.text(&["router", "bgp", "autonomous-system"]).and_then(|asn| asn.parse().ok()),
            ports,
            incomplete_ports,
            text,
        })
    }

    pub(crate) fn addresses(&self) -> BTreeSet<IpAddr> {
        self.ports.iter().map(|port| port.address).collect()
    }

    /// Whether the host can neither send nor receive.
    pub(crate) fn blocks(&self) -> bool {
        self.ports.iter().all(Port::is_blocked)
    }

    /// How it differs from what the controller has asked for.
    pub(crate) fn differs_from(&self, config: &Config) -> Option<String> {
        let managed = config.managed_host_config.as_ref()?;
        if let Some(name) = self.incomplete_ports.first() {
            return Some(format!("its port {name} is incomplete"));
        }
        let (has, wanted) = (self.addresses(), addresses_in(config));
        if self.loopback != address_of(&managed.loopback_ip) || self.asn != Some(config.asn) {
            return Some(format!("it has loopback {:?} and AS number {:?}", self.loopback, self.asn));
        }
        // A quarantine may leave the ports out.
        if has != wanted && !(has.is_empty() && managed.quarantine_state.is_some()) {
            return Some(format!("it forwards for {has:?}, not for {wanted:?}"));
        }
        let wrong = self.ports.iter().find(|port| port.is_blocked() != managed.quarantine_state.is_some())?;
        Some(format!("{} is {}", wrong.address, if wrong.is_blocked() { "blocked" } else { "not blocked" }))
    }
}

/// The addresses that a configuration gives the host. On the admin network, only the primary DPU serves it.
pub(crate) fn addresses_in(config: &Config) -> BTreeSet<IpAddr> {
    let admin = config.admin_interface.iter().filter(|_| config.use_admin_network && config.is_primary_dpu);
    admin.chain(&config.tenant_interfaces).filter_map(|interface| address_of(&interface.ip)).collect()
}

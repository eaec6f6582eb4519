//! What a DPU forwards, read from the text that NVUE was given and without any code of the agent.

use std::{collections::BTreeSet, net::IpAddr};

use anyhow::{Context as _, Result};
use ipnet::IpNet;
use testbed::{HostSide, Tree};

use crate::config::Config;

/// One configuration of NVUE. The default is that of the factory.
#[derive(Debug, Default)]
pub(crate) struct Plane {
    pub(crate) text: String,
    pub(crate) loopback: Option<IpAddr>,
    pub(crate) asn: Option<u32>,
    /// Ports of the host that lead anywhere, or would without its quarantine.
    pub(crate) ports: Vec<Port>,
}

/// A port of the host.
#[derive(Debug)]
pub(crate) struct Port {
    /// The host's address, to which the DPU has a route or a BGP session.
    pub(crate) address: IpAddr,
    pub(crate) vlan: Option<u32>,
    /// Of its bridge or its VRF.
    pub(crate) vnis: Vec<u32>,
    pub(crate) vrf_loopback: Option<IpAddr>,
    /// Route targets; the default VRF has `underlay`.
    imports: BTreeSet<String>,
    exports: BTreeSet<String>,
    from_host: Filter,
    to_host: Filter,
}

/// Rules about any IPv4 traffic from a prefix to a prefix, and whether they permit it. The first that fits decides.
#[derive(Debug)]
struct Filter(Vec<(IpNet, IpNet, bool)>);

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

impl Filter {
    /// Lists count in the order of their names.
    fn of(tree: &Tree, port: &Tree, direction: &str) -> Result<Self> {
        let mut rules = Vec::new();
        for (list, _) in port.entries(&["acl"]).filter(|(_, attached)| attached.at(&[direction]).is_some()) {
            let list = tree.at(&["acl", list]).with_context(|| format!("there is no list {list}"))?;
            let mut numbered: Vec<_> = list.entries(&["rule"]).collect();
            numbered.sort_by_key(|(number, _)| number.parse::<u32>().ok());
            for (_, rule) in numbered {
                if list.text(&["type"]) == Some("ipv4") && rule.at(&["match", "ip", "protocol"]).is_none() {
                    let net = |end| rule.text(&["match", "ip", end]).unwrap_or("0.0.0.0/0").parse();
                    rules.push((net("source-ip")?, net("dest-ip")?, rule.at(&["action", "permit"]).is_some()));
                }
            }
        }
        Ok(Self(rules))
    }

    fn permits(&self, from: IpAddr, to: IpAddr) -> bool {
        let fitting =
            self.0.iter().find(|(source, destination, _)| source.contains(&from) && destination.contains(&to));
        fitting.is_none_or(|(.., permits)| *permits)
    }

    fn permits_nothing(&self) -> bool {
        let mut denies = self.0.iter().take_while(|(.., permits)| !permits);
        denies.any(|(source, destination, _)| source.prefix_len() + destination.prefix_len() == 0)
    }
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
        Some(Self {
            address: known.into_iter().filter_map(address_of).find(|address| net.contains(address))?,
            vlan: vlan.and_then(|vlan| vlan.parse().ok()),
            vnis: bridged.iter().chain(&keys(vrf, &["evpn", "vni"])).filter_map(|vni| vni.parse().ok()).collect(),
            vrf_loopback: keys(vrf, &["loopback", "ip", "address"]).into_iter().find_map(address_of),
            imports: targets("route-import", "from-evpn"),
            exports: targets("route-export", "to-evpn"),
            from_host: Filter::of(tree, port, "inbound").ok()?,
            to_host: Filter::of(tree, port, "outbound").ok()?,
        })
    }

    /// Whether what its host sends can arrive at the other port.
    pub(crate) fn reaches(&self, other: &Self) -> bool {
        let is_routed = !self.imports.is_disjoint(&other.exports);
        self.vnis.iter().any(|vni| other.vnis.contains(vni))
            || is_routed
                && [&self.from_host, &other.to_host].iter().all(|filter| filter.permits(self.address, other.address))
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
        let port = |name: &String| Port::of(&tree, name).with_context(|| format!("{name} is incomplete in\n{text}"));
        Ok(Self {
            loopback: keys(&tree, &["interface", "lo", "ip", "address"]).into_iter().find_map(address_of),
            asn: tree.text(&["router", "bgp", "autonomous-system"]).and_then(|asn| asn.parse().ok()),
            ports: names.iter().map(port).collect::<Result<_>>()?,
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

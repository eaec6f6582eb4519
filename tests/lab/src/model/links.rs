//! Devices and addresses. Each VLAN is a bridge that is its own SVI, and each VNI has its own VXLAN device.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result};
use serde::{Deserialize, Serialize};
use testbed::Tree;

pub(crate) type Mac = [u8; 6];

/// The first bytes of each [`router_mac`].
pub(crate) const ROUTER_MAC_PREFIX: [u8; 2] = [0x02, 0x4c];
/// Routing tables of VRFs are numbered by VNI, above the kernel's own.
const FIRST_TABLE: u32 = 1000;
/// FRR reads this metric as distance 255, so any other route is preferred.
const LAST_RESORT: u32 = 4_278_198_272;

/// The MAC address of a DPU towards its host, on ports and SVIs.
pub(crate) fn gateway_mac(dpu: u8) -> Mac {
    [0x02, 0x44, 0, 0, 0, dpu]
}

/// The MAC address of a VRF in the overlay. It ends with the VRF's VNI.
pub(crate) fn router_mac(dpu: u8, vni: u32) -> Mac {
    let [_, high, middle, low] = vni.to_be_bytes();
    [ROUTER_MAC_PREFIX[0], ROUTER_MAC_PREFIX[1], dpu, high, middle, low]
}

pub(crate) fn mac_text(mac: Mac) -> String {
    mac.map(|byte| format!("{byte:02x}")).join(":")
}

/// The devices of a DPU.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Links {
    /// Virtual devices, with their arguments for `ip link add`.
    pub(crate) devices: BTreeMap<String, String>,
    /// The bridge or VRF of a device.
    masters: BTreeMap<String, String>,
    /// Pairs of device and address.
    addresses: BTreeSet<(String, String)>,
    /// Whether a configured port is up. All others are down.
    ports: BTreeMap<String, bool>,
    /// VXLAN devices, and whether each suppresses ARP and neighbour discovery.
    tunnels: BTreeMap<String, bool>,
    /// The VNI of a bridge or VRF.
    vnis: BTreeMap<String, u32>,
    tables: BTreeSet<u32>,
}

impl Links {
    /// Takes a setting; false if it is not about devices.
    pub(super) fn take(&mut self, setting: &[&str], tree: &Tree, dpu: u8) -> Result<bool> {
        match *setting {
            ["interface", "lo", "type", "loopback"] | ["interface", _, "type", "swp" | "svi"] => {}
            ["interface", name, "vlan", vlan] if name == format!("vlan{vlan}") => drop(self.bridge(vlan, dpu)),
            ["interface", _, "link", "state", "up" | "down"] => {}
            // Read with each VNI.
            ["nve", "vxlan", "source", "address", _] | ["nve", "vxlan", "arp-nd-suppress", "on" | "off"] => {}
            ["interface", name, "ip", "address", address] | ["vrf", name, "loopback", "ip", "address", address] => {
                self.addresses.insert((name.into(), address.into()));
            }
            ["interface", name, "ip", "vrf", vrf] => drop(self.masters.insert(name.into(), vrf.into())),
            ["interface", port, "bridge", "domain", "br_default", "access", vlan] => {
                let bridge = self.bridge(vlan, dpu);
                self.masters.insert(port.into(), bridge);
            }
            ["bridge", "domain", "br_default", "vlan", vlan, "vni", vni] => {
                let (bridge, vni) = (self.bridge(vlan, dpu), vni.parse()?);
                self.tunnel(vni, &bridge, tree.is_on(&["nve", "vxlan", "arp-nd-suppress"], true), tree)?;
                self.vnis.insert(bridge, vni);
            }
            ["vrf", vrf, "evpn", "vni", vni] => {
                let vni: u32 = vni.parse()?;
                let (bridge, table) = (format!("l3br{vni}"), FIRST_TABLE.saturating_add(vni));
                self.devices.insert(vrf.into(), format!("type vrf table {table}"));
                self.devices.insert(bridge.clone(), bridge_with(router_mac(dpu, vni)));
                self.tunnel(vni, &bridge, false, tree)?;
                self.masters.insert(bridge, vrf.into());
                self.vnis.insert(vrf.into(), vni);
                self.tables.insert(table);
            }
            _ => return Ok(false),
        }
        if let ["interface", name, ..] = *setting
            && name != "lo"
            && !name.starts_with("vlan")
        {
            self.ports.insert(name.into(), tree.at(&["interface", name, "link", "state", "down"]).is_none());
        }
        Ok(true)
    }

    fn bridge(&mut self, vlan: &str, dpu: u8) -> String {
        let name = format!("vlan{vlan}");
        self.devices.insert(name.clone(), bridge_with(gateway_mac(dpu)));
        name
    }

    fn tunnel(&mut self, vni: u32, bridge: &str, suppress: bool, tree: &Tree) -> Result<()> {
        let source = tree.text(&["nve", "vxlan", "source", "address"]).context("a VNI needs a source address")?;
        let name = format!("vni{vni}");
        let device = format!("mtu 9166 type vxlan id {vni} dstport 4789 local {source} nolearning noudpcsum ttl 64");
        self.devices.insert(name.clone(), device);
        self.masters.insert(name.clone(), bridge.into());
        self.tunnels.insert(name, suppress);
        Ok(())
    }

    /// Returns true if a VLAN extends to other DPUs.
    pub(crate) fn has_segment(&self) -> bool {
        self.vnis.keys().any(|name| name.starts_with("vlan"))
    }

    /// The bridge that a port is in.
    pub(super) fn bridge_of(&self, port: &str) -> Option<&str> {
        self.masters.get(port).map(String::as_str).filter(|master| master.starts_with("vlan"))
    }

    /// The VNI of a port's bridge or VRF.
    pub(crate) fn vni_of(&self, port: &str) -> Option<u32> {
        self.vnis.get(self.masters.get(port)?).copied()
    }

    /// Commands for `ip -batch` that turn `old` into this. Devices that stay are kept, and so are sockets on them.
    pub(crate) fn commands_after(&self, old: &Self) -> Vec<String> {
        let mut lines = Vec::new();
        let stays = |name: &String| old.devices.get(name) == self.devices.get(name);
        for (name, address) in old.addresses.difference(&self.addresses) {
            lines.push(format!("address del {address} dev {name}"));
        }
        for name in old.masters.keys().filter(|name| !self.masters.contains_key(*name)) {
            lines.push(format!("link set {name} nomaster"));
        }
        lines.extend(old.devices.keys().filter(|name| !stays(name)).map(|name| format!("link del {name}")));
        for port in old.ports.keys().filter(|port| !self.ports.contains_key(*port)) {
            lines.push(format!("link set {port} down"));
        }
        for (name, device) in self.devices.iter().filter(|(name, _)| !stays(name)) {
            lines.push(format!("link add {name} up {device}"));
        }
        lines.extend(self.masters.iter().map(|(name, master)| format!("link set {name} master {master}")));
        let word = |on: bool, yes, no| if on { yes } else { no };
        for (name, &suppress) in &self.tunnels {
            let suppress = word(suppress, "on", "off");
            lines.push(format!("link set {name} type bridge_slave learning off neigh_suppress {suppress}"));
        }
        lines.extend(self.ports.iter().map(|(port, &up)| format!("link set {port} {}", word(up, "up", "down"))));
        lines.extend(self.addresses.iter().map(|(name, address)| format!("address replace {address} dev {name}")));
        // Without these, a lookup that fails in a VRF goes on in the main table.
        for table in self.tables.difference(&old.tables) {
            let unreachable = |all| format!("route replace unreachable {all} table {table} metric {LAST_RESORT}");
            lines.extend(["0.0.0.0/0", "::/0"].map(unreachable));
        }
        lines
    }
}

fn bridge_with(mac: Mac) -> String {
    format!("address {} mtu 9166 type bridge mcast_snooping 0", mac_text(mac))
}

//! The machines of the lab and their fixed addresses.

use std::net::Ipv4Addr;

use anyhow::{Context as _, Result};
use serde::Deserialize;

use crate::model::Mac;

/// A DPU; its number is in its MAC addresses.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Dpu {
    pub(crate) name: &'static str,
    pub(crate) number: u8,
    pub(crate) host: &'static str,
}

/// A network function of a host. Each is a node of its own with one interface, `eth0`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Port {
    pub(crate) name: &'static str,
    pub(crate) number: u8,
    pub(crate) dpu: Dpu,
    /// The DPU's end of the link.
    pub(crate) device: &'static str,
}

/// An address behind the leaf, and the node that has it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Server {
    pub(crate) name: &'static str,
    pub(crate) node: &'static str,
    pub(crate) address: Ipv4Addr,
}

/// The first so many hosts, with their DPUs and ports.
#[derive(Debug, Clone, Copy, Deserialize)]
pub(crate) struct Machines(usize);

const HOSTS: [&str; 5] = ["h1", "h2", "h3", "h4", "h5"];

/// Each host's primary DPU comes before its other one.
const DPUS: [Dpu; 6] = [
    Dpu { name: "d1", number: 1, host: "h1" },
    Dpu { name: "d2", number: 2, host: "h2" },
    Dpu { name: "d3", number: 3, host: "h3" },
    Dpu { name: "d4", number: 4, host: "h4" },
    Dpu { name: "d2b", number: 5, host: "h2" },
    Dpu { name: "d5", number: 6, host: "h5" },
];

const PORTS: [Port; 8] = [
    Port { name: "h1", number: 1, dpu: DPUS[0], device: "pf0hpf_if" },
    Port { name: "h2", number: 2, dpu: DPUS[1], device: "pf0hpf_if" },
    Port { name: "h3", number: 3, dpu: DPUS[2], device: "pf0hpf_if" },
    Port { name: "h4", number: 4, dpu: DPUS[3], device: "pf0hpf_if" },
    Port { name: "h2b", number: 5, dpu: DPUS[4], device: "pf0hpf_if" },
    Port { name: "h1-vf0", number: 6, dpu: DPUS[0], device: "pf0vf0_if" },
    Port { name: "h1-vf1", number: 7, dpu: DPUS[0], device: "pf0vf1_if" },
    Port { name: "h5", number: 8, dpu: DPUS[5], device: "pf0hpf_if" },
];

pub(crate) const LEAF: &str = "leaf";
pub(crate) const ROUTE_SERVER: Server =
    Server { name: "route-server", node: "route-server", address: Ipv4Addr::new(10, 180, 61, 5) };
pub(crate) const BOOT_SERVER: Server =
    Server { name: "boot", node: "services", address: Ipv4Addr::new(10, 180, 61, 80) };
/// Where the leaf's default route leads.
pub(crate) const OUTSIDE: Server = Server { name: "outside", node: "outside", address: Ipv4Addr::new(198, 51, 100, 1) };

pub(crate) const SERVERS: [Server; 6] = [
    ROUTE_SERVER,
    BOOT_SERVER,
    OUTSIDE,
    Server { name: "internal", node: "services", address: Ipv4Addr::new(10, 180, 61, 200) },
    Server { name: "bmc", node: "bmc", address: Ipv4Addr::new(10, 180, 61, 101) },
    Server { name: "denied", node: "outside", address: Ipv4Addr::new(203, 0, 113, 1) },
];

/// The site's VNIs.
pub(crate) const VNIS: std::ops::RangeInclusive<u32> = 10_000..=10_015;

impl Port {
    pub(crate) fn named(name: &str) -> Result<Self> {
        PORTS.into_iter().find(|port| port.name == name).with_context(|| format!("{name} is no port of a host"))
    }

    pub(crate) fn mac(self) -> Mac {
        [0x02, 0, 0x5e, 0, 0, self.number]
    }
}

impl Dpu {
    pub(crate) fn named(name: &str) -> Result<Self> {
        DPUS.into_iter().find(|dpu| dpu.name == name).with_context(|| format!("{name} is no DPU"))
    }

    pub(crate) fn ports(self) -> impl Iterator<Item = Port> {
        PORTS.into_iter().filter(move |port| port.dpu.name == self.name)
    }
}

/// The nodes behind the leaf.
pub(crate) fn server_nodes() -> Vec<&'static str> {
    let mut nodes = SERVERS.map(|server| server.node).to_vec();
    nodes.sort_unstable();
    nodes.dedup();
    nodes
}

impl Machines {
    pub(crate) fn hosts(self) -> Vec<&'static str> {
        HOSTS.into_iter().take(self.0).collect()
    }

    pub(crate) fn dpus(self) -> Vec<Dpu> {
        DPUS.into_iter().filter(|dpu| self.hosts().contains(&dpu.host)).collect()
    }

    pub(crate) fn ports(self) -> Vec<Port> {
        self.dpus().into_iter().flat_map(Dpu::ports).collect()
    }

    /// All nodes.
    pub(crate) fn nodes(self) -> Vec<&'static str> {
        let (ports, dpus) = (self.ports().into_iter(), self.dpus().into_iter());
        ports.map(|port| port.name).chain(dpus.map(|dpu| dpu.name)).chain([LEAF]).chain(server_nodes()).collect()
    }
}

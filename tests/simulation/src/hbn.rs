//! The simulated HBN of one DPU, with what the safety rules ask about it.

use std::{
    cell::RefCell,
    net::Ipv4Addr,
    ops::{Deref, DerefMut},
    path::PathBuf,
};

use anyhow::Result;
use serde_json::{Value, json};
pub(crate) use simulator::CommandEffect as Effect;
use simulator::NvueConfig;
use testbed::Tree;

use crate::{
    config::{Config, REFUSED_FUNCTION},
    logs::SECRET,
    plane::{Plane, addresses_in},
};

impl NvueConfig for Plane {
    fn read(text: String) -> Result<Self> {
        Plane::read(text)
    }

    fn text(&self) -> &str {
        &self.text
    }

    fn has_bgp(&self) -> bool {
        self.asn.is_some()
    }

    fn is_invalid(&self) -> bool {
        self.text.contains(&format!("pf0vf{REFUSED_FUNCTION}_if"))
    }

    fn rejected_line(&self) -> &str {
        self.text.lines().find(|line| line.contains(SECRET)).unwrap_or("vlan").trim()
    }
}

#[derive(Debug)]
pub(crate) struct Hbn {
    model: simulator::Hbn<Plane>,
    pub(crate) dhcp_file: PathBuf,
    /// HBN has restarted under the DHCP server, which has not been reloaded or stopped since.
    pub(crate) has_deaf_dhcp_server: bool,
    route_servers: RefCell<RouteServers>,
}

/// The route servers of the text that was read last. Each pass asks for them, and reading is slow.
#[derive(Debug, Default)]
struct RouteServers {
    text: String,
    addresses: Vec<Ipv4Addr>,
}

impl Deref for Hbn {
    type Target = simulator::Hbn<Plane>;

    fn deref(&self) -> &Self::Target {
        &self.model
    }
}

impl DerefMut for Hbn {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.model
    }
}

fn route_servers_in(tree: &Tree) -> Vec<Ipv4Addr> {
    let neighbors = tree.entries(&["vrf", "default", "router", "bgp", "neighbor"]);
    let servers = neighbors.filter(|(_, neighbor)| neighbor.text(&["peer-group"]) == Some("routeserver"));
    servers.filter_map(|(address, _)| address.parse().ok()).collect()
}

impl Hbn {
    pub(crate) fn new(dhcp_file: PathBuf, lists_revisions: bool) -> Self {
        Self {
            model: simulator::Hbn::new(dhcp_file.clone(), lists_revisions),
            dhcp_file,
            has_deaf_dhcp_server: false,
            route_servers: RefCell::default(),
        }
    }

    /// Returns the file of the applied revision, which is empty as it comes from the factory.
    pub(crate) fn applied_text(&self) -> &str {
        self.planes().next().map_or("", |plane| &plane.text)
    }

    /// Lists the route servers of the applied revision.
    pub(crate) fn route_servers(&self) -> Vec<Ipv4Addr> {
        let mut known = self.route_servers.borrow_mut();
        if known.text != self.applied_text() {
            let text = self.applied_text().to_owned();
            let addresses = Tree::parse(&text).map(|tree| route_servers_in(&tree)).unwrap_or_default();
            *known = RouteServers { text, addresses };
        }
        known.addresses.clone()
    }

    /// Gives FRR's summary one EVPN session for each route server, which is up if that server `answers`.
    pub(crate) fn with_route_servers(&self, summary: &str, answers: impl Fn(Ipv4Addr) -> bool) -> Result<String> {
        let mut summary: Value = serde_json::from_str(summary)?;
        if let Some(peers) = summary.pointer_mut("/l2VpnEvpn/peers") {
            let session = |server| json!({"state": if answers(server) { "Established" } else { "Active" }});
            *peers = self.route_servers().into_iter().map(|server| (server.to_string(), session(server))).collect();
        }
        Ok(summary.to_string())
    }

    /// Why it does not run a configuration wholly and for good.
    pub(crate) fn differs_from(&self, config: &Config) -> Option<String> {
        let leases = || (self.leases != addresses_in(config)).then(|| format!("DHCP gives out {:?}", self.leases));
        self.planes().chain(self.fallback()).find_map(|plane| plane.differs_from(config)).or_else(leases)
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.planes().all(|plane| plane.ports.is_empty()) && self.leases.is_empty()
    }

    /// Whether it forwards nothing for its host, not even after the end of a trial.
    pub(crate) fn has_no_ports(&self) -> bool {
        self.planes().chain(self.fallback()).all(|plane| plane.ports.is_empty())
    }
}

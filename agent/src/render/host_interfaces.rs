//! The interfaces at which the host's packets to the DPU itself arrive.

use std::collections::{BTreeMap, BTreeSet};

use ipnet::IpNet;
use serde::{Deserialize, Serialize};
use traffic::Addresses;

use super::{
    Environment,
    config::{NetworkConfig, Virtualization},
    names::{port_name, svi_name, vrf_name},
};

/// The prefixes that a host may send from; `None` if that is not checked.
type Sources = Option<BTreeSet<IpNet>>;

/// Each interface by its name in HBN, with its sources.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct HostInterfaces(BTreeMap<String, Sources>);

impl HostInterfaces {
    pub(crate) fn of(config: &NetworkConfig, environment: &Environment) -> Self {
        let (routed, mut all) = (config.virtualization == Virtualization::Fnn, Self::default());
        for port in &config.ports {
            let forbidden = port.walls.sources.prefixes();
            let sources = if config.quarantined {
                Some(BTreeSet::new())
            } else {
                let gateway = config.intercept.gateway().map(IpNet::from);
                (!forbidden.is_empty())
                    .then(|| Addresses::all_but(forbidden).with(gateway).prefixes().into_iter().collect())
            };
            let svi = port.vlan.filter(|_| !routed || port.layer2).map(svi_name);
            for name in [Some(port_name(port, environment)), svi, routed.then(|| vrf_name(port))].into_iter().flatten()
            {
                all.add(name, sources.clone());
            }
        }
        all
    }

    /// Those of two configurations, for the time in which either may run.
    pub(crate) fn with(mut self, other: &Self) -> Self {
        other.0.iter().for_each(|(name, sources)| self.add(name.clone(), sources.clone()));
        self
    }

    fn add(&mut self, name: String, sources: Sources) {
        let known = self.0.entry(name).or_insert_with(|| Some(BTreeSet::new()));
        *known = known.take().zip(sources).map(|(known, more)| &known | &more);
    }

    /// Returns true if the host has ports, and none of them is in the VRF of a routed VPC.
    pub(super) fn are_bridged(&self) -> bool {
        !self.0.is_empty() && !self.0.keys().any(|name| name.starts_with("vpc_"))
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&str, Option<&BTreeSet<IpNet>>)> {
        self.0.iter().map(|(name, sources)| (name.as_str(), sources.as_ref()))
    }
}

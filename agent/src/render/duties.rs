//! What a configuration asks of the agent besides its files.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{
    Environment, HbnVersion,
    config::{Function, NetworkConfig, Virtualization},
    dhcp,
    host_interfaces::HostInterfaces,
};

/// What a configuration asks of the agent besides its files. The default is that of an isolated DPU.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Duties {
    /// It blocks the host's traffic, so it is applied at once and never undone.
    pub(crate) quarantine: bool,
    /// The VNIs of its VRFs, on a release of HBN whose `nl2doca` may miss a new VRF.
    pub(crate) fragile_vrfs: BTreeSet<u32>,
    /// Its ports are in VRFs.
    pub(crate) routed: bool,
    /// HBN's interfaces on which the DHCP server must listen.
    pub(crate) dhcp_interfaces: BTreeSet<String>,
    /// The representors of the host's functions that must be up, by their names outside HBN.
    pub(crate) representors: BTreeSet<String>,
    /// What the policy file has to cover.
    pub(crate) host_interfaces: HostInterfaces,
}

impl Duties {
    pub(crate) fn of(config: &NetworkConfig, environment: &Environment) -> Self {
        let is_old = environment.hbn_version.as_ref().is_some_and(|it| *it < HbnVersion::reliable_offload());
        let routed = config.virtualization == Virtualization::Fnn;
        let open = || config.ports.iter().filter(|_| !config.quarantined);
        let served = open().filter(|port| config.serves_dhcp() && port.address.is_some() && port.gateway.is_some());
        let representor = |function| match function {
            Function::Physical => "pf0hpf".to_owned(),
            Function::Virtual(number) => format!("pf0vf{number}"),
        };
        Self {
            quarantine: config.quarantined,
            fragile_vrfs: config.ports.iter().filter(|_| is_old && routed).filter_map(|port| port.vpc_vni).collect(),
            routed,
            dhcp_interfaces: served.map(|port| dhcp::interface(config, environment, port)).collect(),
            representors: open().map(|port| representor(port.function)).collect(),
            host_interfaces: HostInterfaces::of(config, environment),
        }
    }
}

//! The names, addresses and ports on which the rendered files and their proofs have to agree.

use super::{
    Environment,
    config::{Function, Port},
};

/// The address of the metadata service's gateway, on HBN's side of the link to it.
pub(super) const METADATA_ADDRESS: &str = "169.254.169.253/30";

pub(super) const BGP_PORT: u16 = 179;

/// Returns the UDP port of the DHCP server of a family.
pub(super) const fn dhcp_port(ipv6: bool) -> u16 {
    if ipv6 { 547 } else { 67 }
}

/// HBN's name for a port.
pub(super) fn port_name(port: &Port, environment: &Environment) -> String {
    match port.function {
        Function::Physical => environment.physical_port(),
        Function::Virtual(function) => environment.virtual_port(function),
    }
}

/// Name of the SVI of a bridged port's network.
pub(super) fn svi_name(vlan: u32) -> String {
    format!("vlan{vlan}")
}

/// Name of the VRF of a routed port's VPC.
pub(super) fn vrf_name(port: &Port) -> String {
    format!("vpc_{}", port.vpc_vni.unwrap_or_default())
}

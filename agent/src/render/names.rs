//! HBN's names of interfaces, on which NVUE's file and the DHCP server's have to agree. For this module.

use super::{
    Environment,
    config::{Function, Port},
};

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

//! Proves that each port of the host is up, is in its segment, and has its gateway.

use super::losses::Losses;
use crate::render::{
    Environment,
    config::{Function, NetworkConfig, Port},
    dhcp,
    names::{METADATA_ADDRESS, port_name, svi_name, vrf_name},
};

pub(super) fn check(losses: &mut Losses<'_>, config: &NetworkConfig, environment: &Environment) {
    for port in &config.ports {
        let name = port_name(port, environment);
        let interface = format!("interface {name}");
        losses.about(&format!("all traffic of {name}"));
        losses.need(&interface, "type = swp");
        carries_traffic(losses, &interface, port);
        if config.is_bridged(port) {
            is_in_segment(losses, config, port, &name);
        }

        losses.about(&format!("from {name} to its gateway"));
        let gateway = format!("interface {}", dhcp::interface(config, environment, port));
        has_gateway(losses, config, port, &gateway);
        if environment.dhcp.ipv6 {
            losses.about(&format!("router advertisements on {name}"));
            advertises(losses, config, port, &gateway);
        }
        if port.function == Function::Physical
            && let Some(metadata) = environment.metadata_interface()
        {
            losses.about(&format!("from {name} to the metadata service"));
            let metadata = format!("interface {metadata}");
            losses.need(&metadata, &format!("ip address {METADATA_ADDRESS}"));
            losses.forbid(&metadata, "link state down");
            is_in_vrf(losses, config, port, &metadata);
        }
    }
    if let Some(bridging) = &config.intercept.bridging {
        losses.about("to the gateway that intercepts traffic");
        let interface = format!("interface {}_{}", bridging.port, environment.port_suffix());
        losses.need(&interface, &format!("ip address {}", bridging.own));
    }
}

fn carries_traffic(losses: &mut Losses<'_>, interface: &str, port: &Port) {
    losses.forbid(interface, "link state down");
    let of_host = port.mtu.unwrap_or(dhcp::DEFAULT_MTU);
    if let Some(mtu) = losses.value(interface, "link mtu")
        && mtu.parse().is_ok_and(|mtu: u16| mtu < of_host)
    {
        losses.lose(&format!("`{interface} link mtu = {mtu}` is less than the host's {of_host}"));
    }
}

fn is_in_segment(losses: &mut Losses<'_>, config: &NetworkConfig, port: &Port, name: &str) {
    let Some(vlan) = port.vlan else { return };
    let svi = format!("interface {}", svi_name(vlan));
    let bridge = format!("bridge domain {}", losses.value(&svi, "base-interface").unwrap_or("br_default"));
    losses.need(&format!("interface {name}"), &format!("{bridge} access = {vlan}"));
    if let Some(vni) = config.bridged_vni(port) {
        losses.about(&format!("from {name} to the other hosts of its segment"));
        losses.need(&bridge, &format!("vlan {vlan} vni {vni}"));
        losses.forbid(&bridge, &format!("vlan {vlan} vni {vni} flooding enable = off"));
        losses.forbid("nve vxlan", "flooding enable = off");
    }
    losses.about(&format!("from {name} to its gateway"));
    losses.need(&svi, "type = svi");
    losses.need(&svi, &format!("vlan = {vlan}"));
    carries_traffic(losses, &svi, port);
}

fn has_gateway(losses: &mut Losses<'_>, config: &NetworkConfig, port: &Port, interface: &str) {
    is_in_vrf(losses, config, port, interface);
    // All DPUs of a routed VPC's segment share its gateway by VRR.
    let is_shared = config.is_fnn() && port.layer2;
    let key = if is_shared { "ip vrr address" } else { "ip address" };
    for gateway in port.gateways() {
        losses.need(interface, &format!("{key} {gateway}"));
    }
    if is_shared {
        losses.need("router", "vrr enable = on");
        losses.need(interface, "ip vrr enable = on");
        losses.need(interface, "ip vrr mac-address");
        losses.forbid(interface, "ip vrr state down");
        for address in port.svi_addresses() {
            losses.need(interface, &format!("ip address {address}"));
        }
    }
    losses.forbid(interface, "ip ipv4 forward = off");
    if port.ipv6.is_some() {
        losses.forbid(interface, "ip ipv6 enable = off");
        losses.forbid(interface, "ip ipv6 forward = off");
    }
}

fn is_in_vrf(losses: &mut Losses<'_>, config: &NetworkConfig, port: &Port, interface: &str) {
    if config.is_fnn() {
        losses.need(interface, &format!("ip vrf = {}", vrf_name(port)));
    } else if losses.has(interface, "ip vrf") {
        losses.need(interface, "ip vrf = default");
    }
}

/// The host learns its prefix and its router, and that it has to ask DHCPv6 for its address.
fn advertises(losses: &mut Losses<'_>, config: &NetworkConfig, port: &Port, interface: &str) {
    let Some(ipv6) = port.ipv6.as_ref().filter(|ipv6| ipv6.address.is_some()) else { return };
    let Some(gateway) = &ipv6.gateway else { return };
    let discovery = format!("{interface} ip neighbor-discovery");
    losses.need(&discovery, "router-advertisement enable = on");
    losses.need(&discovery, "router-advertisement managed-config = on");
    losses.need(&discovery, &format!("prefix {}", gateway.net()));
    if config.is_fnn() {
        losses.forbid(&discovery, "router-advertisement lifetime = 0");
    }
}

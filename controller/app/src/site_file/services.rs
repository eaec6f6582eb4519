//! `network.services` in the site file: what hosts may reach although it is behind the site's walls.

use std::net::IpAddr;

use fleet::{
    SecurityRule,
    network::{BGP, Claim, Claims, Holder, NoControllerAddress, SiteServers, parse_rule},
};
use ipnet::IpNet;
use proto::site;
use traffic::{Packet, Protocol};

use super::section::Section;

const LIST: &str = "services";
/// Each becomes rules on every port of every DPU.
const MAX_SERVICES: usize = 64;
/// As many as these have with TCP and UDP each.
const MAX_RULES: usize = 2 * MAX_SERVICES;

/// The services as rules that permit them; `None` if the key is absent. Errors are recorded. `pools` are the prefixes
/// whose addresses the site gives to hosts and DPUs.
pub(super) fn read(
    network: &Section<'_>,
    pools: &Claims,
    route_servers: &[IpAddr],
    controller_address: Option<IpAddr>,
) -> Option<Vec<SecurityRule>> {
    let listed = network.sections(LIST);
    if listed.len() > MAX_SERVICES {
        network.fault(LIST, format_args!("has {} entries, more than {MAX_SERVICES}", listed.len()));
    }
    let checked = |section| {
        let rules = service(section, pools, controller_address)?;
        if let Some(server) = route_servers.iter().find(|server| rules.iter().any(|rule| opens_bgp(rule, **server))) {
            section.fault("ports", format_args!("must leave out BGP (TCP {BGP}) of the route server {server}"));
        }
        Some(rules)
    };
    let rules: Vec<SecurityRule> = listed.iter().filter_map(checked).flatten().collect();
    if listed.len() <= MAX_SERVICES && rules.len() > MAX_RULES {
        network.fault(LIST, format_args!("has more than {MAX_RULES} pairs of a protocol and a range of ports"));
    }
    network.has(LIST).then_some(rules)
}

fn opens_bgp(service: &SecurityRule, at: IpAddr) -> bool {
    let session =
        Packet { source: at, destination: at, protocol: Protocol::TCP, source_port: 0, destination_port: BGP };
    service.packets().contains(&session)
}

fn service(section: &Section<'_>, pools: &Claims, controller_address: Option<IpAddr>) -> Option<Vec<SecurityRule>> {
    section.only(&["name", "address", "protocol", "ports"]);
    let name = section.required::<String>("name");
    let mut address = section.required::<String>("address")?;
    if address == SiteServers::CONTROLLER_ADDRESS {
        let Some(controller_address) = controller_address else {
            section.fault("address", NoControllerAddress::default());
            return None;
        };
        address = controller_address.to_string();
    }
    let Ok(prefix) = address
        .parse::<types::Address>()
        .map(|one| IpNet::from(one.0))
        .or_else(|_| types::Prefix::with_host_bits(&address))
    else {
        section.fault("address", format_args!("`{}` is neither an IP address nor a prefix", address.escape_default()));
        return None;
    };
    if prefix != prefix.trunc() {
        let (one, all) = (prefix.addr(), prefix.trunc());
        section
            .fault("address", format_args!("{address} has host bits: write {one} for one address, or {all} for all"));
    } else if prefix.prefix_len() == 0 {
        section.fault("address", format_args!("{address} would open all that the isolation policy blocks"));
    } else {
        let wanted = Claim::new(prefix, Holder::Service { name: String::new() });
        for pool in pools.on(wanted.resource).filter(|held| held.excludes(&wanted)) {
            section.fault("address", format_args!("{address} overlaps with {pool}, which no tenant may reach"));
        }
    }
    let ports = section.one_or_more("ports").join(",");
    // E.g. from a variable that was not set.
    let is_empty = |key: &&str| !section.has(key) || section.is_empty_text(key);
    if let Some(key) = section.keys().filter(|key| ["protocol", "ports"].contains(key)).find(is_empty) {
        section.fault(key, "is empty: leave the key out to open all");
        return None;
    }
    let protocols = match section.value::<String>("protocol") {
        Some(protocol) => vec![protocol],
        None if ports.is_empty() => vec!["any".to_owned()],
        None => vec!["tcp".to_owned(), "udp".to_owned()],
    };
    let name = name?;
    let ranges: Vec<String> = match ports.parse::<types::PortList>() {
        Ok(list) => list.to_string().split(',').map(str::to_owned).collect(),
        Err(_) => vec![ports],
    };
    let rule = |(protocol, ports): (&String, &str)| {
        let rule = site::SecurityRule {
            id: name.clone(),
            direction: "egress".to_owned(),
            action: "permit".to_owned(),
            protocol: protocol.clone(),
            ipv6: prefix.addr().is_ipv6(),
            destination: prefix.trunc().to_string(),
            destination_ports: ports.to_owned(),
            ..Default::default()
        };
        let key = |field: &str| match field {
            ".id" => "name",
            ".destination_ports" => "ports",
            _ => "protocol",
        };
        let hint = |key| if key == "ports" { "; write ports or ranges, such as 80 or 80-90" } else { "" };
        let record = |key, fault| section.fault(key, format_args!("{fault}{}", hint(key)));
        parse_rule("", 0, rule).map_err(|error| record(key(&error.field), error.fault)).ok()
    };
    protocols.iter().flat_map(|protocol| ranges.iter().map(move |range| (protocol, range.as_str()))).map(rule).collect()
}

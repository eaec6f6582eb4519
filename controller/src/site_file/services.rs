//! `network.services` in the site file: what hosts may reach although it is behind the site's walls.

use std::net::IpAddr;

use ipnet::IpNet;
use proto::site;

use super::section::Section;
use crate::{
    network::{overlap, parse_rule},
    store::SecurityRule,
};

const LIST: &str = "services";
/// Each becomes rules on every port of every DPU.
const MAX_SERVICES: usize = 64;

/// The services as rules that permit them; `None` if the key is absent. Errors are recorded. `pools` are the prefixes
/// whose addresses the site gives to hosts and DPUs, with their keys.
pub(super) fn read(network: &Section<'_>, pools: &[(&str, IpNet)]) -> Option<Vec<SecurityRule>> {
    let listed = network.sections(LIST);
    if listed.len() > MAX_SERVICES {
        network.fault(LIST, format_args!("has {} entries, more than {MAX_SERVICES}", listed.len()));
    }
    network.has(LIST).then(|| listed.iter().filter_map(|one| service(one, pools)).flatten().collect())
}

fn service(section: &Section<'_>, pools: &[(&str, IpNet)]) -> Option<Vec<SecurityRule>> {
    section.only(&["name", "address", "protocol", "ports"]);
    let (name, address) = (section.required::<String>("name"), section.required::<String>("address")?);
    let Some(prefix) = address.parse::<IpAddr>().map(IpNet::from).ok().or_else(|| address.parse().ok()) else {
        section.fault("address", format_args!("`{}` is neither an IP address nor a prefix", address.escape_default()));
        return None;
    };
    if let Some((key, pool)) = pools.iter().find(|(_, pool)| overlap(pool, &prefix)) {
        section.fault("address", format_args!("{address} overlaps with {key} {pool}, which no tenant may reach"));
    }
    let ports: String = section.value("ports").unwrap_or_default();
    let protocols = match section.value::<String>("protocol") {
        Some(protocol) => vec![protocol],
        None if ports.is_empty() => vec!["any".to_owned()],
        None => vec!["tcp".to_owned(), "udp".to_owned()],
    };
    let name = name?;
    let rule = |protocol| {
        let rule = site::SecurityRule {
            id: name.clone(),
            direction: "egress".to_owned(),
            action: "permit".to_owned(),
            protocol,
            ipv6: prefix.addr().is_ipv6(),
            destination: prefix.to_string(),
            destination_ports: ports.clone(),
            ..Default::default()
        };
        let key = |field: &str| match field {
            ".id" => "name",
            ".destination_ports" => "ports",
            _ => "protocol",
        };
        parse_rule("", 0, rule).map_err(|error| section.fault(key(&error.field), error.fault)).ok()
    };
    protocols.into_iter().map(rule).collect()
}

//! Security groups on the wire.

use fleet::{SecurityGroup, SecurityRule};
use proto::site;
use serde::Serialize;

fn enum_name<T: Serialize>(word: T) -> String {
    serde_json::to_value(word).ok().and_then(|word| word.as_str().map(str::to_owned)).unwrap_or_default()
}

pub(crate) fn group_to_proto(group: SecurityGroup) -> site::SecurityGroup {
    let net = |net: Option<ipnet::IpNet>| net.map(|net| net.to_string()).unwrap_or_default();
    let ports = |ports: Option<(u16, u16)>| match ports {
        None => String::new(),
        Some((first, last)) if first == last => first.to_string(),
        Some((first, last)) => format!("{first}-{last}"),
    };
    let rule = |rule: SecurityRule| site::SecurityRule {
        id: rule.id,
        direction: enum_name(rule.direction),
        action: enum_name(rule.action),
        protocol: enum_name(rule.protocol),
        priority: rule.priority,
        ipv6: rule.ipv6,
        source: net(rule.source),
        destination: net(rule.destination),
        source_ports: ports(rule.source_ports),
        destination_ports: ports(rule.destination_ports),
    };
    site::SecurityGroup {
        name: group.name,
        tenant_organization_id: group.tenant,
        stateful_egress: group.stateful_egress,
        rules: group.rules.into_iter().map(rule).collect(),
        version: group.version.to_string(),
    }
}

//! Security groups on the wire.

use std::collections::BTreeSet;

use app::ops::{Caller, DetailedError, OpError, Operations, Permission, Reason, invalid_field, network_state};
use fleet::{SecurityGroup, SecurityRule, network::parse_rules};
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
        state: network_state(false).to_owned(),
    }
}

/// Returns a stored group with its state.
pub(super) async fn shown_group(ops: &Operations, group: SecurityGroup) -> Result<site::SecurityGroup, OpError> {
    let state = ops.security_group_state(&group).await?.to_owned();
    Ok(site::SecurityGroup { state, ..group_to_proto(group) })
}

/// Reads a group, changes it, and stores it at the version that was read. Without a version in the request, a change
/// that has come between is no reason to refuse it.
pub(super) async fn update_group(
    ops: &Operations,
    caller: &Caller,
    request: &site::UpdateSecurityGroupRequest,
) -> Result<site::SecurityGroup, DetailedError> {
    caller.require(Permission::ManageBelongings)?;
    let mut tries_left = if request.version.is_empty() { 8 } else { 0 };
    loop {
        let group = changed(group_to_proto(ops.security_group(caller, &request.name).await?), request)?;
        match ops.put_security_group_detailed(caller, group).await {
            Err(refusal) if refusal.error().is_because(Reason::StaleVersion) && tries_left > 0 => tries_left -= 1,
            done => return done.map(group_to_proto),
        }
    }
}

/// Returns rules in a form that can be compared, or `None` if they are invalid.
fn without_ids(rules: Vec<site::SecurityRule>) -> Option<Vec<SecurityRule>> {
    let parsed = parse_rules("rules", rules).ok()?;
    Some(parsed.into_iter().map(|rule| SecurityRule { id: String::new(), ..rule }).collect())
}

fn changed(
    mut group: site::SecurityGroup,
    request: &site::UpdateSecurityGroupRequest,
) -> Result<site::SecurityGroup, DetailedError> {
    let mut ids = BTreeSet::from_iter(group.rules.iter().map(|rule| rule.id.clone()));
    if let Some(unknown) = request.remove_rules.iter().find(|id| !ids.contains(*id)) {
        return Err(invalid_field(
            "remove_rules",
            format_args!("the group has no rule `{}`", unknown.escape_default()),
        ));
    }
    let gone = BTreeSet::from_iter(request.remove_rules.iter().chain(request.add_rules.iter().map(|rule| &rule.id)));
    group.rules.retain(|rule| !gone.contains(&rule.id));
    ids.extend(request.add_rules.iter().map(|rule| rule.id.clone()));
    let mut free_ids = (1..).map(|number| format!("rule-{number}")).filter(|id| !ids.contains(id));
    let kept = without_ids(group.rules.clone()).unwrap_or_default();
    // Invalid rules, or too many, are not compared: they are refused when the group is stored.
    let unnamed = request.add_rules.iter().filter(|rule| rule.id.is_empty()).cloned().collect();
    let are_valid = without_ids(unnamed).is_some();
    for rule in &request.add_rules {
        // A repeated request would add a twin, which still permits its traffic when the first is removed.
        if are_valid
            && rule.id.is_empty()
            && without_ids(vec![rule.clone()]).is_some_and(|parts| parts.iter().all(|part| kept.contains(part)))
        {
            continue;
        }
        let id = if rule.id.is_empty() { free_ids.next().unwrap_or_default() } else { rule.id.clone() };
        group.rules.push(site::SecurityRule { id, ..rule.clone() });
    }
    let version = if request.version.is_empty() { group.version } else { request.version.clone() };
    Ok(site::SecurityGroup {
        version,
        stateful_egress: request.stateful_egress.unwrap_or(group.stateful_egress),
        ..group
    })
}

//! Works out what each host stores about the fabric as a whole. It does no I/O.

use std::{
    cell::LazyCell,
    collections::{BTreeSet, HashMap},
};

use fleet::infiniband::FabricState;
use proto::fabric::FabricStatus;
use types::infiniband::{Guid, Opening};

use super::{
    examined::ExaminedHost,
    managers::{Agent, Census, ListedPorts},
};

/// The agent's fault is cut to this many characters.
const MAX_FAULT_LENGTH: usize = 300;

/// Counts the subnet managers, and tells those that tenants run on their hosts from the site's.
pub(super) fn take_census(
    hosts: &[ExaminedHost],
    reports: &[&FabricStatus],
    known: &BTreeSet<Guid>,
    is_starting: bool,
) -> Census {
    let rented_hosts = LazyCell::new(|| {
        let mut by_port = HashMap::new();
        for host in hosts.iter().filter(|host| host.record.instance.is_some()) {
            by_port.extend(host.next.ports.iter().map(|port| (port.guid, host.record.host.name.as_str())));
        }
        by_port
    });
    Census::of(reports, known, is_starting, |guid| rented_hosts.get(&guid).map(|name| (*name).to_owned()))
}

/// Returns the state of the whole fabric. While no agent can read the fabric, the stored openings stay. An *opening* is
/// a way in which the fabric fails to isolate tenants.
pub(super) fn fabric_state(
    hosts: &[ExaminedHost],
    report: Option<&FabricStatus>,
    census: &Census,
    are_agents_silent: bool,
) -> FabricState {
    // A host that has just reported its first ports has an empty copy, which must not hide a known opening.
    let mut stored_copies = hosts.iter().map(|host| &host.stored.fabric);
    let mut state = stored_copies.find(|copy| **copy != FabricState::default()).cloned().unwrap_or_default();
    if are_agents_silent {
        "`fabric-agent` does not report".clone_into(&mut state.fault);
        return state;
    }
    let Some(report) = report else { return state };
    match census.agent_of_master() {
        Some(Agent::Awaited) => return state,
        Some(Agent::Missing) => "the master subnet manager has no `fabric-agent`".clone_into(&mut state.fault),
        // An agent that has only just started does not end a fault.
        _ if !report.is_read && report.fault.is_empty() => {}
        _ => state.fault = types::one_line(&report.fault).chars().take(MAX_FAULT_LENGTH).collect(),
    }
    if !report.is_read {
        return state;
    }
    state.has_default_servers = report.has_default_servers;
    // An agent that has yet to report may be the one that has named a stored opening.
    if !census.awaits_agent() {
        state.openings.clear();
    }
    let names = report.openings.iter().chain(&census.named_openings);
    state.openings.extend(names.map(|name| name.parse().unwrap_or(Opening::Unknown)));
    for port in hosts.iter().flat_map(|host| &host.next.ports) {
        state.openings.extend(&port.openings);
    }
    if !census.dangers().is_empty() {
        state.openings.insert(Opening::SubnetManager);
    }
    state
}

/// Notes with each host that leaves its partitions which of the `known` subnet managers have yet to follow.
pub(super) fn note_outdated_managers(hosts: &mut [ExaminedHost], reports: &[&FabricStatus], known: &BTreeSet<Guid>) {
    let listed = LazyCell::new(|| ListedPorts::of(reports, known));
    for host in hosts {
        if host.next.ports.iter().any(|port| port.wanted.is_some()) {
            host.next.outdated_managers.clear();
            continue;
        }
        let has_had_key = host.stored.ports.iter().any(|port| port.keys().next().is_some());
        let mut outdated = if has_had_key { known.clone() } else { host.stored.outdated_managers.clone() };
        outdated.retain(|manager| listed.may_list(*manager, &host.next));
        host.next.outdated_managers = outdated;
    }
}

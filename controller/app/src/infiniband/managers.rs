//! A [`Census`] says which subnet managers the fabric has, and which of them have an agent. It does no I/O.
//!
//! # The failure that it prevents
//!
//! A subnet manager that takes over writes its own partitions into all ports. Without an agent it has none, which joins
//! all tenants, or old ones, which put a host back into its former tenant's partition.
//!
//! # Invariant
//!
//! A subnet manager on the fabric has a working agent, or the fabric counts as open. One that has had an agent stays
//! *known* after it has left, and a host goes to a new tenant only when no known subnet manager lists its ports.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use fleet::infiniband::HostPorts;
use proto::{fabric::FabricStatus, site};
use types::infiniband::{Guid, Opening};

use super::reports::is_of_master;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    Master,
    Standby,
    Absent,
    /// The fabric cannot be read.
    Unknown,
}

/// How a subnet manager's agent does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Agent {
    Reporting,
    /// It reports that it cannot write the partitions.
    Failing,
    Missing,
    /// The controller has only just started.
    Awaited,
    /// An agent of 0.4.0 reports, which does not say where it runs.
    Assumed,
    /// UFM configures it, and UFM's agent reports.
    OfUfm,
}

#[derive(Debug, Clone)]
struct Manager {
    /// The GUID is not known if the port does not answer.
    guid: Option<Guid>,
    lid: u32,
    role: Role,
    agent: Agent,
    /// A tenant has started it on the host of this name.
    host: Option<String>,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Census {
    managers: Vec<Manager>,
    /// The list may lack subnet managers for this reason, unless the text is empty.
    fault: String,
    /// The agents of the subnet managers on the fabric name these openings.
    pub(super) named_openings: BTreeSet<String>,
}

fn report_of<'a>(reports: &[&'a FabricStatus], manager: Guid) -> Option<&'a FabricStatus> {
    reports.iter().copied().find(|report| report.own_ports.contains(&manager.number()))
}

fn has_looked_for_managers(report: &FabricStatus) -> bool {
    !report.managers.is_empty() || !report.managers_fault.is_empty()
}

impl Census {
    /// `reports` are those of the agents that are not silent, the newest first. `rented_host` names the host of a port,
    /// if a tenant has it.
    pub(super) fn of(
        reports: &[&FabricStatus],
        known: &BTreeSet<Guid>,
        is_starting: bool,
        rented_host: impl Fn(Guid) -> Option<String>,
    ) -> Self {
        let agent_of = |guid: Guid| match report_of(reports, guid) {
            Some(report) if report.is_configured => Agent::Reporting,
            Some(_) => Agent::Failing,
            None if is_starting && known.contains(&guid) => Agent::Awaited,
            None => Agent::Missing,
        };
        let lists = || reports.iter().filter(|report| report.is_read && has_looked_for_managers(report));
        let list = lists().find(|report| is_of_master(report)).or_else(|| lists().next());
        let unplaced = reports.iter().find(|report| report.own_ports.is_empty());
        let mut older = unplaced.filter(|report| !has_looked_for_managers(report));

        let mut census = Self::default();
        census.named_openings.extend(unplaced.iter().flat_map(|report| report.openings.clone()));
        if let Some(list) = list {
            census.fault = types::one_line(&list.managers_fault).to_string();
        }
        for seen in list.iter().flat_map(|report| &report.managers) {
            let guid = Guid::new(seen.guid);
            let role = if seen.is_master { Role::Master } else { Role::Standby };
            let mut agent = if seen.is_of_ufm { Agent::OfUfm } else { guid.map_or(Agent::Missing, agent_of) };
            let host = if agent == Agent::Missing { guid.and_then(&rented_host) } else { None };
            if agent == Agent::Missing && host.is_none() && older.take().is_some() {
                agent = Agent::Assumed;
            }
            if let Some(report) = guid.and_then(|guid| report_of(reports, guid)) {
                census.named_openings.extend(report.openings.clone());
            }
            census.managers.push(Manager { guid, lid: seen.lid, role, agent, host });
        }
        for &guid in known {
            if !census.is_on_fabric(guid) {
                let role = if list.is_some() { Role::Absent } else { Role::Unknown };
                census.managers.push(Manager { guid: Some(guid), lid: 0, role, agent: agent_of(guid), host: None });
            }
        }
        census
    }

    fn on_fabric(&self) -> impl Iterator<Item = &Manager> {
        self.managers.iter().filter(|manager| matches!(manager.role, Role::Master | Role::Standby))
    }

    pub(super) fn is_on_fabric(&self, guid: Guid) -> bool {
        self.on_fabric().any(|manager| manager.guid == Some(guid))
    }

    /// Returns the subnet managers on the fabric that an agent has given partitions.
    pub(super) fn attended(&self) -> BTreeSet<Guid> {
        self.on_fabric()
            .filter(|manager| manager.agent == Agent::Reporting)
            .filter_map(|manager| manager.guid)
            .collect()
    }

    pub(super) fn agent_of_master(&self) -> Option<Agent> {
        self.on_fabric().find(|manager| manager.role == Role::Master).map(|master| master.agent)
    }

    pub(super) fn awaits_agent(&self) -> bool {
        self.on_fabric().any(|manager| manager.agent == Agent::Awaited)
    }

    /// Returns each reason for the opening `subnet_manager`.
    pub(super) fn dangers(&self) -> Vec<String> {
        let has_secret_keys = !self.named_openings.contains(Opening::ManagementKeys.name());
        let mut dangers = Vec::new();
        for manager in self.on_fabric() {
            let name = manager.guid.map_or_else(|| format!("LID {}", manager.lid), |guid| guid.to_string());
            match (manager.role, manager.agent) {
                // A tenant lacks the keys for a takeover, and must not be able to stop the site by starting a program.
                (Role::Standby, _) if manager.host.is_some() && has_secret_keys => {}
                (_, Agent::Missing) => dangers.push(format!("{name} has none")),
                (Role::Standby, Agent::Failing) => dangers.push(format!("that of {name} cannot write the partitions")),
                _ => {}
            }
        }
        if !self.fault.is_empty() {
            dangers.push(self.fault.clone());
        }
        dangers
    }

    pub(super) fn shown(&self) -> Vec<site::SubnetManager> {
        self.managers.iter().map(Manager::shown).collect()
    }
}

impl Manager {
    fn shown(&self) -> site::SubnetManager {
        let state = match self.role {
            Role::Master => "master",
            Role::Standby => "standby",
            Role::Absent => "absent",
            Role::Unknown => "unknown",
        };
        let agent = match self.agent {
            Agent::Reporting | Agent::OfUfm => "reporting",
            Agent::Failing => "failing",
            Agent::Missing => "missing",
            Agent::Awaited => "awaited",
            Agent::Assumed => "assumed",
        };
        site::SubnetManager {
            guid: self.guid.map(String::from).unwrap_or_default(),
            lid: self.lid,
            state: state.to_owned(),
            agent: agent.to_owned(),
            host: self.host.clone().unwrap_or_default(),
        }
    }
}

/// The ports that each known subnet manager has in a tenant's partition. `None` means that its agent does not tell.
pub(super) struct ListedPorts(BTreeMap<Guid, Option<HashSet<u64>>>);

impl ListedPorts {
    pub(super) fn of(reports: &[&FabricStatus], known: &BTreeSet<Guid>) -> Self {
        let ports_of = |manager: Guid| {
            let report = report_of(reports, manager).filter(|report| report.is_configured)?;
            Some(report.partitions.iter().flat_map(|partition| partition.guids.iter().copied()).collect())
        };
        Self(known.iter().map(|manager| (*manager, ports_of(*manager))).collect())
    }

    /// Returns true if this subnet manager is known, and may list one of the host's ports.
    pub(super) fn may_list(&self, manager: Guid, host: &HostPorts) -> bool {
        match self.0.get(&manager) {
            None => false,
            Some(None) => true,
            Some(Some(listed)) => host.ports.iter().any(|port| listed.contains(&port.guid.number())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{super::reports::tests::status, *};

    fn dangers(reports: &[&FabricStatus]) -> Vec<String> {
        Census::of(reports, &BTreeSet::new(), false, |_| None).dangers()
    }

    #[test]
    fn each_manager_on_the_fabric_needs_an_agent_that_works() {
        let master = status(1, &[1, 2]);
        let standby = status(2, &[1, 2]);
        assert_eq!(dangers(&[&standby, &master]), [""; 0]);
        assert_eq!(dangers(&[&master]), ["0x0000000000000002 has none"]);
        assert_eq!(dangers(&[&standby]), ["0x0000000000000001 has none"]);
        assert_eq!(dangers(&[&standby, &status(1, &[1, 2, 0])]), ["LID 7 has none"]);
        let failing = FabricStatus { is_configured: false, ..standby };
        assert_eq!(dangers(&[&failing, &master]), ["that of 0x0000000000000002 cannot write the partitions"]);
        let blind = FabricStatus { managers_fault: "no list".to_owned(), ..status(1, &[1]) };
        assert_eq!(dangers(&[&blind]), ["no list"]);
    }

    #[test]
    fn an_older_agent_stands_for_one_manager() {
        let older = FabricStatus { is_read: true, ..Default::default() };
        assert_eq!(dangers(&[&older, &status(1, &[1, 2])]), [""; 0]);
        assert_eq!(dangers(&[&older, &status(1, &[1, 2, 3])]).len(), 1);
    }

    #[test]
    fn ufms_agent_stands_only_for_the_managers_that_ufm_configures() {
        let mut report = FabricStatus { own_ports: Vec::new(), ..status(1, &[1, 2]) };
        report.managers[0].is_of_ufm = true;
        assert_eq!(dangers(&[&report]), ["0x0000000000000002 has none"]);
        report.managers[1].is_of_ufm = true;
        assert_eq!(dangers(&[&report]), [""; 0]);
        // A server of UFM that has left returns with UFM's partitions, so no host has to wait for it.
        assert!(Census::of(&[&report], &BTreeSet::new(), false, |_| None).attended().is_empty());
        let blind = FabricStatus { managers: Vec::new(), managers_fault: "no list".to_owned(), ..report };
        assert_eq!(dangers(&[&blind]), ["no list"]);
    }

    #[test]
    fn only_the_agent_of_a_known_manager_is_awaited_after_a_start() {
        let known = BTreeSet::from_iter(Guid::new(2));
        let census = Census::of(&[&status(1, &[1, 2, 3])], &known, true, |_| None);
        assert_eq!(census.dangers(), ["0x0000000000000003 has none"]);
    }

    #[test]
    fn a_tenants_manager_counts_only_if_it_can_take_over() {
        let count = |report| Census::of(&[&report], &BTreeSet::new(), false, |_| Some("h".to_owned())).dangers().len();
        assert_eq!(count(status(1, &[1, 2])), 0);
        assert_eq!(count(status(1, &[2, 1])), 1);
        assert_eq!(count(FabricStatus { openings: vec!["management_keys".to_owned()], ..status(1, &[1, 2]) }), 1);
    }
}

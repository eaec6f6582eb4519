//! The InfiniBand fabric: adapters, cables, two subnet managers, and the real `fabric-agent` beside each.
//!
//! ```text
//! agent    an agent's process
//! diags    what its commands print
//! subnet   which port has which keys, and who reaches whom
//! opensm   a subnet manager with its files
//! ```

mod agent;
mod diags;
mod opensm;
mod subnet;

use std::{collections::BTreeMap, time::Duration};

pub(crate) use self::{
    agent::FabricAgent,
    opensm::Role,
    subnet::{Condition, Port, SLOTS, Subnet},
};

#[derive(Default)]
pub(crate) struct Fabric {
    pub(crate) subnet: Subnet,
    /// The agents that run, by the subnet manager on their server.
    pub(crate) agents: BTreeMap<Role, FabricAgent>,
    /// The time since which a subnet manager or an agent has waited for the operator.
    pub(crate) alerting_since: Option<Duration>,
    pub(crate) reach: ReachAnswers,
}

/// What `reach --ib` has last said. The judge asks again only after a commit, or about other servers.
#[derive(Default)]
pub(crate) struct ReachAnswers {
    pub(crate) commits: u64,
    /// By the ids of two servers, whether their traffic is permitted. `None` means that the answer leaves it open.
    pub(crate) permitted: BTreeMap<[String; 2], Option<bool>>,
}

impl Fabric {
    /// Whether each subnet manager runs, and has an agent.
    pub(crate) fn runs_all_services(&self) -> bool {
        self.subnet.managers.iter().all(|(role, manager)| manager.is_running && self.agents.contains_key(role))
    }

    /// Whether a subnet manager is in charge, and each one that runs has an agent.
    pub(crate) fn is_attended(&self) -> bool {
        let mut running = self.subnet.managers.iter().filter(|(_, manager)| manager.is_running);
        self.subnet.in_charge().is_some() && running.all(|(role, _)| self.agents.contains_key(role))
    }

    /// Whether the subnet manager in charge has an agent, through which changes reach the fabric.
    pub(crate) fn has_agent_in_charge(&self) -> bool {
        self.subnet.in_charge().is_some_and(|role| self.agents.contains_key(&role))
    }

    /// Says what is unusual about the subnet managers, as the end of a sentence. It is mostly empty.
    pub(crate) fn circumstances(&self) -> String {
        let mut text = String::new();
        if self.subnet.has_keys_of_bare_standby {
            text += ", since a standby subnet manager without an agent has taken over";
        }
        if self.is_master_unattended() {
            text += ", while the master subnet manager lacks its agent";
        }
        if self.subnet.in_charge().is_none() {
            text += ", while no subnet manager runs";
        }
        if self.agents.is_empty() {
            text += ", while no `fabric-agent` runs";
        }
        text
    }

    /// Whether the master is in charge without its agent, so that no change reaches the fabric.
    pub(crate) fn is_master_unattended(&self) -> bool {
        self.subnet.in_charge() == Some(Role::Master) && !self.agents.contains_key(&Role::Master)
    }
}

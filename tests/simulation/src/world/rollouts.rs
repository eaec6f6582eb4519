//! What operators have ordered for all DPUs, and what keeps single DPUs from following.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
    time::Duration,
};

use proto::forge::ManagedHostNetworkConfigResponse;

use super::fleet_files::{Change, FleetFiles, SECOND_ROUTE_SERVER};

/// The site has had this route server from its first day.
const FIRST_ROUTE_SERVER: Ipv4Addr = Ipv4Addr::new(10, 180, 61, 5);

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Trouble {
    CutOff,
    RefusesApplies,
    /// The DPU's first uplink keeps going down and up.
    Flaps,
}

/// Why a rollout began.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Origin {
    /// An operator has made a change, and may come to regret it.
    #[default]
    Change,
    /// An operator has taken mistakes out of the files.
    Correction,
    /// The controller has started with an edited site file.
    Start,
}

/// The last rollout, as the operator means it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Order {
    /// When the status says that it began, or its latest rollback. Numbers are used again after a restore.
    pub(crate) began_at: String,
    /// The files before it.
    pub(crate) former: FleetFiles,
    pub(crate) added: Vec<Change>,
    pub(crate) removed: Vec<Change>,
    /// The product has accepted so many requests to take it back.
    pub(crate) rollbacks: u32,
    pub(crate) origin: Origin,
    /// These DPUs have been seen to run what they should since it ended.
    pub(crate) followers: BTreeSet<usize>,
    /// The operator has seen it end.
    pub(crate) is_over: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Rollouts {
    /// The operator keeps these current.
    pub(crate) files: FleetFiles,
    pub(crate) order: Option<Order>,
    /// When each rollout began that the status has ever shown.
    pub(crate) seen: BTreeSet<String>,
    /// When the operator next applies the files. That is repeated until it changes nothing.
    pub(crate) next_apply: Option<Duration>,
    /// Since when the rollout has been paused.
    pub(crate) paused_since: Option<Duration>,
    /// When each trouble ends, by the index of its DPU.
    pub(crate) troubles: BTreeMap<(usize, Trouble), Duration>,
    /// The second route server is down until then.
    pub(crate) maintenance_until: Duration,
    /// By DPU, the edited template that came with the last configuration that it acknowledged.
    edited_templates: BTreeMap<usize, String>,
}

impl Rollouts {
    /// Whether a trouble of a DPU lasts beyond `time`.
    pub(crate) fn has_trouble(&self, at: usize, trouble: Trouble, time: Duration) -> bool {
        self.troubles.get(&(at, trouble)).is_some_and(|until| time < *until)
    }

    /// Whether the operator's files have a change that can keep DPUs from being well.
    pub(crate) fn has_harmful_change(&self) -> bool {
        self.files.changes.iter().any(|change| !change.is_sound())
    }

    pub(crate) fn route_server_answers(&self, address: Ipv4Addr, now: Duration) -> bool {
        address == FIRST_ROUTE_SERVER || (address == SECOND_ROUTE_SERVER && now >= self.maintenance_until)
    }

    pub(crate) fn note_acknowledged(&mut self, at: usize, config: &ManagedHostNetworkConfigResponse) {
        match edited_template(config) {
            Some(file) => self.edited_templates.insert(at, file.to_owned()),
            None => self.edited_templates.remove(&at),
        };
    }

    /// Continues a sentence about what a DPU forwards. It is empty under the shipped templates.
    pub(crate) fn circumstances(&self, at: usize) -> String {
        match self.edited_templates.get(&at) {
            Some(file) => format!(", under an edited template that has passed the proof ({file})"),
            None => String::new(),
        }
    }
}

/// Names the operator's template that comes with a configuration.
pub(crate) fn edited_template(config: &ManagedHostNetworkConfigResponse) -> Option<&str> {
    Some(&config.software.as_ref()?.templates.as_ref()?.files.first()?.name)
}

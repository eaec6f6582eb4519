//! Records which DPUs' configurations each commit may have changed, until the one consumer takes them.

use std::{
    collections::{BTreeSet, HashSet},
    sync::{Mutex, MutexGuard, PoisonError},
};

use proto::MachineId;

use super::networks::Networks;
use crate::{
    ids::VpcId,
    records::{HostRecord, Vpc},
};

/// A commit that changes more hosts is a wide change. A commit group of single changes stays below this, and a batch of
/// renewed instances does not.
const MAX_NARROW_HOSTS: usize = 64;

/// The DPUs whose configurations may have changed. One can be listed more than once.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct ChangedDpus {
    /// Their host's quarantine has changed, or they were deleted.
    pub urgent: Vec<MachineId>,
    /// Their hosts changed in commits of a few hosts.
    pub narrow: Vec<MachineId>,
    /// Their hosts changed in commits of many hosts, or their networks did.
    pub wide: Vec<MachineId>,
}

/// What one or more commits have changed.
#[derive(Debug, Default)]
pub(super) struct Changes {
    pub(super) urgent: BTreeSet<MachineId>,
    pub(super) narrow: BTreeSet<MachineId>,
    pub(super) wide: BTreeSet<MachineId>,
    pub(super) vpcs: HashSet<VpcId>,
    pub(super) groups: HashSet<String>,
}

impl Changes {
    /// Adds the DPUs of a host that changed in a commit of `hosts` hosts.
    pub(super) fn add_host(&mut self, former: Option<&HostRecord>, new: Option<&HostRecord>, hosts: usize) {
        for dpu in former.into_iter().flat_map(|former| &former.dpus) {
            if new.is_none_or(|new| new.dpu(&dpu.id).is_none()) {
                self.urgent.insert(dpu.id.clone());
            }
        }
        let Some(new) = new else { return };
        let dpus = if former.is_some_and(|former| former.quarantine() != new.quarantine()) {
            &mut self.urgent
        } else if hosts <= MAX_NARROW_HOSTS {
            &mut self.narrow
        } else {
            &mut self.wide
        };
        dpus.extend(new.dpus.iter().map(|dpu| dpu.id.clone()));
    }

    /// The VPCs that have changed, or whose peer or security group has.
    pub(super) fn affected_vpcs(&self, networks: &Networks) -> Vec<VpcId> {
        if self.vpcs.is_empty() && self.groups.is_empty() {
            return Vec::new();
        }
        let is_affected = |vpc: &&Vpc| {
            self.vpcs.contains(&vpc.id)
                || vpc.peers.iter().any(|peer| self.vpcs.contains(peer))
                || vpc.security_group.as_ref().is_some_and(|group| self.groups.contains(group))
        };
        networks.vpcs().filter(is_affected).map(|vpc| vpc.id).collect()
    }
}

/// The changes since they were last taken. None are recorded until they are first asked for.
#[derive(Debug, Default)]
pub(super) struct ChangeLog(Mutex<Option<Changes>>);

impl ChangeLog {
    fn changes(&self) -> MutexGuard<'_, Option<Changes>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Call it once the changes can be read.
    pub(super) fn record(&self, new: Changes) {
        if let Some(all) = self.changes().as_mut() {
            all.urgent.extend(new.urgent);
            all.narrow.extend(new.narrow);
            all.wide.extend(new.wide);
            all.vpcs.extend(new.vpcs);
            all.groups.extend(new.groups);
        }
    }

    pub(super) fn take_urgent(&self) -> BTreeSet<MachineId> {
        self.changes().as_mut().map(|all| std::mem::take(&mut all.urgent)).unwrap_or_default()
    }

    pub(super) fn take(&self) -> Option<Changes> {
        self.changes().replace(Changes::default())
    }
}

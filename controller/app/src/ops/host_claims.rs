//! Keeps concurrent searches for a free host from trying the same one.

use std::{
    collections::BTreeSet,
    sync::{Mutex, PoisonError},
};

use proto::MachineId;

/// The hosts that searches are trying right now. Others skip them: racing for the same one would keep the writer busy.
#[derive(Debug, Default)]
pub(super) struct HostClaims(Mutex<BTreeSet<MachineId>>);

/// One of them, until this is dropped.
pub(super) struct HostClaim<'a>(&'a HostClaims, &'a MachineId);

impl HostClaims {
    pub(super) fn claim<'a>(&'a self, host: &'a MachineId) -> Option<HostClaim<'a>> {
        let is_first = self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(host.clone());
        is_first.then(|| HostClaim(self, host))
    }
}

impl Drop for HostClaim<'_> {
    fn drop(&mut self) {
        self.0.0.lock().unwrap_or_else(PoisonError::into_inner).remove(self.1);
    }
}

//! The little that the scheduler reads of the site.

use std::{
    sync::{Arc, Weak},
    time::Duration,
};

use fleet::HostRecord;
use proto::MachineId;
use store::Store;
use types::Timestamp;

/// The site's hosts, as far as scheduling depends on them. No method waits.
pub trait Hosts {
    /// Differs after each change of a host.
    type Version: PartialEq;

    /// `None` if the host is not known.
    fn version(&self, host: &MachineId) -> Option<Self::Version>;

    /// Up to `limit` hosts of an endless round over all, which `cursor` continues; `None` if they cannot be listed now.
    fn next_batch(&self, cursor: &mut String, limit: usize) -> Option<Vec<MachineId>>;

    /// The longest time since a DPU of the host has reported; `None` if that says nothing about its timer.
    fn silence(&self, host: &MachineId) -> Option<Duration>;

    /// Whether the host was last changed by a clock that has been set back since, so that its timer is wrong.
    fn is_ahead(&self, _host: &MachineId) -> bool {
        false
    }
}

/// The identity of a cached record, which each change replaces.
#[derive(Debug)]
pub struct RecordIdentity(Weak<HostRecord>);

impl PartialEq for RecordIdentity {
    fn eq(&self, other: &Self) -> bool {
        self.0.ptr_eq(&other.0)
    }
}

impl Hosts for Store {
    type Version = RecordIdentity;

    fn version(&self, host: &MachineId) -> Option<RecordIdentity> {
        Some(RecordIdentity(Arc::downgrade(&self.cached_now()?.host(host)?)))
    }

    fn next_batch(&self, cursor: &mut String, limit: usize) -> Option<Vec<MachineId>> {
        Some(self.cached_now()?.next_in_turn(cursor, limit))
    }

    fn silence(&self, host: &MachineId) -> Option<Duration> {
        let site = self.cached_now()?;
        // The timer may be that of a health report which expires.
        if site.host(host)?.next_report_expiry().is_some() {
            return None;
        }
        let (oldest, now) = (site.oldest_report(host)?, Timestamp::now());
        (oldest <= now).then(|| now.since(oldest))
    }

    fn is_ahead(&self, host: &MachineId) -> bool {
        let record = self.cached_now().and_then(|site| site.host(host));
        record.is_some_and(|record| record.is_ahead(Timestamp::now()))
    }
}

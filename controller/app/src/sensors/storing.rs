//! Stores what passes have found. Nothing is written unless it differs.

use std::{collections::HashMap, sync::Arc};

use bmc::sensors::FaultClass;
use fleet::{Finding, FindingId, HostRecord, hardware::KnownFaults};
use store::{Author, DirtyHosts, Store, StoreError};
use types::Timestamp;

use crate::change::{Change, ChangeContext};

/// Faults that one audit event names.
const MAX_NAMED: usize = 5;

/// Writes the findings about hosts' sensors, and hands the changed hosts to the reconciler.
pub(super) struct FaultWriter {
    pub(super) store: Store,
    pub(super) dirty: DirtyHosts,
}

impl FaultWriter {
    /// `None` if the host has been deleted.
    async fn begin(&self, record: &HostRecord, author: Option<&Author>) -> Result<Option<Change<'_>>, StoreError> {
        let mut tx = ChangeContext::new(&self.store, author).with_dirty(&self.dirty).begin().await?;
        Ok(tx.host(&record.host.id).await?.map(|_| tx))
    }

    /// Replaces a host's faults, with an audit event for those that begin or end.
    pub(super) async fn faults(
        &self,
        record: &HostRecord,
        before: &KnownFaults,
        after: &KnownFaults,
    ) -> Result<(), StoreError> {
        let author = Author::controller("its BMC reports that");
        let Some(mut tx) = self.begin(record, Some(&author)).await? else { return Ok(()) };
        if after.all().is_empty() {
            tx.remove_finding(&record.host.id, FindingId::PART_FAULTS).await?;
        } else {
            tx.put_finding(&record.host.id, &KnownFaults::FINDING.finding(after, Timestamp::now())).await?;
        }
        let changes = [("began", only_in(after, before)), ("ended", only_in(before, after))];
        let changes = changes.iter().filter(|(_, faults)| !faults.is_empty());
        let changes: Vec<_> = changes.map(|(verb, faults)| format!("hardware fault {verb}: {faults}")).collect();
        tx.describe(changes.join("; "));
        tx.commit().await
    }

    /// Notes since when and why a host's BMC could not be read, or that it can be.
    pub(super) async fn unread(
        &self,
        record: &HostRecord,
        unread: Option<(Timestamp, String)>,
    ) -> Result<(), StoreError> {
        if record.finding(&record.host.id, FindingId::SENSORS_UNREAD).is_some() == unread.is_some() {
            return Ok(());
        }
        let Some(mut tx) = self.begin(record, None).await? else { return Ok(()) };
        match unread {
            Some((since, why)) => {
                tx.put_finding(&record.host.id, &Finding::new(FindingId::SENSORS_UNREAD, why, since)).await?
            }
            None => drop(tx.remove_finding(&record.host.id, FindingId::SENSORS_UNREAD).await?),
        }
        tx.commit().await
    }

    /// Tells each host how many in its rack have a leak.
    pub(super) async fn rack_leaks(&self, records: &[Arc<HostRecord>]) -> Result<(), StoreError> {
        let mut leaking: HashMap<&str, u64> = HashMap::new();
        for record in records.iter().filter(|record| KnownFaults::of(record).with(FaultClass::Leak).next().is_some()) {
            if let Some(rack) = record.host.rack.as_deref() {
                *leaking.entry(rack).or_default() += 1;
            }
        }
        for record in records {
            let id = &record.host.id;
            let count = record.host.rack.as_deref().and_then(|rack| leaking.get(rack)).copied();
            if record.finding(id, FindingId::RACK_LEAKS).and_then(|found| found.value.as_u64()) == count {
                continue;
            }
            let Some(mut tx) = self.begin(record, None).await? else { continue };
            match count {
                Some(count) => {
                    tx.put_finding(id, &Finding::new(FindingId::RACK_LEAKS, count, Timestamp::now())).await?
                }
                None => drop(tx.remove_finding(id, FindingId::RACK_LEAKS).await?),
            }
            tx.commit().await?;
        }
        Ok(())
    }
}

fn only_in(faults: &KnownFaults, others: &KnownFaults) -> String {
    let own: Vec<_> =
        faults.all().iter().map(|known| &known.fault).filter(|fault| others.same_as(fault).is_none()).collect();
    let named = own.iter().take(MAX_NAMED).map(|fault| format!("{} ({})", fault.part, fault.class.name()));
    let more = (own.len() > MAX_NAMED).then(|| format!("and {} more", own.len() - MAX_NAMED));
    named.chain(more).collect::<Vec<_>>().join(", ")
}

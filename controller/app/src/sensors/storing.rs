//! Stores what passes have found. Nothing is written unless it differs.

use std::{collections::HashMap, sync::Arc};

use bmc::sensors::{EverRead, FaultClass, Reading};
use fleet::{
    Finding, FindingId, HostRecord,
    hardware::{GpuSerials, KnownDetectors, KnownFaults, KnownParts},
    infiniband::HostPorts,
};
use store::{Author, DirtyHosts, Store, StoreError};
use types::Timestamp;

use super::account::Coverage;
use crate::{
    change::{Change, ChangeContext},
    findings::{self, BootReading, EVER_READ},
};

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

    async fn put(&self, record: &HostRecord, finding: Finding) -> Result<(), StoreError> {
        let Some(mut tx) = self.begin(record, None).await? else { return Ok(()) };
        tx.put_finding(&record.host.id, &finding).await?;
        tx.commit().await
    }

    /// Replaces a host's faults, with an audit event for those that begin or end. Returns false if the stored faults are
    /// no longer `before`, as after a waiver.
    pub(super) async fn faults(
        &self,
        record: &HostRecord,
        before: &KnownFaults,
        after: &KnownFaults,
    ) -> Result<bool, StoreError> {
        let mut changes = Vec::new();
        for (verb, faults) in [("began", only_in(after, before)), ("ended", only_in(before, after))] {
            if !faults.is_empty() {
                changes.push(format!("hardware fault {verb}: {faults}"));
            }
        }
        let author = if changes.is_empty() { None } else { Some(Author::controller("its BMC reports that")) };
        let Some(mut tx) = self.begin(record, author.as_ref()).await? else { return Ok(true) };
        if KnownFaults::of(&tx.host_record(&record.host.id).await?) != *before {
            return Ok(false);
        }
        if after.all().is_empty() {
            tx.remove_finding(&record.host.id, FindingId::PART_FAULTS).await?;
        } else {
            tx.put_finding(&record.host.id, &KnownFaults::FINDING.finding(after, Timestamp::now())).await?;
        }
        if !changes.is_empty() {
            tx.describe(changes.join("; "));
        }
        tx.commit().await?;
        Ok(true)
    }

    /// Remembers a host's leak detectors, unless some that it had are missing.
    pub(super) async fn detectors(&self, record: &HostRecord, shown: &KnownDetectors) -> Result<(), StoreError> {
        let Ok(known) = KnownDetectors::FINDING.read_or_default(record) else { return Ok(()) };
        if known == *shown || !known.missing_from(shown).is_empty() {
            return Ok(());
        }
        self.put(record, KnownDetectors::FINDING.finding(shown, Timestamp::now())).await
    }

    /// Remembers the parts that a full pass has shown, beside those that are missing.
    pub(super) async fn parts(&self, record: &HostRecord, reading: &Reading) -> Result<(), StoreError> {
        let Ok(before) = KnownParts::FINDING.read_or_default(record) else { return Ok(()) };
        let after = before.after(reading);
        if after == before {
            return Ok(());
        }
        self.put(record, KnownParts::FINDING.finding(&after, Timestamp::now())).await
    }

    /// Remembers the resources that a host's BMC has handed out. A stored value that cannot be read is not replaced.
    pub(super) async fn ever_read(&self, record: &HostRecord, ever_read: &EverRead) -> Result<(), StoreError> {
        if EVER_READ.read(record).is_err() || *ever_read == findings::ever_read(record) {
            return Ok(());
        }
        self.put(record, EVER_READ.finding(ever_read, Timestamp::now())).await
    }

    /// Remembers the serial numbers of a host's GPUs.
    pub(super) async fn gpu_serials(&self, record: &HostRecord, reading: &Reading) -> Result<(), StoreError> {
        let Ok(before) = GpuSerials::FINDING.read_or_default(record) else { return Ok(()) };
        let after = before.after(reading);
        if after == before {
            return Ok(());
        }
        self.put(record, GpuSerials::FINDING.finding(&after, Timestamp::now())).await
    }

    /// Compares the serial numbers of a host's InfiniBand adapters with the known ones.
    pub(super) async fn adapter_serials(&self, record: &HostRecord, reading: &Reading) -> Result<(), StoreError> {
        let shown = reading.adapter_serials();
        let changed_ports = |record: &HostRecord| {
            let before = HostPorts::FINDING.of(record)?.value;
            let mut after = before.clone();
            after.take_serials(&shown);
            if after == before { None } else { Some(after) }
        };
        if reading.is_off || shown.is_empty() || changed_ports(record).is_none() {
            return Ok(());
        }
        let Some(mut tx) = self.begin(record, None).await? else { return Ok(()) };
        let Some(ports) = changed_ports(&tx.host_record(&record.host.id).await?) else { return Ok(()) };
        tx.put_finding(&record.host.id, &ports.finding(Timestamp::now())).await?;
        tx.commit().await
    }

    /// Notes that a host's parts have been read after a boot.
    pub(super) async fn boot_reading(&self, record: &HostRecord, reading: &BootReading) -> Result<(), StoreError> {
        self.put(record, BootReading::FINDING.finding(reading, Timestamp::now())).await
    }

    /// Stores what has changed of a host's power, unless a command or another reading has come since `record`.
    pub(super) async fn power(&self, record: &HostRecord, changed: &[Finding]) -> Result<(), StoreError> {
        if changed.is_empty() {
            return Ok(());
        }
        let Some(mut tx) = self.begin(record, None).await? else { return Ok(()) };
        let host = &record.host.id;
        let current = tx.host_record(host).await?;
        let is_same = |fact| current.finding(host, fact) == record.finding(host, fact);
        if !is_same(rules::Bmc::power) || !is_same(rules::Bmc::last_power_request) {
            return Ok(());
        }
        for finding in changed {
            tx.put_finding(host, finding).await?;
        }
        tx.commit().await
    }

    /// Notes since when and why a host's BMC has not been read completely, or that it has been.
    pub(super) async fn coverage(&self, record: &HostRecord, coverage: Coverage) -> Result<(), StoreError> {
        let stored = record.finding(&record.host.id, FindingId::SENSORS_UNREAD);
        let wanted = match coverage {
            Coverage::Undecided => return Ok(()),
            Coverage::Read => None,
            Coverage::Unread { since, why } => {
                // A restart of the controller does not shorten the time, and a clock that was set back does not stop it.
                let since = stored.map_or(since, |stored| stored.at).min(Timestamp::now());
                Some(Finding::new(FindingId::SENSORS_UNREAD, why, since))
            }
        };
        if stored == wanted.as_ref() {
            return Ok(());
        }
        let Some(mut tx) = self.begin(record, None).await? else { return Ok(()) };
        match wanted {
            Some(finding) => tx.put_finding(&record.host.id, &finding).await?,
            None => drop(tx.remove_finding(&record.host.id, FindingId::SENSORS_UNREAD).await?),
        }
        tx.commit().await
    }

    /// Tells each host how many in its rack have a leak.
    pub(super) async fn rack_leaks(&self, records: &[Arc<HostRecord>]) -> Result<(), StoreError> {
        let mut leaking: HashMap<&str, u64> = HashMap::new();
        for record in records.iter().filter(|record| KnownFaults::of(record).has_counting(FaultClass::Leak)) {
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
    let heeded = faults.all().iter().filter(|known| !known.is_ignored);
    let own: Vec<_> = heeded.map(|known| &known.fault).filter(|fault| others.same_as(fault).is_none()).collect();
    let named = own.iter().take(MAX_NAMED).map(|fault| format!("{} ({})", fault.part, fault.class.name()));
    let more = (own.len() > MAX_NAMED).then(|| format!("and {} more", own.len() - MAX_NAMED));
    named.chain(more).collect::<Vec<_>>().join(", ")
}

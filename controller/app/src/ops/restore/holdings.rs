//! Keeps the table of what DPUs use from a lost database.
//!
//! **Invariant.** Nothing that such a DPU has reported is given to anybody else, until that DPU has confirmed a
//! configuration of this database. Silence, a restart of the controller and `sitectl dpu accept` do not end that. Only a later
//! configuration from a lost database does, whose report then replaces the earlier ones.
//!
//! **The failure that this prevents.** The database has as free whatever was given out after its backup. A second owner
//! of a VNI would share a segment with the first.

use std::{collections::BTreeSet, net::IpAddr};

use fleet::{
    Dpu, Enforced, Holding, Holdings, HoldingsTable, HostRecord, InstanceInterface, Observation, SinceBackup, Vpc,
    network::{NetworkVersions, is_released_group},
};
use ipnet::IpNet;
use proto::{ConfigVersion, MachineId, forge::DpuHoldings};
use store::{Store, StoreError, Tx};
use types::Timestamp;

use super::fencing::RunningVersions;
use crate::{
    change::ChangeContext,
    interlocks::{LOST_RELEASE, Served, lost_instance},
    network::rivals_of_vpc,
    ops::error::OpError,
};

/// At most so much is kept for one DPU, and as much for its peers. A real one uses far less.
const MAX_HOLDINGS: usize = 4_096;
/// A table with so many DPUs takes no more that the site does not know.
const MAX_DPUS: usize = 250_000;
const MAX_TENANT_CHARS: usize = 256;

/// A DPU's report, as far as it tells what the DPU uses.
#[derive(Clone, Copy)]
pub(in crate::ops) struct ReportedUse<'a> {
    pub(in crate::ops) seen: &'a Observation,
    /// Older agents and NICo's never send this.
    pub(in crate::ops) holdings: Option<&'a DpuHoldings>,
}

impl ReportedUse<'_> {
    /// Updates the table for a DPU of the site. It needs the database only if the table changes.
    pub(in crate::ops) async fn note(
        self,
        store: &Store,
        record: &HostRecord,
        dpu: &Dpu,
        is_fenced: bool,
    ) -> Result<(), StoreError> {
        if self.shows_later_configuration(store, record, dpu) {
            Box::pin(self.replace(store)).await?;
        }
        let has_witness = Served::before_quarantine(record, &dpu.id).is_some();
        // An older agent now reports this database's quarantine, which would hide what the DPU had.
        if has_witness && lost_instance(record).is_some() && self.holdings.is_none_or(|it| it.config.is_empty()) {
            return Ok(());
        }
        if is_fenced
            && !has_witness
            && let Some(served) = self.holdings.and_then(Served::behind_quarantine)
            && served.instance != self.seen.instance
        {
            Box::pin(note_served(store, dpu, &served)).await?;
        }
        if is_fenced && self.shows_lost_release(record) {
            Box::pin(note_lost_release(store, record)).await?;
            return Box::pin(self.add(store, SinceBackup::OwnChanges)).await;
        }
        if is_fenced {
            return Box::pin(self.add(store, self.since_backup(store, record, dpu))).await;
        }
        if self.holdings.is_some() && record.numbers_of(&dpu.id).loopback.is_none() {
            return Box::pin(self.add(store, SinceBackup::Unknown)).await;
        }
        let runs =
            NetworkVersions { host: self.seen.observed_network_version, instance: self.seen.observed_instance_version };
        if store.with_holdings(|table| table.of(&dpu.id).is_some()) && runs == NetworkVersions::desired(record, dpu) {
            return Box::pin(store.set_holdings(&dpu.id, None)).await;
        }
        Ok(())
    }

    /// Returns true if a lost database has configured the DPU since its last report. A backup from the middle of a recovery has
    /// what the DPU used at that time, which may be another tenant's by now.
    ///
    /// The fence's own version cannot tell this. A poll renews the fence before any report names what the DPU uses now, and an
    /// accepted DPU has no fence but keeps its holdings.
    fn shows_later_configuration(self, store: &Store, record: &HostRecord, dpu: &Dpu) -> bool {
        let former = record.observations.get(&dpu.id).and_then(|last| last.observed_network_version);
        if self.seen.observed_network_version == former {
            return false;
        }
        let unknown = RunningVersions::of_report(self.seen).never_assigned(store, dpu, record, self.seen.observed_at);
        unknown.is_some_and(|versions| versions.observed_network_version.is_some())
    }

    /// Keeps only what this report names, if the table has the DPU.
    async fn replace(self, store: &Store) -> Result<(), StoreError> {
        let dpu = &self.seen.dpu;
        let Some(mut holdings) = store.with_holdings(|table| table.of(dpu).cloned()) else { return Ok(()) };
        holdings.tenant = None;
        holdings.own.clear();
        holdings.of_peers.clear();
        self.add_to(&mut holdings);
        store.set_holdings(dpu, Some(holdings)).await
    }

    /// Returns true if the DPU has the instance that the database has for it, but as one that is being released.
    fn shows_lost_release(self, record: &HostRecord) -> bool {
        let Some(instance) = &record.instance else { return false };
        let interfaces = self.holdings.iter().flat_map(|reported| &reported.filters).flat_map(|it| &it.interfaces);
        let mut groups = interfaces.filter_map(|interface| interface.network_security_group.as_ref());
        self.seen.instance == Some(instance.id)
            && instance.deletion_requested_at.is_none()
            && groups.any(is_released_group)
    }

    /// Updates the table for a DPU that the site does not know, and that keeps what it runs.
    pub(in crate::ops) async fn note_unknown(self, store: &Store) -> Result<(), StoreError> {
        let is_configured = self.holdings.is_some() || self.seen.observed_network_version.is_some();
        if is_configured && store.with_holdings(HoldingsTable::dpu_count) < MAX_DPUS {
            self.add(store, SinceBackup::OwnChanges).await?;
        }
        Ok(())
    }

    async fn add(self, store: &Store, since_backup: SinceBackup) -> Result<(), StoreError> {
        let dpu = &self.seen.dpu;
        let stored = store.with_holdings(|table| table.of(dpu).cloned());
        let mut holdings = stored.clone().unwrap_or_default();
        self.add_to(&mut holdings);
        // A fenced DPU that gets this database's quarantine is not refused, so it stops saying what it had before.
        if let Some(reported) = self.holdings {
            holdings.enforced = Some(Enforced::of(reported));
        }
        // Later versions of this database must not hide a change that was seen once.
        if holdings.since_backup != SinceBackup::OwnChanges {
            holdings.since_backup = since_backup;
        }
        if stored.as_ref() == Some(&holdings) {
            return Ok(());
        }
        store.note_foreign_dpu().await?;
        store.set_holdings(dpu, Some(holdings)).await
    }

    fn add_to(self, holdings: &mut Holdings) {
        let Some(reported) = self.holdings else {
            for interface in &self.seen.details.interfaces {
                add_bounded(&mut holdings.own, addresses(&interface.addresses).chain(prefixes(&interface.prefixes)));
            }
            return;
        };
        if !reported.tenant.is_empty() {
            let printable = reported.tenant.chars().filter(|letter| !letter.is_control());
            holdings.tenant = Some(printable.take(MAX_TENANT_CHARS).collect());
        }
        add_bounded(&mut holdings.own, addresses(&reported.addresses).chain([Holding::Asn(reported.asn)]));
        add_bounded(&mut holdings.own, addresses(&reported.public_addresses));
        add_bounded(&mut holdings.own, vnis(&reported.vnis).chain(prefixes(&reported.prefixes)));
        add_bounded(&mut holdings.of_peers, vnis(&reported.peer_vnis).chain(prefixes(&reported.peer_prefixes)));
    }

    /// Finds out how a fenced DPU differs from the backup. That it has no instance now proves nothing: a tenant can have
    /// come and gone, and left its data on the host. So the agent has to say since when nothing has come or gone.
    fn since_backup(self, store: &Store, record: &HostRecord, dpu: &Dpu) -> SinceBackup {
        let since = self.holdings.and_then(|reported| reported.unchanged_since.parse::<ConfigVersion>().ok());
        let Some(since) = since else { return SinceBackup::Unknown };
        let Some(runs) = self.seen.observed_network_version else { return SinceBackup::Unknown };
        let is_of_this_site = runs.micros() >= record.host.added_at.micros();
        if store.last_restored_at().is_none() || !is_of_this_site {
            return SinceBackup::OwnChanges;
        }
        let desired = record.host.desired_network_version;
        let is_earlier = since.number() < desired.number() && since.micros() < desired.micros();
        // A later version is that of a quarantine which the fenced DPU has got from this database.
        let is_before_restore = store.last_restored_at().is_some_and(|at| since.micros() < at.micros());
        let is_in_backup = (since == desired || is_earlier) && is_before_restore && !store.is_lost(&dpu.id, since);
        if is_in_backup && self.serves_stored_instance(store, record, dpu) {
            SinceBackup::OnlyRollouts
        } else {
            SinceBackup::OwnChanges
        }
    }

    /// True if the DPU serves the instance that the database has for it in a version that it knows, or none like the
    /// database.
    fn serves_stored_instance(self, store: &Store, record: &HostRecord, dpu: &Dpu) -> bool {
        let desired = NetworkVersions::desired(record, dpu).instance;
        // An operator can have narrowed the instance's network since the restore.
        let is_outdated = self.seen.observed_instance_version.zip(desired).is_some_and(|(runs, desired)| {
            let is_since_restore = store.last_restored_at().is_some_and(|at| desired.micros() > at.micros());
            is_since_restore && runs.number() < desired.number() && !store.is_lost_of_instance(&dpu.id, runs)
        });
        match &record.instance {
            Some(instance) if desired.is_some() => {
                self.seen.instance == Some(instance.id)
                    && (self.seen.observed_instance_version == desired || is_outdated)
                    && self.seen.observed_instance_config_version.is_none_or(|runs| runs == instance.config_version)
            }
            _ => self.seen.instance.is_none(),
        }
    }
}

async fn note_served(store: &Store, dpu: &Dpu, served: &Served) -> Result<(), StoreError> {
    let mut tx = ChangeContext::new(store, None).begin().await?;
    tx.put_finding(&dpu.id, &Served::BEFORE_QUARANTINE.finding(served, Timestamp::now())).await?;
    tx.commit().await
}

async fn note_lost_release(store: &Store, record: &HostRecord) -> Result<(), StoreError> {
    if LOST_RELEASE.is_set(record) {
        return Ok(());
    }
    let mut tx = ChangeContext::new(store, None).begin().await?;
    // The finding must not be left for the host's next instance.
    let present = tx.instance_on(&record.host.id).await?.map(|instance| instance.id);
    if present == record.instance.as_ref().map(|instance| instance.id) {
        tx.put_finding(&record.host.id, &LOST_RELEASE.finding(&true, Timestamp::now())).await?;
    }
    tx.commit().await
}

fn add_bounded(set: &mut BTreeSet<Holding>, more: impl Iterator<Item = Holding>) {
    for holding in more {
        if set.len() < MAX_HOLDINGS {
            set.insert(holding);
        }
    }
}

fn addresses(texts: &[String]) -> impl Iterator<Item = Holding> {
    texts.iter().filter_map(|text| text.split('/').next()?.parse().ok()).map(Holding::Address)
}

fn prefixes(texts: &[String]) -> impl Iterator<Item = Holding> {
    texts.iter().filter_map(|text| text.parse::<IpNet>().ok()).map(|prefix| Holding::Prefix(prefix.trunc()))
}

fn vnis(numbers: &[u32]) -> impl Iterator<Item = Holding> {
    numbers.iter().copied().map(Holding::Vni)
}

/// True if a fenced DPU's last report has shown that it differs from the backup only by rollouts.
pub(in crate::ops) fn differs_only_by_rollouts(store: &Store, dpu: &MachineId) -> bool {
    store
        .with_holdings(|table| table.of(dpu).is_some_and(|holdings| holdings.since_backup == SinceBackup::OnlyRollouts))
}

/// Refuses to put a host into a VPC in which it would meet another tenant. The VPCs of its `present` interfaces pass.
/// Tenants read the error, so it names neither the DPU nor the other tenant.
pub(in crate::ops) async fn check_uncontested(
    tx: &mut Tx,
    vpcs: &[Vpc],
    present: &[InstanceInterface],
) -> Result<(), OpError> {
    for vpc in vpcs {
        let is_new = present.iter().all(|interface| interface.vpc != vpc.id);
        if is_new && !rivals_of_vpc(tx, vpc).await?.is_empty() {
            return Err(OpError::FailedPrecondition(format!(
                "VPC `{}` takes no hosts for now: since a restore of the site's database, its numbers are in use \
                 elsewhere. Use a new VPC, or ask an operator",
                vpc.name
            )));
        }
    }
    Ok(())
}

/// Returns the DPUs that have reported this address, or a prefix that begins with it, and that the site does not have.
pub(in crate::ops) async fn absent_holders(tx: &mut Tx, address: IpAddr) -> Result<Vec<MachineId>, StoreError> {
    let holders: BTreeSet<MachineId> = tx.with_holdings(|table| {
        if table.has(Holding::Address(address)) {
            return table.holders(Holding::Address(address)).cloned().collect();
        }
        let prefixes = table.prefixes().filter(|prefix| prefix.network() == address);
        prefixes.flat_map(|prefix| table.holders(Holding::Prefix(prefix))).cloned().collect()
    });
    let mut absent = Vec::new();
    for dpu in holders {
        if tx.dpu(&dpu).await?.is_none() {
            absent.push(dpu);
        }
    }
    Ok(absent)
}

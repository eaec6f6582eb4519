//! Adds machines to the site, with the addresses that their DPUs need, and selects among them.

mod completion;
mod corrections;
mod expected;
mod known;
mod new_dpu;
mod selector;
mod shared_addresses;
mod undone;

use std::sync::Arc;

use fleet::{DpuNumbers, HostRecord, NewHost, SiteCache, network::SiteNetwork};
use proto::MachineId;
use rules::{Purposes, RuleSet};
use store::{Added, Author, Store, StoreError};
use tracing::info;
use types::Timestamp;

use self::{
    known::{KnownMachines, ToDo},
    shared_addresses::refuse_shared,
};
use crate::{
    bmc_identity::{carry_keys, note_description},
    change::{Change, ChangeContext},
    network::give_dpu_addresses,
};

pub use completion::complete_known;
pub(crate) use completion::{bmc_address, description_of, is_same_bmc};
pub use corrections::{Correction, corrections};
pub(crate) use expected::expect_hosts_in;
pub use expected::{ExpectedEntries, expect_hosts, plan_expected};
pub use selector::Selector;
pub(crate) use undone::undone_by;

/// A BMC whose password is given without a user has this one.
pub(crate) const DEFAULT_BMC_USER: &str = "root";

/// Numbers of hosts that were added, changed and left unchanged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct AddedHosts {
    /// Hosts that were not known.
    pub added: u32,
    /// Known hosts that were described differently.
    pub changed: u32,
    /// Known hosts that already match their description.
    pub unchanged: u32,
}

impl AddedHosts {
    /// Counts one more host.
    pub fn count(&mut self, added: Added) {
        match added {
            Added::New => self.added += 1,
            Added::Changed => self.changed += 1,
            Added::Unchanged => self.unchanged += 1,
        }
    }
}

/// Gives the rules that decide a host.
type RulesOf<'a> = &'a (dyn Fn(&HostRecord) -> Arc<RuleSet> + Sync);

/// New hosts that are added in one transaction; others can write between two.
const BATCH_SIZE: usize = 2_000;

/// Adds hosts or updates known ones, and assigns loopback and admin addresses to their DPUs. DPUs for which no address
/// is left are added, but cannot be configured until there is one.
///
/// Everything is checked before anything is written. All changes of known hosts and the first [`BATCH_SIZE`] new ones are
/// written together or not at all; further new ones follow in batches. If that is interrupted, the same call adds the
/// rest.
///
/// # Errors
/// If a name, a DPU or an address of a machine belongs to another one; then nothing changed. If the database fails; then
/// batches before that are there.
pub async fn add_hosts(
    store: &Store,
    site: Option<&SiteNetwork>,
    hosts: &[NewHost],
    now: Timestamp,
) -> Result<AddedHosts, StoreError> {
    add_hosts_under(None, None, store, site, hosts, now).await
}

/// [`add_hosts`] while `rules` move the hosts, on behalf of an author.
///
/// # Errors
/// Also as for [`check_dpus_in_time`].
pub async fn add_hosts_under(
    rules: Option<RulesOf<'_>>,
    author: Option<&Author>,
    store: &Store,
    site: Option<&SiteNetwork>,
    hosts: &[NewHost],
    now: Timestamp,
) -> Result<AddedHosts, StoreError> {
    let changes = ChangeContext::new(store, author);
    add_hosts_in(changes, changes.begin_alone().await?, rules, &Purposes::default(), site, hosts, now).await
}

/// [`add_hosts`] under a pack with these purposes, on behalf of an author. The other two functions go by the default
/// purposes: they take a host that starts in a renamed free state as new, so that it is wiped.
///
/// # Errors
/// As for [`add_hosts`].
pub async fn add_hosts_with(
    purposes: &Purposes,
    author: Option<&Author>,
    store: &Store,
    site: Option<&SiteNetwork>,
    hosts: &[NewHost],
    now: Timestamp,
) -> Result<AddedHosts, StoreError> {
    let changes = ChangeContext::new(store, author);
    add_hosts_in(changes, changes.begin_alone().await?, None, purposes, site, hosts, now).await
}

/// [`add_hosts_under`], with one change for each batch. The caller begins the first, with `begin_alone`.
pub(crate) async fn add_hosts_in<'a>(
    changes: ChangeContext<'a, '_>,
    (mut tx, site_before): (Change<'a>, Arc<SiteCache>),
    rules: Option<RulesOf<'_>>,
    purposes: &Purposes,
    site: Option<&SiteNetwork>,
    hosts: &[NewHost],
    now: Timestamp,
) -> Result<AddedHosts, StoreError> {
    // After a restore, DPUs that the backup lacks may still use the addresses that look free.
    let site = site.filter(|_| changes.store.paused_since().is_none());
    if let Some(rules) = rules {
        hosts.iter().try_for_each(|new| check_dpus_in_time(rules, &site_before, new))?;
    }
    let (same, hosts): (Vec<_>, Vec<_>) = hosts.iter().partition(|new| tx.is_described(new, &site_before));
    refuse_shared(&site_before, &hosts)?;
    carry_keys(&mut tx, &site_before, &hosts).await?;
    let mut known = KnownMachines::new(Arc::clone(&site_before), &mut tx).await?;
    let (mut counts, mut new, mut others) = (AddedHosts::default(), Vec::new(), Vec::new());
    counts.unchanged = u32::try_from(same.len()).unwrap_or(u32::MAX);
    for host in hosts {
        match known.compare(host) {
            ToDo::Add => new.push(host),
            ToDo::Compare => {
                others.push(host);
                if let Some(record) = site_before.host(&host.id) {
                    note_description(&mut tx, &record, host, now).await?;
                    if new_dpu::misses_setup(purposes, &record, host) {
                        tx.put_finding(&host.id, &fleet::DPU_AWAITS_SETUP.finding(&true, now)).await?;
                    }
                }
                counts.count(tx.add_host_with(purposes, host, now).await.map_err(|error| known.explain(host, error))?);
            }
        }
    }
    drop((known, site_before));
    if let Some(site) = site {
        give_dpu_addresses(&mut tx, site, &dpus_of(&others), now).await?;
    }
    // Hosts that come back after their deletion are new, too.
    let returned = usize::try_from(counts.added).unwrap_or(usize::MAX);
    let updated = others.len().saturating_sub(returned);
    tx.describe(described(returned, updated));
    for (place, batch) in new.chunks(BATCH_SIZE).enumerate() {
        if place > 0 {
            tx.commit().await?;
            info!(added = place * BATCH_SIZE, of = new.len(), "hosts are being added");
            tx = changes.begin().await?;
        }
        tx.add_new_hosts_with(purposes, batch, now).await?;
        tx.describe(if place == 0 { described(batch.len() + returned, updated) } else { described(batch.len(), 0) });
        if let Some(site) = site {
            give_dpu_addresses(&mut tx, site, &dpus_of(batch), now).await?;
        }
        counts.added += u32::try_from(batch.len()).unwrap_or(u32::MAX);
    }
    tx.commit_if_changed().await?;
    Ok(counts)
}

/// What [`add_hosts_under`] would do with each host. Its transaction is rolled back.
///
/// # Errors
/// The same.
pub async fn plan_hosts(rules: RulesOf<'_>, store: &Store, hosts: &[NewHost]) -> Result<Vec<Added>, StoreError> {
    let (mut tx, site) = ChangeContext::new(store, None).begin_alone().await?;
    hosts.iter().try_for_each(|new| check_dpus_in_time(rules, &site, new))?;
    let differing: Vec<&NewHost> = hosts.iter().filter(|new| !tx.is_described(new, &site)).collect();
    refuse_shared(&site, &differing)?;
    let mut known = KnownMachines::new(Arc::clone(&site), &mut tx).await?;
    let mut plan = Vec::with_capacity(hosts.len());
    for host in hosts {
        plan.push(match known.compare(host) {
            ToDo::Add => Added::New,
            ToDo::Compare if tx.is_described(host, &site) => Added::Unchanged,
            ToDo::Compare => tx.add_host(host, Timestamp::now()).await.map_err(|error| known.explain(host, error))?,
        });
    }
    Ok(plan)
}

/// Refuses new DPUs of a host whose lifecycle is ending: the rules do not make up for steps that a DPU has missed.
///
/// # Errors
/// [`StoreError::Leaving`].
pub fn check_dpus_in_time(rules: RulesOf<'_>, site: &SiteCache, new: &NewHost) -> Result<(), StoreError> {
    let Some(known) = site.host(&new.id) else { return Ok(()) };
    match new.dpus.iter().find(|dpu| known.dpu(&dpu.id).is_none()) {
        Some(dpu) if rules(&known).is_ending(&known.life.state) => Err(StoreError::Leaving {
            dpu: dpu.name.clone(),
            host: known.host.name.clone(),
            state: known.life.state.to_string(),
        }),
        _ => Ok(()),
    }
}

/// The end of an error about an initial state that the rules lack: the nearest state, if one is similar.
#[must_use]
pub fn state_hint(rules: &RuleSet, state: &str) -> String {
    let states = || rules.states().map(rules::StatePath::as_str);
    let nearest = states().find(|known| known.eq_ignore_ascii_case(state)).or_else(|| types::nearest(state, states()));
    nearest.map(|nearest| format!(", did you mean `{nearest}`?")).unwrap_or_default()
}

/// The act of adding hosts. `known` ones were described differently.
fn described(new: usize, known: usize) -> String {
    format!("added hosts: {new} new, {known} known")
}

fn dpus_of(hosts: &[&NewHost]) -> Vec<MachineId> {
    hosts.iter().flat_map(|host| &host.dpus).map(|dpu| dpu.id.clone()).collect()
}

/// Assigns loopback and admin addresses to DPUs without them, e.g. because none were left when they were added. Not
/// while the site is paused.
pub async fn give_missing_addresses(store: &Store, site: &SiteNetwork, now: Timestamp) -> Result<(), StoreError> {
    if store.paused_since().is_some() {
        return Ok(());
    }
    let (mut tx, known) = ChangeContext::new(store, None).begin_alone().await?;
    let lacks = |has: DpuNumbers| {
        has.loopback.is_none()
            || has.admin_address.is_none()
            || (site.routed.is_some() && has.asn.is_none())
            || (site.intercept.is_some() && has.intercept_vtep.is_none())
    };
    let mut dpus = Vec::new();
    for record in known.after("") {
        dpus.extend(record.dpus.iter().map(|dpu| &dpu.id).filter(|dpu| lacks(record.numbers_of(dpu))).cloned());
    }
    if !dpus.is_empty() {
        give_dpu_addresses(&mut tx, site, &dpus, now).await?;
    }
    tx.commit().await
}

//! What the end of the pause after a restore, or of a DPU's fence, changes for tenants on InfiniBand. It does no I/O.

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
};

use fleet::{
    HostRecord, IbPartition, SiteCache,
    infiniband::{Port, Standing},
};
use proto::fabric::FabricStatus;
use types::infiniband::{KeyPool, PKey};

use super::contested::{Member, members};
use crate::interlocks::is_instance_gone;

/// Returns the keys of the pool that the fabric shows on each port, by its GUID.
pub(crate) fn keys_by_port(report: &FabricStatus, pool: KeyPool) -> HashMap<u64, Vec<PKey>> {
    let mut keys: HashMap<u64, Vec<PKey>> = HashMap::new();
    for Member { key, guid } in members(report, pool) {
        keys.entry(guid).or_default().push(key);
    }
    keys
}

/// Returns the partition that a host's instance asks for on one of its ports.
pub(super) fn asked_partition(site: &SiteCache, standing: &Standing<'_>, port: &Port) -> Option<Arc<IbPartition>> {
    site.partitions.get(&standing.asked.get(&port.guid)?.to_string()).pop()
}

/// Returns a sentence for each host with a key that the restored database does not give it.
pub(crate) fn cuts_by_resume(site: &SiteCache, switches: &rules::Site, report: &FabricStatus) -> BTreeSet<String> {
    let mut cuts = BTreeSet::new();
    let Some(settings) = &switches.fabric else { return cuts };
    let mut keys_by_port = keys_by_port(report, settings.pool);
    for record in site.after("") {
        let Some(standing) = Standing::of(&record, switches) else { continue };
        for port in standing.stored.ports.iter().filter(|port| port.taken_by.is_none()) {
            let asked = asked_partition(site, &standing, port);
            for key in keys_by_port.remove(&port.guid.number()).unwrap_or_default() {
                if asked.as_ref().is_none_or(|partition| partition.pkey != key) {
                    let host = &record.host.name;
                    let remedy = remedy(site, &record, key).unwrap_or_default();
                    cuts.insert(types::one_line(&format!(
                        "{host} loses the InfiniBand key {key} after the resume, once its DPU is confirmed or accepted{remedy}"
                    )));
                }
            }
        }
    }
    for key in keys_by_port.values().flatten() {
        cuts.insert(format!("`resume` takes the InfiniBand key {key} from ports that are not in the backup"));
    }
    cuts
}

/// Says how the instance of a host keeps a key, if its tenant has a partition with that key.
fn remedy(site: &SiteCache, record: &HostRecord, key: PKey) -> Option<String> {
    if is_instance_gone(record) {
        return None;
    }
    let instance = record.instance.as_ref()?;
    let mut partitions = site.partitions.all().into_iter();
    let partition = partitions.find(|one| one.pkey == key && one.tenant == instance.tenant && !one.is_terminating)?;
    Some(format!(", unless you run `sitectl instance update {} --ib {}`", instance.id, partition.metadata.name))
}

/// What changes on InfiniBand when a host's ports get the partitions that its stored instance asks for.
#[derive(Default)]
pub(crate) struct KeyChanges {
    /// A port lacks the key of each partition with one of these names.
    pub(crate) joined: BTreeSet<String>,
    /// A port has each of these keys, and loses it.
    pub(crate) lost: BTreeSet<PKey>,
}

impl KeyChanges {
    /// Compares the request of a host's instance with the last readings of its ports. A quarantined host joins nothing.
    pub(crate) fn of(site: &SiteCache, standing: &Standing<'_>) -> Self {
        let mut changes = Self::default();
        for port in standing.stored.ports.iter().filter(|port| port.taken_by.is_none() && !port.place.is_in_doubt()) {
            let mut present = BTreeSet::from_iter(port.surplus.iter().copied());
            if port.is_confirmed {
                present.extend(port.wanted.map(|membership| membership.pkey));
            }
            if !standing.is_cut_off
                && let Some(partition) = asked_partition(site, standing, port)
                && !present.remove(&partition.pkey)
            {
                changes.joined.insert(partition.metadata.name.clone());
            }
            changes.lost.append(&mut present);
        }
        changes
    }
}

//! Holds back the keys that a lost database may have given to another tenant. It does no I/O.
//!
//! # The failure that it prevents
//!
//! A partition is deleted after a backup, and another tenant's new one gets its key. After the restore the first
//! partition is back, while the other tenant's ports keep the key. Whoever joined it would reach them.
//!
//! # Invariant
//!
//! A key is *contested* while a port keeps it whose tenant is in doubt. No port gets such a key that does not have it
//! already. Until the fabric has been read, that holds for all keys.
//!
//! Only the agent's configuration changes. The ports stay assigned, so they show as joining.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use proto::fabric::{FabricConfig, FabricStatus};
use types::infiniband::{KeyPool, PKey};

use super::examined::ExaminedHost;

/// This key tells the agent to take a port out of all partitions of the pool.
pub(super) const NO_PARTITION: u32 = 0;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Member {
    pub(super) key: PKey,
    pub(super) guid: u64,
}

/// Takes contested keys out of `config`. Returns them, each with a host or port that keeps it.
pub(super) fn hold_back_contested(
    config: &mut FabricConfig,
    hosts: &[ExaminedHost],
    complete_report: Option<&FabricStatus>,
    pool: KeyPool,
) -> BTreeMap<PKey, String> {
    let mut contested = BTreeMap::new();
    let mut in_doubt = HashMap::new();
    for host in hosts.iter().filter(|host| host.keeps_keys && host.is_in_doubt) {
        let own_ports = host.next.ports.iter().filter(|port| port.taken_by.is_none());
        in_doubt.extend(own_ports.map(|port| (port.guid.number(), &host.record.host.name)));
    }
    if in_doubt.is_empty() && !config.keeps_unlisted {
        return contested;
    }
    let Some(report) = complete_report else {
        for port in config.ports.iter_mut().filter(|port| port.pkey != Some(NO_PARTITION)) {
            port.pkey = None;
        }
        return contested;
    };

    let members = members(report, pool);
    let listed: HashSet<u64> = config.ports.iter().map(|port| port.guid).collect();
    for Member { key, guid } in &members {
        if let Some(host) = in_doubt.get(guid) {
            contested.entry(*key).or_insert_with(|| (*host).clone());
        } else if config.keeps_unlisted && !listed.contains(guid) {
            contested.entry(*key).or_insert_with(|| format!("the unknown port {guid:#018x}"));
        }
    }
    for port in &mut config.ports {
        if let Some(key) = port.pkey.and_then(PKey::new)
            && contested.contains_key(&key)
            && !members.contains(&Member { key, guid: port.guid })
        {
            port.pkey = Some(NO_PARTITION);
        }
    }
    contested
}

/// Returns the members that were read, and those that the subnet manager lists, as their links may be down.
pub(super) fn members(report: &FabricStatus, pool: KeyPool) -> BTreeSet<Member> {
    let mut members = BTreeSet::new();
    for port in &report.ports {
        let entries = port.host_table.iter().chain(&port.switch_table);
        let table: Vec<u16> = entries.filter_map(|entry| u16::try_from(*entry).ok()).collect();
        members.extend(pool.keys_in(&table).map(|key| Member { key, guid: port.guid }));
    }
    for partition in &report.partitions {
        if let Some(key) = PKey::new(partition.pkey) {
            members.extend(partition.guids.iter().map(|&guid| Member { key, guid }));
        }
    }
    members
}

//! Who holds each partition key, and which key a new partition gets. It does no I/O.

use std::collections::BTreeSet;

use fleet::{
    IbPartition, SiteCache,
    network::{Claim, Claims, Holder, Resource},
};
use proto::fabric::FabricStatus;
use types::infiniband::{KeyPool, PKey};

use super::exchange::Exchange;

/// Returns the keys that a port has, or gets when its link comes up.
pub(super) fn keys_on_fabric(report: &FabricStatus) -> BTreeSet<PKey> {
    let read = report.pkeys_in_use.iter().filter_map(|key| key.parse().ok());
    read.chain(report.partitions.iter().filter_map(|partition| PKey::new(partition.pkey))).collect()
}

fn claim(key: PKey, holder: Holder) -> Claim {
    Claim::new(Resource::PartitionKey(key.number()), holder)
}

impl Exchange {
    /// Returns the claims on partition keys, for the site's table.
    pub(crate) fn claims(&self, site: &SiteCache) -> Vec<Claim> {
        self.claims_with(site.partitions.all().iter().map(AsRef::as_ref))
    }

    /// Returns the claims of these partitions, and those of the fabric that they do not explain.
    pub(crate) fn claims_with<'a>(&self, partitions: impl IntoIterator<Item = &'a IbPartition>) -> Vec<Claim> {
        // An agent that has just started knows less than its last complete report.
        let reports = [self.report().map(|(status, _)| status), self.last_complete_report()];
        let mut unexplained: BTreeSet<PKey> =
            reports.iter().flatten().flat_map(|report| keys_on_fabric(report)).collect();
        let mut claims = Vec::new();
        for partition in partitions {
            unexplained.remove(&partition.pkey);
            claims.push(claim(partition.pkey, Holder::Partition { name: partition.metadata.name.clone() }));
        }
        unexplained.extend(self.assessment().contested.keys());
        claims.extend(unexplained.into_iter().map(|key| claim(key, Holder::Fabric)));
        claims
    }
}

/// Returns true if a new partition can have this key.
pub(crate) fn is_free_key(claims: &Claims, key: PKey) -> bool {
    claims.rival_of(&claim(key, Holder::Partition { name: String::new() })).is_none()
}

/// Returns the lowest free key that was never used, or else the one that has been free for the longest time. A backup
/// is least likely to have that key in another tenant's partition.
pub(crate) fn next_key(pool: KeyPool, claims: &Claims, freed: &[PKey]) -> Option<PKey> {
    let used = BTreeSet::from_iter(freed);
    let unused = pool.keys().filter(|key| !used.contains(key));
    unused.chain(freed.iter().copied()).find(|key| pool.contains(*key) && is_free_key(claims, *key))
}

//! What the controller wants of the fabric. Pure.

use std::collections::{BTreeMap, BTreeSet};

use proto::fabric::{ConfiguredPartition, FabricConfig};
use types::infiniband::{Guid, KeyPool, PKey};

/// Which port has which key of the pool.
pub(super) type Members = BTreeSet<(PKey, Guid)>;

/// Returns the members with keys of the pool, as a report has them.
pub(super) fn partitions_of(members: &Members, pool: KeyPool) -> Vec<ConfiguredPartition> {
    let mut by_key: BTreeMap<PKey, Vec<u64>> = BTreeMap::new();
    for (key, guid) in members.iter().filter(|(key, _)| pool.contains(*key)) {
        by_key.entry(*key).or_default().push(guid.number());
    }
    by_key.into_iter().map(|(key, guids)| ConfiguredPartition { pkey: key.number().into(), guids }).collect()
}

/// What a port is to have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Wish {
    /// This one key of the pool, or none.
    Only(Option<PKey>),
    /// What it has.
    Kept,
}

/// A configuration that makes no sense, and is not applied.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum ConfigError {
    #[error("the controller names no pool of keys")]
    Pool,
    #[error("the controller lists the port {0:#x} twice, or with a key outside the pool")]
    Port(u64),
}

/// A checked configuration. A port has one entry, so it is never in two partitions.
#[derive(Debug, Clone)]
pub(super) struct Wanted {
    pub(super) version: String,
    pub(super) pool: KeyPool,
    /// Each with the version of its wish.
    pub(super) ports: BTreeMap<Guid, (Wish, u64)>,
    unlisted: Wish,
}

impl Wanted {
    pub(super) fn of(config: FabricConfig) -> Result<Self, ConfigError> {
        let ends = PKey::new(config.first_pkey).zip(PKey::new(config.last_pkey));
        let (pool, mut ports) =
            (ends.and_then(|(first, last)| KeyPool::new(first, last)).ok_or(ConfigError::Pool)?, BTreeMap::new());
        for port in &config.ports {
            let wish = match port.pkey {
                None => Some(Wish::Kept),
                Some(0) => Some(Wish::Only(None)),
                Some(key) => PKey::new(key).filter(|key| pool.contains(*key)).map(|key| Wish::Only(Some(key))),
            };
            if Guid::new(port.guid)
                .zip(wish)
                .is_none_or(|(guid, wish)| ports.insert(guid, (wish, port.version)).is_some())
            {
                return Err(ConfigError::Port(port.guid));
            }
        }
        Ok(Self {
            version: config.version,
            pool,
            ports,
            unlisted: if config.keeps_unlisted { Wish::Kept } else { Wish::Only(None) },
        })
    }

    pub(super) fn wish(&self, guid: Guid) -> Wish {
        self.ports.get(&guid).map_or(self.unlisted, |(wish, _)| *wish)
    }

    /// The members that a fabric with these is to have.
    pub(super) fn members(&self, present: &Members) -> Members {
        let listed = self.ports.iter().filter_map(|(guid, (wish, _))| match wish {
            Wish::Only(key) => Some(((*key)?, *guid)),
            Wish::Kept => None,
        });
        let kept = present.iter().filter(|(key, guid)| self.pool.contains(*key) && self.wish(*guid) == Wish::Kept);
        listed.chain(kept.copied()).collect()
    }
}

#[cfg(test)]
pub(super) mod tests {
    use proto::fabric::WantedPort;

    use super::*;

    pub(in crate::fabric) fn config(ports: &[(u64, Option<u32>)], version: u64) -> FabricConfig {
        let ports = ports.iter().map(|&(guid, pkey)| WantedPort { guid, pkey, version }).collect();
        FabricConfig { version: version.to_string(), first_pkey: 0x100, last_pkey: 0x1ff, ports, keeps_unlisted: false }
    }

    pub(in crate::fabric) fn members(pairs: &[(u16, u64)]) -> Members {
        pairs.iter().map(|&(key, guid)| (PKey::new(key).unwrap(), Guid::new(guid).unwrap())).collect()
    }

    #[test]
    fn only_ports_that_the_site_is_unsure_of_keep_their_keys() {
        let (config, present) = (
            config(&[(1, Some(0x100)), (2, Some(0)), (3, None)], 1),
            members(&[(0x101, 1), (0x101, 2), (0x101, 3), (0x101, 4)]),
        );
        assert_eq!(Wanted::of(config.clone()).unwrap().members(&present), members(&[(0x100, 1), (0x101, 3)]));
        let restored = Wanted::of(FabricConfig { keeps_unlisted: true, ..config }).unwrap();
        assert_eq!(restored.members(&present), members(&[(0x100, 1), (0x101, 3), (0x101, 4)]));
    }

    #[test]
    fn a_port_in_two_partitions_or_outside_the_pool_is_refused() {
        for ports in
            [&[(1, Some(0x100)), (1, Some(0x101))][..], &[(1, Some(0x7fff))], &[(1, Some(0x8100))], &[(1, Some(0x200))]]
        {
            assert_eq!(Wanted::of(config(ports, 1)).unwrap_err(), ConfigError::Port(1), "{ports:x?}");
        }
        assert_eq!(Wanted::of(FabricConfig::default()).unwrap_err(), ConfigError::Pool);
    }
}

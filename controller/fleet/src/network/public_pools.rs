//! The pools of public addresses in the site file.

use std::{collections::BTreeMap, net::Ipv4Addr};

use ipnet::{IpNet, Ipv4Net};
use serde::{Deserialize, Serialize};

use super::claim::{Claim, Holder};

/// The prefixes that the site's border routes, by the name of their pool.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublicPools(BTreeMap<String, Vec<Ipv4Net>>);

impl PublicPools {
    /// Their key in the site file's `network`.
    pub const KEY: &str = "public_pools";

    /// Adds a prefix to a pool, which may be new.
    pub fn add(&mut self, pool: &str, prefix: Ipv4Net) {
        self.0.entry(pool.to_owned()).or_default().push(prefix);
    }

    /// Returns true if the site has no pool.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the pools' names, in order.
    #[must_use]
    pub fn names(&self) -> Vec<&str> {
        self.0.keys().map(String::as_str).collect()
    }

    /// Returns each prefix after the name of its pool.
    pub fn prefixes(&self) -> impl Iterator<Item = (&str, Ipv4Net)> {
        self.0.iter().flat_map(|(pool, prefixes)| prefixes.iter().map(|prefix| (pool.as_str(), *prefix)))
    }

    /// Returns the addresses that a pool gives out. A prefix of four or more keeps its first and its last.
    pub fn addresses(&self, pool: &str) -> impl DoubleEndedIterator<Item = Ipv4Addr> {
        self.0.get(pool).into_iter().flatten().flat_map(Ipv4Net::hosts)
    }

    /// Returns those of `addresses` that a pool gives out, in their order.
    pub fn addresses_among(&self, pool: &str, addresses: &[Ipv4Addr]) -> impl Iterator<Item = Ipv4Addr> {
        let is_given_out = move |address: &Ipv4Addr| {
            self.0.get(pool).into_iter().flatten().any(|prefix| {
                let is_edge = *address == prefix.network() || *address == prefix.broadcast();
                prefix.contains(address) && (prefix.prefix_len() >= 31 || !is_edge)
            })
        };
        addresses.iter().copied().filter(is_given_out)
    }

    /// Returns the name of the pool that has an address.
    #[must_use]
    pub fn pool_of(&self, address: Ipv4Addr) -> Option<&str> {
        self.prefixes().find(|(_, prefix)| prefix.contains(&address)).map(|(pool, _)| pool)
    }

    /// Returns the claims on the prefixes.
    pub fn claims(&self) -> impl Iterator<Item = Claim> {
        self.prefixes()
            .map(|(pool, prefix)| Claim::new(IpNet::V4(prefix), Holder::PublicPool { name: pool.to_owned() }))
    }
}

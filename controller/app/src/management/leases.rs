//! The leases of the management networks, by address and by MAC. Pure.

use std::{collections::BTreeMap, net::Ipv4Addr};

use fleet::Lease;
use types::{MacAddress, Timestamp};

/// Leases in which no address and no MAC occurs twice. Those of the site's machines stay after they expire.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Leases {
    by_address: BTreeMap<Ipv4Addr, Lease>,
    by_mac: BTreeMap<MacAddress, Ipv4Addr>,
}

impl Leases {
    /// The lease of a MAC, which may have expired.
    #[must_use]
    pub fn of_mac(&self, mac: MacAddress) -> Option<&Lease> {
        self.by_address.get(self.by_mac.get(&mac)?)
    }

    /// The lease of an address, which may have expired.
    #[must_use]
    pub fn of_address(&self, address: Ipv4Addr) -> Option<&Lease> {
        self.by_address.get(&address)
    }

    /// All leases, by address.
    pub fn iter(&self) -> impl Iterator<Item = &Lease> {
        self.by_address.values()
    }

    /// The leases that have not expired, by address.
    pub fn active(&self, now: Timestamp) -> impl Iterator<Item = &Lease> {
        self.iter().filter(move |lease| lease.expires_at > now)
    }

    /// Adds a lease in place of those with its address or MAC, unless one of these is newer.
    pub fn insert(&mut self, lease: Lease) {
        let rivals = [self.of_address(lease.address).copied(), self.of_mac(lease.mac).copied()];
        if rivals.iter().flatten().any(|rival| rival.renewed_at > lease.renewed_at) {
            return;
        }
        for rival in rivals.iter().flatten() {
            self.by_address.remove(&rival.address);
            self.by_mac.remove(&rival.mac);
        }
        self.by_mac.insert(lease.mac, lease.address);
        self.by_address.insert(lease.address, lease);
    }
}

impl FromIterator<Lease> for Leases {
    fn from_iter<I: IntoIterator<Item = Lease>>(leases: I) -> Self {
        let mut all = Self::default();
        leases.into_iter().for_each(|lease| all.insert(lease));
        all
    }
}

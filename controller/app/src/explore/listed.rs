//! Looks up listed machines and BMCs by what identifies them.

use std::collections::HashMap;

use bmc::Url;
use proto::site::BmcSpec;
use types::MacAddress;

use crate::inventory::bmc_address;

/// What identifies a machine.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) enum Key {
    Serial(String),
    Address(String),
    Mac(MacAddress),
}

impl Key {
    /// Those of a listed machine, the most reliable first.
    pub(super) fn of_listed(serial: &str, bmc: Option<&BmcSpec>) -> Vec<Self> {
        let serial = (!serial.is_empty()).then(|| Self::Serial(serial.to_owned()));
        let address = bmc.and_then(|bmc| bmc_address(&bmc.url)).map(Self::Address);
        let mac = bmc.and_then(|bmc| bmc.mac.parse().ok()).map(Self::Mac);
        [serial, address, mac].into_iter().flatten().collect()
    }

    /// Those of a BMC, in the same order. A list may name its address without the port.
    pub(super) fn of_found(serials: &[String], url: &str, macs: &[MacAddress]) -> Vec<Self> {
        let host = Url::parse(url).ok().and_then(|url| url.host_str().map(str::to_owned));
        let addresses = [bmc_address(url), host].into_iter().flatten().map(Self::Address);
        serials.iter().cloned().map(Self::Serial).chain(addresses).chain(macs.iter().copied().map(Self::Mac)).collect()
    }
}

/// Values by their keys. Of two with the same key, the first counts.
pub(super) struct Index<T>(HashMap<Key, T>);

impl<T: Copy> Index<T> {
    pub(super) fn new(entries: impl IntoIterator<Item = (Vec<Key>, T)>) -> Self {
        let mut index = HashMap::new();
        for (keys, value) in entries {
            for key in keys {
                index.entry(key).or_insert(value);
            }
        }
        Self(index)
    }

    /// The value of the first key that has one.
    pub(super) fn find(&self, keys: &[Key]) -> Option<T> {
        keys.iter().find_map(|key| self.0.get(key).copied())
    }
}

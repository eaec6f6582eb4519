//! A few bytes for each host that rule most hosts out of a search. A record is spread over many allocations, so reading
//! all records would mostly wait for memory.

use std::{
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher, Hash},
    net::IpAddr,
};

use super::{
    matching::{Quality, bmcs, inventory_serials, macs, names, part_of},
    query::{Query, endpoint},
};
use crate::records::{AttachedAddresses, HostRecord};

const SEPARATOR: char = '\0';

/// What a host can be found by. It has to cover all that [`Query::best_match`] compares.
#[derive(Debug)]
pub(crate) struct SearchKeys {
    /// The names whose parts match, in lower case.
    names: Box<str>,
    /// Of the values that match as a whole.
    hashes: Box<[u32]>,
}

impl SearchKeys {
    pub(crate) fn of(record: &HostRecord) -> Self {
        let names: Vec<_> = names(record).map(|(_, name, _)| name.to_lowercase()).collect();
        let ids = record.dpus.iter().map(|dpu| dpu.id.as_str()).chain([record.host.id.as_str()]);
        let serials = inventory_serials(record);
        let texts = ids
            .chain(macs(record).map(|(_, mac, _)| mac))
            .chain(bmcs(record).flat_map(|(bmc, _)| [bmc.serial.as_str(), endpoint(&bmc.url).0]))
            .chain(serials.iter().map(String::as_str));
        let hashes = texts
            .map(|text| hash(text.to_lowercase()))
            .chain(names.iter().map(hash))
            .chain(addresses(record).map(hash))
            .chain(record.instance.iter().map(|instance| hash(instance.id)));
        Self { hashes: hashes.collect(), names: names.join(&SEPARATOR.to_string()).into() }
    }
}

/// A query, prepared for [`SearchKeys`].
pub(crate) struct KeyQuery<'q> {
    query: &'q Query,
    hashes: Vec<u32>,
}

impl<'q> KeyQuery<'q> {
    pub(crate) fn new(query: &'q Query) -> Self {
        let texts = [&query.mac, &query.server, &query.leased_to].into_iter().flatten().chain([&query.text]);
        Self { query, hashes: texts.map(hash).chain(query.address.map(hash)).chain(query.instance.map(hash)).collect() }
    }

    /// The quality of [`Query::best_match`]. The record is read only if a whole value may match.
    pub(crate) fn quality(&self, keys: &SearchKeys, record: &HostRecord) -> Option<Quality> {
        if self.hashes.iter().any(|hash| keys.hashes.contains(hash)) {
            return self.query.best_match(record).map(|found| found.quality);
        }
        let text = self.query.text();
        keys.names.contains(text).then(|| keys.names.split(SEPARATOR).find_map(|name| part_of(name, text)))?
    }
}

fn addresses(record: &HostRecord) -> impl Iterator<Item = IpAddr> {
    let of_bmcs = bmcs(record).map(|(bmc, _)| endpoint(&bmc.url).0.parse().ok());
    let of_dpus = record.dpu_numbers.values().flat_map(|its| [its.admin_address, its.loopback, its.intercept_vtep]);
    let interfaces = record.instance.iter().flat_map(|instance| instance.all_interfaces());
    let of_instance = interfaces.flat_map(|its| [Some(its.address), its.ipv6, its.vrf_loopback]);
    let public = AttachedAddresses::of(record).into_iter().flat_map(|attached| attached.addresses);
    of_bmcs.chain(of_dpus).chain(of_instance).flatten().chain(public.map(IpAddr::from))
}

/// A collision only makes a search read one more record.
fn hash(value: impl Hash) -> u32 {
    let [a, b, c, d, ..] = BuildHasherDefault::<DefaultHasher>::default().hash_one(value).to_le_bytes();
    u32::from_le_bytes([a, b, c, d])
}

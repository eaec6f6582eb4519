//! The keys of a host's SuperNICs: which versions of the site's secret each card may have, and what a report of the cards
//! shows. Pure.

use std::collections::BTreeMap;

use data_encoding::HEXLOWER;
use fleet::{
    HostRecord, TypedFinding,
    declared::{End, Repair, Stored, Times},
};
use proto::hardware::{SuperNic, SuperNicKeys};
use ring::hmac;
use serde::{Deserialize, Serialize};

pub(crate) const LOCKS: TypedFinding<Locks> = TypedFinding::declare(
    Stored::named("supernics.locks"),
    Repair::Discard("the SuperNICs no longer count as locked"),
    Times::None,
    End::Machine,
);

/// The site's secrets by version, which is the time of their making in seconds.
pub(crate) type Secrets = BTreeMap<u64, String>;

/// What is stored about the cards of one host.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Locks {
    /// Those that may be locked with a key of the site, by serial number.
    pub(crate) cards: BTreeMap<String, KeyedCard>,
    pub(crate) all_locked: bool,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct KeyedCard {
    address: String,
    /// Of all keys that it may have, the newest last.
    versions: Vec<u64>,
}

/// 64 bits, which is all that a card takes.
fn key(secret: &str, serial: &str) -> String {
    let tag =
        hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes()), format!("supernic:v1:{serial}").as_bytes());
    HEXLOWER.encode(&tag.as_ref()[..8])
}

fn named(card: &SuperNic, fault: &str) -> String {
    types::one_line(&format!("SuperNIC {:.64} at {:.16}: {fault:.300}", card.serial, card.address))
}

impl Locks {
    pub(crate) fn of(record: &HostRecord) -> Self {
        LOCKS.of(record).map(|found| found.value).unwrap_or_default()
    }

    /// The cards that are no DPUs, each with its serial number: a locked card may not show that.
    pub(crate) fn supernics(&self, record: &HostRecord, reported: Vec<SuperNic>) -> Result<Vec<SuperNic>, String> {
        let mut cards = Vec::new();
        for mut card in reported {
            if card.serial.is_empty() && card.is_locked {
                let known = self.cards.iter().find(|(_, known)| known.address == card.address);
                card.serial = known.map(|(serial, _)| serial.clone()).unwrap_or_default();
            }
            let dpus = || record.dpus.iter().map(|dpu| &dpu.bmc.serial);
            if card.serial.is_empty() || card.serial.len() > 64 || card.address.len() > 16 {
                return Err(named(&card, "it shows no serial number"));
            } else if card.is_bluefield && dpus().any(String::is_empty) {
                return Err(named(
                    &card,
                    "it may be a DPU: give each DPU its `serial` in the host's entry, which `sitectl host entry` prints",
                ));
            } else if !dpus().any(|serial| serial.eq_ignore_ascii_case(&card.serial)) {
                cards.push(card);
            }
        }
        Ok(cards)
    }

    /// Whether a card may have a key of this version.
    pub(crate) fn uses(&self, version: u64) -> bool {
        self.cards.values().any(|card| card.versions.contains(&version))
    }

    /// The keys that open the cards, and those of the version `lock`, which is recorded.
    pub(crate) fn hand_out(
        &mut self,
        cards: &[SuperNic],
        secrets: &Secrets,
        lock: Option<u64>,
    ) -> Result<Vec<SuperNicKeys>, String> {
        let (before, mut all) = (self.cards.clone(), Vec::new());
        self.all_locked = false;
        for card in cards {
            let key_of = |version: &u64| {
                let lost = || named(card, &format!("the login file lacks the secret {version}: restore that file"));
                secrets.get(version).map(|secret| key(secret, &card.serial)).ok_or_else(lost)
            };
            // The records of a card's former host may have been deleted.
            let former = before
                .get(&card.serial)
                .map_or_else(|| secrets.keys().copied().collect(), |known| known.versions.clone());
            let former = if card.is_locked { former } else { Vec::new() };
            let unlock = former.iter().rev().map(key_of).collect::<Result<_, _>>()?;
            let lock_key = lock.as_ref().map(key_of).transpose()?.unwrap_or_default();
            all.push(SuperNicKeys { address: card.address.clone(), unlock, lock: lock_key });
            let known = self.cards.entry(card.serial.clone()).or_default();
            known.address.clone_from(&card.address);
            known.versions.extend(former.into_iter().chain(lock));
            known.versions.sort_unstable();
            known.versions.dedup();
        }
        Ok(all)
    }

    /// Takes in what the cards show after the keys were used, and returns the faults.
    pub(crate) fn settle(&mut self, cards: &[SuperNic], locks: bool) -> Vec<String> {
        let fault = |card: &SuperNic| match card.fault.as_str() {
            "" if card.is_locked != locks => {
                Some(named(card, if locks { "it reads as open" } else { "it reads as locked" }))
            }
            "" if locks && !self.cards.contains_key(&card.serial) => Some(named(card, "it has got no key")),
            "" => None,
            fault => Some(named(card, fault)),
        };
        let faults: Vec<_> = cards.iter().filter_map(fault).collect();
        if faults.is_empty() {
            self.cards.retain(|serial, _| locks && cards.iter().any(|card| card.serial == *serial));
            self.cards.values_mut().for_each(|card| card.versions = Vec::from_iter(card.versions.last().copied()));
            self.all_locked = locks;
        }
        faults
    }
}

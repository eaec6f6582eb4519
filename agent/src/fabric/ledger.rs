//! What was read of each port, and which ports are read next. Pure.

use std::collections::{BTreeMap, BTreeSet};

use proto::fabric::{CableReading, FabricStatus, PortReading, port_reading::Link};
use types::infiniband::{Guid, PKey};

use super::{
    manager::without_tables,
    wanted::{Wanted, Wish},
};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Due {
    #[default]
    Now,
    Soon,
    No,
}

#[derive(Debug, Default)]
struct Entry {
    /// Of its wish; `None` if it is not listed.
    version: Option<u64>,
    /// The last reading since it got that version.
    reading: Option<PortReading>,
    /// The keys of the pool that it was given or read with, until it is read without them.
    keys: BTreeSet<PKey>,
    due: Due,
    /// Number of the last reading of it; 0 before the first.
    turn: u64,
}

#[derive(Debug, Default)]
pub(super) struct Ledger {
    entries: BTreeMap<Guid, Entry>,
    /// The ports of the last survey, with their LIDs.
    present: BTreeMap<Guid, u16>,
    /// The cables of the last survey, by GUID.
    cables: BTreeMap<u64, CableReading>,
    turns: u64,
}

fn table(entries: &[u32]) -> Vec<u16> {
    entries.iter().filter_map(|entry| u16::try_from(*entry).ok()).collect()
}

/// Whether an active port has other keys than it should. The ports of the site's own servers can have any outside the pool.
fn has_drifted(guid: Guid, reading: &PortReading, wanted: &Wanted) -> bool {
    let Wish::Only(key) = wanted.wish(guid) else { return false };
    let tables = [Some(&reading.host_table), (!reading.is_unenforced).then_some(&reading.switch_table)];
    let is_wrong = |entries: &Vec<u32>| match wanted.ports.contains_key(&guid) {
        true => !wanted.pool.is_as_wanted(&table(entries), key),
        false => wanted.pool.keys_in(&table(entries)).next().is_some(),
    };
    reading.link() == Link::Active && tables.into_iter().flatten().any(is_wrong)
}

impl Ledger {
    /// This configuration has been applied: the readings of other versions no longer count.
    pub(super) fn follow(&mut self, wanted: &Wanted) {
        wanted.ports.keys().for_each(|guid| _ = self.entries.entry(*guid).or_default());
        for (guid, entry) in &mut self.entries {
            let version = wanted.ports.get(guid).map(|(_, version)| *version);
            if entry.version != version {
                (entry.version, entry.reading, entry.due) = (version, None, Due::Now);
            } else if entry.reading.as_ref().is_some_and(|reading| has_drifted(*guid, reading, wanted)) {
                // A key that the controller has held back comes without a new version.
                entry.due = Due::Now;
            }
            if let Wish::Only(key) = wanted.wish(*guid) {
                entry.keys.extend(key);
            }
        }
    }

    /// Whether a listed port is due that the last survey has not found.
    pub(super) fn needs_survey(&self) -> bool {
        self.entries
            .iter()
            .any(|(guid, entry)| entry.reading.is_none() && entry.version.is_some() && !self.present.contains_key(guid))
    }

    /// Takes in a survey. Ports that have come, are not as wanted, or are among the `oldest` to be read, become due.
    pub(super) fn surveyed(&mut self, present: BTreeMap<Guid, u16>, wanted: &Wanted, oldest: usize) {
        present.keys().for_each(|guid| _ = self.entries.entry(*guid).or_default());
        self.entries
            .retain(|guid, entry| present.contains_key(guid) || entry.version.is_some() || !entry.keys.is_empty());
        for (guid, entry) in &mut self.entries {
            let is_doubtful =
                |reading: &PortReading| reading.link() != Link::Active || has_drifted(*guid, reading, wanted);
            if !present.contains_key(guid) {
                (entry.reading, entry.due) = (Some(without_tables(*guid, Link::Absent)), Due::No);
            } else if self.present.get(guid) != present.get(guid) {
                entry.due = Due::Now;
            } else if entry.reading.as_ref().is_some_and(is_doubtful) {
                entry.due = entry.due.min(Due::Soon);
            }
        }
        self.present = present;
        let mut rest = Vec::from_iter(
            self.entries.iter_mut().filter(|(guid, entry)| entry.due == Due::No && self.present.contains_key(guid)),
        );
        rest.sort_by_key(|(_, entry)| entry.turn);
        rest.into_iter().take(oldest).for_each(|(_, entry)| entry.due = Due::Soon);
    }

    /// Takes in the cables of a survey. A port on another cable faces another table, so it becomes due.
    pub(super) fn take_cables(&mut self, cables: Vec<CableReading>) {
        for cable in cables.iter().filter(|cable| self.cables.get(&cable.guid) != Some(cable)) {
            if let Some(entry) = Guid::new(cable.guid).and_then(|guid| self.entries.get_mut(&guid)) {
                entry.due = Due::Now;
            }
        }
        self.cables = cables.into_iter().map(|cable| (cable.guid, cable)).collect();
    }

    /// Any port may have changed.
    pub(super) fn doubt_all(&mut self) {
        self.entries.values_mut().for_each(|entry| entry.due = entry.due.min(Due::Soon));
    }

    /// The fabric has not answered, so what was read is old.
    pub(super) fn forget_readings(&mut self) {
        self.present.clear();
        self.cables.clear();
        self.entries.values_mut().for_each(|entry| (entry.reading, entry.due) = (None, Due::Now));
    }

    /// Up to `most` due ports, the changed ones first.
    pub(super) fn due(&self, most: usize) -> Vec<Guid> {
        let mut due = Vec::from_iter(
            self.entries.iter().filter(|(guid, entry)| entry.due != Due::No && self.present.contains_key(guid)),
        );
        due.sort_by_key(|(_, entry)| (entry.due, entry.turn));
        due.into_iter().take(most).map(|(guid, _)| *guid).collect()
    }

    /// Takes in a reading. While the subnet manager `is_settling` after a change, a port that has not followed stays due.
    pub(super) fn record(&mut self, reading: PortReading, wanted: &Wanted, is_settling: bool) {
        let Some((guid, entry)) = Guid::new(reading.guid).and_then(|guid| Some((guid, self.entries.get_mut(&guid)?)))
        else {
            return;
        };
        if reading.link() == Link::Active {
            let given = if let Wish::Only(key) = wanted.wish(guid) { key } else { None };
            let entries = table(&[reading.host_table.as_slice(), &reading.switch_table].concat());
            entry.keys = wanted.pool.keys_in(&entries).chain(given).collect();
        }
        if !(is_settling && has_drifted(guid, &reading, wanted)) {
            entry.due = Due::No;
        }
        self.turns += 1;
        (entry.reading, entry.turn) = (Some(reading), self.turns);
    }

    pub(super) fn has_drift(&self, wanted: &Wanted) -> bool {
        self.entries
            .iter()
            .any(|(guid, entry)| entry.reading.as_ref().is_some_and(|reading| has_drifted(*guid, reading, wanted)))
    }

    /// Its part of a report.
    pub(super) fn status(&self) -> FabricStatus {
        let stamped = |entry: &Entry| Some(PortReading { version: entry.version?, ..entry.reading.clone()? });
        let keys = BTreeSet::from_iter(self.entries.values().flat_map(|entry| &entry.keys));
        FabricStatus {
            ports: self.entries.values().filter_map(stamped).collect(),
            cables: self.cables.values().copied().collect(),
            pkeys_in_use: keys.iter().map(ToString::to_string).collect(),
            is_complete: self.entries.iter().all(|(guid, entry)| entry.turn > 0 || !self.present.contains_key(guid)),
            ..Default::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{
        super::{manager::with_tables, wanted::tests::config},
        *,
    };

    fn guid(number: u64) -> Guid {
        Guid::new(number).unwrap()
    }

    fn survey(ports: &[u64]) -> BTreeMap<Guid, u16> {
        ports.iter().map(|port| (guid(*port), 7)).collect()
    }

    fn read(ledger: &mut Ledger, port: u64, table: &[u16], wanted: &Wanted, is_settling: bool) {
        ledger.record(with_tables(guid(port), 7, table, table), wanted, is_settling);
    }

    #[test]
    fn changed_ports_come_first_and_the_others_in_turn() {
        let (mut ledger, free) =
            (Ledger::default(), Wanted::of(config(&[(1, Some(0)), (2, Some(0)), (3, Some(0))], 1)).unwrap());
        ledger.follow(&free);
        ledger.surveyed(survey(&[1, 2, 3]), &free, 1);
        [2, 1, 3].into_iter().for_each(|port| read(&mut ledger, port, &[0x7fff], &free, true));
        assert_eq!(ledger.due(9), []);
        let mut joined = free.clone();
        joined.ports.insert(guid(3), (Wish::Only(PKey::new(0x100)), 2));
        ledger.follow(&joined);
        ledger.surveyed(survey(&[1, 2, 3]), &joined, 1);
        assert_eq!(
            (ledger.due(9), ledger.status().ports.len()),
            (vec![guid(3), guid(2)], 2),
            "no reading of the former version"
        );
        read(&mut ledger, 3, &[0x7fff], &joined, true);
        assert!(ledger.due(1) == [guid(3)] && ledger.has_drift(&joined));
        read(&mut ledger, 3, &[0x8100, 0x7fff], &joined, true);
        assert!(ledger.due(9) == [guid(2)] && !ledger.has_drift(&joined));
    }

    #[test]
    fn the_key_of_a_port_that_is_no_longer_listed_is_in_use_until_it_is_read_without() {
        let [member, deleted] = [&[(1, Some(0x100))][..], &[]].map(|ports| Wanted::of(config(ports, 1)).unwrap());
        let mut ledger = Ledger::default();
        ledger.follow(&member);
        ledger.follow(&deleted);
        ledger.surveyed(survey(&[]), &deleted, 1);
        assert_eq!(ledger.status().pkeys_in_use, ["0x100"], "its link is down");
        ledger.surveyed(survey(&[1]), &deleted, 1);
        read(&mut ledger, 1, &[0x7fff], &deleted, false);
        assert!(ledger.status().pkeys_in_use.is_empty() && ledger.status().is_complete);
    }
}

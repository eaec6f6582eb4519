//! The disks that a host is known to have. One that disappears stays known until an operator forgets it.

use proto::hardware::{Disk, DiskWipe};
use serde::{Deserialize, Serialize};

use super::wipe::{WipeOutcome, WipeResult};

/// What is known of a disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DiskStatus {
    /// The last report had it.
    Present,
    /// It has appeared or come back, and has not been wiped since.
    New,
    /// The last report lacked it.
    Missing,
}

/// A disk that a cleaning has to account for.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct KnownDisk {
    /// As it was last reported, but with the size that it is expected to have.
    pub disk: Disk,
    /// Whether it is there.
    pub status: DiskStatus,
}

/// All disks that a cleaning of a host has to account for. Disks that cannot be told apart are counted.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct KnownDisks(Vec<KnownDisk>);

/// A disk that a report shows with less than its expected size.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SmallDisk {
    /// The serial is empty if the disk has none.
    pub serial: String,
    /// The disk is of this model.
    pub model: String,
    /// The report shows this size.
    pub bytes: u64,
    expected_bytes: u64,
}

impl SmallDisk {
    fn disk(&self) -> Disk {
        Disk { serial: self.serial.clone(), model: self.model.clone(), ..Disk::default() }
    }

    /// Returns true if this is about that disk, with the size that it has there.
    #[must_use]
    pub fn is_as(&self, disk: &Disk) -> bool {
        self.is_of(disk) && self.bytes == disk.size_bytes
    }

    /// Returns true if that is this disk, and it has its expected size again.
    #[must_use]
    pub fn is_whole_as(&self, disk: &Disk) -> bool {
        self.is_of(disk) && !is_smaller(disk.size_bytes, self.expected_bytes)
    }

    /// Returns a text such as `960 GB of 3840 GB`.
    #[must_use]
    pub fn share(&self) -> String {
        let left = if self.bytes == 0 { "nothing".to_owned() } else { disk_size(self.bytes) };
        format!("{left} of {}", disk_size(self.expected_bytes))
    }

    pub(super) fn is_of(&self, disk: &Disk) -> bool {
        is_same(&self.disk(), disk)
    }

    pub(super) fn is_same(&self, other: &Self) -> bool {
        self.is_of(&other.disk()) && self.expected_bytes == other.expected_bytes
    }

    pub(super) fn name(&self) -> String {
        format!("capacity of {} ({} left)", disk_name(&self.disk()), self.share())
    }
}

/// Returns true if a size is more than 1 % below the expected one.
pub(crate) fn is_smaller(bytes: u64, expected_bytes: u64) -> bool {
    bytes < expected_bytes - expected_bytes / 100
}

/// Returns the size of a disk's namespaces, or of the whole disk if it has none to manage.
fn addressable_bytes(disk: &Disk) -> u64 {
    disk.size_bytes.saturating_sub(disk.unallocated_bytes)
}

/// Returns true if a host can address over 1 % more of a disk than before. Disks that cannot be told apart count as one.
pub(super) fn has_grown(before: &[Disk], now: &[Disk]) -> bool {
    let addressable = |all: &[Disk], disk: &Disk| {
        let same = all.iter().filter(|other| is_same(other, disk));
        same.map(addressable_bytes).reduce(u64::saturating_add)
    };
    now.iter().any(|disk| {
        let sizes = addressable(before, disk).zip(addressable(now, disk));
        sizes.is_some_and(|(before, now)| is_smaller(before, now))
    })
}

/// Returns true if a disk has kept its size, but over 1 % more of that is outside its namespaces than before. An image
/// of 0.6.0 does not report that part, so a disk that has one is wiped once after the upgrade: nobody knows what it holds.
#[must_use]
pub fn has_smaller_namespaces(before: &[Disk], now: &[Disk]) -> bool {
    let has_shrunk = |disk: &Disk| {
        let mut former = before.iter().filter(|former| is_same(former, disk)).peekable();
        let is_less =
            |former: &Disk| disk.unallocated_bytes.saturating_sub(former.unallocated_bytes) > disk.size_bytes / 100;
        former.peek().is_some() && former.all(is_less)
    };
    now.iter().any(has_shrunk)
}

/// Takes the known disk that a reported one is out of `unseen`. Of disks that cannot be told apart, that is the nearest in
/// size, and a missing one only if there is no other.
fn take_match(unseen: &mut Vec<KnownDisk>, disk: &Disk) -> Option<KnownDisk> {
    let candidates = unseen.iter().enumerate().filter(|(_, known)| is_same(&known.disk, disk));
    let (index, _) = candidates.min_by_key(|(_, known)| {
        (known.status == DiskStatus::Missing, known.disk.size_bytes.abs_diff(disk.size_bytes))
    })?;
    Some(unseen.remove(index))
}

/// A size in the unit that disks are sold in.
#[must_use]
pub fn disk_size(bytes: u64) -> String {
    match bytes {
        0 => String::new(),
        1..999_500_000 => format!("{} MB", (bytes + 500_000) / 1_000_000),
        _ => format!("{} GB", bytes.saturating_add(500_000_000) / 1_000_000_000),
    }
}

/// Words the size of a disk in an inventory, with the part that the host can address if that is less.
#[must_use]
pub fn inventory_size(disk: &Disk) -> String {
    let addressable = addressable_bytes(disk);
    match addressable {
        _ if !is_smaller(addressable, disk.size_bytes) => disk_size(disk.size_bytes),
        0 => format!("{} (no namespace)", disk_size(disk.size_bytes)),
        _ => format!("{} ({} in namespaces)", disk_size(disk.size_bytes), disk_size(addressable)),
    }
}

/// A disk in messages.
#[must_use]
pub fn disk_name(disk: &Disk) -> String {
    match disk.serial.as_str() {
        "" => format!("disk without a serial (model `{}`)", disk.model),
        serial => format!("disk {serial}"),
    }
}

/// Device names change between boots, and a wipe can change the size.
pub(super) fn is_same(one: &Disk, other: &Disk) -> bool {
    one.serial == other.serial && (!one.serial.is_empty() || one.model == other.model)
}

impl KnownDisks {
    /// Those of the last report, then the missing ones.
    #[must_use]
    pub fn all(&self) -> &[KnownDisk] {
        &self.0
    }

    /// The disks with a status.
    pub fn with(&self, status: DiskStatus) -> impl Iterator<Item = &Disk> {
        self.0.iter().filter(move |known| known.status == status).map(|known| &known.disk)
    }

    /// Returns the disks of a report that are smaller than expected.
    pub fn smaller<'a>(&self, found: impl IntoIterator<Item = &'a Disk>) -> Vec<SmallDisk> {
        let mut unseen = self.0.clone();
        let mut smaller = Vec::new();
        for disk in found {
            let Some(known) = take_match(&mut unseen, disk) else { continue };
            let expected_bytes = known.disk.size_bytes;
            if is_smaller(disk.size_bytes, expected_bytes) {
                let Disk { serial, model, size_bytes, .. } = disk.clone();
                smaller.push(SmallDisk { serial, model, bytes: size_bytes, expected_bytes });
            }
        }
        smaller
    }

    /// Expects no more of a disk than its smaller size.
    pub fn accept_size(&mut self, small: &SmallDisk) {
        let is_it = |known: &&mut KnownDisk| small.is_of(&known.disk) && known.disk.size_bytes == small.expected_bytes;
        if let Some(known) = self.0.iter_mut().find(is_it) {
            known.disk.size_bytes = small.bytes;
        }
    }

    /// Takes in the disks of a report. Returns whether one has appeared or come back.
    ///
    /// A known disk keeps its expected size. Only a wipe raises that, because an inventory also counts capacity that the
    /// host cannot address.
    pub fn observe<'a>(&mut self, found: impl IntoIterator<Item = &'a Disk>) -> bool {
        let (mut unseen, mut has_appeared) = (std::mem::take(&mut self.0), false);
        for disk in found {
            let before = take_match(&mut unseen, disk);
            let expected_bytes = before.as_ref().map(|known| known.disk.size_bytes).filter(|bytes| *bytes > 0);
            let disk = Disk { size_bytes: expected_bytes.unwrap_or(disk.size_bytes), ..disk.clone() };
            let kept = before.map(|known| known.status).filter(|status| *status != DiskStatus::Missing);
            has_appeared |= kept.is_none();
            self.0.push(KnownDisk { disk, status: kept.unwrap_or(DiskStatus::New) });
        }
        self.0.extend(unseen.into_iter().map(|known| KnownDisk { status: DiskStatus::Missing, ..known }));
        has_appeared
    }

    /// New disks no longer count as new.
    pub fn accept_new(&mut self) {
        let new = self.0.iter_mut().filter(|known| known.status == DiskStatus::New);
        new.for_each(|known| known.status = DiskStatus::Present);
    }

    /// Takes in a wipe report, and gives the outcome for each disk that is reported or missing. Disks that are not
    /// `tracked` do not become known.
    pub fn judge(&mut self, report: &[DiskWipe], tracked: impl Fn(&Disk) -> bool) -> Vec<WipeOutcome> {
        let mut outcomes: Vec<_> = report.iter().map(WipeOutcome::of).collect();
        let found = outcomes.iter().map(|outcome| &outcome.disk).filter(|disk| tracked(disk));
        self.observe(found.clone());
        for (known, disk) in self.0.iter_mut().zip(found) {
            known.disk.size_bytes = known.disk.size_bytes.max(disk.size_bytes);
        }
        outcomes.extend(self.with(DiskStatus::Missing).map(|disk| WipeOutcome::unwiped(disk, WipeResult::Missing)));
        if outcomes.iter().all(|outcome| outcome.result == WipeResult::Wiped) {
            self.accept_new();
        }
        outcomes
    }

    /// Forgets one disk by its serial, or by its model if it has none. Of equal ones, a missing one goes first.
    pub fn forget(&mut self, name: &str) -> Option<Disk> {
        let is_named = |disk: &Disk| {
            disk.serial.eq_ignore_ascii_case(name) || (disk.serial.is_empty() && disk.model.eq_ignore_ascii_case(name))
        };
        let place = self.0.iter().rposition(|known| is_named(&known.disk))?;
        Some(self.0.remove(place).disk)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn disks(serials: &[&str]) -> Vec<Disk> {
        serials.iter().map(|serial| Disk { serial: (*serial).into(), model: "M".into(), ..Disk::default() }).collect()
    }

    fn known(serials: &[&str]) -> KnownDisks {
        let mut known = KnownDisks::default();
        known.observe(&disks(serials));
        known.accept_new();
        known
    }

    fn wiped(known: &mut KnownDisks, serials: &[&str]) -> Vec<WipeResult> {
        let wipe = |disk| DiskWipe {
            disk: Some(disk),
            method: "overwrite".into(),
            verified_samples: 1,
            ..DiskWipe::default()
        };
        let report: Vec<_> = disks(serials).into_iter().map(wipe).collect();
        known.judge(&report, |_| true).iter().map(|outcome| outcome.result).collect()
    }

    #[test]
    fn a_disk_that_disappears_stays_known_and_is_new_when_it_returns() {
        let mut known = known(&["A", "B"]);
        for _ in 0..2 {
            assert!(!known.observe(&disks(&["A"])));
            assert_eq!(known.with(DiskStatus::Missing).cloned().collect::<Vec<_>>(), disks(&["B"]));
        }
        assert!(known.observe(&disks(&["B", "A"])));
        assert!(!known.observe(&disks(&["B", "A"])));
        assert_eq!(known.with(DiskStatus::New).cloned().collect::<Vec<_>>(), disks(&["B"]));
        assert_eq!(wiped(&mut known, &["A", "B"]), [WipeResult::Wiped; 2]);
        assert_eq!(known.with(DiskStatus::Present).count(), 2);
    }

    #[test]
    fn volumes_that_share_a_serial_are_told_apart_by_their_sizes() {
        let volumes = |sizes: [u64; 2]| sizes.map(|size_bytes| Disk { size_bytes, ..Disk::default() });
        let mut known = KnownDisks::default();
        known.observe(&volumes([100, 1000]));
        assert_eq!(known.smaller(&volumes([990, 100])), []);
        assert_eq!(known.smaller(&volumes([989, 100])).len(), 1);
        assert_eq!(known.smaller(&volumes([250, 100])).len(), 1);
    }

    #[test]
    fn disks_with_empty_or_equal_serials_are_counted() {
        for serial in ["", "0000"] {
            let mut known = known(&[serial; 3]);
            assert_eq!(wiped(&mut known, &[serial; 2]), [WipeResult::Wiped, WipeResult::Wiped, WipeResult::Missing]);
            assert!(known.forget(if serial.is_empty() { "m" } else { serial }).is_some());
            assert_eq!(wiped(&mut known, &[serial; 2]), [WipeResult::Wiped; 2]);
            assert!(known.observe(&disks(&[serial; 3])));
        }
    }

    #[test]
    fn a_disk_without_a_serial_does_not_stand_in_for_one_of_another_model() {
        let mut known = known(&[""]);
        assert!(known.observe(&[Disk { model: "N".into(), ..Disk::default() }]));
        assert_eq!(known.with(DiskStatus::Missing).count(), 1);
    }
}

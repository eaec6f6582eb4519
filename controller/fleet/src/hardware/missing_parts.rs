//! The parts that an earlier inventory of a host had, and its last one lacks. Pure.
//!
//! A host is expected to have the parts of its last inventory and those that were missing then. So only a host that has
//! lost something stores anything, and a second boot does not make the loss the norm. Whole disks and InfiniBand ports
//! have their own accounts.

use proto::hardware::{Disk, Inventory};
use serde::{Deserialize, Serialize};

use super::{
    disks::{SmallDisk, has_grown},
    pairing::{Likeness, unpaired},
};
use crate::records::{End, Repair, Stored, Times, TypedFinding};

const GIB: u64 = 1 << 30;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Kind {
    Gpu,
    Adapter,
    Processor,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Part {
    kind: Kind,
    model: String,
    /// The PCI address is empty if the part has none.
    address: String,
}

/// Firmware can renumber the buses, and a new image can rename the models. So in the end only the numbers count.
const LIKENESSES: &[Likeness<Part>] = &[
    |one, other| one == other,
    |one, other| one.kind == other.kind && one.model == other.model,
    |one, other| one.kind == other.kind && one.address == other.address,
    |one, other| one.kind == other.kind,
];

impl Part {
    fn new(kind: Kind, model: &str, address: &str) -> Self {
        Self { kind, model: model.to_owned(), address: address.to_owned() }
    }

    fn name(&self) -> String {
        let kind = match self.kind {
            Kind::Gpu => "GPU",
            Kind::Adapter => "adapter",
            Kind::Processor => "processor",
        };
        if self.address.is_empty() {
            return format!("{kind} ({})", self.model);
        }
        format!("{kind} in {} ({})", self.address, self.model)
    }
}

/// What a host has lost, until it is back or an operator accepts the loss.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MissingParts {
    parts: Vec<Part>,
    /// The host had so much memory, and has less now.
    former_memory_gib: Option<u64>,
    /// These disks have lost capacity. What comes back may have a tenant's data, so only a wipe shows that it is back.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    small_disks: Vec<SmallDisk>,
}

impl MissingParts {
    /// The finding that stores them.
    pub const FINDING: TypedFinding<Self> = TypedFinding::declare(
        Stored::named("inventory.missing"),
        Repair::Discard("no part counts as missing: check the machine before"),
        Times::None,
        End::Machine,
    );

    /// Returns what is missing once the inventory `next` has replaced `last`.
    #[must_use]
    pub fn after(&self, last: &Inventory, next: &Inventory) -> Self {
        let mut expected = parts_of(last);
        expected.extend_from_slice(&self.parts);
        let expected_gib = self.former_memory_gib.or(installed_gib(last));
        let former_memory_gib = match installed_gib(next) {
            Some(installed) => expected_gib.filter(|expected| *expected > installed),
            None => self.former_memory_gib,
        };
        Self {
            parts: unpaired(expected, parts_of(next), LIKENESSES),
            former_memory_gib,
            small_disks: self.small_disks.clone(),
        }
    }

    /// Returns the disks that have lost capacity.
    #[must_use]
    pub fn small_disks(&self) -> &[SmallDisk] {
        &self.small_disks
    }

    /// Notes disks that have lost capacity. What was noted of them before is replaced.
    pub fn add_small_disks(&mut self, disks: Vec<SmallDisk>) {
        self.small_disks.retain(|noted| !disks.iter().any(|disk| disk.is_same(noted)));
        self.small_disks.extend(disks);
    }

    /// Drops what is noted of the disks whose size is accepted.
    pub fn accept_small_disks(&mut self, is_accepted: impl Fn(&SmallDisk) -> bool) {
        self.small_disks.retain(|noted| !is_accepted(noted));
    }

    /// Returns true if the host can address more of a disk in the inventory `next` than in `last`, or if a small disk has
    /// become whole. The last wipe has not covered that, even if an operator had accepted the smaller size.
    #[must_use]
    pub fn has_regained_capacity(&self, last: &Inventory, next: &Inventory) -> bool {
        let is_whole_in =
            |small: &SmallDisk, inventory: &Inventory| inventory.disks.iter().any(|disk| small.is_whole_as(disk));
        has_grown(&last.disks, &next.disks)
            || self.small_disks.iter().any(|small| is_whole_in(small, next) && !is_whole_in(small, last))
    }

    /// Drops what is noted of a disk, which was wiped or has left the host.
    pub fn forget_disk(&mut self, disk: &Disk) {
        self.small_disks.retain(|noted| !noted.is_of(disk));
    }

    /// Names each of them, for rules and operators.
    #[must_use]
    pub fn names(&self) -> Vec<String> {
        let memory = self.former_memory_gib.map(|gib| format!("memory (the host had {gib} GiB)"));
        self.parts.iter().map(Part::name).chain(memory).chain(self.small_disks.iter().map(SmallDisk::name)).collect()
    }
}

fn parts_of(inventory: &Inventory) -> Vec<Part> {
    let mut parts = Vec::from_iter(inventory.gpus.iter().map(|gpu| Part::new(Kind::Gpu, &gpu.model, &gpu.pci_address)));
    parts.extend(inventory.processors.iter().map(|processor| Part::new(Kind::Processor, &processor.model, "")));
    for nic in &inventory.nics {
        // An adapter counts once, because its settings and the image's drivers decide how many functions it shows.
        let device = nic.pci_address.split('.').next().unwrap_or_default();
        let is_listed = parts.iter().any(|part| part.kind == Kind::Adapter && part.address == device);
        if device.is_empty() || !is_listed {
            parts.push(Part::new(Kind::Adapter, &nic.model, device));
        }
    }
    parts
}

/// Returns the sum of the memory modules. An image that cannot list them reports what its kernel sees, which is no whole
/// number of GiB and differs between boots.
fn installed_gib(inventory: &Inventory) -> Option<u64> {
    let bytes = inventory.memory_bytes;
    if bytes > 0 && bytes.is_multiple_of(GIB) { Some(bytes / GIB) } else { None }
}

#[cfg(test)]
mod tests {
    use proto::hardware::{Gpu, Nic};

    use super::*;

    fn gpus(model: &str, addresses: &[&str]) -> Inventory {
        let gpu = |address: &&str| Gpu { model: model.into(), pci_address: (*address).into(), ..Default::default() };
        Inventory { gpus: addresses.iter().map(gpu).collect(), ..Default::default() }
    }

    fn missing_after(inventories: &[Inventory]) -> Vec<String> {
        inventories.windows(2).fold(MissingParts::default(), |missing, pair| missing.after(&pair[0], &pair[1])).names()
    }

    #[test]
    fn a_lost_gpu_stays_missing_until_another_takes_its_place() {
        let boots = [&["19", "3b"][..], &["3b"], &["3b"], &["3b", "4c"]].map(|addresses| gpus("H100", addresses));
        assert_eq!(missing_after(&boots[..3]), ["GPU in 19 (H100)"]);
        assert_eq!(missing_after(&boots), [""; 0]);
    }

    #[test]
    fn new_names_and_addresses_lose_nothing_and_hide_no_loss() {
        assert_eq!(missing_after(&[gpus("10de:2330", &["19", "3b"]), gpus("H100", &["1a", "3c"])]), [""; 0]);
        assert_eq!(missing_after(&[gpus("10de:2330", &["19", "3b"]), gpus("H100", &["3c"])]).len(), 1);
    }

    #[test]
    fn an_adapter_is_missing_only_with_all_its_functions() {
        let nic = |address: &&str| Nic { model: "CX-7".into(), pci_address: (*address).into(), ..Default::default() };
        let boots = [&["3b:00.0", "3b:00.1"][..], &["3b:00.0"], &[]]
            .map(|addresses| Inventory { nics: addresses.iter().map(nic).collect(), ..Default::default() });
        assert_eq!(missing_after(&boots[..2]), [""; 0]);
        assert_eq!(missing_after(&boots), ["adapter in 3b:00 (CX-7)"]);
    }

    #[test]
    fn only_the_sum_of_the_modules_shows_a_loss_of_memory() {
        let memory = |memory_bytes| Inventory { memory_bytes, ..Default::default() };
        let boots = [64 * GIB, 48 * GIB, 47 * GIB + 1, 64 * GIB, 62 * GIB + 1].map(memory);
        assert_eq!(missing_after(&boots[..3]), ["memory (the host had 64 GiB)"]);
        assert_eq!(missing_after(&boots), [""; 0]);
    }
}

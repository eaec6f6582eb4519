//! The faults that a host is known to have, and how a pass over its BMC changes them. Pure.

use bmc::sensors::{Fault, FaultClass, Part, Reading, faults};
use proto::site::HardwareFault;
use serde::{Deserialize, Serialize};
use types::Timestamp;

use crate::records::{FindingId, HostRecord, TypedFinding};

/// The gravest ones that are kept.
const MAX_FAULTS: usize = 32;

/// What a pass reads, and so may find and clear.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Pass {
    /// Leak detectors.
    Quick,
    /// All other parts. It can take minutes, so what it has seen of leaks may be out of date.
    Full,
}

/// A fault with the time when it was first seen.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct KnownFault {
    /// What is wrong.
    #[serde(flatten)]
    pub fault: Fault,
    /// In microseconds.
    pub since: u64,
}

/// The faults of a host, the gravest first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownFaults(Vec<KnownFault>);

impl KnownFaults {
    /// The finding that stores a host's faults.
    pub const FINDING: TypedFinding<Self> = TypedFinding::text(FindingId::PART_FAULTS);

    /// Those that are stored for a host.
    #[must_use]
    pub fn of(record: &HostRecord) -> Self {
        Self::FINDING.read_or_default(record).unwrap_or_default()
    }

    /// All of them.
    #[must_use]
    pub fn all(&self) -> &[KnownFault] {
        &self.0
    }

    /// Those of a class.
    pub fn with(&self, class: FaultClass) -> impl Iterator<Item = &KnownFault> {
        self.0.iter().filter(move |known| known.fault.class == class)
    }

    /// The known one that is the same fault, whatever the BMC says of its reason now.
    #[must_use]
    pub fn same_as(&self, fault: &Fault) -> Option<&KnownFault> {
        self.with(fault.class).find(|known| known.fault.path == fault.path)
    }

    /// Those after a pass. What it could not read stays as it was.
    #[must_use]
    pub fn after(&self, pass: Pass, reading: &Reading, now: Timestamp) -> Self {
        let is_judged = |fault: &Fault| fault.is_of_leak_detector() == (pass == Pass::Quick);
        let found = faults(&reading.parts).into_iter().filter(is_judged);
        let found =
            found.map(|fault| self.same_as(&fault).cloned().unwrap_or(KnownFault { fault, since: now.micros() }));
        let mut all: Vec<_> = found.collect();
        let stays = |known: &&KnownFault| {
            let is_replaced = all.iter().any(|new| new.fault.path == known.fault.path);
            let part = reading.parts.iter().find(|part| part.path == known.fault.path);
            !is_replaced && (!is_judged(&known.fault) || !is_cleared(part, reading))
        };
        let staying: Vec<_> = self.0.iter().filter(stays).cloned().collect();
        all.extend(staying);
        all.sort_by(|one, other| one.fault.cmp(&other.fault));
        all.truncate(MAX_FAULTS);
        Self(all)
    }

    /// A fault for operators, with its age if it is a known one.
    #[must_use]
    pub fn shown(&self, fault: &Fault) -> HardwareFault {
        HardwareFault {
            class: fault.class.name().to_owned(),
            part: fault.part.clone(),
            path: fault.path.clone(),
            message: fault.message.clone(),
            since: self.same_as(fault).map(|known| Timestamp::from_micros(known.since).to_string()).unwrap_or_default(),
        }
    }
}

/// Whether a pass shows that a part, which it has not found faulty, is well or gone.
fn is_cleared(part: Option<&Part>, reading: &Reading) -> bool {
    match part {
        Some(part) if part.is_absent() => !reading.is_off,
        Some(part) => part.health.is_some(),
        None => reading.unread.is_empty() && !reading.is_off,
    }
}

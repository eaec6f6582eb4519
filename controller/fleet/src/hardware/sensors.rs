//! The faults that a host is known to have, and how a pass over its BMC changes them. Pure.

use std::time::Duration;

use bmc::sensors::{Fault, FaultClass, Reading};
use proto::site::HardwareFault;
use serde::{Deserialize, Serialize};
use types::Timestamp;

use crate::records::{End, FindingId, HostRecord, Repair, Stored, Times, TypedFinding};

/// The gravest ones that are kept.
const MAX_FAULTS: usize = 32;

/// What a pass reads, and so may find and clear.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Pass {
    /// Leak detectors.
    Quick,
    /// All parts. It can take minutes, so it begins the faults of leak detectors, but ends none of them.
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
    /// All readings since this time, in microseconds, have spoken for its end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quiet_since: Option<u64>,
    /// An operator has set it aside; this says who and why.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waiver: Option<String>,
    /// The host's rules took it for a false alarm at the last pass.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_ignored: bool,
}

impl KnownFault {
    fn new(fault: Fault, now: Timestamp) -> Self {
        Self { fault, since: now.micros(), quiet_since: None, waiver: None, is_ignored: false }
    }

    /// Whether neither an operator nor the rules have set it aside.
    #[must_use]
    pub fn counts(&self) -> bool {
        self.waiver.is_none() && !self.is_ignored
    }

    /// Returns it after a pass that has found it again. A waiver does not cover another reason.
    fn found_again(&self, fault: Fault, now: Timestamp) -> Self {
        if self.waiver.is_some() && self.fault.message != fault.message {
            return Self::new(fault, now);
        }
        let mut again = Self { quiet_since: None, ..self.clone() };
        // Another part may sit in that place by now, but a quick pass does not read the serial number.
        if !fault.location.is_empty() {
            again.fault.location = fault.location;
        }
        again
    }

    /// Returns it after a pass that has not found it, or `None` if it has ended.
    fn not_found(&self, reading: &Reading, quiet_time: Duration, now: Timestamp) -> Option<Self> {
        // A waiver that outlasted its part would hide a fault of the next part in that place.
        let is_waived_and_gone = self.waiver.is_some() && reading.shows_all_parts();
        if !reading.shows_end_of(&self.fault) && !is_waived_and_gone {
            return Some(Self { quiet_since: None, ..self.clone() });
        }
        // The clock may have been set back.
        let quiet_since = self.quiet_since.map_or(now, Timestamp::from_micros).min(now);
        if now.since(quiet_since) >= quiet_time {
            return None;
        }
        Some(Self { quiet_since: Some(quiet_since.micros()), ..self.clone() })
    }

    fn remark(&self) -> Option<String> {
        match &self.waiver {
            Some(waiver) => Some(format!("waived {waiver}")),
            None if self.is_ignored => Some(rules::Sensors::IGNORED.to_owned()),
            None if self.quiet_since.is_some() => Some("it ends after the quiet time".to_owned()),
            None => None,
        }
    }
}

/// The faults of a host, the gravest first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownFaults(Vec<KnownFault>);

impl KnownFaults {
    /// The finding that stores a host's faults.
    pub const FINDING: TypedFinding<Self> = TypedFinding::declare(
        Stored::text(FindingId::PART_FAULTS),
        Repair::READ_AGAIN,
        Times::Past(Self::times),
        End::Machine,
    );

    fn times(&mut self) -> Vec<&mut u64> {
        let mut times = Vec::new();
        for known in &mut self.0 {
            times.push(&mut known.since);
            times.extend(&mut known.quiet_since);
        }
        times
    }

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
        self.with(fault.class).find(|known| known.fault.path == fault.path && known.fault.part == fault.part)
    }

    /// Whether a fault of this class [counts](KnownFault::counts).
    #[must_use]
    pub fn has_counting(&self, class: FaultClass) -> bool {
        self.with(class).any(KnownFault::counts)
    }

    /// Returns those after a pass, under rules that have no quiet time and ignore nothing.
    #[must_use]
    pub fn after(&self, pass: Pass, reading: &Reading, now: Timestamp) -> Self {
        self.after_under_rules(pass, reading, Duration::ZERO, &|_| false, now)
    }

    /// Returns those after a pass. A fault ends once all readings within `quiet_time` have called its part well.
    #[must_use]
    pub fn after_under_rules(
        &self,
        pass: Pass,
        reading: &Reading,
        quiet_time: Duration,
        is_ignored: &dyn Fn(&Fault) -> bool,
        now: Timestamp,
    ) -> Self {
        let mut found = Self::default();
        for fault in reading.faults() {
            // A quick pass cannot tell why a system is bad.
            if pass == Pass::Quick && !fault.is_of_leak_detector() {
                continue;
            }
            found.0.push(match self.same_as(&fault) {
                Some(known) => known.found_again(fault, now),
                None => KnownFault::new(fault, now),
            });
        }
        let mut all = Vec::new();
        for known in self.0.iter().filter(|known| found.same_as(&known.fault).is_none()) {
            let ending_pass = if known.fault.is_of_leak_detector() { Pass::Quick } else { Pass::Full };
            if pass == ending_pass {
                all.extend(known.not_found(reading, quiet_time, now));
            } else {
                all.push(known.clone());
            }
        }
        all.extend(found.0);
        for known in &mut all {
            known.is_ignored = is_ignored(&known.fault);
        }
        // False alarms must not crowd a real fault out.
        all.sort_by(|one, other| other.counts().cmp(&one.counts()).then_with(|| one.fault.cmp(&other.fault)));
        all.truncate(MAX_FAULTS);
        all.sort_by(|one, other| one.fault.cmp(&other.fault));
        Self(all)
    }

    /// Removes all faults of the parts that are missing, and returns those parts' labels.
    pub fn take_missing(&mut self) -> Vec<String> {
        let missing = self.0.iter().filter(|known| known.fault.is_of_missing_part());
        let labels = Vec::from_iter(missing.map(|known| known.fault.part.clone()));
        self.0.retain(|known| !labels.contains(&known.fault.part));
        labels
    }

    /// Sets or removes the waiver of the present faults of a part, which is named by its label or its path.
    pub fn set_waiver(&mut self, part: &str, waiver: Option<&str>) {
        for known in self.0.iter_mut().filter(|known| known.fault.part == part || known.fault.path == part) {
            known.waiver = waiver.map(str::to_owned);
        }
    }

    /// A fault for operators, with its age and its standing if it is a known one.
    #[must_use]
    pub fn shown(&self, fault: &Fault) -> HardwareFault {
        let known = self.same_as(fault);
        let of_bmc = fault.message_with_location();
        let message = match known.and_then(KnownFault::remark) {
            Some(remark) if of_bmc.is_empty() => remark,
            Some(remark) => format!("{of_bmc}; {remark}"),
            None => of_bmc,
        };
        HardwareFault {
            class: fault.class.name().to_owned(),
            part: fault.part.clone(),
            path: fault.path.clone(),
            message,
            since: known.map(|known| Timestamp::from_micros(known.since).to_string()).unwrap_or_default(),
        }
    }
}

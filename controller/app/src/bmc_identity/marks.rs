//! Serial numbers and MAC addresses of a machine, and when two sets of them are one machine's. Pure.

use std::fmt;

use bmc::Nameplate;
use fleet::{HostRecord, hardware::HardwareSummary};
use proto::MachineId;
use serde::{Deserialize, Serialize};

/// Limit for the serial numbers and for the MAC addresses that are taken from a BMC.
const MAX_SHOWN: usize = 32;
/// Limit for the MAC addresses that are kept of every machine.
const MAX_KEPT: usize = 6;
/// Limit for those that a message names.
const MAX_NAMED: usize = 3;

/// What tells a machine from others.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Marks {
    pub(super) serials: Vec<String>,
    pub(super) macs: Vec<String>,
}

impl Marks {
    pub(super) fn shown(Nameplate { mut serials, mut macs, .. }: Nameplate) -> Self {
        serials.truncate(MAX_SHOWN);
        macs.truncate(MAX_SHOWN);
        Self { serials, macs }
    }

    /// What the site knows without the BMC: the description, and the serial that a host has reported of its system.
    pub(super) fn described(record: &HostRecord, machine: &MachineId) -> Self {
        let host = &record.host;
        let plate = if let Some(dpu) = record.dpu(machine) {
            Nameplate::new(vec![dpu.bmc.serial.clone()], vec![dpu.bmc.mac.clone(), dpu.oob_mac.clone()])
        } else {
            let reported = HardwareSummary::cached(record).serials.into_iter().take(1);
            let macs = [&host.bmc.mac, &host.mac].into_iter().chain(host.oob_macs.iter().flatten());
            Nameplate::new(std::iter::once(host.bmc.serial.clone()).chain(reported).collect(), macs.cloned().collect())
        };
        Self::shown(plate)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.serials.is_empty() && self.macs.is_empty()
    }

    /// Serial numbers decide if both have some, because NICs move between machines.
    pub(super) fn are_in(&self, shown: &Self) -> bool {
        if self.serials.is_empty() || shown.serials.is_empty() {
            return self.macs.iter().any(|mac| shown.macs.contains(mac));
        }
        self.serials.iter().any(|serial| shown.serials.contains(serial))
    }

    /// What is kept of those that a BMC has shown: only the system's own serial, and `former` ones where it has none.
    pub(super) fn kept(&self, former: Self) -> Self {
        let first_or = |own: &[String], count: usize, former: Vec<String>| {
            if own.is_empty() { former } else { own.iter().take(count).cloned().collect() }
        };
        Self { serials: first_or(&self.serials, 1, former.serials), macs: first_or(&self.macs, MAX_KEPT, former.macs) }
    }

    /// Those of them that are compared with `other`.
    pub(super) fn compared_with(&self, other: &Self) -> Self {
        let by_macs = other.serials.is_empty() && !other.macs.is_empty() && !self.macs.is_empty();
        if by_macs { Self { serials: Vec::new(), macs: self.macs.clone() } } else { self.clone() }
    }
}

impl fmt::Display for Marks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let macs: Vec<&str> = self.macs.iter().take(MAX_NAMED).map(String::as_str).collect();
        match self.serials.first() {
            Some(serial) => write!(f, "serial {serial}"),
            None if macs.is_empty() => f.write_str("neither a serial nor a MAC"),
            None => write!(f, "MAC {}", macs.join("/")),
        }
    }
}

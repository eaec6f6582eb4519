//! Whether a machine's BMC is in doubt, and whether it has to be read. Pure.

use std::{fmt, time::Duration};

use bmc::{Access, Nameplate};
use fleet::{FindingId, HostRecord, UnreadableFinding};
use proto::MachineId;
use types::Timestamp;

use super::{
    marks::Marks,
    notes::{DOUBT, IDENTITY, Known, Reading, Source, address_of, machine_in},
};

/// The time between two readings of a BMC. It doubles with each.
const FIRST_REST: Duration = Duration::from_secs(20);
/// Up to which it grows for a BMC in doubt.
const MAX_REST_IN_DOUBT: Duration = Duration::from_secs(5 * 60);
/// The same for one that has never answered, and holds nothing back.
const MAX_REST_UNREAD: Duration = Duration::from_secs(24 * 3600);

/// Why a change may not go to a BMC.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Doubt {
    machine: String,
    address: String,
    expected: Marks,
    shown: Option<Marks>,
    fault: String,
    unreadable: Option<UnreadableFinding>,
}

impl fmt::Display for Doubt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { machine, address, expected, fault, .. } = self;
        if let Some(unreadable) = &self.unreadable {
            return write!(f, "the BMC at {address} is not known to be that of {machine}: {unreadable}");
        }
        if let Some(shown) = &self.shown {
            let (expected, shown) = (expected.compared_with(shown), shown.compared_with(expected));
            return write!(f, "{machine} has {expected}, but the BMC at {address} shows {shown}");
        }
        write!(f, "{machine} has {expected}, and the BMC at {address}, whose address or key is new, ")?;
        if fault.is_empty() { f.write_str("has not been read yet") } else { write!(f, "cannot be read ({fault})") }
    }
}

/// What a record says about a machine's BMC at its present address.
pub(super) struct Standing<'a> {
    record: &'a HostRecord,
    machine: &'a MachineId,
    pub(super) name: &'a str,
    pub(super) bmc: &'a Access,
    pub(super) address: String,
    pub(super) known: Option<(Known, Timestamp)>,
    pub(super) reading: Option<(Reading, Timestamp)>,
}

impl<'a> Standing<'a> {
    /// `None` for a machine without a BMC, or with a finding about its identity that cannot be read.
    pub(super) fn of(record: &'a HostRecord, machine: &'a MachineId) -> Option<Self> {
        let (name, bmc) = machine_in(record, machine)?;
        let address = Some(address_of(bmc)).filter(|address| !address.is_empty())?;
        let known = IDENTITY.read_for(record, machine).ok()?.map(|found| (found.value, found.at));
        let reading = DOUBT.read_for(record, machine).ok()?.map(|found| (found.value, found.at));
        let reading = reading.filter(|(reading, _)| reading.address == address);
        Some(Self { record, machine, name, bmc, address, known, reading })
    }

    /// The machine as it was known before its address or key changed, if one has.
    pub(super) fn before_change(&self) -> Option<&Known> {
        self.known.as_ref().map(|(known, _)| known).filter(|known| known.address != self.address)
    }

    pub(super) fn awaits_consent(&self) -> bool {
        self.known.as_ref().is_some_and(|(known, _)| known.awaits_consent)
    }

    pub(super) fn expected(&self) -> Marks {
        self.before_change().map_or_else(|| Marks::described(self.record, self.machine), |known| known.marks.clone())
    }

    pub(super) fn shown(&self) -> Option<&Marks> {
        self.reading.as_ref().and_then(|(reading, _)| reading.shown.as_ref())
    }

    /// Whether the controller's own reset or update has changed the key, and nothing speaks for another machine.
    pub(super) fn is_after_reset(&self) -> bool {
        self.shown().is_none()
            && self.before_change().is_some_and(|known| known.reset_at.as_ref() == Some(&self.address))
    }

    /// Whether a BMC that shows this is the machine's.
    pub(super) fn admits(&self, shown: &Marks) -> bool {
        let expected = self.expected();
        match self.before_change().map(|known| known.source) {
            // At first contact only a listed serial can object: many BMCs leave out the MAC that a host boots from.
            None => {
                self.bmc.serial.is_empty()
                    || expected.serials.is_empty()
                    || shown.serials.is_empty()
                    || expected.are_in(shown)
            }
            Some(Source::Blank) if shown.is_empty() => true,
            Some(Source::Unread) if shown.is_empty() => expected.serials.is_empty(),
            Some(_) => expected.is_empty() || expected.are_in(shown),
        }
    }

    pub(super) fn doubt(&self) -> Option<Doubt> {
        let is_in_doubt = match self.shown() {
            _ if self.awaits_consent() => true,
            Some(shown) => !self.admits(shown),
            None => self.before_change().is_some_and(|known| !known.marks.is_empty()) && !self.is_after_reset(),
        };
        is_in_doubt.then(|| Doubt {
            machine: self.name.to_owned(),
            address: self.address.clone(),
            expected: self.expected(),
            shown: self.shown().cloned(),
            fault: self.reading.as_ref().map(|(reading, _)| reading.fault.clone()).unwrap_or_default(),
            unreadable: None,
        })
    }

    pub(super) fn is_due(&self, now: Timestamp) -> bool {
        let retry = self.record.finding(&self.record.host.id, FindingId::BMC_RETRY);
        let has_rested = |tries: u32, at: Timestamp, limit: Duration| {
            let rest = |doublings: u32| types::doubled_pause(FIRST_REST, doublings, limit);
            now.since(at) >= tries.checked_sub(1).map_or(Duration::ZERO, rest)
                || retry.is_some_and(|retry| retry.at > at)
        };
        match (&self.reading, &self.known) {
            (Some((reading, at)), _) => has_rested(reading.tries, *at, MAX_REST_IN_DOUBT),
            (None, Some((known, at))) if known.address == self.address && !known.awaits_consent => {
                known.source == Source::Unread && has_rested(known.tries, *at, MAX_REST_UNREAD)
            }
            (None, _) => true,
        }
    }
}

/// Hands out the address and the password of a DPU's BMC, or else of the host's, unless that BMC is in doubt.
pub(crate) fn login<'a>(record: &'a HostRecord, machine: &MachineId) -> Result<&'a Access, Box<Doubt>> {
    let (machine, access) = match record.dpu(machine) {
        Some(dpu) => (&dpu.id, &dpu.bmc),
        None => (&record.host.id, &record.host.bmc),
    };
    match doubt(record, machine) {
        Some(doubt) => Err(Box::new(doubt)),
        None => Ok(access),
    }
}

/// Why a change may not go to the BMC of this host or DPU; `None` if it may.
fn doubt(record: &HostRecord, machine: &MachineId) -> Option<Doubt> {
    if let Some(standing) = Standing::of(record, machine) {
        return standing.doubt();
    }
    let unreadable = IDENTITY.read_for(record, machine).err().or(DOUBT.read_for(record, machine).err())?;
    let (name, bmc) = machine_in(record, machine)?;
    Some(Doubt {
        machine: name.to_owned(),
        address: address_of(bmc),
        expected: Marks::default(),
        shown: None,
        fault: String::new(),
        unreadable: Some(unreadable),
    })
}

/// Returns the machines of a host whose BMCs are in doubt.
pub(crate) fn in_doubt(record: &HostRecord) -> Vec<MachineId> {
    record.machines().filter(|machine| login(record, machine).is_err()).cloned().collect()
}

/// Whether one of these machines has a BMC to be read: at first contact, after a change of its address or key, or again.
pub(crate) fn is_due(record: &HostRecord, machines: &[MachineId], now: Timestamp) -> bool {
    machines.iter().filter_map(|machine| Standing::of(record, machine)).any(|standing| standing.is_due(now))
}

/// Whether a nameplate is that of the host or of one of its DPUs.
pub(crate) fn is_known_by(record: &HostRecord, plate: &Nameplate) -> bool {
    let shown = Marks::shown(plate.clone());
    record.machines().any(|machine| {
        matches!(IDENTITY.read_for(record, machine), Ok(Some(known)) if known.value.marks.are_in(&shown))
            || Marks::described(record, machine).are_in(&shown)
    })
}

//! Finds the stored findings of a host that cannot be read. They hold the host under the interlock `database`.
//!
//! **Invariant.** A host with an unreadable finding is not decided, offered or changed until an operator has the
//! finding repaired. A quarantine and a forced deletion still work.
//!
//! **The failure that this prevents.** If an unreadable value counted as none, a damaged tenancy would mean "no
//! tenant", a damaged list of ports "in no partition", and a damaged pin "any TPM".
//!
//! **Steps.**
//!
//! 1. The reconciler, [`check`](super::check()) and allocations ask [`Unreadable::first`] before anything else. A DPU's
//!    poll does not, so the host keeps its network.
//! 2. Drivers and reports, which go on for a held host, do not replace a typed value that they cannot read.
//! 3. The hold names the finding and its [`Repair`]. `sitectl interlock pass HOST database` carries that out.

use fleet::{Finding, HostRecord, declared::Repair};
use proto::MachineId;

use super::declared::declared_findings;

/// A finding that holds its host.
pub(crate) struct Unreadable<'a> {
    record: &'a HostRecord,
    /// The host or the DPU that the finding is about.
    pub(crate) machine: &'a MachineId,
    pub(crate) finding: &'a Finding,
    pub(crate) repair: Repair,
}

impl<'a> Unreadable<'a> {
    /// Returns the first unreadable finding of the host or its DPUs. Their findings are parsed only after a change.
    pub(crate) fn first(record: &'a HostRecord) -> Option<Self> {
        let of_machine = |machine: &'a MachineId| Self::first_of(record, machine);
        if record.findings.is_valid(|_| record.findings.keys().find_map(of_machine).is_none()) {
            return None;
        }
        record.machines().find_map(of_machine)
    }

    fn first_of(record: &'a HostRecord, machine: &'a MachineId) -> Option<Self> {
        record.findings.get(machine)?.iter().find_map(|finding| {
            let mut same_name = declared_findings().filter(|declared| finding.is(declared.id()));
            let repair = match same_name.find(|declared| declared.find(record, machine).is_some()) {
                Some(declared) if !declared.can_read(finding) => declared.repair(),
                None if finding.is_malformed() => Repair::FIND_AGAIN,
                _ => return None,
            };
            Some(Self { record, machine, finding, repair })
        })
    }

    /// Identifies the finding in a stored hold.
    pub(crate) fn key(&self) -> String {
        format!("{}/{}", self.machine, self.finding.name)
    }

    /// Names the finding and its machine.
    pub(crate) fn name(&self) -> String {
        let machine = self.record.dpu(self.machine).map_or(&self.record.host.name, |dpu| &dpu.name);
        format!("record `{}` of {machine}", self.finding.name)
    }

    /// Tells an operator what cannot be read, the way out, and what follows from taking it.
    pub(crate) fn describe(&self) -> String {
        format!(
            "the stored {} cannot be read. `sitectl interlock pass {} database` sets the value aside, and {}",
            self.name(),
            self.record.host.name,
            self.repair.consequence()
        )
    }
}

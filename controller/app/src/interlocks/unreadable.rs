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
//!
//! A new typed finding needs a line in [`HOST_FINDINGS`] or [`DPU_FINDINGS`]. Its type must go on reading every form
//! that a release has stored, or an upgrade holds hosts.

use fleet::{
    DatabaseTrust, Finding, FindingId, HostRecord, Installation, SYSTEM_DISK, TypedFinding, boot,
    hardware::{self, HardwareSummary, KnownFaults},
    infiniband::HostPorts,
    validation,
};
use proto::MachineId;
use serde::{Serialize, de::DeserializeOwned};

use super::{pass::OperatorPass, retirement::Retirement, tenancy::Tenancy};
use crate::{
    bmc_identity, findings,
    firmware::{DpuUpdate, SentFiles, UpdateStep},
    supernics,
};

/// What takes the place of an unreadable finding when an operator asks for that.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Repair {
    /// Nothing takes its place. The text tells the operator what follows from that.
    Discard(&'static str),
    /// The finding is a flag that is safe when it is true.
    SetFlag,
    /// The host's instance counts as in use.
    AssumeTenant,
    /// The host is in doubt, as after a restore.
    Doubt,
    /// The instance counts as having a system, and nothing is being installed.
    EndInstallation,
    /// The summary is made again from the stored inventory.
    SummariseHardware,
    /// The ports are listed again from the GUIDs that the host has claimed.
    RelistPorts,
    /// No rollout counts as having reached the host, and its DPUs get a new version.
    LeaveRollout,
}

impl Repair {
    /// Completes the sentence "The command sets the value aside, and ...".
    pub(crate) fn consequence(self) -> &'static str {
        match self {
            Self::Discard(consequence) => consequence,
            Self::SetFlag => "the record then counts as true",
            Self::AssumeTenant => "an instance that may have had the host then counts as in use",
            Self::Doubt => "the host then waits for a report of its primary DPU",
            Self::EndInstallation => "nothing is installed until the tenant asks again",
            Self::SummariseHardware => "the stored inventory is summarised again",
            Self::RelistPorts => {
                "the ports leave all partitions, so an instance with InfiniBand must be released first"
            }
            Self::LeaveRollout => "the DPUs get the active configuration until a rollout reaches them",
        }
    }
}

/// A [`TypedFinding`] of any type.
trait Key {
    /// True if the finding has this key, and a value that does not fit the key's type.
    fn rejects(&self, finding: &Finding) -> bool;
}

impl<T: Serialize + DeserializeOwned> Key for TypedFinding<T> {
    fn rejects(&self, finding: &Finding) -> bool {
        finding.is(self.id()) && self.decode(finding).is_err()
    }
}

/// A flag may be null, as every fact of the rules may.
type Flag = TypedFinding<Option<bool>>;

const BOOT_AGAIN: Repair = Repair::Discard("the host has to boot again to be measured");
const FIRST_CONTACT: Repair = Repair::Discard("the BMC is trusted as at first contact: check its address before");
const NO_PROOF: Repair = Repair::Discard("the last update of its firmware may prove nothing");
const READ_AGAIN: Repair = Repair::Discard("it is unknown until the BMC is read again");

/// The typed findings of a host, each with its repair.
const HOST_FINDINGS: &[(&dyn Key, Repair)] = &[
    (&Tenancy::FINDING, Repair::AssumeTenant),
    (&OperatorPass::FINDING, Repair::Discard("the host then has no pass")),
    (&Retirement::FINDING, Repair::Discard("the host's retirement may need a pass")),
    (&DatabaseTrust::FINDING, Repair::Doubt),
    (&HostPorts::FINDING, Repair::RelistPorts),
    (&findings::Reached::FINDING, Repair::LeaveRollout),
    (&Installation::FINDING, Repair::EndInstallation),
    (&fleet::AttachedAddresses::FINDING, Repair::Discard("the public addresses have to be attached again")),
    (&SYSTEM_DISK, Repair::Discard("the site no longer knows which disk has the tenant's system")),
    (&HardwareSummary::FINDING, Repair::SummariseHardware),
    (&KnownFaults::FINDING, READ_AGAIN),
    (&hardware::KnownDetectors::FINDING, READ_AGAIN),
    (&hardware::KnownParts::FINDING, READ_AGAIN),
    (&findings::BootReading::FINDING, READ_AGAIN),
    (&hardware::MissingParts::FINDING, Repair::Discard("no part counts as missing: check the machine before")),
    (&hardware::Standing::FINDING, READ_AGAIN),
    (&hardware::Standing::EXCUSED, Repair::Discard("the host's failed updates stop other updates again")),
    (&UpdateStep::FINDING, READ_AGAIN),
    (&SentFiles::FINDING, NO_PROOF),
    (&bmc_identity::IDENTITY, FIRST_CONTACT),
    (&bmc_identity::DOUBT, READ_AGAIN),
    (
        &findings::KnownAccounts::FINDING,
        Repair::Discard("whichever accounts the BMC has are trusted: check them before"),
    ),
    (&boot::OFFERED, BOOT_AGAIN),
    (&boot::RUNNING, BOOT_AGAIN),
    (&boot::EVIDENCE, BOOT_AGAIN),
    (&findings::CHALLENGED, BOOT_AGAIN),
    (&boot::PINNED, Repair::Discard("whichever TPM the host shows is accepted: check the machine before")),
    (&validation::RUN, Repair::Discard("a validation that is running has to be repeated")),
    (&validation::REQUESTED, Repair::Discard("a single test has to be requested again")),
    (&validation::WAIVERS, Repair::Discard("no test is waived any more")),
    (&supernics::LOCKS, Repair::Discard("the SuperNICs no longer count as locked")),
    (&findings::DHCP_REPORTS, Repair::Discard("the refusals of DHCP have to be reported again")),
    (&findings::OPERATOR_STOP, Repair::Discard("the tenant is not told who has turned the host off")),
    (&findings::KeyedRequest::FINDING, Repair::Discard("a repeated restart or reinstallation is carried out again")),
    (&findings::FACTORY_RESET, Repair::Discard("no BMC counts as reset")),
    (&Flag::plain(FindingId::of(rules::Host::cleaning_due)), Repair::SetFlag),
    (&Flag::plain(FindingId::of(rules::Host::is_new)), Repair::SetFlag),
    (&Flag::plain(FindingId::TENANT_SYSTEM), Repair::SetFlag),
    (&Flag::plain(FindingId::BMC_ACCOUNTS_DUE), Repair::SetFlag),
    (&Flag::plain(FindingId::RELOCK), Repair::SetFlag),
    (&Flag::plain(FindingId::DPU_FORGOTTEN), Repair::SetFlag),
    (&Flag::plain(FindingId::LOGINS_DELETED), Repair::SetFlag),
    (&Flag::plain(FindingId::FENCED_QUARANTINE), Repair::SetFlag),
];

/// The typed findings of a DPU, each with its repair.
const DPU_FINDINGS: &[(&dyn Key, Repair)] = &[
    (&DpuUpdate::FINDING, READ_AGAIN),
    (&SentFiles::FINDING, NO_PROOF),
    (&bmc_identity::IDENTITY, FIRST_CONTACT),
    (&bmc_identity::DOUBT, READ_AGAIN),
];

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
        let typed = if *machine == record.host.id { HOST_FINDINGS } else { DPU_FINDINGS };
        record.findings.get(machine)?.iter().find_map(|finding| {
            let repair = match typed.iter().find(|(key, _)| key.rejects(finding)) {
                Some((_, repair)) => *repair,
                None if finding.is_malformed() => Repair::Discard("it is unknown until it is found again"),
                None => return None,
            };
            Some(Self { record, machine, finding, repair })
        })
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

//! The stages of a boot: it is offered with a script and a token, enrols for a certificate, and shows evidence.
//!
//! A host has at most one offer and one running boot. Each script replaces the offer, each enrolment makes it the
//! running boot, and a release ends both.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use types::{
    Timestamp,
    measured_boot::{Bank, Digest, Evidence, Expected},
};

use crate::records::{End, Finding, FindingId, HostRecord, Repair, Stored, Times, TypedFinding};

/// The hash of the token with which the host's discovery image can enrol. Like the image's certificate, it ends with the
/// instance, because the tenant may have found it in the host's memory.
pub const TOKEN: TypedFinding<String> =
    TypedFinding::declare(Stored::plain(FindingId::BOOT_TOKEN), ENROL_AGAIN, Times::None, End::Instance);
/// The serial number of the certificate that the host's discovery image has enrolled for.
pub const IMAGE_CERTIFICATE: TypedFinding<String> =
    TypedFinding::declare(Stored::plain(FindingId::IMAGE_CERTIFICATE), ENROL_AGAIN, Times::None, End::Instance);
/// What the last script makes the host measure, where boots are measured.
pub const OFFERED: TypedFinding<Expected> =
    TypedFinding::declare(Stored::named("boot.offered"), Repair::BOOT_AGAIN, Times::None, End::Instance);
/// The boot that has enrolled, where boots are measured.
pub const RUNNING: TypedFinding<Running> =
    TypedFinding::declare(Stored::named("boot.running"), Repair::BOOT_AGAIN, Times::None, End::Instance);
/// The last evidence, which outlasts its boot.
pub const EVIDENCE: TypedFinding<Evidence> =
    TypedFinding::declare(Stored::named("boot.evidence"), Repair::BOOT_AGAIN, Times::None, End::Machine);
/// The TPM that the host is known by.
pub const PINNED: TypedFinding<Pinned> = TypedFinding::declare(
    Stored::named("boot.pinned_tpm"),
    Repair::Discard("whichever TPM the host shows is accepted: check the machine before"),
    Times::Past(|pinned| pinned.trusted_at.iter_mut().collect()),
    End::Machine,
);

/// The controller has restarted the host for the new firmware that the value names. The finding ends with the instance,
/// because the tenant may have changed the firmware since.
pub(crate) const FIRMWARE_RESTART: TypedFinding<String> = TypedFinding::declare(
    Stored::plain(FindingId::FIRMWARE_RESTART),
    Repair::Discard("a change of the measured firmware does not count as the site's own update"),
    Times::None,
    End::Instance,
);

const ENROL_AGAIN: Repair = Repair::Discard("the host has to boot the discovery image again");

/// A boot that has enrolled.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Running {
    /// What its script makes it measure.
    pub expected: Expected,
    /// Whether [`EVIDENCE`] is its own.
    pub has_evidence: bool,
}

impl Running {
    /// One that has shown nothing yet.
    #[must_use]
    pub fn new(expected: Expected) -> Self {
        Self { expected, has_evidence: false }
    }
}

/// A host's TPM, from its first valid quote or an operator's word.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Pinned {
    /// The digest of its endorsement key.
    pub key: Digest,
    /// Another bank may be one that the firmware does not extend, and a tenant's code can.
    pub bank: Bank,
    /// PCR 0 and the programs of the last trusted boot before that of [`EVIDENCE`].
    pub trusted: Option<(Digest, BTreeSet<Digest>)>,
    /// When that boot was measured, in microseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trusted_at: Option<u64>,
}

impl Pinned {
    /// A TPM of which no boot was trusted yet.
    #[must_use]
    pub fn new(key: Digest, bank: Bank) -> Self {
        Self { key, bank, trusted: None, trusted_at: None }
    }
}

/// How far a host's boots have come.
#[derive(Debug, Clone, Copy)]
pub struct BootRecord<'a>(&'a HostRecord);

impl<'a> BootRecord<'a> {
    /// That of a host.
    #[must_use]
    pub fn of(record: &'a HostRecord) -> Self {
        Self(record)
    }

    /// When the token with this hash was offered, if it still is.
    #[must_use]
    pub fn offered(self, token_hash: &str) -> Option<Timestamp> {
        self.finding(FindingId::BOOT_TOKEN).filter(|token| token.value == token_hash).map(|token| token.at)
    }

    /// Whether the running boot has enrolled for the certificate with this serial number.
    #[must_use]
    pub fn has_enrolled(self, serial: &str) -> bool {
        self.finding(FindingId::IMAGE_CERTIFICATE).is_some_and(|certificate| certificate.value == serial)
    }

    /// When the host last showed that it has booted from the network; never before its last release.
    #[must_use]
    pub fn booted_from_network_at(self) -> Option<Timestamp> {
        self.at(FindingId::BOOT_TOKEN).max(self.at(FindingId::IMAGE_CERTIFICATE))
    }

    /// Whether the last evidence is of the boot that has the image's certificate.
    #[must_use]
    pub fn has_evidence(self) -> bool {
        RUNNING.of(self.0).is_some_and(|running| running.value.has_evidence)
    }

    /// Whether it also is newer than the last restart and the last script, so that this boot may still run.
    #[must_use]
    pub fn has_current_evidence(self) -> bool {
        self.at(EVIDENCE.id()) > self.0.started_at().max(self.at(OFFERED.id())) && self.has_evidence()
    }

    fn finding(self, id: FindingId) -> Option<&'a Finding> {
        self.0.finding(&self.0.host.id, id)
    }

    fn at(self, id: FindingId) -> Option<Timestamp> {
        self.finding(id).map(|finding| finding.at)
    }
}

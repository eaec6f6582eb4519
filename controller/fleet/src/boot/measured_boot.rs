//! What a host's last evidence means at this site now. It is never stored, so an approval needs no boot.

use std::{collections::BTreeSet, fmt};

use types::{
    Timestamp,
    measured_boot::{Bundle, BundleState, Digest, Evidence, Policy, Program, Quoted, TpmFault},
};

use super::record::{EVIDENCE, PINNED, Pinned};
use crate::records::{FindingId, HostRecord};

/// Programs that one message names.
const MAX_NAMED: usize = 3;

/// A host's last evidence beside what the site approves.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Verdict<'a> {
    /// What the boot has shown.
    pub evidence: Evidence,
    /// When.
    pub at: Timestamp,
    /// The TPM that the host is known by.
    pub pinned: Option<Pinned>,
    /// Of the bundles with the host's PCR 0, the smallest that has all its programs, or else the one that lacks fewest.
    pub bundle: Option<&'a Bundle>,
    /// The firmware that the controller has installed since the host's last trusted boot and its last tenant.
    own_update: Option<String>,
}

/// Why a boot is not trusted.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Distrust {
    /// It has a fault that no bundle mends.
    Fault(String),
    /// No bundle has its firmware; the text says what is missing.
    Pending(String),
    /// The bundle with this name is retired.
    Retired(String),
    /// The bundle with this name is revoked.
    Revoked(String),
}

impl fmt::Display for Distrust {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Fault(text) | Self::Pending(text) => f.write_str(text),
            Self::Retired(name) => write!(f, "the bundle {name} is retired"),
            Self::Revoked(name) => write!(f, "the bundle {name} is revoked"),
        }
    }
}

impl<'a> Verdict<'a> {
    /// `None` if the host has no evidence, or only some from when the site had other CAs.
    #[must_use]
    pub fn of(record: &HostRecord, policy: &'a Policy) -> Option<Self> {
        let found = EVIDENCE.of(record)?;
        let mut bundle = None;
        if let Evidence::Quoted(quoted) = &found.value {
            if quoted.cas_digest != policy.cas_digest {
                return None;
            }
            let lacks =
                |bundle: &Bundle| quoted.programs.iter().filter(|one| !bundle.programs.contains(&one.digest)).count();
            let candidates = policy.bundles.iter().filter(|bundle| bundle.pcr0 == quoted.pcr0);
            bundle = candidates.min_by_key(|bundle| (lacks(bundle), bundle.programs.len(), bundle.state));
        }
        let pinned = PINNED.of(record).map(|pinned| pinned.value);
        let own_update = own_update(record, pinned.as_ref(), found.at);
        Some(Self { evidence: found.value, at: found.at, pinned, bundle, own_update })
    }

    /// The valid quote, if there is one.
    #[must_use]
    pub fn quoted(&self) -> Option<&Quoted> {
        if let Evidence::Quoted(quoted) = &self.evidence { Some(quoted) } else { None }
    }

    /// Whether the host has another TPM than the one it is known by, or none any more.
    #[must_use]
    pub fn tpm_changed(&self) -> bool {
        self.pinned.as_ref().is_some_and(|pinned| match &self.evidence {
            Evidence::Quoted(quoted) => (&quoted.key, quoted.bank) != (&pinned.key, pinned.bank),
            Evidence::NoTpm(fault, _) => *fault != TpmFault::Locked,
            Evidence::Refused(_) => false,
        })
    }

    /// Whether the host has never had a TPM that could attest. Only then can rules exempt it.
    #[must_use]
    pub fn never_had_tpm(&self) -> bool {
        self.pinned.is_none() && matches!(self.evidence, Evidence::NoTpm(TpmFault::Absent | TpmFault::Unsupported, _))
    }

    /// Whether [`Self::bundle`] has a program.
    #[must_use]
    pub fn is_approved(&self, program: &Program) -> bool {
        self.bundle.is_some_and(|bundle| bundle.programs.contains(&program.digest))
    }

    /// Whether the host has had a trusted boot, and that lacked a program.
    #[must_use]
    pub fn is_new(&self, program: &Program) -> bool {
        self.trusted_before().is_some_and(|(_, programs)| !programs.contains(&program.digest))
    }

    /// PCR 0 of the host's last trusted boot, if it was another.
    #[must_use]
    pub fn former_pcr0(&self) -> Option<&Digest> {
        self.trusted_before().map(|(pcr0, _)| pcr0).filter(|pcr0| self.quoted().is_some_and(|now| now.pcr0 != **pcr0))
    }

    fn trusted_before(&self) -> Option<&(Digest, BTreeSet<Digest>)> {
        self.pinned.as_ref()?.trusted.as_ref()
    }

    /// Says which card has changed since the last trusted boot, and whether the site's own update accounts for a change.
    /// The text continues a message.
    fn account_of_change(&self, quoted: &Quoted) -> String {
        let new = quoted.programs.iter().filter(|program| self.is_new(program) && !self.is_approved(program));
        let cards: BTreeSet<&str> = new.filter_map(Program::card).collect();
        let mut text = String::new();
        for card in cards.iter().take(MAX_NAMED) {
            text += &format!("; the card at {card} has a new option ROM");
        }
        if cards.is_empty() && self.former_pcr0().is_none() {
            return text;
        }
        match &self.own_update {
            Some(update) => format!("{text}; the site has installed {update} since its last trusted boot"),
            None => format!("{text}; the controller knows no update that explains the change"),
        }
    }

    /// Why the boot is not trusted; `None` if it is.
    #[must_use]
    pub fn distrust(&self) -> Option<Distrust> {
        let quoted = match &self.evidence {
            Evidence::NoTpm(_, text) | Evidence::Refused(text) => return Some(Distrust::Fault(text.clone())),
            Evidence::Quoted(quoted) => quoted,
        };
        if self.tpm_changed() {
            let text = "the host has another TPM or bank: after a board swap, `sitectl host accept-tpm` trusts it";
            return Some(Distrust::Fault(text.to_owned()));
        }
        if let Some(fault) =
            [&quoted.certificate_fault, &quoted.image_fault, &quoted.log_fault].into_iter().flatten().next()
        {
            return Some(Distrust::Fault(fault.clone()));
        }
        let mut unknown: Vec<_> = quoted.programs.iter().filter(|program| !self.is_approved(program)).collect();
        unknown.sort_by_key(|program| !program.from_disk);
        let named = |programs: &[&Program]| {
            let names =
                programs.iter().take(MAX_NAMED).map(|program| format!("{} ({:.12})", program.origin, program.digest));
            let more = (programs.len() > MAX_NAMED).then(|| format!("and {} more", programs.len() - MAX_NAMED));
            names.chain(more).collect::<Vec<_>>().join(", ")
        };
        match self.bundle {
            None => {
                unknown.retain(|program| program.from_disk);
                let disk =
                    if unknown.is_empty() { String::new() } else { format!(", and it has run {}", named(&unknown)) };
                Some(Distrust::Pending(format!(
                    "no bundle has its firmware, PCR 0 {:.12}{disk}{}",
                    quoted.pcr0,
                    self.account_of_change(quoted)
                )))
            }
            Some(bundle) if !unknown.is_empty() => Some(Distrust::Pending(format!(
                "it has run what the bundle {} lacks: {}{}",
                bundle.name,
                named(&unknown),
                self.account_of_change(quoted)
            ))),
            Some(Bundle { state: BundleState::Active, .. }) => None,
            Some(Bundle { state: BundleState::Retired, name, .. }) => Some(Distrust::Retired(name.clone())),
            Some(Bundle { name, .. }) => Some(Distrust::Revoked(name.clone())),
        }
    }
}

/// Names the firmware for which the controller has restarted a host between its last trusted boot and `measured_at`.
fn own_update(record: &HostRecord, pinned: Option<&Pinned>, measured_at: Timestamp) -> Option<String> {
    let trusted_at = pinned?.trusted_at?;
    let restart = record.finding(&record.host.id, FindingId::FIRMWARE_RESTART)?;
    if restart.at.micros() < trusted_at || restart.at > measured_at {
        return None;
    }
    restart.value.as_str().map(str::to_owned)
}

//! Measured boot: what a site approves, what the controller expects of a boot, and what a host has shown.

use std::{
    collections::BTreeSet,
    fmt,
    str::FromStr,
    sync::{Arc, PoisonError, RwLock},
};

use serde::{Deserialize, Serialize};

/// A set of PCRs with one hash algorithm.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Bank {
    /// SHA-256.
    Sha256,
    /// SHA-384.
    Sha384,
}

impl Bank {
    /// All that can be used, the preferred one first.
    pub const ALL: [Self; 2] = [Self::Sha256, Self::Sha384];

    /// As the protocol names it.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Sha256 => "sha256",
            Self::Sha384 => "sha384",
        }
    }
}

/// A SHA-256 or SHA-384 digest, in lower-case hex.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Digest(String);

impl Digest {
    /// The digest with these bytes.
    #[must_use]
    pub fn of(bytes: &[u8]) -> Self {
        let digits = bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]);
        Self(digits.filter_map(|digit| char::from_digit(digit.into(), 16)).collect())
    }

    /// Its bytes.
    #[must_use]
    pub fn bytes(&self) -> Vec<u8> {
        let pairs = self.0.as_bytes().chunks(2).filter_map(|pair| str::from_utf8(pair).ok());
        pairs.filter_map(|pair| u8::from_str_radix(pair, 16).ok()).collect()
    }
}

impl FromStr for Digest {
    type Err = &'static str;

    /// Also reads what `tpm2_pcrread` and container tools print: `0xAB…` and `sha256:ab…`.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim().to_ascii_lowercase();
        let digits = ["0x", "sha256:", "sha384:"].iter().find_map(|start| text.strip_prefix(start)).unwrap_or(&text);
        let is_digest = matches!(digits.len(), 64 | 96) && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
        is_digest.then(|| Self(digits.to_owned())).ok_or("expected 64 or 96 hex digits")
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

/// What becomes of the hosts that match a bundle. The stricter state is the lesser.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum BundleState {
    /// The firmware is known to be bad.
    Revoked,
    /// It is no longer wanted.
    Retired,
    /// It is approved.
    Active,
}

impl FromStr for BundleState {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text {
            "active" => Ok(Self::Active),
            "retired" => Ok(Self::Retired),
            "revoked" => Ok(Self::Revoked),
            _ => Err("expected active, retired or revoked"),
        }
    }
}

/// Firmware that a site knows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Bundle {
    /// Its name.
    pub name: String,
    /// What becomes of its hosts.
    pub state: BundleState,
    /// The value of PCR 0.
    pub pcr0: Digest,
    /// What may be measured into PCRs 2 and 4, in any order and number.
    pub programs: BTreeSet<Digest>,
}

/// `attestation` of the site file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Policy {
    /// The firmware that the site knows.
    pub bundles: Vec<Bundle>,
    /// Certificates in DER, one of which has to vouch for each TPM. Without any, none has to.
    pub cas: Vec<Vec<u8>>,
    /// Changes with `cas`; `None` without any.
    pub cas_digest: Option<Digest>,
    replacement: Replacement,
}

impl Policy {
    /// Returns the policy with the bundles that count now. Judge boots only by this one.
    #[must_use]
    pub fn current(self: &Arc<Self>) -> Arc<Self> {
        self.replacement.get().unwrap_or_else(|| Arc::clone(self))
    }

    /// Changes the bundles that [`Self::current`] returns, for everybody who shares this policy.
    pub fn replace_bundles(&self, bundles: Vec<Bundle>) {
        let next = Self { bundles, cas: self.cas.clone(), cas_digest: self.cas_digest.clone(), ..Self::default() };
        *self.replacement.0.write().unwrap_or_else(PoisonError::into_inner) = Some(Arc::new(next));
    }
}

/// The policy that has taken the place of the one with which the controller started.
#[derive(Debug, Default)]
struct Replacement(Box<RwLock<Option<Arc<Policy>>>>);

impl Replacement {
    fn get(&self) -> Option<Arc<Policy>> {
        self.0.read().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

impl Clone for Replacement {
    fn clone(&self) -> Self {
        Self(Box::new(RwLock::new(self.get())))
    }
}

impl PartialEq for Replacement {
    fn eq(&self, other: &Self) -> bool {
        self.get() == other.get()
    }
}

impl Eq for Replacement {}

/// The files that the boot service has, by their digests in all banks.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Served {
    /// Authenticode digests of `ipxe.efi`.
    pub loaders: BTreeSet<Digest>,
    /// Those of `vmlinuz`.
    pub kernels: BTreeSet<Digest>,
    /// Digests of `initrd.img`.
    pub initrds: BTreeSet<Digest>,
}

impl Served {
    /// Adds other files.
    pub fn extend(&mut self, other: Self) {
        self.loaders.extend(other.loaders);
        self.kernels.extend(other.kernels);
        self.initrds.extend(other.initrds);
    }
}

/// What a boot script makes a host measure.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Expected {
    /// The words of each command line that the script can boot with. A word with the token is `#` and its digest.
    pub lines: Vec<Vec<String>>,
    /// The files at the time of the script.
    pub files: Served,
}

/// A program that ran before the kernel, other than the served ones.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Program {
    /// What was measured.
    pub digest: Digest,
    /// 2 for drivers, 4 for applications.
    pub pcr: u32,
    /// Where the log says it came from. The TPM does not prove that.
    pub origin: String,
    /// The log says that it came from a disk, or it is an application that ran as a boot option or after one.
    pub from_disk: bool,
}

impl Program {
    /// Returns the PCI path of the card whose option ROM the log says this is. No wipe removes such a program.
    #[must_use]
    pub fn card(&self) -> Option<&str> {
        const DRIVERS_PCR: u32 = 2;
        if self.from_disk || self.pcr != DRIVERS_PCR {
            return None;
        }
        let path = self.origin.strip_suffix("/OptionRom").unwrap_or(&self.origin);
        let last_node = path.rsplit('/').next()?;
        if last_node.starts_with("Pci(") { Some(path) } else { None }
    }
}

/// What a TPM has signed of a boot.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Quoted {
    /// The digest of its endorsement key.
    pub key: Digest,
    /// The bank of all digests.
    pub bank: Bank,
    /// The CAs that its certificate was checked against.
    pub cas_digest: Option<Digest>,
    /// Why none of those vouches for it.
    pub certificate_fault: Option<String>,
    /// Why the log does not account for PCRs 2 and 4.
    pub log_fault: Option<String>,
    /// How kernel, initrd or command line are not the served ones.
    pub image_fault: Option<String>,
    /// The value of PCR 0.
    pub pcr0: Digest,
    /// Each program once.
    pub programs: Vec<Program>,
}

/// Why a TPM cannot attest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum TpmFault {
    /// The kernel shows none.
    Absent,
    /// It has no bank or no key that can be used.
    Unsupported,
    /// It has passwords that only the BIOS can clear.
    Locked,
}

/// What a boot has shown.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Evidence {
    /// The image says that it cannot attest, and why.
    NoTpm(TpmFault, String),
    /// Its keys or its quote prove nothing, for this reason.
    Refused(String),
    /// Its quote is valid.
    Quoted(Quoted),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_driver_whose_path_ends_at_a_pci_device_is_a_cards() {
        for (origin, pcr, from_disk, card) in [
            ("Pci(0x1,0x0)/Pci(0x0,0x1)/OptionRom", 2, false, Some("Pci(0x1,0x0)/Pci(0x0,0x1)")),
            ("Pci(0x3,0x0)", 2, false, Some("Pci(0x3,0x0)")),
            ("Pci(0x3,0x0)/OptionRom", 4, false, None),
            ("Pci(0x3,0x0)/Disk/Pci(0x3,0x0)/OptionRom", 2, true, None),
            ("Pci(0x3,0x0)/driver.efi", 2, false, None),
            ("Pci(0x3,0x0)/Http", 2, false, None),
        ] {
            let program = Program { digest: Digest::of(&[0; 32]), pcr, origin: origin.to_owned(), from_disk };
            assert_eq!(program.card(), card, "{origin}");
        }
    }

    #[test]
    fn a_digest_is_read_as_tools_print_it() {
        let digest = Digest::of(&[0x0a; 32]);
        for text in ["0a".repeat(32), format!("0x{}", "0A".repeat(32)), format!("sha256:{} ", "0a".repeat(32))] {
            assert_eq!(text.parse(), Ok(digest.clone()));
        }
        assert_eq!(digest.bytes(), [0x0a; 32]);
        assert!(["0a".repeat(20), "0g".repeat(32), String::new()].iter().all(|text| text.parse::<Digest>().is_err()));
    }
}

//! What the TPM of one host of a development site has shown. No simulated host has a TPM, so it is made up, and is
//! stored before the site is served.

use fleet::{
    Finding,
    boot::{EVIDENCE, RUNNING, Running},
};
use sha2::{Digest as _, Sha256};
use types::{
    Timestamp,
    measured_boot::{Bank, Digest, Evidence, Program, Quoted},
};

/// The findings of a host whose boot is sound, and whose firmware nobody has approved.
pub(super) fn pending_bundle() -> Vec<Finding> {
    let digest = |text: &str| Digest::of(&Sha256::digest(text));
    let driver = |origin: &str| Program { digest: digest(origin), pcr: 2, origin: origin.to_owned(), from_disk: false };
    let quoted = Quoted {
        key: digest("simulated TPM"),
        bank: Bank::Sha256,
        cas_digest: None,
        certificate_fault: None,
        log_fault: None,
        image_fault: None,
        pcr0: digest("simulated BIOS"),
        programs: vec![driver("Pci(0x1,0x0)/OptionRom"), driver("Pci(0x3,0x0)/OptionRom")],
    };
    let (mut running, now) = (Running::default(), Timestamp::now());
    running.has_evidence = true;
    vec![RUNNING.finding(&running, now), EVIDENCE.finding(&Evidence::Quoted(quoted), now)]
}

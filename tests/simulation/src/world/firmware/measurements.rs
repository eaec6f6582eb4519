//! What a host's TPM proves of a boot, once the controller has verified its quote.

use sha2::{Digest as _, Sha256};
use types::measured_boot::{Bank, Bundle, BundleState, Digest, Evidence, Program, Quoted};

use super::files::File;

/// All hosts run this one program besides their UEFI. That is a guess.
const OPTION_ROM: &str = "Pci(0x1,0x0)/OptionRom";

pub(super) fn sha256(text: &str) -> Digest {
    Digest::of(&Sha256::digest(text))
}

/// Each file has its own PCR 0, also if another file has the same version.
pub(crate) fn pcr0(uefi: &File) -> Digest {
    sha256(&format!("{uefi:?}"))
}

/// Returns the evidence of a host that has booted the site's image with this UEFI.
pub(crate) fn evidence(host: &str, uefi: &File) -> Evidence {
    let option_rom = Program { digest: sha256(OPTION_ROM), pcr: 2, origin: OPTION_ROM.to_owned(), from_disk: false };
    Evidence::Quoted(Quoted {
        key: sha256(host),
        bank: Bank::Sha256,
        cas_digest: None,
        certificate_fault: None,
        log_fault: None,
        image_fault: None,
        pcr0: pcr0(uefi),
        programs: vec![option_rom],
    })
}

/// Returns the bundle that `sitectl host bundle` prints for a host with this UEFI.
pub(super) fn bundle(uefi: &File) -> Bundle {
    let pcr0 = pcr0(uefi);
    let name = format!("firmware-{pcr0:.8}");
    Bundle { name, state: BundleState::Active, pcr0, programs: [sha256(OPTION_ROM)].into() }
}

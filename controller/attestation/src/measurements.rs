//! [`measurements`] works out from verified PCR values what a host has run.
//!
//! Unless the result has a fault of the log, every digest in PCRs 2 and 4 is listed as a program, or is that of a
//! served file or of a fixed marker. The digest alone decides this, so a host cannot hide a program by logging it under
//! another type or name. The steps are:
//!
//! 1. The event log must replay to PCRs 2 and 4. Otherwise nothing is taken from it.
//! 2. The programs that need approval are listed.
//! 3. The command line and the initrd must give PCR 9, and PCR 4 must have the served kernel.

use std::collections::BTreeSet;

use proto::hardware::TpmQuote;
use types::measured_boot::{Bank, Digest, Expected, Program, Quoted};

use crate::{
    event_log::{self, Event},
    hash::{algorithm, algorithm_id, hash},
    image,
    origin::Origin,
    quote::PcrValues,
};

/// The platform's firmware measures itself into this PCR.
const PCR_FIRMWARE: u32 = 0;
/// UEFI measures drivers and option ROMs into this PCR.
const PCR_DRIVERS: u32 = 2;
/// UEFI measures boot loaders and the kernel into this PCR.
const PCR_APPLICATIONS: u32 = 4;
/// Linux measures its command line and its initrd into this PCR.
const PCR_KERNEL_INPUTS: u32 = 9;
const PROGRAM_PCRS: [u32; 2] = [PCR_DRIVERS, PCR_APPLICATIONS];

/// A log with more programs than this is a fault. The limit keeps a hostile host from filling the controller's cache.
const MAX_PROGRAMS: usize = 128;

/// Returns what `pcrs` show of a boot. The event log and the command line in `sent` are checked against them. The
/// fields that identify the TPM are left empty, for the caller to fill in.
pub(crate) fn measurements(bank: Bank, pcrs: &PcrValues, expected: &Expected, sent: &TpmQuote) -> Quoted {
    let events = event_log::events(&sent.event_log, algorithm_id(bank).value());
    let unexplained_pcr = first_unexplained_pcr(&events, bank, pcrs);

    let mut programs = Vec::new();
    let mut log_fault = None;
    if let Some(pcr) = unexplained_pcr {
        log_fault = Some(format!("the firmware's log is incomplete: it does not replay to PCR {pcr}"));
    } else {
        programs = programs_to_approve(&events, bank, expected);
        if programs.len() > MAX_PROGRAMS {
            log_fault = Some(format!("the firmware's log has over {MAX_PROGRAMS} programs"));
            programs.truncate(MAX_PROGRAMS);
        }
    }

    let mut image_fault = image::fault(expected, bank, &sent.command_line, &pcrs[PCR_KERNEL_INPUTS as usize]);
    if image_fault.is_none() && unexplained_pcr.is_none() && !has_served_kernel(&events, expected) {
        image_fault = Some("PCR 4 does not have the served kernel");
    }
    Quoted {
        key: Digest::of(&[]),
        bank,
        cas_digest: None,
        certificate_fault: None,
        log_fault,
        image_fault: image_fault.map(str::to_owned),
        pcr0: Digest::of(&pcrs[PCR_FIRMWARE as usize]),
        programs,
    }
}

/// Returns the first of PCRs 2 and 4 whose quoted value the log does not replay to.
fn first_unexplained_pcr(events: &[Event<'_>], bank: Bank, pcrs: &PcrValues) -> Option<u32> {
    PROGRAM_PCRS.into_iter().find(|&pcr| {
        let replayed = event_log::replay(events, pcr, algorithm(bank));
        replayed.as_ref() != Some(&pcrs[pcr as usize])
    })
}

fn has_served_kernel(events: &[Event<'_>], expected: &Expected) -> bool {
    event_log::of_pcr(events, PCR_APPLICATIONS).any(|event| expected.files.kernels.contains(&Digest::of(event.digest)))
}

/// Returns the number of events before the firmware turns to its boot options, or runs something from a disk.
///
/// Later applications count as from a disk, because some firmware logs a file without its device, and boot loaders log
/// what they start in any way. Not every firmware announces a boot option, so the separator of PCR 4 counts too.
fn end_of_firmware(events: &[Event<'_>], bank: Bank) -> usize {
    let calling = hash(algorithm(bank), &[image::CALLING_BOOT_OPTION]);
    let separator = hash(algorithm(bank), &[image::SEPARATOR]);
    let is_end = |event: &Event<'_>| {
        event.digest == calling
            || event.pcr == PCR_APPLICATIONS && event.digest == separator
            || Origin::from_event(event).is_disk
    };
    events.iter().position(is_end).unwrap_or(events.len())
}

/// Lists each program that needs approval once. The list ends one past the limit, so that the caller sees an excess.
fn programs_to_approve(events: &[Event<'_>], bank: Bank, expected: &Expected) -> Vec<Program> {
    let mut seen = BTreeSet::new();
    let mut programs = Vec::new();
    let (of_firmware, of_boot_options) = events.split_at(end_of_firmware(events, bank));
    let drivers = event_log::of_pcr(events, PCR_DRIVERS).map(|event| (event, false));
    let built_in = event_log::of_pcr(of_firmware, PCR_APPLICATIONS).map(|event| (event, false));
    let booted = event_log::of_pcr(of_boot_options, PCR_APPLICATIONS).map(|event| (event, true));
    for (event, is_booted) in drivers.chain(built_in).chain(booted) {
        let is_new = seen.insert(event.digest);
        if !is_new {
            continue;
        }
        let digest = Digest::of(event.digest);
        if image::needs_no_approval(&expected.files, bank, &digest) {
            continue;
        }
        let origin = Origin::from_event(event);
        programs.push(Program { digest, pcr: event.pcr, origin: origin.text, from_disk: origin.is_disk || is_booted });
        if programs.len() > MAX_PROGRAMS {
            break;
        }
    }
    programs
}

#[cfg(test)]
mod tests {
    use super::*;

    const EV_EFI_BOOT_SERVICES_APPLICATION: u32 = 0x8000_0003;
    const HARD_DRIVE_NODE: [u8; 4] = [4, 1, 4, 0];

    #[test]
    fn an_application_without_a_device_is_firmware_only_before_the_boot_options() {
        let on_disk = [&[0; 32][..], &HARD_DRIVE_NODE].concat();
        for (pcr, measured, data, ends_firmware) in [
            (4, image::CALLING_BOOT_OPTION, &[][..], true),
            (5, image::CALLING_BOOT_OPTION, &[][..], true),
            (4, image::SEPARATOR, &[][..], true),
            (4, &b"shim"[..], &on_disk[..], true),
            (7, image::SEPARATOR, &[][..], false),
        ] {
            let digest = hash(algorithm(Bank::Sha256), &[measured]);
            let event_type = EV_EFI_BOOT_SERVICES_APPLICATION;
            let events = [
                Event { pcr: 4, event_type, digest: &[1; 32], data: &[] },
                Event { pcr, event_type, digest: &digest, data },
                Event { pcr: 2, event_type, digest: &[2; 32], data: &[] },
                Event { pcr: 4, event_type, digest: &[3; 32], data: &[] },
            ];
            let programs = programs_to_approve(&events, Bank::Sha256, &Expected::default());
            let [driver, first, .., last] = &programs[..] else { panic!("{programs:?}") };
            assert!(!driver.from_disk && !first.from_disk, "{programs:?}");
            assert_eq!(last.from_disk, ends_firmware, "{programs:?}");
        }
    }
}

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
    hash::{algorithm, algorithm_id},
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

/// Lists each program that needs approval once. The list ends one past the limit, so that the caller sees an excess.
fn programs_to_approve(events: &[Event<'_>], bank: Bank, expected: &Expected) -> Vec<Program> {
    let mut seen = BTreeSet::new();
    let mut programs = Vec::new();
    for event in PROGRAM_PCRS.into_iter().flat_map(|pcr| event_log::of_pcr(events, pcr)) {
        let is_new = seen.insert(event.digest);
        if !is_new {
            continue;
        }
        let digest = Digest::of(event.digest);
        if image::needs_no_approval(&expected.files, bank, &digest) {
            continue;
        }
        let origin = Origin::from_event(event);
        programs.push(Program { digest, pcr: event.pcr, origin: origin.text, from_disk: origin.is_disk });
        if programs.len() > MAX_PROGRAMS {
            break;
        }
    }
    programs
}

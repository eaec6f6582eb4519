//! This crate checks what a host's TPM says of its boot. It does no I/O, and all that a host sends may be hostile.
//!
//! Firmware *measures* each program before it runs it: it hashes the program's digest into one of the TPM's registers
//! (PCRs), and notes that in an event log. A *bank* is the set of PCRs of one hash algorithm. A *quote* is the TPM's
//! signature over the PCRs' values.
//!
//! # Invariant
//!
//! [`judge`] returns evidence only for PCR values that the challenged attestation key has signed, together with the
//! answer to the challenge. Programs are taken from the event log only if the log replays to these values.
//!
//! # The failure that it prevents
//!
//! A tenant can leave a UEFI driver behind that fakes the wipe of the disks. Such a host must not pass by sending an
//! earlier boot's quote, a log without that driver, or values that it has signed outside its TPM.
//!
//! # Order of steps
//!
//! 1. When a boot script is served, [`expected`] notes what it makes the host measure (`image`, `authenticode`).
//! 2. [`challenge`] checks the TPM's `keys` and its maker's `certificate`, and encrypts a secret that only the TPM with
//!    both keys can read (`credential`).
//! 3. The host has its TPM quote PCRs 0 to 9 together with the secret's digest.
//! 4. [`judge`] verifies the `quote`. It then replays the `event_log`, and compares the `measurements` with what was
//!    served. `origin` describes the other programs for operators.
//!
//! # Limits
//!
//! Evidence is not yet trust. The caller must look at the faults in the evidence, compare the endorsement key with the
//! one that it knows of the host, and compare PCR 0 and the programs with the approved firmware.

mod authenticode;
mod byte_reader;
mod certificate;
mod credential;
mod event_log;
mod exchange;
mod hash;
mod image;
mod keys;
mod measurements;
mod origin;
mod quote;
mod refusal;
#[cfg(test)]
mod tests;

pub use certificate::{CaError, read_cas};
pub use exchange::{Challenged, challenge, judge};
pub use hash::sha256;
pub use image::{expected, file_digests, program_digests};
pub use refusal::Refusal;

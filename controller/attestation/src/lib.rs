//! Checks what a host's TPM says of its boot. It has no I/O, and all that it reads may be from a hostile host.
//!
//! ```text
//! exchange      the two steps: a challenge for a TPM's keys, and the evidence in its quote
//! keys          the endorsement key and the attestation key
//! certificate   whether a maker vouches for the endorsement key
//! credential    a secret that only the TPM with both keys can read
//! quote         signature, freshness and PCRs of a quote
//! event_log     the firmware's log, and its replay
//! image         what the served files and a boot script make a host measure
//! ```

mod certificate;
mod credential;
mod event_log;
mod exchange;
mod hash;
mod image;
mod keys;
mod quote;
mod refusal;
#[cfg(test)]
mod tests;

pub use certificate::{CaError, read_cas};
pub use exchange::{Challenged, challenge, judge};
pub use hash::sha256;
pub use image::{expected, file_digests, program_digests};
pub use refusal::Refusal;

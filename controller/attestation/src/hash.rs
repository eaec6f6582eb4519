//! These functions hash with the algorithm of a PCR bank.

use ring::digest::{self, Algorithm, Context};
use tpm2_protocol::data::TpmAlgId;
use types::measured_boot::{Bank, Digest};

pub(crate) fn algorithm(bank: Bank) -> &'static Algorithm {
    if bank == Bank::Sha384 { &digest::SHA384 } else { &digest::SHA256 }
}

/// Returns the ID by which TPMs and event logs name the bank's algorithm.
pub(crate) fn algorithm_id(bank: Bank) -> TpmAlgId {
    if bank == Bank::Sha384 { TpmAlgId::Sha384 } else { TpmAlgId::Sha256 }
}

/// Returns the hash of the concatenation of `parts`.
pub(crate) fn hash(algorithm: &'static Algorithm, parts: &[&[u8]]) -> Vec<u8> {
    let mut context = Context::new(algorithm);
    for part in parts {
        context.update(part);
    }
    context.finish().as_ref().to_vec()
}

/// Returns the value that a PCR has after a TPM has extended its `value` with `digest`.
pub(crate) fn extend_pcr(algorithm: &'static Algorithm, value: &[u8], digest: &[u8]) -> Vec<u8> {
    hash(algorithm, &[value, digest])
}

/// Returns the SHA-256 of `bytes`.
#[must_use]
pub fn sha256(bytes: &[u8]) -> Digest {
    Digest::of(&hash(&digest::SHA256, &[bytes]))
}

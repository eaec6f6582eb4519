//! Hashing in a bank.

use ring::digest::{self, Algorithm, Context};
use tpm2_protocol::data::TpmAlgId;
use types::measured_boot::{Bank, Digest};

pub(crate) fn algorithm(bank: Bank) -> &'static Algorithm {
    if bank == Bank::Sha384 { &digest::SHA384 } else { &digest::SHA256 }
}

/// The bank's algorithm as TPMs and logs name it.
pub(crate) fn algorithm_id(bank: Bank) -> TpmAlgId {
    if bank == Bank::Sha384 { TpmAlgId::Sha384 } else { TpmAlgId::Sha256 }
}

/// The hash of these parts, one after the other.
pub(crate) fn hash(algorithm: &'static Algorithm, parts: &[&[u8]]) -> Vec<u8> {
    let mut context = Context::new(algorithm);
    parts.iter().for_each(|part| context.update(part));
    context.finish().as_ref().to_vec()
}

/// The SHA-256 of some bytes.
#[must_use]
pub fn sha256(bytes: &[u8]) -> Digest {
    Digest::of(&hash(&digest::SHA256, &[bytes]))
}

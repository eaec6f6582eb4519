//! The controller first challenges a TPM's keys, and then judges the quote that answers the challenge.
//!
//! Each challenge has a new random secret, and the quote must carry the secret's SHA-256 as its extra data. A recorded
//! quote therefore answers no other challenge. The caller must remove a challenge once it is answered. The controller
//! stores only the SHA-256 of that extra data, so a reader of the database cannot answer a challenge either.

use proto::hardware::{TpmChallenge, TpmKeys, TpmQuote};
use serde::{Deserialize, Serialize};
use types::measured_boot::{Bank, Digest, Expected, Policy, Quoted};

use crate::{
    certificate, credential,
    hash::sha256,
    keys::{AttestationKey, EndorsementKey},
    measurements::measurements,
    quote,
    refusal::Refusal,
};

const SECRET_BYTES: usize = 32;

/// What the controller stores of a challenge. It suffices to check an answer, but not to give one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Challenged {
    /// This digest of the endorsement key identifies the TPM.
    key: Digest,
    /// The quote must be of this bank.
    bank: Bank,
    /// The TPM's certificate was checked against the CAs with this digest.
    cas_digest: Option<Digest>,
    /// None of these CAs vouches for the TPM, for this reason.
    certificate_fault: Option<String>,
    /// The attestation key with this public point must sign the quote.
    signer: Vec<u8>,
    /// The quote's extra data must have this SHA-256.
    answer: Digest,
}

/// Returns a challenge that only the TPM with these keys can answer, and what the controller must store of it.
///
/// A bad certificate is no error here: it becomes a fault in the evidence. A site without CAs checks no certificate.
///
/// # Errors
/// Fails if a key cannot be read or is not of an accepted kind.
pub fn challenge(keys: &TpmKeys, bank: Bank, policy: &Policy) -> Result<(TpmChallenge, Challenged), Refusal> {
    let endorsement_key = EndorsementKey::read(&keys.endorsement_key)?;
    let attestation_key = AttestationKey::read(&keys.attestation_key)?;
    let secret: [u8; SECRET_BYTES] = rand::random();
    let credential =
        credential::make(&endorsement_key, &attestation_key.name, &secret).ok_or(Refusal::EndorsementKey)?;
    let certificate_fault = if policy.cas.is_empty() {
        None
    } else {
        certificate::fault(&endorsement_key, &keys.certificate, &keys.intermediates, &policy.cas)
    };
    let extra_data = sha256(&secret).bytes();
    let challenged = Challenged {
        key: sha256(&endorsement_key.material),
        bank,
        cas_digest: policy.cas_digest.clone(),
        certificate_fault,
        signer: attestation_key.point,
        answer: sha256(&extra_data),
    };
    let challenge = TpmChallenge {
        credential: credential.blob,
        encrypted_seed: credential.encrypted_seed,
        bank: bank.name().to_owned(),
    };
    Ok((challenge, challenged))
}

/// Verifies a quote and returns what it proves of the boot. `Ok` does not mean that the boot is good: a wrong image, an
/// incomplete log and a bad certificate are faults within the result.
///
/// # Errors
/// Fails if the quote is not the challenged TPM's answer, or does not cover the PCR values that came with it.
pub fn judge(challenged: &Challenged, expected: &Expected, quote: &TpmQuote) -> Result<Quoted, Refusal> {
    quote::check_signature(quote, &challenged.signer)?;
    let pcrs = quote::quoted_pcrs(quote, challenged.bank, &challenged.answer)?;
    Ok(Quoted {
        key: challenged.key.clone(),
        cas_digest: challenged.cas_digest.clone(),
        certificate_fault: challenged.certificate_fault.clone(),
        ..measurements(challenged.bank, pcrs, expected, quote)
    })
}

//! This module verifies a quote. A quote has only a digest of the PCRs, and the host sends their values beside it.
//!
//! These values count only after all of the following checks. [`check_signature`] makes the first, and [`quoted_pcrs`]
//! the others.
//!
//! 1. The attestation key has signed the message, so the host has not altered it.
//! 2. The message is a quote that the TPM itself has made.
//! 3. The quote selects exactly PCRs 0 to 9 of the bank, so no other PCR can stand in for one of them.
//! 4. The quote answers the challenge, so it is not of an earlier boot.
//! 5. The values have the bank's size and give the quoted digest.

use proto::hardware::TpmQuote;
use ring::{
    digest::SHA256,
    signature::{ECDSA_P256_SHA256_FIXED, UnparsedPublicKey},
};
use tpm2_protocol::{
    TpmUnmarshal as _,
    data::{TpmsAttest, TpmsQuoteInfo, TpmtSignature, TpmuAttest, TpmuSignature},
};
use types::measured_boot::{Bank, Digest};

use crate::{
    hash::{algorithm, algorithm_id, hash, sha256},
    keys::{P256_BYTES, padded},
    refusal::Refusal,
};

/// This bitmap selects PCRs 0 to 7 in its first byte, and PCRs 8 and 9 in its second.
const PCR_SELECTION: [u8; 2] = [0b1111_1111, 0b0000_0011];
const PCR_COUNT: usize = 10;

/// The values of PCRs 0 to 9, indexed by their numbers.
pub(crate) type PcrValues = [Vec<u8>; PCR_COUNT];

/// Checks that the P-256 key with the public point `signer` has signed the quote.
pub(crate) fn check_signature(quote: &TpmQuote, signer: &[u8]) -> Result<(), Refusal> {
    // The empty slice in the pattern refuses bytes after the structure.
    let Ok((parsed, [])) = TpmtSignature::unmarshal(&quote.signature) else { return Err(Refusal::Signature) };
    let TpmuSignature::Ecdsa(ecdsa) = parsed.signature else { return Err(Refusal::Signature) };
    let r = padded(&ecdsa.signature_r, P256_BYTES).ok_or(Refusal::Signature)?;
    let s = padded(&ecdsa.signature_s, P256_BYTES).ok_or(Refusal::Signature)?;
    let key = UnparsedPublicKey::new(&ECDSA_P256_SHA256_FIXED, signer);
    key.verify(&quote.attest, &[r, s].concat()).map_err(|_| Refusal::Signature)
}

/// Returns the PCR values that came with a quote, if the quote covers them and its extra data has the SHA-256 `answer`.
/// The caller must have checked the signature.
pub(crate) fn quoted_pcrs<'a>(quote: &'a TpmQuote, bank: Bank, answer: &Digest) -> Result<&'a PcrValues, Refusal> {
    // `unmarshal` insists on `TPM_GENERATED_VALUE`. A restricted key signs no outside data that begins with this
    // number.
    let Ok((attest, [])) = TpmsAttest::unmarshal(&quote.attest) else { return Err(Refusal::Malformed("the quote")) };
    let TpmuAttest::Quote(info) = &attest.attested else { return Err(Refusal::Malformed("the quote")) };
    if !selects_expected_pcrs(info, bank) {
        return Err(Refusal::Selection(bank.name()));
    }
    if sha256(&attest.extra_data) != *answer {
        return Err(Refusal::Stale);
    }
    let values: &PcrValues = quote.pcrs.as_slice().try_into().map_err(|_| Refusal::Values)?;
    // The digest covers the values' concatenation, which a host could otherwise cut at other places.
    if values.iter().any(|value| value.len() != algorithm(bank).output_len()) {
        return Err(Refusal::Values);
    }
    // The digest uses the signature's hash algorithm, whatever the bank is.
    if hash(&SHA256, &[&values.concat()]) != *info.pcr_digest {
        return Err(Refusal::Values);
    }
    Ok(values)
}

/// Returns true if the quote selects PCRs 0 to 9 of `bank` and nothing else. An honest TPM fails this too if the bank
/// is not active, because it then signs an empty selection.
fn selects_expected_pcrs(info: &TpmsQuoteInfo, bank: Bank) -> bool {
    let [selection] = &info.pcr_select[..] else { return false };
    let Some(higher_pcrs) = selection.pcr_select.strip_prefix(&PCR_SELECTION) else { return false };
    selection.hash == algorithm_id(bank) && higher_pcrs.iter().all(|byte| *byte == 0)
}

//! Whether a quote is the attestation key's, fresh, and of the values that came with it.

use proto::hardware::TpmQuote;
use ring::{
    digest::SHA256,
    signature::{ECDSA_P256_SHA256_FIXED, UnparsedPublicKey},
};
use tpm2_protocol::{
    TpmUnmarshal as _,
    data::{TpmsAttest, TpmtSignature, TpmuAttest, TpmuSignature},
};
use types::measured_boot::{Bank, Digest};

use crate::{
    hash::{algorithm, algorithm_id, hash, sha256},
    keys::padded,
    refusal::Refusal,
};

/// PCRs 0 to 9.
const SELECTION: [u8; 2] = [0xff, 0x03];
pub(crate) const PCRS: usize = 10;

pub(crate) fn check_signature(quote: &TpmQuote, key: &[u8]) -> Result<(), Refusal> {
    let Ok((TpmtSignature { signature: TpmuSignature::Ecdsa(ecdsa), .. }, [])) =
        TpmtSignature::unmarshal(&quote.signature)
    else {
        return Err(Refusal::Signature);
    };
    let (r, s) = padded(&ecdsa.signature_r, 32).zip(padded(&ecdsa.signature_s, 32)).ok_or(Refusal::Signature)?;
    let key = UnparsedPublicKey::new(&ECDSA_P256_SHA256_FIXED, key);
    key.verify(&quote.attest, &[r, s].concat()).map_err(|_| Refusal::Signature)
}

/// The quoted values. `answer` is the SHA-256 of the extra data.
pub(crate) fn values<'a>(quote: &'a TpmQuote, bank: Bank, answer: &Digest) -> Result<&'a [Vec<u8>; PCRS], Refusal> {
    // Reading checks the magic number, with which a restricted key signs nothing from outside.
    let Ok((TpmsAttest { extra_data, attested: TpmuAttest::Quote(quoted), .. }, [])) =
        TpmsAttest::unmarshal(&quote.attest)
    else {
        return Err(Refusal::Malformed("the quote"));
    };
    // A TPM signs an empty selection for a bank that is not active.
    let is_selected = matches!(&quoted.pcr_select[..], [only] if only.hash == algorithm_id(bank)
        && only.pcr_select.strip_prefix(&SELECTION).is_some_and(|rest| rest.iter().all(|byte| *byte == 0)));
    if !is_selected {
        return Err(Refusal::Selection(bank.name()));
    }
    if sha256(&extra_data) != *answer {
        return Err(Refusal::Stale);
    }
    let values: &[Vec<u8>; PCRS] = quote.pcrs.as_slice().try_into().map_err(|_| Refusal::Values)?;
    let are_quoted = values.iter().all(|value| value.len() == algorithm(bank).output_len())
        && hash(&SHA256, &[&values.concat()]) == *quoted.pcr_digest;
    are_quoted.then_some(values).ok_or(Refusal::Values)
}

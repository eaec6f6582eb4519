//! The controller's two steps: it challenges a TPM's keys, and reads the evidence in the quote that answers.

use std::collections::BTreeSet;

use proto::hardware::{TpmChallenge, TpmKeys, TpmQuote};
use serde::{Deserialize, Serialize};
use types::measured_boot::{Bank, Digest, Expected, Policy, Program, Quoted};

use crate::{
    certificate, credential,
    event_log::{self, Event},
    hash::{algorithm, algorithm_id, sha256},
    image,
    keys::{AttestationKey, EndorsementKey},
    quote,
    refusal::Refusal,
};

/// More programs than this are no real firmware's, and would only fill the cache.
const MAX_PROGRAMS: usize = 128;

/// What the controller remembers of a challenge. It does not let anybody answer that.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Challenged {
    key: Digest,
    bank: Bank,
    cas_digest: Option<Digest>,
    certificate_fault: Option<String>,
    signer: Vec<u8>,
    /// The SHA-256 of the quote's extra data.
    answer: Digest,
}

/// A challenge that only the TPM with these keys can answer.
///
/// # Errors
/// If a key is not as it has to be.
pub fn challenge(keys: &TpmKeys, bank: Bank, policy: &Policy) -> Result<(TpmChallenge, Challenged), Refusal> {
    let (key, signer) = (EndorsementKey::read(&keys.endorsement_key)?, AttestationKey::read(&keys.attestation_key)?);
    let secret: [u8; 32] = rand::random();
    let credential = credential::make(&key, &signer.name, &secret).ok_or(Refusal::EndorsementKey)?;
    let check = || certificate::fault(&key, &keys.certificate, &keys.intermediates, &policy.cas);
    let challenged = Challenged {
        key: sha256(&key.material),
        bank,
        cas_digest: policy.cas_digest.clone(),
        certificate_fault: if policy.cas.is_empty() { None } else { check() },
        signer: signer.point,
        answer: sha256(&sha256(&secret).bytes()),
    };
    let (credential, encrypted_seed) = (credential.blob, credential.encrypted_seed);
    Ok((TpmChallenge { credential, encrypted_seed, bank: bank.name().to_owned() }, challenged))
}

/// What a quote proves of a boot.
///
/// # Errors
/// If it does not answer the challenge.
pub fn judge(challenged: &Challenged, expected: &Expected, quote: &TpmQuote) -> Result<Quoted, Refusal> {
    let Challenged { key, bank, cas_digest, certificate_fault, signer, answer } = challenged.clone();
    quote::check_signature(quote, &signer)?;
    let values = quote::values(quote, bank, &answer)?;
    Ok(Quoted { key, cas_digest, certificate_fault, ..measurements(bank, values, expected, quote) })
}

/// What PCRs with these values show, of a TPM that is not known.
pub(crate) fn measurements(
    bank: Bank,
    values: &[Vec<u8>; quote::PCRS],
    expected: &Expected,
    sent: &TpmQuote,
) -> Quoted {
    let [pcr0, _, pcr2, _, pcr4, .., pcr9] = values;
    let events = event_log::events(&sent.event_log, algorithm_id(bank).value());
    let unproven = [(2, pcr2), (4, pcr4)]
        .into_iter()
        .find(|(pcr, value)| event_log::replay(&events, *pcr, algorithm(bank)).as_ref() != Some(*value));
    let mut programs = if unproven.is_none() { programs(&events, bank, expected) } else { Vec::new() };
    let log_fault = match unproven {
        Some((pcr, _)) => Some(format!("the firmware's log is incomplete: it does not replay to PCR {pcr}")),
        None => (programs.len() > MAX_PROGRAMS).then(|| format!("the firmware's log has over {MAX_PROGRAMS} programs")),
    };
    programs.truncate(MAX_PROGRAMS);
    let has_kernel =
        event_log::of_pcr(&events, 4).any(|event| expected.files.kernels.contains(&Digest::of(event.digest)));
    let image_fault = image::fault(expected, bank, &sent.command_line, pcr9)
        .or((unproven.is_none() && !has_kernel).then_some("PCR 4 does not have the served kernel"));
    Quoted {
        key: Digest::of(&[]),
        bank,
        cas_digest: None,
        certificate_fault: None,
        log_fault,
        image_fault: image_fault.map(str::to_owned),
        pcr0: Digest::of(pcr0),
        programs,
    }
}

/// Each program that needs approval, once; at most one more than the limit.
fn programs(events: &[Event<'_>], bank: Bank, expected: &Expected) -> Vec<Program> {
    let mut seen = BTreeSet::new();
    let measured = event_log::of_pcr(events, 2).chain(event_log::of_pcr(events, 4));
    let program = |event: &Event<'_>| {
        let digest = Some(Digest::of(event.digest)).filter(|digest| !image::is_known(&expected.files, bank, digest))?;
        let (origin, from_disk) = event.origin();
        Some(Program { digest, pcr: event.pcr, origin, from_disk })
    };
    measured.filter(|event| seen.insert(event.digest)).filter_map(program).take(MAX_PROGRAMS + 1).collect()
}

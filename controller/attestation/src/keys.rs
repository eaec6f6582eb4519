//! The two public keys of a TPM.

use ring::digest::SHA256;
use tpm2_protocol::{
    TpmUnmarshal as _,
    data::{
        Tpm2bPublic, TpmAlgId, TpmEccCurve, TpmaObject, TpmtPublic, TpmtSymDef, TpmuAsymScheme, TpmuPublicId,
        TpmuPublicParms, TpmuSymKeyBits,
    },
};
use types::measured_boot::Bank;

use crate::{
    hash::{algorithm_id, hash},
    refusal::Refusal,
};

/// fixedTPM, fixedParent, sensitiveDataOrigin, userWithAuth, restricted and sign.
const ATTESTATION_ATTRIBUTES: u32 = 0x0005_0072;

/// The kinds of endorsement keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Rsa,
    P256,
    P384,
}

/// The key that a TPM has from its maker.
pub(crate) struct EndorsementKey {
    pub(crate) kind: Kind,
    /// The modulus, or the point as `04 ‖ x ‖ y`.
    pub(crate) material: Vec<u8>,
    /// The algorithm of its name, which also protects what is sent to it.
    pub(crate) hash: Bank,
    pub(crate) aes_bytes: usize,
}

impl EndorsementKey {
    pub(crate) fn read(bytes: &[u8]) -> Result<Self, Refusal> {
        let public = public(bytes, "the endorsement key")?;
        let point = |size| point(&public.unique, size);
        let (kind, material, symmetric) = match (&public.parameters, &public.unique) {
            (TpmuPublicParms::Rsa(rsa), TpmuPublicId::Rsa(modulus)) if matches!(modulus.len(), 256 | 384) => {
                (Kind::Rsa, Some(modulus.to_vec()), &rsa.symmetric)
            }
            (TpmuPublicParms::Ecc(ecc), _) if ecc.curve_id == TpmEccCurve::NistP256 => {
                (Kind::P256, point(32), &ecc.symmetric)
            }
            (TpmuPublicParms::Ecc(ecc), _) if ecc.curve_id == TpmEccCurve::NistP384 => {
                (Kind::P384, point(48), &ecc.symmetric)
            }
            _ => return Err(Refusal::EndorsementKey),
        };
        let hash = Bank::ALL.into_iter().find(|bank| algorithm_id(*bank) == public.name_alg);
        let ((material, hash), aes_bytes) =
            material.zip(hash).zip(aes_bytes(symmetric)).ok_or(Refusal::EndorsementKey)?;
        Ok(Self { kind, material, hash, aes_bytes })
    }
}

/// The key that signs quotes.
pub(crate) struct AttestationKey {
    /// `04 ‖ x ‖ y`.
    pub(crate) point: Vec<u8>,
    /// Computed here: a TPM opens a credential only for the key with this name, and so with these attributes.
    pub(crate) name: Vec<u8>,
}

impl AttestationKey {
    pub(crate) fn read(bytes: &[u8]) -> Result<Self, Refusal> {
        let public = public(bytes, "the attestation key")?;
        let is_fit = matches!(&public.parameters, TpmuPublicParms::Ecc(ecc)
                if ecc.curve_id == TpmEccCurve::NistP256
                    && ecc.scheme.scheme == TpmAlgId::Ecdsa
                    && matches!(ecc.scheme.details, TpmuAsymScheme::Hash(_)))
            && public.name_alg == TpmAlgId::Sha256
            && public.object_attributes.bits() & !TpmaObject::NO_DA.bits() == ATTESTATION_ATTRIBUTES;
        let point = point(&public.unique, 32).filter(|_| is_fit).ok_or(Refusal::AttestationKey)?;
        let area = bytes.get(2..).unwrap_or_default();
        Ok(Self { point, name: [&TpmAlgId::Sha256.value().to_be_bytes()[..], &hash(&SHA256, &[area])].concat() })
    }
}

fn public(bytes: &[u8], what: &'static str) -> Result<TpmtPublic, Refusal> {
    match Tpm2bPublic::unmarshal(bytes) {
        Ok((public, [])) => Ok(public.inner),
        _ => Err(Refusal::Malformed(what)),
    }
}

fn point(unique: &TpmuPublicId, size: usize) -> Option<Vec<u8>> {
    let TpmuPublicId::Ecc(point) = unique else { return None };
    Some([vec![4], padded(&point.x, size)?, padded(&point.y, size)?].concat())
}

/// A number with leading zeros, which a TPM may leave out.
pub(crate) fn padded(number: &[u8], size: usize) -> Option<Vec<u8>> {
    Some([&vec![0; size.checked_sub(number.len())?], number].concat())
}

fn aes_bytes(symmetric: &TpmtSymDef) -> Option<usize> {
    let TpmuSymKeyBits::Aes(bits) = symmetric.key_bits else { return None };
    matches!(bits.value(), 128 | 256).then(|| usize::from(bits.value() / 8))
}

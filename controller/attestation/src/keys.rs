//! This module reads a TPM's two public keys: the endorsement key identifies the TPM, and the attestation key signs its
//! quotes.
//!
//! An attestation key is accepted only if it was made in its TPM, cannot leave it, and is *restricted*, which means
//! that it signs no outside data that looks like a quote. With any other key, a host could sign PCR values of its
//! choice.
//!
//! The host merely claims these attributes. They are proved when the TPM opens the credential, which is bound to the
//! key's name, a hash over the key and its attributes.

use ring::digest::SHA256;
use tpm2_protocol::{
    TpmUnmarshal as _,
    data::{
        Tpm2bPublic, TpmAlgId, TpmEccCurve, TpmaObject, TpmtPublic, TpmuAsymScheme, TpmuPublicId, TpmuPublicParms,
        TpmuSymKeyBits,
    },
};
use types::measured_boot::Bank;

use crate::{
    hash::{algorithm_id, hash},
    refusal::Refusal,
};

/// An attestation key must have exactly these attributes, apart from `noDA`.
const ATTESTATION_ATTRIBUTES: u32 = TpmaObject::FIXED_TPM.bits()
    | TpmaObject::FIXED_PARENT.bits()
    | TpmaObject::SENSITIVE_DATA_ORIGIN.bits()
    | TpmaObject::USER_WITH_AUTH.bits()
    | TpmaObject::RESTRICTED.bits()
    | TpmaObject::SIGN_ENCRYPT.bits();

const RSA_2048_MODULUS_BYTES: usize = 256;
const RSA_3072_MODULUS_BYTES: usize = 384;
/// A coordinate on the curve P-256 has this size, and so has each half of a signature.
pub(crate) const P256_BYTES: usize = 32;
const P384_BYTES: usize = 48;
pub(crate) const AES_128_KEY_BYTES: usize = 16;
const AES_256_KEY_BYTES: usize = 32;
/// In SEC 1, a point with both coordinates begins with this byte.
const UNCOMPRESSED_POINT_TAG: u8 = 0x04;
/// A `TPM2B` structure begins with its size, in this many bytes.
const TPM2B_SIZE_BYTES: usize = 2;

/// The accepted types of endorsement keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum KeyType {
    Rsa,
    P256,
    P384,
}

/// The key that a TPM has from its maker.
pub(crate) struct EndorsementKey {
    pub(crate) key_type: KeyType,
    /// The material is the RSA modulus, or the ECC point as `04 ‖ x ‖ y`.
    pub(crate) material: Vec<u8>,
    /// A credential for this key must use this hash algorithm, the key's `nameAlg`.
    pub(crate) name_algorithm: Bank,
    /// A credential for this key must use an AES key of this size.
    pub(crate) aes_key_bytes: usize,
}

impl EndorsementKey {
    /// Reads a `TPM2B_PUBLIC`, and refuses a key whose algorithms or sizes are not supported.
    pub(crate) fn read(bytes: &[u8]) -> Result<Self, Refusal> {
        let public = read_public_area(bytes, "the endorsement key")?;
        Self::from_public_area(&public).ok_or(Refusal::EndorsementKey)
    }

    fn from_public_area(public: &TpmtPublic) -> Option<Self> {
        let key_type = match &public.parameters {
            TpmuPublicParms::Rsa(_) => KeyType::Rsa,
            TpmuPublicParms::Ecc(ecc) if ecc.curve_id == TpmEccCurve::NistP256 => KeyType::P256,
            TpmuPublicParms::Ecc(ecc) if ecc.curve_id == TpmEccCurve::NistP384 => KeyType::P384,
            _ => return None,
        };
        let material = match key_type {
            KeyType::Rsa => rsa_modulus(&public.unique)?,
            KeyType::P256 => uncompressed_point(&public.unique, P256_BYTES)?,
            KeyType::P384 => uncompressed_point(&public.unique, P384_BYTES)?,
        };
        let name_algorithm = Bank::ALL.into_iter().find(|bank| algorithm_id(*bank) == public.name_alg)?;
        let aes_key_bytes = aes_key_bytes(&public.parameters)?;
        Some(Self { key_type, material, name_algorithm, aes_key_bytes })
    }
}

/// The key that signs quotes.
pub(crate) struct AttestationKey {
    /// The public point has the form `04 ‖ x ‖ y`.
    pub(crate) point: Vec<u8>,
    /// The name is computed from the very bytes that were checked, and is never taken from the host.
    pub(crate) name: Vec<u8>,
}

impl AttestationKey {
    /// Reads a `TPM2B_PUBLIC`, and refuses all but a restricted ECDSA key on P-256 that is fixed to its TPM.
    pub(crate) fn read(bytes: &[u8]) -> Result<Self, Refusal> {
        let public = read_public_area(bytes, "the attestation key")?;
        // `noDA` only exempts the key from the lockout after wrong passwords, so it may have either value.
        let attributes = public.object_attributes.bits() & !TpmaObject::NO_DA.bits();
        if attributes != ATTESTATION_ATTRIBUTES || public.name_alg != TpmAlgId::Sha256 || !is_ecdsa_p256(&public) {
            return Err(Refusal::AttestationKey);
        }
        let point = uncompressed_point(&public.unique, P256_BYTES).ok_or(Refusal::AttestationKey)?;

        // A key's name is the ID of its `nameAlg`, followed by the hash of its public area.
        let public_area = bytes.get(TPM2B_SIZE_BYTES..).unwrap_or_default();
        let mut name = TpmAlgId::Sha256.value().to_be_bytes().to_vec();
        name.extend(hash(&SHA256, &[public_area]));
        Ok(Self { point, name })
    }
}

/// Reads a `TPM2B_PUBLIC` that fills `bytes` exactly. `what` names the key in a refusal.
fn read_public_area(bytes: &[u8], what: &'static str) -> Result<TpmtPublic, Refusal> {
    match Tpm2bPublic::unmarshal(bytes) {
        Ok((public, [])) => Ok(public.inner),
        _ => Err(Refusal::Malformed(what)),
    }
}

fn is_ecdsa_p256(public: &TpmtPublic) -> bool {
    let TpmuPublicParms::Ecc(ecc) = &public.parameters else { return false };
    ecc.curve_id == TpmEccCurve::NistP256
        && ecc.scheme.scheme == TpmAlgId::Ecdsa
        && matches!(ecc.scheme.details, TpmuAsymScheme::Hash(_))
}

fn rsa_modulus(unique: &TpmuPublicId) -> Option<Vec<u8>> {
    let TpmuPublicId::Rsa(modulus) = unique else { return None };
    match modulus.len() {
        RSA_2048_MODULUS_BYTES | RSA_3072_MODULUS_BYTES => Some(modulus.to_vec()),
        _ => None,
    }
}

fn uncompressed_point(unique: &TpmuPublicId, coordinate_bytes: usize) -> Option<Vec<u8>> {
    let TpmuPublicId::Ecc(point) = unique else { return None };
    let x = padded(&point.x, coordinate_bytes)?;
    let y = padded(&point.y, coordinate_bytes)?;
    Some([vec![UNCOMPRESSED_POINT_TAG], x, y].concat())
}

/// Restores the leading zeros that a TPM may leave out of a number. Returns `None` if it has more than `size` bytes.
pub(crate) fn padded(number: &[u8], size: usize) -> Option<Vec<u8>> {
    let zeros = vec![0; size.checked_sub(number.len())?];
    Some([&zeros, number].concat())
}

fn aes_key_bytes(parameters: &TpmuPublicParms) -> Option<usize> {
    let symmetric = match parameters {
        TpmuPublicParms::Rsa(rsa) => &rsa.symmetric,
        TpmuPublicParms::Ecc(ecc) => &ecc.symmetric,
        _ => return None,
    };
    let TpmuSymKeyBits::Aes(key_bits) = symmetric.key_bits else { return None };
    match key_bits.value() {
        128 => Some(AES_128_KEY_BYTES),
        256 => Some(AES_256_KEY_BYTES),
        _ => None,
    }
}

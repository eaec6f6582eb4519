//! The endorsement key's templates and certificates, as TCG's EK Credential Profile defines them.

use data_encoding::HEXLOWER;
use tpm2_protocol::{
    basic::{TpmHandle, TpmUint16},
    data::{
        TpmAlgId, TpmEccCurve, TpmaObject, TpmsEccParms, TpmsEccPoint, TpmsRsaParms, TpmtPublic, TpmtSymDef,
        TpmuPublicId, TpmuPublicParms, TpmuSymKeyBits, TpmuSymMode,
    },
    frame::{TpmNvReadCommand, TpmNvReadPublicCommand, TpmNvReadPublicResponse, TpmNvReadResponse},
};

use super::device::{PASSWORD, Tpm, TpmError};

/// `PolicySecret` of the endorsement hierarchy.
const POLICY_A: &[u8] = b"837197674484b3f81a90cc8d46a5d724fd52d76e06520b64f2a1da1b331469aa";
const POLICY_B_SHA384: &[u8] =
    b"b26e7d28d11a50bc53d882bcf5fd3a1a074148bb35d3b4e4cb1c0ad9bde419cacb47ba09699646150f9fc000f3f80e12";
/// fixedTPM, fixedParent, sensitiveDataOrigin, adminWithPolicy, restricted and decrypt.
const ATTRIBUTES: u32 = 0x0003_00b2;
const FIRST_INTERMEDIATE: u32 = 0x01c0_0100;
const MAX_INTERMEDIATE_INDICES: u32 = 8;
/// Every TPM reads so much at a time.
const PIECE_BYTES: u16 = 512;

/// A kind of endorsement key, as the NV index of its certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u32)]
pub(super) enum Kind {
    Rsa2048 = 0x01c0_0002,
    P256 = 0x01c0_000a,
    P384 = 0x01c0_0016,
    Rsa3072 = 0x01c0_001c,
}

impl Kind {
    /// The first that has a certificate, with that; without any, RSA 2048.
    pub(super) fn of(tpm: &mut Tpm) -> (Self, Vec<u8>) {
        let kinds = [Self::Rsa2048, Self::P256, Self::P384, Self::Rsa3072];
        let certified = kinds.into_iter().find_map(|kind| Some((kind, read_index(tpm, kind as u32).ok()?)));
        certified.unwrap_or((Self::Rsa2048, Vec::new()))
    }

    /// Whether it is used with a policy session. The others take a password.
    pub(super) fn needs_policy(self) -> bool {
        matches!(self, Self::Rsa2048 | Self::P256)
    }

    pub(super) fn template(self) -> Result<TpmtPublic, TpmError> {
        let (name_alg, policy, aes_bits, attributes, zeros) = match self {
            Self::Rsa2048 => (TpmAlgId::Sha256, POLICY_A, 128, ATTRIBUTES, 256),
            Self::P256 => (TpmAlgId::Sha256, POLICY_A, 128, ATTRIBUTES, 32),
            _ => (TpmAlgId::Sha384, POLICY_B_SHA384, 256, ATTRIBUTES | TpmaObject::USER_WITH_AUTH.bits(), 0),
        };
        let (key_bits, mode) = (TpmuSymKeyBits::Aes(TpmUint16::new(aes_bits)), TpmuSymMode::Aes(TpmAlgId::Cfb));
        let (symmetric, zeros) = (TpmtSymDef { algorithm: TpmAlgId::Aes, key_bits, mode }, &vec![0; zeros][..]);
        let (object_type, parameters, unique) = if matches!(self, Self::Rsa2048 | Self::Rsa3072) {
            let key_bits = TpmUint16::new(if self == Self::Rsa2048 { 2_048 } else { 3_072 });
            let mut rsa = TpmsRsaParms { symmetric, key_bits, ..Default::default() };
            rsa.scheme.scheme = TpmAlgId::Null;
            (TpmAlgId::Rsa, TpmuPublicParms::Rsa(rsa), TpmuPublicId::Rsa(zeros.try_into()?))
        } else {
            let curve = if self == Self::P256 { TpmEccCurve::NistP256 } else { TpmEccCurve::NistP384 };
            let point = TpmsEccPoint { x: zeros.try_into()?, y: zeros.try_into()? };
            (TpmAlgId::Ecc, TpmuPublicParms::Ecc(TpmsEccParms { symmetric, ..ecc(curve) }), TpmuPublicId::Ecc(point))
        };
        let auth_policy = HEXLOWER.decode(policy).unwrap_or_default().as_slice().try_into()?;
        let object_attributes = TpmaObject::from_bits_truncate(attributes);
        Ok(TpmtPublic { object_type, name_alg, object_attributes, auth_policy, parameters, unique })
    }
}

/// The parameters of a key on a curve, without any scheme.
pub(super) fn ecc(curve_id: TpmEccCurve) -> TpmsEccParms {
    let mut ecc = TpmsEccParms { curve_id, ..Default::default() };
    (ecc.symmetric.algorithm, ecc.scheme.scheme, ecc.kdf.scheme) = (TpmAlgId::Null, TpmAlgId::Null, TpmAlgId::Null);
    ecc
}

/// The certificates of the issuers, one after the other. Few TPMs have any.
pub(super) fn intermediates(tpm: &mut Tpm) -> Vec<u8> {
    (0..MAX_INTERMEDIATE_INDICES)
        .map_while(|place| read_index(tpm, FIRST_INTERMEDIATE + place).ok())
        .flatten()
        .collect()
}

/// Reads with the index's own password, so that one of the owner does not matter.
fn read_index(tpm: &mut Tpm, index: u32) -> Result<Vec<u8>, TpmError> {
    let index = TpmHandle::new(index);
    let public: TpmNvReadPublicResponse = tpm.send(&TpmNvReadPublicCommand { handles: [index] }, &[])?;
    let (size, mut bytes) = (public.nv_public.inner.data_size.value(), Vec::new());
    for offset in (0..size).step_by(PIECE_BYTES.into()) {
        let (size, offset) = (TpmUint16::new(PIECE_BYTES.min(size - offset)), TpmUint16::new(offset));
        let piece: TpmNvReadResponse =
            tpm.send(&TpmNvReadCommand { handles: [index; 2], size, offset }, &[PASSWORD])?;
        bytes.extend_from_slice(&piece.data);
    }
    Ok(bytes)
}

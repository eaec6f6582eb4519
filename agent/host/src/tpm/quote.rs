//! Makes the TPM's keys, and answers the controller's challenge with a quote.

use proto::hardware::{TpmChallenge, TpmKeys, TpmQuote};
use sha2::{Digest as _, Sha256};
use tpm2_protocol::{
    basic::{TpmHandle, TpmUint32},
    data::{
        Tpm2bPublic, TpmAlgId, TpmCap, TpmEccCurve, TpmSe, TpmaObject, TpmlPcrSelection, TpmsPcrSelection,
        TpmsSchemeHash, TpmtPublic, TpmtSigScheme, TpmuAsymScheme, TpmuCapabilities, TpmuPublicId, TpmuPublicParms,
        TpmuSigScheme,
    },
    frame::{
        TpmActivateCredentialCommand, TpmActivateCredentialResponse, TpmCreatePrimaryCommand, TpmCreatePrimaryResponse,
        TpmGetCapabilityCommand, TpmGetCapabilityResponse, TpmPcrReadCommand, TpmPcrReadResponse,
        TpmPolicySecretCommand, TpmPolicySecretResponse, TpmQuoteCommand, TpmQuoteResponse, TpmStartAuthSessionCommand,
        TpmStartAuthSessionResponse,
    },
};

use super::{
    device::{PASSWORD, Tpm, TpmError, marshalled},
    endorsement::{Kind, ecc, intermediates},
};

const NULL: TpmHandle = TpmHandle::new(0x4000_0007);
const ENDORSEMENT: TpmHandle = TpmHandle::new(0x4000_000b);
/// fixedTPM, fixedParent, sensitiveDataOrigin, userWithAuth, noDA, restricted and sign. Without noDA, a few power cuts
/// lock the key out.
const SIGNER_ATTRIBUTES: u32 = 0x0005_0472;
const BANKS: [(&str, TpmAlgId); 2] = [("sha256", TpmAlgId::Sha256), ("sha384", TpmAlgId::Sha384)];
/// PCRs 0 to 9, and the same in two halves, as a TPM reads eight at a time.
const QUOTED: [u8; 3] = [0xff, 0x03, 0];
const HALVES: [[u8; 3]; 2] = [[0x1f, 0, 0], [0xe0, 0x03, 0]];

/// A TPM with its two keys loaded.
pub(crate) struct Attester {
    tpm: Tpm,
    kind: Kind,
    endorsement: TpmHandle,
    signer: TpmHandle,
}

impl Attester {
    /// Makes the keys. A TPM on which a tenant has left an endorsement password is cleared first.
    pub(crate) fn new(mut tpm: Tpm) -> Result<(Self, TpmKeys), TpmError> {
        let (kind, certificate) = Kind::of(&mut tpm);
        let (endorsement, endorsement_key) = match create(&mut tpm, kind.template()?) {
            Err(error) if error.is_locked() => tpm.clear().and_then(|()| create(&mut tpm, kind.template()?)),
            made => made,
        }?;
        let (signer, attestation_key) = create(&mut tpm, signer_template())?;
        let (intermediates, banks) = (intermediates(&mut tpm), active_banks(&mut tpm)?);
        let keys = TpmKeys { endorsement_key, attestation_key, certificate, intermediates, banks };
        Ok((Self { tpm, kind, endorsement, signer }, keys))
    }

    /// A quote with the values of its PCRs, and without the log.
    pub(crate) fn quote(mut self, challenge: &TpmChallenge) -> Result<TpmQuote, TpmError> {
        let bank = BANKS.iter().find(|(name, _)| *name == challenge.bank);
        let (_, bank) = bank.ok_or_else(|| TpmError::Other("the controller asks for an unknown bank".to_owned()))?;
        let session = if self.kind.needs_policy() { self.policy_session()? } else { PASSWORD };
        let activate = TpmActivateCredentialCommand {
            handles: [self.signer, self.endorsement],
            credential_blob: challenge.credential.as_slice().try_into()?,
            secret: challenge.encrypted_seed.as_slice().try_into()?,
        };
        let secret: TpmActivateCredentialResponse = self.tpm.send(&activate, &[PASSWORD, session])?;
        let quote = TpmQuoteCommand {
            handles: [self.signer],
            qualifying_data: Sha256::digest(&*secret.cert_info)[..].try_into()?,
            in_scheme: TpmtSigScheme { scheme: TpmAlgId::Null, details: TpmuSigScheme::Null },
            pcr_select: selection(*bank, QUOTED)?,
        };
        let quoted: TpmQuoteResponse = self.tpm.send(&quote, &[PASSWORD])?;
        let mut pcrs = Vec::new();
        for half in HALVES {
            let read = TpmPcrReadCommand { handles: [], pcr_selection_in: selection(*bank, half)? };
            pcrs.extend(self.tpm.send::<TpmPcrReadResponse>(&read, &[])?.pcr_values.iter().map(|value| value.to_vec()));
        }
        let attest = marshalled(&quoted.quoted.inner)?;
        Ok(TpmQuote { attest, signature: marshalled(&quoted.signature)?, pcrs, ..Default::default() })
    }

    fn policy_session(&mut self) -> Result<TpmHandle, TpmError> {
        let start = TpmStartAuthSessionCommand {
            handles: [NULL; 2],
            nonce_caller: [0_u8; 32][..].try_into()?,
            encrypted_salt: Default::default(),
            session_type: TpmSe::Policy,
            symmetric: ecc(TpmEccCurve::NistP256).symmetric,
            auth_hash: TpmAlgId::Sha256,
        };
        let [session] = self.tpm.send::<TpmStartAuthSessionResponse>(&start, &[])?.handles;
        self.tpm.loaded.push(session);
        let (nonce_tpm, cp_hash_a, policy_ref, expiration) = Default::default();
        let secret =
            TpmPolicySecretCommand { handles: [ENDORSEMENT, session], nonce_tpm, cp_hash_a, policy_ref, expiration };
        self.tpm.send::<TpmPolicySecretResponse>(&secret, &[PASSWORD]).map(|_| session)
    }
}

fn signer_template() -> TpmtPublic {
    let mut parameters = ecc(TpmEccCurve::NistP256);
    parameters.scheme.scheme = TpmAlgId::Ecdsa;
    parameters.scheme.details = TpmuAsymScheme::Hash(TpmsSchemeHash { hash_alg: TpmAlgId::Sha256 });
    TpmtPublic {
        object_type: TpmAlgId::Ecc,
        name_alg: TpmAlgId::Sha256,
        object_attributes: TpmaObject::from_bits_truncate(SIGNER_ATTRIBUTES),
        auth_policy: Default::default(),
        parameters: TpmuPublicParms::Ecc(parameters),
        unique: TpmuPublicId::Ecc(Default::default()),
    }
}

/// Makes a key in the endorsement hierarchy. The same template gives the same endorsement key after a clear.
fn create(tpm: &mut Tpm, inner: TpmtPublic) -> Result<(TpmHandle, Vec<u8>), TpmError> {
    let (in_sensitive, outside_info, creation_pcr) = Default::default();
    let command = TpmCreatePrimaryCommand {
        handles: [ENDORSEMENT],
        in_sensitive,
        in_public: Tpm2bPublic { inner },
        outside_info,
        creation_pcr,
    };
    let made: TpmCreatePrimaryResponse = tpm.send(&command, &[PASSWORD])?;
    let [handle] = made.handles;
    tpm.loaded.push(handle);
    Ok((handle, marshalled(&made.out_public)?))
}

fn active_banks(tpm: &mut Tpm) -> Result<Vec<String>, TpmError> {
    let ask = TpmGetCapabilityCommand {
        handles: [],
        cap: TpmCap::Pcrs,
        property: TpmUint32::new(0),
        property_count: TpmUint32::new(8),
    };
    let TpmuCapabilities::Pcrs(banks) = tpm.send::<TpmGetCapabilityResponse>(&ask, &[])?.capability_data.data else {
        return Ok(Vec::new());
    };
    let is_active =
        |hash: &TpmAlgId| banks.iter().any(|bank| bank.hash == *hash && bank.pcr_select.first() == Some(&0xff));
    Ok(BANKS.iter().filter(|(_, hash)| is_active(hash)).map(|(name, _)| (*name).to_owned()).collect())
}

fn selection(hash: TpmAlgId, pcrs: [u8; 3]) -> Result<TpmlPcrSelection, TpmError> {
    let mut list = TpmlPcrSelection::default();
    list.try_push(TpmsPcrSelection { hash, pcr_select: pcrs[..].try_into()? })?;
    Ok(list)
}

//! [`make`] does what `TPM2_MakeCredential` does, without a TPM. Parts 1 and 3 of the TPM 2.0 Library define it.
//!
//! A TPM reveals a credential's secret only if it has the private endorsement key, and has loaded a key with the given
//! name. Without this step, a host could present its real endorsement key beside an attestation key of its own making.
//! The steps are:
//!
//! 1. A random seed is shared with the endorsement key, by RSA-OAEP or by ECDH.
//! 2. The secret is encrypted with an AES key that is derived from the seed and the attestation key's name.
//! 3. An HMAC under a second derived key covers the encrypted secret and that name.

use aes::{Aes128, Aes256, cipher::KeyIvInit as _};
use cfb_mode::Encryptor;
use ring::{
    agreement::{self, ECDH_P256, ECDH_P384, EphemeralPrivateKey, UnparsedPublicKey},
    hmac,
    rand::SystemRandom,
};
use rsa::{
    BoxedUint, Oaep, PublicKey,
    sha2::{Sha256, Sha384},
};
use types::measured_boot::Bank;

use crate::{
    hash::{algorithm, hash},
    keys::{AES_128_KEY_BYTES, EndorsementKey, KeyType},
};

// The specification's labels include their final NUL.
const IDENTITY_LABEL: &[u8] = b"IDENTITY\0";
const STORAGE_LABEL: &[u8] = b"STORAGE\0";
const INTEGRITY_LABEL: &[u8] = b"INTEGRITY\0";
/// KDFa and KDFe count their rounds from 1. One round suffices here, since no derived key is longer than a digest.
const FIRST_ROUND: [u8; 4] = 1_u32.to_be_bytes();
/// The specification prescribes an IV of zeros. Each AES key is used only once.
const ZERO_IV: [u8; 16] = [0; 16];
/// An RSA endorsement key is taken to have the default exponent, whatever the host states.
const RSA_EXPONENT: u32 = 65_537;

/// A secret that is encrypted for one key in one TPM.
pub(crate) struct Credential {
    /// The blob is the content of a `TPM2B_ID_OBJECT`: the HMAC, followed by the encrypted secret.
    pub(crate) blob: Vec<u8>,
    /// The TPM recovers the seed from this content of a `TPM2B_ENCRYPTED_SECRET`.
    pub(crate) encrypted_seed: Vec<u8>,
}

/// The seed from which a credential's two keys are derived.
struct Seed {
    plain: Vec<u8>,
    encrypted: Vec<u8>,
}

/// Encrypts `secret` for the TPM that has both `key` and an attestation key with the name `attestation_key_name`.
/// Returns `None` if nothing can be encrypted to `key`, as with a point that is not on its curve.
pub(crate) fn make(key: &EndorsementKey, attestation_key_name: &[u8], secret: &[u8]) -> Option<Credential> {
    let seed = match key.key_type {
        KeyType::Rsa => rsa_seed(key)?,
        KeyType::P256 => ecc_seed(key, &ECDH_P256)?,
        KeyType::P384 => ecc_seed(key, &ECDH_P384)?,
    };
    let hmac_algorithm = if key.name_algorithm == Bank::Sha384 { hmac::HMAC_SHA384 } else { hmac::HMAC_SHA256 };
    let seed_key = hmac::Key::new(hmac_algorithm, &seed.plain);

    let aes_key = kdf_a(&seed_key, STORAGE_LABEL, attestation_key_name, key.aes_key_bytes)?;
    let encrypted_secret = encrypt_cfb(&aes_key, tpm2b(secret)?)?;

    let hmac_key = kdf_a(&seed_key, INTEGRITY_LABEL, &[], algorithm(key.name_algorithm).output_len())?;
    let covered = [&encrypted_secret, attestation_key_name].concat();
    let outer_hmac = hmac::sign(&hmac::Key::new(hmac_algorithm, &hmac_key), &covered);

    let blob = [tpm2b(outer_hmac.as_ref())?, encrypted_secret].concat();
    Some(Credential { blob, encrypted_seed: seed.encrypted })
}

/// Derives a key by one round of the specification's KDFa.
fn kdf_a(seed: &hmac::Key, label: &[u8], context: &[u8], key_bytes: usize) -> Option<Vec<u8>> {
    let key_bits = u32::try_from(key_bytes).ok()? * u8::BITS;
    let input = [&FIRST_ROUND[..], label, context, &key_bits.to_be_bytes()].concat();
    let block = hmac::sign(seed, &input);
    Some(block.as_ref().get(..key_bytes)?.to_vec())
}

fn encrypt_cfb(aes_key: &[u8], mut data: Vec<u8>) -> Option<Vec<u8>> {
    if aes_key.len() == AES_128_KEY_BYTES {
        Encryptor::<Aes128>::new_from_slices(aes_key, &ZERO_IV).ok()?.encrypt(&mut data);
    } else {
        Encryptor::<Aes256>::new_from_slices(aes_key, &ZERO_IV).ok()?.encrypt(&mut data);
    }
    Some(data)
}

/// Draws a random seed and encrypts it to an RSA endorsement key.
fn rsa_seed(key: &EndorsementKey) -> Option<Seed> {
    let modulus = BoxedUint::from_be_slice_vartime(&key.material);
    let public = PublicKey::new(modulus, RSA_EXPONENT.into()).ok()?;
    let seed_bytes = algorithm(key.name_algorithm).output_len();
    let plain: Vec<u8> = (0..seed_bytes).map(|_| rand::random()).collect();
    let encrypted = if key.name_algorithm == Bank::Sha384 {
        public.encrypt(&mut rand::rng(), Oaep::<Sha384>::new_with_label(IDENTITY_LABEL), &plain)
    } else {
        public.encrypt(&mut rand::rng(), Oaep::<Sha256>::new_with_label(IDENTITY_LABEL), &plain)
    };
    Some(Seed { plain, encrypted: encrypted.ok()? })
}

/// Agrees on a seed with an ECC endorsement key. The TPM is sent the public point of an ephemeral key.
fn ecc_seed(key: &EndorsementKey, curve: &'static agreement::Algorithm) -> Option<Seed> {
    let ephemeral_private = EphemeralPrivateKey::generate(curve, &SystemRandom::new()).ok()?;
    let ephemeral_public = ephemeral_private.compute_public_key().ok()?;
    let ephemeral = Point::from_uncompressed(ephemeral_public.as_ref())?;
    let endorsement = Point::from_uncompressed(&key.material)?;
    let kdf_e = |shared_secret: &[u8]| {
        hash(algorithm(key.name_algorithm), &[&FIRST_ROUND, shared_secret, IDENTITY_LABEL, ephemeral.x, endorsement.x])
    };
    let peer = UnparsedPublicKey::new(curve, &key.material);
    let plain = agreement::agree_ephemeral(ephemeral_private, &peer, kdf_e).ok()?;
    let encrypted = [tpm2b(ephemeral.x)?, tpm2b(ephemeral.y)?].concat();
    Some(Seed { plain, encrypted })
}

/// The coordinates of a point on an elliptic curve.
struct Point<'a> {
    x: &'a [u8],
    y: &'a [u8],
}

impl<'a> Point<'a> {
    /// Splits a point of the form `04 ‖ x ‖ y`.
    fn from_uncompressed(encoded: &'a [u8]) -> Option<Self> {
        let (_tag, coordinates) = encoded.split_first()?;
        let (x, y) = coordinates.split_at(coordinates.len() / 2);
        Some(Self { x, y })
    }
}

/// Encodes bytes as a `TPM2B`, which begins with its size in 16 bits.
fn tpm2b(bytes: &[u8]) -> Option<Vec<u8>> {
    let size = u16::try_from(bytes.len()).ok()?;
    Some([&size.to_be_bytes(), bytes].concat())
}

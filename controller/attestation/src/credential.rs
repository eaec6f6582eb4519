//! `TPM2_MakeCredential` without a TPM, as parts 1 and 3 of the TPM 2.0 library define it.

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
    keys::{EndorsementKey, Kind},
};

const IDENTITY: &[u8] = b"IDENTITY\0";

/// A secret for one key of one TPM.
pub(crate) struct Credential {
    pub(crate) blob: Vec<u8>,
    pub(crate) encrypted_seed: Vec<u8>,
}

/// Wraps `secret` for the key `name` beside `key`; `None` if that is no valid key.
pub(crate) fn make(key: &EndorsementKey, name: &[u8], secret: &[u8]) -> Option<Credential> {
    let (seed, encrypted_seed) = if key.kind == Kind::Rsa { rsa_seed(key) } else { ecc_seed(key) }?;
    let mac = if key.hash == Bank::Sha384 { hmac::HMAC_SHA384 } else { hmac::HMAC_SHA256 };
    let derive = |label: &[u8], context: &[u8], bytes: usize| {
        let input = [&1_u32.to_be_bytes()[..], label, context, &u32::try_from(bytes * 8).ok()?.to_be_bytes()].concat();
        hmac::sign(&hmac::Key::new(mac, &seed), &input).as_ref().get(..bytes).map(<[u8]>::to_vec)
    };
    let (storage, mut encrypted) = (derive(b"STORAGE\0", name, key.aes_bytes)?, sized(secret)?);
    if key.aes_bytes == 16 {
        Encryptor::<Aes128>::new_from_slices(&storage, &[0; 16]).ok()?.encrypt(&mut encrypted);
    } else {
        Encryptor::<Aes256>::new_from_slices(&storage, &[0; 16]).ok()?.encrypt(&mut encrypted);
    }
    let integrity = hmac::Key::new(mac, &derive(b"INTEGRITY\0", &[], algorithm(key.hash).output_len())?);
    let tag = hmac::sign(&integrity, &[&encrypted, name].concat());
    Some(Credential { blob: [sized(tag.as_ref())?, encrypted].concat(), encrypted_seed })
}

fn rsa_seed(key: &EndorsementKey) -> Option<(Vec<u8>, Vec<u8>)> {
    let public = PublicKey::new(BoxedUint::from_be_slice_vartime(&key.material), 65_537_u32.into()).ok()?;
    let seed: Vec<u8> = (0..algorithm(key.hash).output_len()).map(|_| rand::random()).collect();
    let encrypted = if key.hash == Bank::Sha384 {
        public.encrypt(&mut rand::rng(), Oaep::<Sha384>::new_with_label(IDENTITY), &seed)
    } else {
        public.encrypt(&mut rand::rng(), Oaep::<Sha256>::new_with_label(IDENTITY), &seed)
    };
    Some((seed, encrypted.ok()?))
}

fn ecc_seed(key: &EndorsementKey) -> Option<(Vec<u8>, Vec<u8>)> {
    fn coordinates(point: &[u8]) -> Option<(&[u8], &[u8])> {
        point.get(1..)?.split_at_checked(point.len() / 2)
    }
    let curve = if key.kind == Kind::P384 { &ECDH_P384 } else { &ECDH_P256 };
    let private = EphemeralPrivateKey::generate(curve, &SystemRandom::new()).ok()?;
    let own = private.compute_public_key().ok()?;
    let ((x, y), (their_x, _)) = (coordinates(own.as_ref())?, coordinates(&key.material)?);
    let derive = |shared: &[u8]| hash(algorithm(key.hash), &[&1_u32.to_be_bytes(), shared, IDENTITY, x, their_x]);
    let seed = agreement::agree_ephemeral(private, &UnparsedPublicKey::new(curve, &key.material), derive).ok()?;
    Some((seed, [sized(x)?, sized(y)?].concat()))
}

fn sized(bytes: &[u8]) -> Option<Vec<u8>> {
    Some([&u16::try_from(bytes.len()).ok()?.to_be_bytes(), bytes].concat())
}

//! Checks the key of a BMC during the TLS handshake, and explains handshakes that fail. For [`crate::wire`].

use std::{
    error::Error,
    io,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use data_encoding::HEXLOWER;
use rustls::{
    AlertDescription, CertificateError, ClientConfig, DigitallySignedStruct, SignatureScheme,
    client::{
        Resumption,
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
    },
    crypto::{CryptoProvider, WebPkiSupportedAlgorithms, ring, verify_tls13_signature_with_raw_key},
    pki_types::{CertificateDer, ServerName, SubjectPublicKeyInfoDer, UnixTime},
};
use sha2::{Digest as _, Sha256};

/// Lets a handshake succeed only with the trusted key. Names, dates and issuers do not count: BMCs sign their own
/// certificates.
#[derive(Debug)]
pub(crate) struct KeyVerifier {
    algorithms: WebPkiSupportedAlgorithms,
    /// Without it, keys that cannot be verified pass, such as RSA keys of 1024 bits.
    is_enforced: bool,
    keys: Mutex<Fingerprints>,
}

#[expect(deprecated, reason = "ring lacks only post-quantum key exchange, and is far smaller than AWS-LC")]
pub(crate) fn crypto_provider() -> CryptoProvider {
    ring::default_provider()
}

#[derive(Debug, Default)]
struct Fingerprints {
    trusted: Option<String>,
    rejected: Option<String>,
}

impl KeyVerifier {
    /// It trusts no key yet.
    pub(crate) fn new(is_enforced: bool) -> Self {
        let algorithms = crypto_provider().signature_verification_algorithms;
        Self { algorithms, is_enforced, keys: Mutex::default() }
    }

    /// TLS settings with which every connection is checked by it.
    pub(crate) fn config(self: Arc<Self>) -> Result<ClientConfig, rustls::Error> {
        let mut config = ClientConfig::builder_with_provider(Arc::new(crypto_provider()))
            .with_safe_default_protocol_versions()?
            .dangerous()
            .with_custom_certificate_verifier(self)
            .with_no_client_auth();
        config.resumption = Resumption::disabled();
        Ok(config)
    }

    fn keys(&self) -> MutexGuard<'_, Fingerprints> {
        self.keys.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn trust(&self, key: Option<String>) {
        self.keys().trusted = key;
    }

    /// The key because of which the last handshake failed.
    pub(crate) fn take_rejected(&self) -> Option<String> {
        self.keys().rejected.take()
    }

    fn tolerated<T>(&self, checked: Result<T, rustls::Error>, passed: T) -> Result<T, rustls::Error> {
        if self.is_enforced { checked } else { Ok(passed) }
    }

    /// rustls has this only for certificates of version 3, and older BMCs have version 1.
    fn verify_tls12(
        &self,
        message: &[u8],
        key: &SubjectPublicKeyInfoDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let key = webpki::RawPublicKeyEntity::try_from(key).map_err(|_| CertificateError::BadEncoding)?;
        let of_scheme = self.algorithms.mapping.iter().filter(|(scheme, _)| *scheme == signed.scheme);
        let mut algorithms = of_scheme.flat_map(|(_, algorithms)| algorithms.iter());
        match algorithms.any(|algorithm| key.verify_signature(*algorithm, message, signed.signature()).is_ok()) {
            true => Ok(HandshakeSignatureValid::assertion()),
            false => Err(CertificateError::BadSignature.into()),
        }
    }
}

fn public_key<'a>(certificate: &'a CertificateDer<'_>) -> Result<SubjectPublicKeyInfoDer<'a>, rustls::Error> {
    let (_, parsed) = x509_parser::parse_x509_certificate(certificate).map_err(|_| CertificateError::BadEncoding)?;
    Ok(parsed.tbs_certificate.subject_pki.raw.into())
}

impl ServerCertVerifier for KeyVerifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let key = match public_key(certificate) {
            Ok(key) => format!("sha256:{}", HEXLOWER.encode(&Sha256::digest(&*key))),
            Err(error) => return self.tolerated(Err(error), ServerCertVerified::assertion()),
        };
        let mut keys = self.keys();
        if keys.trusted.as_ref() == Some(&key) {
            return Ok(ServerCertVerified::assertion());
        }
        keys.rejected = Some(key);
        Err(CertificateError::ApplicationVerificationFailure.into())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let checked = public_key(certificate).and_then(|key| self.verify_tls12(message, &key, signed));
        self.tolerated(checked, HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        let checked = public_key(certificate)
            .and_then(|key| verify_tls13_signature_with_raw_key(message, &key, signed, &self.algorithms));
        self.tolerated(checked, HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

const NEEDED: &str = "the controller needs TLS 1.3, or TLS 1.2 with ECDHE key exchange and AES-GCM or ChaCha20 cipher \
                      suites; RSA or DHE key exchange and CBC are not supported. Enable these on the BMC, or update its \
                      firmware";

/// What a BMC lacks, if that is why the handshake failed.
pub(crate) fn incompatibility(error: &(dyn Error + 'static)) -> Option<String> {
    use AlertDescription::{HandshakeFailure, InsufficientSecurity, ProtocolVersion};
    if let Some(error) = error.downcast_ref::<rustls::Error>() {
        let (lack, advice) = match error {
            rustls::Error::AlertReceived(HandshakeFailure | InsufficientSecurity) => {
                ("it offers no supported TLS cipher suite", NEEDED)
            }
            rustls::Error::AlertReceived(ProtocolVersion) | rustls::Error::PeerIncompatible(_) => {
                ("it offers no supported TLS version or cipher suite", NEEDED)
            }
            rustls::Error::InvalidCertificate(CertificateError::BadSignature) => (
                "its TLS signature cannot be verified",
                "it needs a certificate with an ECDSA key, or an RSA key of at least 2048 bits",
            ),
            _ => return None,
        };
        return Some(format!("{lack} ({error}): {advice}"));
    }
    // The source of an I/O error skips the error that it wraps.
    match error.downcast_ref::<io::Error>().and_then(io::Error::get_ref) {
        Some(wrapped) => incompatibility(wrapped),
        None => incompatibility(error.source()?),
    }
}

//! Logs whose certificate a handshake has refused. Such a client never reaches the gatekeeper.

use std::sync::Arc;

use rustls::{
    DigitallySignedStruct, DistinguishedName, Error, SignatureScheme,
    client::danger::HandshakeSignatureValid,
    pki_types::{CertificateDer, UnixTime},
    server::danger::{ClientCertVerified, ClientCertVerifier},
};

use super::{certificate::Names, rated::Rated};

/// Decides exactly as the verifier in it.
#[derive(Debug)]
pub(super) struct NamingRefusals(pub(super) Arc<dyn ClientCertVerifier>, pub(super) Rated);

type Signature = Result<HandshakeSignatureValid, Error>;

impl ClientCertVerifier for NamingRefusals {
    fn verify_client_cert(
        &self,
        own: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.0.verify_client_cert(own, chain, now).inspect_err(|fault| {
            if let Some(times) = self.1.now() {
                // Anybody can put any name into a certificate.
                let claims_to_be = format!("{:.200}", Names::of(own).owner());
                tracing::info!(claims_to_be, %fault, times, "a client's certificate was refused");
            }
        })
    }

    fn offer_client_auth(&self) -> bool {
        self.0.offer_client_auth()
    }

    fn client_auth_mandatory(&self) -> bool {
        self.0.client_auth_mandatory()
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.0.root_hint_subjects()
    }

    fn verify_tls12_signature(&self, text: &[u8], own: &CertificateDer<'_>, by: &DigitallySignedStruct) -> Signature {
        self.0.verify_tls12_signature(text, own, by)
    }

    fn verify_tls13_signature(&self, text: &[u8], own: &CertificateDer<'_>, by: &DigitallySignedStruct) -> Signature {
        self.0.verify_tls13_signature(text, own, by)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_verify_schemes()
    }
}

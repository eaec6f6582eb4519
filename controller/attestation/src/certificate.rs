//! Whether a maker vouches for an endorsement key. Times are not checked: a TPM outlives its certificate.

use x509_parser::{
    certificate::X509Certificate, pem::Pem, prelude::FromDer as _, public_key::RSAPublicKey, x509::X509Name,
};

use crate::keys::{EndorsementKey, Kind};

/// Issuers that a TPM may have between its certificate and a CA of the site.
const MAX_INTERMEDIATES: usize = 4;

/// Why a file has no CAs.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CaError {
    /// It has no certificate.
    #[error("has no certificate, neither as PEM nor as DER")]
    Empty,
    /// The PEM block with this number is something else.
    #[error("its block {0} is not a certificate")]
    Block(usize),
}

/// The certificates in a file of PEM or DER, each as DER.
///
/// # Errors
/// If it has none, or something else.
pub fn read_cas(file: &[u8]) -> Result<Vec<Vec<u8>>, CaError> {
    if X509Certificate::from_der(file).is_ok() {
        return Ok(vec![file.to_vec()]);
    }
    let der = |(pem, number): (Result<Pem, _>, usize)| {
        pem.ok().filter(|pem| pem.parse_x509().is_ok()).map(|pem| pem.contents).ok_or(CaError::Block(number))
    };
    let all: Vec<_> = Pem::iter_from_buffer(file).zip(1..).map(der).collect::<Result<_, _>>()?;
    if all.is_empty() { Err(CaError::Empty) } else { Ok(all) }
}

/// Why none of `cas` vouches for `key`. Padding after a certificate is ignored.
pub(crate) fn fault(key: &EndorsementKey, certificate: &[u8], intermediates: &[u8], cas: &[Vec<u8>]) -> Option<String> {
    if certificate.is_empty() {
        return Some("the TPM has no certificate".to_owned());
    }
    let Ok((_, own)) = X509Certificate::from_der(certificate) else {
        return Some("the TPM's certificate cannot be read".to_owned());
    };
    if !is_for(&own, key) {
        return Some("the TPM's certificate is for another key".to_owned());
    }
    chain_fault(&own, intermediates, cas)
}

pub(crate) fn chain_fault(own: &X509Certificate<'_>, intermediates: &[u8], cas: &[Vec<u8>]) -> Option<String> {
    let read = |bytes| X509Certificate::from_der(bytes).ok();
    let cas: Vec<_> = cas.iter().filter_map(|der| Some(read(der)?.1)).collect();
    let sent = std::iter::successors(read(intermediates), |(rest, _)| read(rest)).take(MAX_INTERMEDIATES);
    let sent: Vec<_> = sent.map(|(_, certificate)| certificate).filter(|sent| sent.is_ca()).collect();
    let mut last = own;
    for _ in 0..=MAX_INTERMEDIATES {
        if cas.iter().any(|ca| has_issued(ca, last)) {
            return None;
        }
        let Some(issuer) = sent.iter().find(|issuer| has_issued(issuer, last)) else { break };
        last = issuer;
    }
    let issuer: String = types::one_line(&last.issuer().to_string()).chars().take(200).collect();
    Some(format!("no CA in `attestation.cas` has signed the TPM's certificate; its issuer is `{issuer}`"))
}

fn is_for(certificate: &X509Certificate<'_>, key: &EndorsementKey) -> bool {
    // Some certificates name the algorithm RSAES-OAEP, so the key is read by its kind.
    let certified = &*certificate.public_key().subject_public_key.data;
    if key.kind != Kind::Rsa {
        return certified == key.material;
    }
    RSAPublicKey::from_der(certified).is_ok_and(|(_, rsa)| rsa.modulus.strip_prefix(&[0]) == Some(&key.material[..]))
}

fn has_issued(issuer: &X509Certificate<'_>, certificate: &X509Certificate<'_>) -> bool {
    // Some makers write the same name in two orders.
    let parts = |name: &X509Name<'_>| {
        let mut parts: Vec<_> = name.iter_attributes().map(|part| part.as_slice().to_vec()).collect();
        parts.sort();
        parts
    };
    parts(issuer.subject()) == parts(certificate.issuer())
        && certificate.verify_signature(Some(issuer.public_key())).is_ok()
}

//! This module checks that a TPM's maker vouches for its endorsement key.
//!
//! Only the site's CAs are trusted, and certificates from the host can merely lead to one of them. Otherwise a host
//! could certify a TPM that it emulates. The checks go in this order:
//!
//! 1. The TPM's certificate must be for the endorsement key that is challenged.
//! 2. A chain of signatures must lead from it to a CA of the site, through intermediates that are marked as CAs.
//!
//! Dates are not checked, because a TPM outlives its certificate. Nor are revocation, key usage or limits on a path's
//! length. A certificate shows that a TPM is real, not which host has it.

use x509_parser::{
    certificate::X509Certificate, pem::Pem, prelude::FromDer as _, public_key::RSAPublicKey, x509::X509Name,
};

use crate::keys::{EndorsementKey, KeyType};

/// At most this many certificates may stand between a TPM's own and a CA of the site.
const MAX_INTERMEDIATES: usize = 4;
/// A fault quotes at most this many characters of an issuer's name, which the host chooses.
const MAX_ISSUER_CHARS: usize = 200;

/// The reason why a file of CA certificates cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CaError {
    /// The file has no certificate.
    #[error("has no certificate, neither as PEM nor as DER")]
    Empty,
    /// The PEM block with this number, counted from 1, is not a certificate.
    #[error("its block {0} is not a certificate")]
    Block(usize),
}

/// Returns the certificates in a PEM or DER file, each as DER.
///
/// # Errors
/// Fails if the file has no certificate, or has a PEM block that is not one.
pub fn read_cas(file: &[u8]) -> Result<Vec<Vec<u8>>, CaError> {
    if X509Certificate::from_der(file).is_ok() {
        return Ok(vec![file.to_vec()]);
    }
    let mut cas = Vec::new();
    for (index, block) in Pem::iter_from_buffer(file).enumerate() {
        match block {
            Ok(pem) if pem.parse_x509().is_ok() => cas.push(pem.contents),
            _ => return Err(CaError::Block(index + 1)),
        }
    }
    if cas.is_empty() {
        return Err(CaError::Empty);
    }
    Ok(cas)
}

/// Returns why none of `cas` vouches for `key`, or `None` if one does. Padding after `certificate` is ignored.
pub(crate) fn fault(key: &EndorsementKey, certificate: &[u8], intermediates: &[u8], cas: &[Vec<u8>]) -> Option<String> {
    if certificate.is_empty() {
        return Some("the TPM has no certificate".to_owned());
    }
    let Ok((_padding, leaf)) = X509Certificate::from_der(certificate) else {
        return Some("the TPM's certificate cannot be read".to_owned());
    };
    if !certifies(&leaf, key) {
        return Some("the TPM's certificate is for another key".to_owned());
    }
    chain_fault(&leaf, intermediates, cas)
}

/// Returns a fault unless a chain of signatures leads from `leaf` to one of `cas`. The fault names the issuer at which
/// the chain ends.
pub(crate) fn chain_fault(leaf: &X509Certificate<'_>, intermediates: &[u8], cas: &[Vec<u8>]) -> Option<String> {
    let trusted: Vec<_> =
        cas.iter().filter_map(|der| X509Certificate::from_der(der).ok()).map(|(_rest, ca)| ca).collect();
    let intermediates = read_intermediates(intermediates);
    let mut current = leaf;
    // The bound also ends the walk if the host's certificates sign each other in a circle.
    for _ in 0..=MAX_INTERMEDIATES {
        if trusted.iter().any(|ca| has_issued(ca, current)) {
            return None;
        }
        let Some(issuer) = intermediates.iter().find(|issuer| has_issued(issuer, current)) else { break };
        current = issuer;
    }
    let issuer: String = types::one_line(&current.issuer().to_string()).chars().take(MAX_ISSUER_CHARS).collect();
    Some(format!("no CA in `attestation.cas` has signed the TPM's certificate; its issuer is `{issuer}`"))
}

/// Reads the first few of the concatenated certificates in `der`, and returns those that are marked as CAs.
fn read_intermediates(mut der: &[u8]) -> Vec<X509Certificate<'_>> {
    let mut intermediates = Vec::new();
    for _ in 0..MAX_INTERMEDIATES {
        let Ok((rest, certificate)) = X509Certificate::from_der(der) else { break };
        if certificate.is_ca() {
            intermediates.push(certificate);
        }
        der = rest;
    }
    intermediates
}

/// Returns true if the certificate has the point or the modulus of `key`.
fn certifies(certificate: &X509Certificate<'_>, key: &EndorsementKey) -> bool {
    // Some certificates name their algorithm RSAES-OAEP, so the type of `key` decides how these bytes are read.
    let certified = &*certificate.public_key().subject_public_key.data;
    if key.key_type != KeyType::Rsa {
        return certified == key.material;
    }
    let Ok((_rest, rsa)) = RSAPublicKey::from_der(certified) else { return false };
    // DER puts a zero before a positive number whose highest bit is set, as that of a full-sized modulus is.
    rsa.modulus.strip_prefix(&[0]) == Some(&key.material[..])
}

/// Returns true if `certificate` names `issuer` and has its signature.
fn has_issued(issuer: &X509Certificate<'_>, certificate: &X509Certificate<'_>) -> bool {
    sorted_values(issuer.subject()) == sorted_values(certificate.issuer())
        && certificate.verify_signature(Some(issuer.public_key())).is_ok()
}

/// Returns the values of a name's attributes, sorted because some makers write the same name in two orders.
fn sorted_values(name: &X509Name<'_>) -> Vec<Vec<u8>> {
    let mut values: Vec<_> = name.iter_attributes().map(|attribute| attribute.as_slice().to_vec()).collect();
    values.sort();
    values
}

//! The CAs that a tenant names for the server of its image.

use x509_cert::{
    Certificate,
    der::{DecodePem as _, EncodePem as _, pem::LineEnding},
};

const BEGIN: &str = "-----BEGIN CERTIFICATE-----";
const END: &str = "-----END CERTIFICATE-----";

/// The certificates in a PEM text, without anything else that it has, such as a key.
///
/// # Errors
/// If it has none, or a damaged one. No error quotes the text.
pub fn ca_certificates(text: &str) -> Result<String, String> {
    let mut certificates = String::new();
    for (at, block) in text.split(BEGIN).skip(1).enumerate() {
        let damaged = || format!("its certificate {} is damaged", at + 1);
        let (body, _) = block.split_once(END).ok_or_else(damaged)?;
        let letters: Vec<char> = body.chars().filter(|letter| !letter.is_whitespace()).collect();
        let lines: Vec<String> = letters.chunks(64).map(String::from_iter).collect();
        let certificate = Certificate::from_pem(format!("{BEGIN}\n{}\n{END}\n", lines.join("\n")));
        certificates += &certificate.and_then(|one| one.to_pem(LineEnding::LF)).map_err(|_| damaged())?;
    }
    if certificates.is_empty() {
        Err(format!("has no certificate in PEM, which begins with `{BEGIN}`"))
    } else {
        Ok(certificates)
    }
}

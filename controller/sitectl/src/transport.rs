//! What a broken connection means, in an operator's words.

use std::{error::Error, io};

use rustls::{AlertDescription, CertificateError, Error as TlsError};

/// For an answer that is not gRPC.
pub(crate) const OTHER_PORT: &str = "this is not the port of its API, but e.g. that of its metrics or its page";

/// What is the likely reason if the other side closes a connection that was just made.
pub(crate) fn why_closed(url: &str, has_certificate: bool) -> &'static str {
    match (url.starts_with("https://"), has_certificate) {
        (true, true) => "it closed the connection: it may not trust the CA that signed --cert",
        (true, false) => "it closed the connection: it may want a certificate; give --cert and --key",
        (false, _) => "it closed the connection: it may expect https://, or this is not the port of its API",
    }
}

/// Why there is no connection: what it means if that is known, otherwise the error with all its causes.
pub(crate) fn reason(error: &(dyn Error + 'static), in_handshake: bool) -> String {
    let mut causes = vec![error];
    while let Some(cause) = causes.last().and_then(|error| Error::source(*error)) {
        causes.push(cause);
    }
    if let Some(meaning) = causes.iter().copied().find_map(tls_error).and_then(meaning) {
        return meaning.to_owned();
    }
    let is_cut = |cause: &&(dyn Error + 'static)| {
        let kind = cause.downcast_ref::<io::Error>().map(io::Error::kind);
        matches!(kind, Some(io::ErrorKind::ConnectionReset | io::ErrorKind::UnexpectedEof))
    };
    if in_handshake && causes.iter().any(is_cut) {
        return "it closed the connection during the handshake: it may be overloaded or stopping, or expect http://"
            .to_owned();
    }
    let mut text = String::new();
    for cause in causes.iter().map(ToString::to_string) {
        if !text.ends_with(&cause) {
            text = if text.is_empty() { cause } else { format!("{text}: {cause}") };
        }
    }
    text
}

/// The TLS error in an error, which may be wrapped by an input/output error.
fn tls_error<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a TlsError> {
    let wrapped = || error.downcast_ref::<io::Error>()?.get_ref()?.downcast_ref();
    error.downcast_ref().or_else(wrapped)
}

fn meaning(error: &TlsError) -> Option<&'static str> {
    Some(match error {
        TlsError::InconsistentKeys(_) => "--key does not belong to --cert",
        TlsError::InvalidCertificate(CertificateError::UnknownIssuer | CertificateError::BadSignature) => {
            "the CA of --ca did not sign the controller's certificate"
        }
        TlsError::InvalidCertificate(CertificateError::Expired | CertificateError::ExpiredContext { .. }) => {
            "the controller's certificate has expired"
        }
        TlsError::InvalidCertificate(
            CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
        ) => "the controller's certificate is not for this address",
        TlsError::InvalidCertificate(CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. }) => {
            "the controller's certificate is not valid yet: a clock is wrong, or was when it was issued"
        }
        TlsError::InvalidMessage(_) => "it does not speak TLS; it may expect http://",
        TlsError::AlertReceived(AlertDescription::NoApplicationProtocol) => OTHER_PORT,
        _ => return None,
    })
}

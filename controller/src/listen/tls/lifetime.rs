//! When the certificates that the server depends on begin and end, and the warnings about that. Pure.

use std::{path::Path, time::Duration};

use types::Timestamp;
use x509_cert::{Certificate, der::Decode as _, time::Time};

const DAY: u64 = 86_400;

/// What a certificate is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Server,
    Authority,
}

impl Purpose {
    /// How long before its end operators are warned. Replacing a CA can involve every client.
    fn notice(self) -> Duration {
        Duration::from_secs(DAY * if self == Self::Server { 21 } else { 90 })
    }
}

/// The validity of one certificate of a file.
#[derive(Debug)]
pub(super) struct Lifetime {
    /// The certificate, for people.
    name: String,
    purpose: Purpose,
    pub(super) begin: Timestamp,
    pub(super) end: Timestamp,
}

impl Lifetime {
    /// `None` if the certificate cannot be parsed.
    pub(super) fn of(der: &[u8], path: &Path, purpose: Purpose) -> Option<Self> {
        let certificate = Certificate::from_der(der).ok()?;
        let (certificate, path) = (certificate.tbs_certificate(), path.display());
        let name = match purpose {
            Purpose::Server => format!("the controller's certificate in {path}"),
            Purpose::Authority => format!("the CA `{}` in {path}", certificate.subject()),
        };
        let (validity, at) = (certificate.validity(), |time: Time| Timestamp::default().after(time.to_unix_duration()));
        Some(Self { name, purpose, begin: at(validity.not_before), end: at(validity.not_after) })
    }

    /// What operators have to know at `now`, if anything.
    pub(super) fn warning(&self, now: Timestamp) -> Option<String> {
        let (Self { name, begin, end, .. }, left) = (self, self.end.since(now));
        let when = if now < *begin {
            format!("is not valid yet, but from {begin}")
        } else if left.is_zero() {
            format!("expired at {end}")
        } else if left < self.purpose.notice() {
            format!("expires in {} days, at {end}", left.as_secs().div_ceil(DAY))
        } else {
            return None;
        };
        Some(format!("{name} {when}; see `sitectl pki renew`"))
    }
}

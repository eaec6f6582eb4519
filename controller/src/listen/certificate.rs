//! The names in a client certificate that identify its owner. Read once for each connection.

use std::{
    collections::BTreeSet,
    hash::{DefaultHasher, Hash as _, Hasher as _},
    time::Duration,
};

use x509_cert::{
    Certificate,
    der::{Decode as _, oid::db::rfc4519},
    ext::pkix::{
        SubjectAltName,
        name::{DirectoryString, GeneralName},
    },
};

/// The names in a certificate that identify its owner.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Names {
    /// URIs among the subject's alternative names.
    pub(crate) uris: Vec<String>,
    /// Common name of the subject; may be empty.
    pub(crate) common_name: String,
    /// Organisational units of the subject.
    pub(crate) units: Vec<String>,
    /// Its serial number, in hexadecimal without leading zeros.
    pub(crate) serial: String,
    /// The certificate, or its alternative names, cannot be parsed, so its owner is unknown.
    pub(crate) unreadable: bool,
    /// When the certificate expires, since the epoch.
    pub(crate) end: Option<Duration>,
    /// A hash of the whole certificate.
    pub(crate) fingerprint: u64,
}

impl Names {
    /// The names in a DER certificate.
    pub(crate) fn of(der: &[u8]) -> Self {
        let mut hasher = DefaultHasher::new();
        der.hash(&mut hasher);
        let fingerprint = hasher.finish();
        let Ok(certificate) = Certificate::from_der(der) else {
            return Self { unreadable: true, fingerprint, ..Self::default() };
        };
        let certificate = certificate.tbs_certificate();
        let alternative = certificate.get_extension::<SubjectAltName>();
        let unreadable = alternative.is_err();
        let alternative = alternative.ok().flatten();
        let uri = |name: GeneralName| match name {
            GeneralName::UniformResourceIdentifier(uri) => Some(uri.as_str().to_owned()),
            _ => None,
        };
        let parts = |oid| {
            let parts = certificate.subject().iter().filter(move |part| part.oid == oid);
            parts.filter_map(|part| Some(part.value.decode_as::<DirectoryString>().ok()?.value().into_owned()))
        };
        Self {
            uris: alternative.into_iter().flat_map(|(_, names)| names.0).filter_map(uri).collect(),
            common_name: parts(rfc4519::CN).next().unwrap_or_default(),
            units: parts(rfc4519::OU).collect(),
            serial: hexadecimal(certificate.serial_number().as_bytes()),
            unreadable,
            end: Some(certificate.validity().not_after.to_unix_duration()),
            fingerprint,
        }
    }

    /// Whether a list of revoked serials and names contains one of these.
    pub(crate) fn any_of(&self, refused: &BTreeSet<String>) -> bool {
        let units = self.units.iter().map(|unit| format!("OU={unit}"));
        refused.contains(&self.serial)
            || refused.contains(&format!("CN={}", self.common_name))
            || self.uris.iter().any(|uri| refused.contains(uri))
            || units.into_iter().any(|unit| refused.contains(&unit))
    }

    /// The name of a person or service: the common name if there is one.
    pub(crate) fn owner(&self) -> String {
        if self.common_name.is_empty() { self.shown() } else { self.common_name.clone() }
    }

    /// The names, for messages.
    pub(crate) fn shown(&self) -> String {
        let units = self.units.iter().map(|unit| format!("OU={unit}"));
        let all: Vec<String> = self.uris.iter().cloned().chain(units).collect();
        if all.is_empty() { "neither a URI nor an organisational unit".to_owned() } else { all.join(", ") }
    }
}

fn hexadecimal(bytes: &[u8]) -> String {
    let digits: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    digits.trim_start_matches('0').to_owned()
}

//! Reads for whom a certificate was issued, so that it can be issued again.

use std::{net::IpAddr, path::Path};

use x509_cert::{
    Certificate,
    der::{DecodePem as _, oid::db::rfc4519::OU},
    ext::pkix::{
        SubjectAltName,
        name::{DirectoryString, GeneralName},
    },
};

use super::subject::Subject;
use crate::failure::Failure;

pub(super) fn subject_of(dir: &Path, name: &str) -> Result<Subject, Failure> {
    super::authority::check_name(name)?;
    let file = dir.join(format!("{name}.pem"));
    let refused = |fault: &dyn std::fmt::Display| Failure::Refused(format!("cannot renew {}: {fault}", file.display()));
    let text = types::read_pem(&file, 1 << 20).map_err(|fault| refused(&fault))?;
    let certificate = Certificate::from_pem(text).map_err(|fault| refused(&fault))?;
    let certificate = certificate.tbs_certificate();
    let alternatives = certificate.get_extension::<SubjectAltName>().map_err(|fault| refused(&fault))?;
    let mut alternatives = alternatives.into_iter().flat_map(|(_, names)| names.0).filter_map(text_of);
    if name == "controller" {
        return Ok(Subject::Controller { addresses: alternatives.collect() });
    }
    if let Ok(id) = name.parse() {
        return Ok(Subject::Machine { id, uri: alternatives.next().map(|uri| uri.replace(name, "{machine_id}")) });
    }
    let unit = certificate.subject().iter().find(|part| part.oid == OU);
    let unit = unit.and_then(|part| part.value.decode_as::<DirectoryString>().ok());
    Ok(match (name.to_owned(), unit.ok_or_else(|| refused(&"it names no unit"))?.value().into_owned()) {
        (name, unit) if unit == "operators" => Subject::Operator { name },
        (name, unit) if unit == "viewers" => Subject::Viewer { name },
        (name, unit) => Subject::Service { name, unit },
    })
}

fn text_of(name: GeneralName) -> Option<String> {
    match name {
        GeneralName::DnsName(text) | GeneralName::UniformResourceIdentifier(text) => Some(text.as_str().to_owned()),
        GeneralName::IpAddress(bytes) => {
            let v4 = <[u8; 4]>::try_from(bytes.as_bytes()).map(IpAddr::from);
            Some(v4.or_else(|_| <[u8; 16]>::try_from(bytes.as_bytes()).map(IpAddr::from)).ok()?.to_string())
        }
        _ => None,
    }
}

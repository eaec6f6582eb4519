//! The two CAs of a site, and the files that they sign.

use std::{
    fs,
    io::Write as _,
    os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _},
    path::{Path, PathBuf},
    time::Duration,
};

use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyIdMethod, KeyPair, KeyUsagePurpose};
use serde::Serialize;
use types::Timestamp;
use x509_cert::{
    Certificate,
    der::{Decode as _, DecodePem as _},
    ext::pkix::SubjectKeyIdentifier,
};

use crate::failure::Failure;

const DAY: Duration = Duration::from_secs(86_400);
const CA_DAYS: u16 = 3650;

/// Files of the CAs, without their endings.
const SITE: &str = "ca";
const MACHINES: &str = "dpu-ca";
/// The certificates of both.
const CLIENTS: &str = "clients.pem";

/// A CA that can sign.
pub(super) struct Authority {
    issuer: Issuer<'static, KeyPair>,
}

/// Creates both CAs in a directory that has none.
pub(super) fn create(dir: &Path, site: &str) -> Result<(), Failure> {
    for name in [SITE, MACHINES] {
        check_free(dir, name)?;
    }
    fs::DirBuilder::new().recursive(true).mode(0o700).create(dir).map_err(at(dir))?;
    let mut both = String::new();
    for (name, purpose) in [(SITE, "CA"), (MACHINES, "machines' CA")] {
        let params = ca_params(&format!("{site} {purpose}"), in_days(CA_DAYS));
        let key = KeyPair::generate().map_err(signing)?;
        let pem = params.self_signed(&key).map_err(signing)?.pem();
        write_pair(dir, name, &pem, &key)?;
        both.push_str(&pem);
    }
    let clients = dir.join(CLIENTS);
    write(&clients, &both, 0o644).map_err(at(&clients))
}

fn ca_params(name: &str, until: Timestamp) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    params.distinguished_name = rcgen::DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    app::set_validity(&mut params, Timestamp::now(), until);
    params
}

pub(super) fn is_ca(name: &str) -> bool {
    [SITE, MACHINES].contains(&name)
}

/// Gives a CA a new certificate with the same name and key, also in the file of both. All that it has signed stays valid,
/// and whoever has its former certificate accepts what it signs from now on.
pub(super) fn extend(dir: &Path, name: &str, days: Option<u16>) -> Result<Issued, Failure> {
    let ([file, key_file], clients) = (files(dir, name), dir.join(CLIENTS));
    let refused = |fault: &dyn std::fmt::Display| Failure::Refused(format!("cannot renew {}: {fault}", file.display()));
    let (former_pem, trusted) = (text(&file)?, text(&clients)?);
    let former = Certificate::from_pem(&former_pem).map_err(|fault| refused(&fault))?;
    let former = former.tbs_certificate();
    let common_name = former.subject().common_name().ok().flatten().map(|name| name.value().into_owned());
    let until = in_days(days.unwrap_or(CA_DAYS));
    let mut params = ca_params(&common_name.unwrap_or_default(), until);
    // By default it is derived from the key, and browsers refuse two certificates with one serial number.
    params.serial_number = Some(Timestamp::now().micros().into());
    if let Ok(Some((_, id))) = former.get_extension::<SubjectKeyIdentifier>() {
        params.key_identifier_method = KeyIdMethod::PreSpecified(id.0.as_bytes().to_vec());
    }
    let renewed = params.self_signed(Authority::read(dir, name)?.issuer.key()).map_err(signing)?;
    let new = Certificate::from_der(renewed.der()).map_err(|fault| refused(&fault))?;
    let new = new.tbs_certificate();
    if new.subject_public_key_info() != former.subject_public_key_info() {
        return Err(refused(&format_args!("{} is not its key", key_file.display())));
    }
    if (new.subject(), new.issuer()) != (former.subject(), former.issuer()) {
        return Err(refused(&"it is not of `sitectl pki init`: renew it where it was made"));
    }
    let pem = renewed.pem();
    let others = trusted.replace(former_pem.trim(), "");
    write(&clients, format!("{}\n{pem}", others.trim()).trim_start(), 0o644).map_err(at(&clients))?;
    write(&file, &pem, 0o644).map_err(at(&file))?;
    Ok(Issued { certificate: file, key: key_file, until: until.to_string() })
}

fn text(path: &Path) -> Result<String, Failure> {
    types::read_document(path, 1 << 20)
        .map_err(|fault| Failure::Refused(format!("cannot read {}: {fault}; {}", path.display(), advice(path))))
}

/// A directory with any file of a CA belongs to a site, whose CAs must not be made again.
fn advice(missing: &Path) -> &'static str {
    let dir = missing.parent().unwrap_or(missing);
    let has_any = [SITE, MACHINES].into_iter().flat_map(|name| files(dir, name)).any(|file| file.exists());
    if has_any {
        "this is only a part of the CA's directory. Run the command on the machine that keeps the whole directory, and \
         copy the new files from there"
    } else {
        "name the CA's directory with --dir. For a new site, `sitectl pki init` creates its CAs"
    }
}

impl Authority {
    /// Signs the controller, operators and services.
    pub(super) fn of_site(dir: &Path) -> Result<Self, Failure> {
        Self::read(dir, SITE)
    }

    /// Signs DPUs and hosts.
    pub(super) fn of_machines(dir: &Path) -> Result<Self, Failure> {
        Self::read(dir, MACHINES)
    }

    fn read(dir: &Path, name: &str) -> Result<Self, Failure> {
        let (pem, key) = (dir.join(format!("{name}.pem")), dir.join(format!("{name}.key")));
        let invalid = |path: &Path| {
            let path = path.display().to_string();
            move |fault: rcgen::Error| Failure::Refused(format!("{path} cannot be used: {fault}"))
        };
        let key = KeyPair::from_pem(&text(&key)?).map_err(invalid(&key))?;
        let issuer = Issuer::from_ca_cert_pem(&text(&pem)?, key).map_err(invalid(&pem))?;
        Ok(Self { issuer })
    }

    /// Signs a new key and writes both files.
    pub(super) fn issue(
        &self,
        dir: &Path,
        name: &str,
        params: &CertificateParams,
        until: Timestamp,
        replace: bool,
    ) -> Result<Issued, Failure> {
        check_name(name)?;
        if !replace {
            check_free(dir, name)?;
        }
        let key = KeyPair::generate().map_err(signing)?;
        let pem = params.signed_by(&key, &self.issuer).map_err(signing)?.pem();
        write_pair(dir, name, &pem, &key)?;
        let [certificate, key] = files(dir, name);
        Ok(Issued { certificate, key, until: until.to_string() })
    }
}

/// The end of what is valid for so many days.
pub(super) fn in_days(days: u16) -> Timestamp {
    Timestamp::now().after(DAY * u32::from(days))
}

fn files(dir: &Path, name: &str) -> [PathBuf; 2] {
    ["pem", "key"].map(|ending| dir.join(format!("{name}.{ending}")))
}

/// A name becomes a file name, and must not hide or replace a CA.
pub(super) fn check_name(name: &str) -> Result<(), Failure> {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.@".contains(&byte);
    if name.is_empty() || name.starts_with(['.', '-']) || name.len() > 64 || !name.bytes().all(plain) {
        return Err(Failure::Usage(format!("`{name}`: a name has up to 64 letters, digits, `-`, `_`, `.` and `@`")));
    }
    if [SITE, MACHINES, "clients"].contains(&name) {
        return Err(Failure::Usage(format!("`{name}`: that file is for a CA")));
    }
    Ok(())
}

fn check_free(dir: &Path, name: &str) -> Result<(), Failure> {
    match files(dir, name).iter().find(|file| file.exists()) {
        Some(file) => Err(Failure::Refused(format!("{} exists already", file.display()))),
        None => Ok(()),
    }
}

/// The key first: whoever notices the new certificate finds its key.
fn write_pair(dir: &Path, name: &str, pem: &str, key: &KeyPair) -> Result<(), Failure> {
    let [pem_file, key_file] = files(dir, name);
    write(&key_file, &key.serialize_pem(), 0o600).map_err(at(&key_file))?;
    write(&pem_file, pem, 0o644).map_err(at(&pem_file))
}

fn write(path: &Path, text: &str, mode: u32) -> std::io::Result<()> {
    let mut options = atomic_write_file::OpenOptions::new();
    options.mode(mode);
    let mut file = options.open(path)?;
    file.write_all(text.as_bytes())?;
    file.commit()
}

fn at(path: &Path) -> impl FnOnce(std::io::Error) -> Failure {
    let path = path.display().to_string();
    move |fault| Failure::Refused(format!("cannot write {path}: {fault}"))
}

fn signing(fault: rcgen::Error) -> Failure {
    Failure::Refused(format!("cannot sign: {fault}"))
}

/// A certificate with its key, and for how long it is valid.
#[derive(Serialize)]
pub(super) struct Issued {
    pub(super) certificate: PathBuf,
    pub(super) key: PathBuf,
    /// RFC 3339.
    pub(super) until: String,
}

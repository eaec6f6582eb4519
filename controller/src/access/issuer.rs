//! Signs new certificates for machines that identify themselves. Called by `api/forge/certificates` alone.

use std::{
    collections::HashMap,
    fmt,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, SystemTime},
};

use app::{leaf_certificate, ops::Role};
use fleet::IssuerFiles;
use proto::MachineId;
use rcgen::{DnType, ExtendedKeyUsagePurpose, KeyPair, PublicKeyData, SanType, SubjectPublicKeyInfo};
use rustls::{
    RootCertStore,
    crypto::ring,
    pki_types::{CertificateDer, UnixTime, pem::PemObject as _},
    server::{WebPkiClientVerifier, danger::ClientCertVerifier},
};
use types::Timestamp;
use x509_cert::{
    Certificate,
    der::{Decode as _, Encode as _, EncodePem as _, Reader as _, SliceReader, asn1::UintRef, pem::LineEnding},
};

use super::{clients::Clients, refused::RefusedCertificates};
use crate::listen::certificate::Names;

/// Limit for certificates of one machine within ten minutes.
const MAX_RENEWALS: usize = 8;
const RATE: Duration = Duration::from_secs(600);

/// Minimum size of RSA keys, in bits.
const MIN_RSA_BITS: usize = 2048;

const DAY: Duration = Duration::from_secs(86_400);

/// The organisational unit in the certificates of discovery images, which the gatekeeper checks at each call.
pub(super) const IMAGE_UNIT: &str = "discovery-image";

/// An image renews nothing, and can run for as long as its host has no tenant.
const IMAGE_DAYS: u32 = 365;

/// What holds a machine's certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Holder {
    Machine,
    DiscoveryImage,
}

/// Why the issuer cannot be set up.
#[derive(Debug, thiserror::Error)]
pub enum IssuerFault {
    /// A file cannot be read.
    #[error("[issuer]: cannot use {path}: {fault}")]
    File {
        /// Path of the file, as it was configured.
        path: PathBuf,
        /// Why.
        fault: String,
    },
    /// The server would not accept its certificates.
    #[error("[issuer]: certificates signed with {cert} are not let in: {fault}")]
    Untrusted {
        /// The authority's certificate.
        cert: PathBuf,
        /// Why.
        fault: String,
    },
    /// There is no pattern for machines' certificates.
    #[error("[issuer] needs a pattern in access.machines: without it no certificate names a machine")]
    NoPattern,
    /// The authority's own certificate has expired.
    #[error("[issuer]: the authority's certificate {cert} has expired; see `sitectl pki renew`")]
    Over {
        /// The authority's certificate.
        cert: PathBuf,
    },
    /// Certificates would expire at once.
    #[error("issuer.valid_days: 0 days are none")]
    NoTime,
}

/// Why a certificate is not renewed. The text goes to the client.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum RenewalRefusal {
    #[error("what was sent is not a certificate: {0}")]
    Unreadable(String),
    #[error("the certificate is none of this site's machines': {0}")]
    Strange(String),
    #[error("the certificate ended more than {0} days ago: it can only be replaced by hand")]
    TooLate(u16),
    #[error("the certificate of {0} is revoked in `access.refused`")]
    Revoked(MachineId),
    #[error("its key is too weak: RSA of {0} bits, at least {MIN_RSA_BITS} are needed")]
    WeakKey(usize),
    #[error("{0} certificates were made for this machine within ten minutes: wait a while")]
    TooOften(usize),
    #[error("no certificate can be made: {0}")]
    Signing(String),
}

/// A certificate for a machine, PEM.
pub(crate) struct Issued {
    pub(crate) certificate: String,
    /// `None` if the machine keeps its key.
    pub(crate) private_key: Option<String>,
    pub(crate) issuing_ca: String,
}

/// The CA that signs, and those whose certificates are renewed.
struct Authority {
    signer: rcgen::Issuer<'static, KeyPair>,
    /// The authority's certificates, without anything else in their file.
    pem: String,
    chain: Vec<CertificateDer<'static>>,
    /// When the authority's certificate expires, since the epoch.
    end: Duration,
    verifier: Arc<dyn ClientCertVerifier>,
}

impl Authority {
    fn read(files: &IssuerFiles, client_ca: &Path) -> Result<Self, IssuerFault> {
        let pem = read(&files.cert)?;
        let key = read(&files.key)?;
        let key = KeyPair::from_pem(&key).map_err(file_error(&files.key))?;
        // Only the certificates are sent to machines, as the file may also contain the key.
        let chain = CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<Result<Vec<_>, _>>();
        let chain = chain.map_err(file_error(&files.cert))?;
        let own = chain.first().ok_or_else(|| file_error(&files.cert)("it holds no certificate"))?;
        let signer = rcgen::Issuer::from_ca_cert_der(own, key).map_err(file_error(&files.cert))?;
        let certificates = chain.iter().map(|der| Certificate::from_der(der)).collect::<Result<Vec<_>, _>>();
        let certificates = certificates.map_err(file_error(&files.cert))?;
        let end = certificates
            .iter()
            .map(|certificate| certificate.tbs_certificate().validity().not_after.to_unix_duration())
            .min();
        let pem = certificates.iter().map(|certificate| certificate.to_pem(LineEnding::LF)).collect::<Result<_, _>>();
        let mut roots = RootCertStore::empty();
        for root in CertificateDer::pem_slice_iter(read(client_ca)?.as_bytes()) {
            roots.add(root.map_err(file_error(client_ca))?).map_err(file_error(client_ca))?;
        }
        #[expect(deprecated, reason = "ring lacks only post-quantum key exchange, and is far smaller than AWS-LC")]
        let provider = Arc::new(ring::default_provider());
        let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider).build();
        Ok(Self {
            signer,
            pem: pem.map_err(file_error(&files.cert))?,
            chain,
            end: end.unwrap_or_default(),
            verifier: verifier.map_err(file_error(client_ca))?,
        })
    }
}

/// Modification time and size of each file of an [`Authority`].
type Stamps = [Option<(SystemTime, u64)>; 3];

fn stamps(files: &IssuerFiles, client_ca: &Path) -> Stamps {
    [files.cert.as_path(), files.key.as_path(), client_ca].map(|path| {
        let metadata = std::fs::metadata(path).ok()?;
        Some((metadata.modified().ok()?, metadata.len()))
    })
}

/// Signs certificates of machines.
pub(crate) struct Issuer {
    files: IssuerFiles,
    client_ca: PathBuf,
    /// The files as they were last read, and their last valid content.
    current: Mutex<(Stamps, Arc<Authority>)>,
    clients: Clients,
    refused: Option<Arc<RefusedCertificates>>,
    /// Times of each machine's recent certificates.
    given: Mutex<HashMap<MachineId, Vec<Timestamp>>>,
}

impl Issuer {
    /// Reads an authority's files, and tests it.
    ///
    /// # Errors
    /// If they cannot be read, or `client_ca` does not trust its certificates.
    pub(crate) fn open(files: &IssuerFiles, client_ca: &Path, clients: Clients) -> Result<Self, IssuerFault> {
        if files.valid_days == 0 {
            return Err(IssuerFault::NoTime);
        }
        let stamps = stamps(files, client_ca);
        let authority = Arc::new(Authority::read(files, client_ca)?);
        let issuer = Self {
            files: files.clone(),
            client_ca: client_ca.to_owned(),
            current: Mutex::new((stamps, Arc::clone(&authority))),
            clients,
            refused: None,
            given: Mutex::default(),
        };
        issuer.try_out(&authority)?;
        Ok(issuer)
    }

    /// The authority of the files, which are read again if they have changed. Invalid ones are not used.
    fn authority(&self) -> Arc<Authority> {
        let mut current = self.current.lock().unwrap_or_else(PoisonError::into_inner);
        let stamps = stamps(&self.files, &self.client_ca);
        if current.0 != stamps {
            current.0 = stamps;
            match Authority::read(&self.files, &self.client_ca).and_then(|new| self.try_out(&new).map(|()| new)) {
                Ok(new) => {
                    current.1 = Arc::new(new);
                    tracing::info!("the issuer's files have changed: new certificates are signed with them");
                }
                Err(fault) => tracing::warn!(%fault, "the issuer's files have changed, but are invalid and not used"),
            }
        }
        Arc::clone(&current.1)
    }

    /// Makes it refuse revoked certificates and machines.
    pub(crate) fn refusing(self, refused: Option<Arc<RefusedCertificates>>) -> Self {
        Self { refused, ..self }
    }

    fn check_revocation(&self, machine: &MachineId, names: &Names) -> Result<(), RenewalRefusal> {
        match &self.refused {
            Some(refused) if refused.has(names) => Err(RenewalRefusal::Revoked(machine.clone())),
            _ => Ok(()),
        }
    }

    /// A certificate with a new key, for a machine that has authenticated itself.
    pub(crate) fn with_new_key(&self, machine: &MachineId, now: Timestamp) -> Result<Issued, RenewalRefusal> {
        self.issue(&self.authority(), machine, Holder::Machine, now)
    }

    /// A certificate with a new key for a host's discovery image, and its serial number.
    pub(crate) fn for_image(&self, host: &MachineId, now: Timestamp) -> Result<(Issued, String), RenewalRefusal> {
        let issued = self.issue(&self.authority(), host, Holder::DiscoveryImage, now)?;
        let der = CertificateDer::from_pem_slice(issued.certificate.as_bytes());
        let serial = Names::of(&der.map_err(|fault| RenewalRefusal::Signing(fault.to_string()))?).serial;
        Ok((issued, serial))
    }

    fn issue(
        &self,
        authority: &Authority,
        machine: &MachineId,
        holder: Holder,
        now: Timestamp,
    ) -> Result<Issued, RenewalRefusal> {
        let key = KeyPair::generate().map_err(signing)?;
        let certificate = self.sign(authority, machine, holder, &key, now)?;
        Ok(Issued { certificate, private_key: Some(key.serialize_pem()), issuing_ca: authority.pem.clone() })
    }

    /// A certificate that replaces a `former` one (DER), which may have expired or not be valid yet, and its machine.
    ///
    /// The client has not proved that it has the key. So the new certificate is for the same key, and nobody else can
    /// use it.
    pub(crate) fn with_same_key(&self, former: &[u8], now: Timestamp) -> Result<(MachineId, Issued), RenewalRefusal> {
        let unreadable = |fault: &dyn fmt::Display| RenewalRefusal::Unreadable(fault.to_string());
        let read = Certificate::from_der(former).map_err(|fault| unreadable(&fault))?;
        let certificate = read.tbs_certificate();
        let validity = certificate.validity();
        let begin = validity.not_before.to_unix_duration();
        let end = validity.not_after.to_unix_duration();
        if now.since_epoch() > end + DAY * u32::from(self.files.late_days) {
            return Err(RenewalRefusal::TooLate(self.files.late_days));
        }
        let authority = self.authority();
        let machine = self.owner(&authority, &CertificateDer::from(former), now.since_epoch().max(begin).min(end))?;
        self.check_revocation(&machine, &Names::of(former))?;
        if let Some(bits) = rsa_bits(certificate.subject_public_key_info()).filter(|bits| *bits < MIN_RSA_BITS) {
            return Err(RenewalRefusal::WeakKey(bits));
        }
        let key = certificate.subject_public_key_info().to_der().map_err(|fault| unreadable(&fault))?;
        let key = SubjectPublicKeyInfo::from_der(&key).map_err(|fault| unreadable(&fault))?;
        let certificate = self.sign(&authority, &machine, Holder::Machine, &key, now)?;
        Ok((machine, Issued { certificate, private_key: None, issuing_ca: authority.pem.clone() }))
    }

    /// Records a new certificate of a machine, or refuses it if there were too many recently.
    pub(crate) fn rated(&self, machine: &MachineId, now: Timestamp) -> Result<(), RenewalRefusal> {
        let mut given = self.given.lock().unwrap_or_else(PoisonError::into_inner);
        given.retain(|_, times| {
            // Those far in the future are from a clock that was ahead, and would count until then.
            times.retain(|at| now.since(*at) < RATE && at.since(now) < RATE);
            !times.is_empty()
        });
        let times = given.entry(machine.clone()).or_default();
        if times.len() >= MAX_RENEWALS {
            return Err(RenewalRefusal::TooOften(times.len()));
        }
        times.push(now);
        Ok(())
    }

    /// The machine that a certificate was valid for at a time, by the same rules as for connecting clients.
    fn owner(
        &self,
        authority: &Authority,
        certificate: &CertificateDer<'_>,
        at: Duration,
    ) -> Result<MachineId, RenewalRefusal> {
        let strange = |fault: &dyn fmt::Display| RenewalRefusal::Strange(fault.to_string());
        authority
            .verifier
            .verify_client_cert(certificate, &authority.chain, UnixTime::since_unix_epoch(at))
            .map_err(|fault| strange(&fault))?;
        match self.clients.role(&Names::of(certificate)) {
            Ok(Role::Machine(machine)) => Ok(machine),
            Ok(other) => Err(strange(&format_args!("it is that of {other}"))),
            Err(unknown) => Err(strange(&unknown)),
        }
    }

    fn sign(
        &self,
        authority: &Authority,
        machine: &MachineId,
        holder: Holder,
        key: &impl PublicKeyData,
        now: Timestamp,
    ) -> Result<String, RenewalRefusal> {
        let uri = self.clients.uri(machine).ok_or_else(|| RenewalRefusal::Signing("machines have no URI".into()))?;
        // The serial number is yet to be drawn, and this one is in no list.
        let uris = vec![uri.clone()];
        let common_name = machine.to_string();
        let serial = "-".to_owned();
        self.check_revocation(machine, &Names { uris, common_name, serial, ..Names::default() })?;
        if authority.end <= now.since_epoch() {
            return Err(RenewalRefusal::Signing("the certificate of the controller's [issuer] has expired".into()));
        }
        let valid = DAY * if holder == Holder::DiscoveryImage { IMAGE_DAYS } else { self.files.valid_days.into() };
        // No certificate outlasts the authority, so that warnings about expiring certificates come in time.
        let end = now.after(valid).since_epoch().min(authority.end);
        let end = Timestamp::default().after(end);
        let mut params = leaf_certificate(machine.as_str(), ExtendedKeyUsagePurpose::ClientAuth, now, end);
        if holder == Holder::DiscoveryImage {
            params.distinguished_name.push(DnType::OrganizationalUnitName, IMAGE_UNIT);
            // An image cannot replace one that was issued while the clock was ahead. Each call checks that it is current.
            params.not_before = rcgen::date_time_ymd(2000, 1, 1);
        }
        params.subject_alt_names = vec![SanType::URI(uri.try_into().map_err(signing)?)];
        Ok(params.signed_by(key, &authority.signer).map_err(signing)?.pem())
    }

    /// Issues a certificate for a machine that does not exist, and verifies it as the server would.
    fn try_out(&self, authority: &Authority) -> Result<(), IssuerFault> {
        let cert = &self.files.cert;
        let untrusted = |fault: String| IssuerFault::Untrusted { cert: cert.clone(), fault };
        let nobody: MachineId = format!("fm100ds{}", "0".repeat(52))
            .parse()
            .map_err(|fault: proto::MachineIdError| untrusted(fault.to_string()))?;
        if self.clients.uri(&nobody).is_none() {
            return Err(IssuerFault::NoPattern);
        }
        let now = Timestamp::now();
        if authority.end <= now.since_epoch() {
            return Err(IssuerFault::Over { cert: cert.clone() });
        }
        let issued =
            self.issue(authority, &nobody, Holder::Machine, now).map_err(|fault| untrusted(fault.to_string()))?;
        let certificate = CertificateDer::from_pem_slice(issued.certificate.as_bytes())
            .map_err(|fault| untrusted(fault.to_string()))?;
        self.owner(authority, &certificate, now.since_epoch()).map(drop).map_err(|fault| untrusted(fault.to_string()))
    }
}

fn read(path: &Path) -> Result<String, IssuerFault> {
    types::read_document(path, 1 << 20).map_err(file_error(path))
}

/// Size of an RSA key in bits; `None` for another kind of key.
fn rsa_bits(key: &x509_cert::spki::SubjectPublicKeyInfoOwned) -> Option<usize> {
    if key.algorithm.oid != x509_cert::der::oid::db::rfc5912::RSA_ENCRYPTION {
        return None;
    }
    let bytes = key.subject_public_key.raw_bytes();
    let modulus = SliceReader::new(bytes).ok().and_then(|mut reader| {
        let read = reader.sequence(|inner| {
            let modulus = UintRef::decode(inner)?.as_bytes().to_vec();
            UintRef::decode(inner)?;
            Ok::<_, x509_cert::der::Error>(modulus)
        });
        read.ok()
    });
    // A key that cannot be parsed counts as weak.
    let modulus = modulus.unwrap_or_default();
    let zeros = modulus.first().map_or(0, |first| first.leading_zeros() as usize);
    Some((modulus.len() * 8).saturating_sub(zeros))
}

fn file_error<E: fmt::Display>(path: &Path) -> impl Fn(E) -> IssuerFault {
    move |fault| IssuerFault::File { path: path.to_owned(), fault: fault.to_string() }
}

fn signing(fault: rcgen::Error) -> RenewalRefusal {
    RenewalRefusal::Signing(fault.to_string())
}

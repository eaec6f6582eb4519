//! The server's certificate and key, and the CA of clients. The files are reloaded when they change.

mod lifetime;

use std::{
    iter,
    path::{Path, PathBuf},
    sync::Arc,
    time::SystemTime,
};

use arc_swap::ArcSwap;
use fleet::Tls;
use rustls::{
    RootCertStore, ServerConfig,
    crypto::ring,
    pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject as _},
    server::WebPkiClientVerifier,
};
use types::Timestamp;

use self::lifetime::{Lifetime, Purpose};
use super::{named_refusals::NamingRefusals, rated::Rated};

const MAX_BYTES: u64 = 1 << 20;

/// Why TLS cannot be set up.
#[derive(Debug, thiserror::Error)]
#[error("[tls]: cannot use {path}: {fault}")]
pub struct TlsFault {
    path: String,
    fault: String,
}

/// The TLS configuration from files.
#[derive(Debug)]
pub(crate) struct TlsFiles {
    files: Tls,
    /// Files of other CAs whose end shuts clients out.
    authorities: Vec<PathBuf>,
    current: ArcSwap<Loaded>,
}

/// The last valid content of the files.
#[derive(Debug)]
struct Loaded {
    config: Arc<ServerConfig>,
    /// Of the server's chain, and of all CAs.
    lifetimes: Vec<Lifetime>,
}

/// Modification times of the files.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Modified(Vec<Option<SystemTime>>);

impl TlsFiles {
    /// Reads the files.
    ///
    /// # Errors
    /// [`TlsFault`] that names the one that is wrong.
    pub(crate) fn open(files: &Tls) -> Result<Self, TlsFault> {
        Self::with_authorities(files, Vec::new())
    }

    /// The same, and the CAs in these files count for [`Self::certificate_end`] and [`Self::warnings`].
    pub(crate) fn with_authorities(files: &Tls, authorities: Vec<PathBuf>) -> Result<Self, TlsFault> {
        let current = ArcSwap::from_pointee(read(files, &authorities)?);
        Ok(Self { files: files.clone(), authorities, current })
    }

    /// Whether clients accept the certificate in the file now.
    ///
    /// # Errors
    /// If it has expired, or is not valid yet.
    pub(crate) fn check_expiry(&self) -> Result<(), TlsFault> {
        let (path, now) = (&self.files.cert, Timestamp::now());
        let why = match certificates(path)?.first().and_then(|own| Lifetime::of(own, path, Purpose::Server)) {
            Some(Lifetime { end, .. }) if end < now => format!("it expired at {end}"),
            Some(Lifetime { begin, .. }) if now < begin => format!("it is not valid yet, but from {begin}"),
            _ => return Ok(()),
        };
        Err(fault(path, &format_args!("{why}; see `sitectl pki renew`")))
    }

    /// Whether clients are asked for certificates.
    pub(crate) fn verifies_clients(&self) -> bool {
        self.files.client_ca.is_some()
    }

    /// The last valid configuration.
    pub(super) fn current(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.current.load().config)
    }

    /// When the first expires of the certificate in use, its chain and the CAs.
    pub(crate) fn certificate_end(&self) -> Option<Timestamp> {
        self.current.load().lifetimes.iter().map(|lifetime| lifetime.end).min()
    }

    /// A warning for each of them that ends soon, has ended, or is not valid yet.
    pub(crate) fn warnings(&self, now: Timestamp) -> Vec<String> {
        self.current.load().lifetimes.iter().filter_map(|lifetime| lifetime.warning(now)).collect()
    }

    /// Reads the files again. Open connections are not affected, and invalid files are not used.
    pub(crate) fn reload(&self) -> Result<(), TlsFault> {
        self.check_expiry()?;
        self.current.store(Arc::new(read(&self.files, &self.authorities)?));
        tracing::info!("the TLS files have changed: new connections use them");
        Ok(())
    }

    /// Modification times of the files.
    pub(crate) fn modified(&self) -> Modified {
        let files: [Option<&PathBuf>; 3] =
            [Some(&self.files.cert), Some(&self.files.key), self.files.client_ca.as_ref()];
        let changed = |path: &PathBuf| std::fs::metadata(path).and_then(|metadata| metadata.modified()).ok();
        Modified(files.into_iter().flatten().chain(&self.authorities).map(changed).collect())
    }
}

fn read(files: &Tls, authorities: &[PathBuf]) -> Result<Loaded, TlsFault> {
    let chain = certificates(&files.cert)?;
    let purposes = iter::once(Purpose::Server).chain(iter::repeat(Purpose::Authority));
    let mut lifetimes: Vec<_> =
        chain.iter().zip(purposes).filter_map(|(one, purpose)| Lifetime::of(one, &files.cert, purpose)).collect();
    // Faults of these files are reported where they are used.
    for path in files.client_ca.iter().chain(authorities) {
        let found = certificates(path).unwrap_or_default();
        lifetimes.extend(found.iter().filter_map(|one| Lifetime::of(one, path, Purpose::Authority)));
    }
    let key = pem(&files.key)?;
    let key = PrivateKeyDer::from_pem_slice(&key).map_err(|error| fault(&files.key, &error))?;
    #[expect(deprecated, reason = "ring lacks only post-quantum key exchange, and is far smaller than AWS-LC")]
    let provider = Arc::new(ring::default_provider());
    let builder = ServerConfig::builder_with_provider(Arc::clone(&provider))
        .with_safe_default_protocol_versions()
        .map_err(|error| fault(&files.cert, &error))?;
    let builder = match &files.client_ca {
        None => builder.with_no_client_auth(),
        Some(path) => {
            let mut roots = RootCertStore::empty();
            for root in certificates(path)? {
                roots.add(root).map_err(|error| fault(path, &error))?;
            }
            let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider);
            // A client may have a token or a login instead, or a machine's certificate may have expired. The gatekeeper
            // decides what it may call.
            let verifier = verifier.allow_unauthenticated().build().map_err(|error| fault(path, &error))?;
            builder.with_client_cert_verifier(Arc::new(NamingRefusals(verifier, Rated::default())))
        }
    };
    let mut config = builder.with_single_cert(chain, key).map_err(|error| match error {
        rustls::Error::InconsistentKeys(_) => {
            fault(&files.key, &format_args!("it is not the key of {}", files.cert.display()))
        }
        error => fault(&files.key, &error),
    })?;
    config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    Ok(Loaded { config: Arc::new(config), lifetimes })
}

fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, TlsFault> {
    let text = pem(path)?;
    let found = CertificateDer::pem_slice_iter(&text).collect::<Result<Vec<_>, _>>();
    let found = found.map_err(|error| fault(path, &error))?;
    if found.is_empty() { Err(fault(path, &"it holds no certificate")) } else { Ok(found) }
}

fn pem(path: &Path) -> Result<Vec<u8>, TlsFault> {
    types::read_pem(path, MAX_BYTES).map_err(|error| fault(path, &error))
}

fn fault(path: &Path, fault: &dyn std::fmt::Display) -> TlsFault {
    TlsFault { path: path.display().to_string(), fault: fault.to_string() }
}

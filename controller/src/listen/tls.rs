//! The server's certificate and key, and the CA of clients. The files are reloaded when they change.

use std::{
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

use super::{certificate::Names, named_refusals::NamingRefusals, rated::Rated};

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
    current: ArcSwap<Loaded>,
}

/// The last valid content of the files.
#[derive(Debug)]
struct Loaded {
    config: Arc<ServerConfig>,
    /// When the first certificate of the server's chain expires.
    end: Option<Timestamp>,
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
        let current = ArcSwap::from_pointee(read(files)?);
        Ok(Self { files: files.clone(), current })
    }

    /// Whether clients still accept the certificate in the file.
    ///
    /// # Errors
    /// If it has expired.
    pub(crate) fn check_expiry(&self) -> Result<(), TlsFault> {
        let end = certificates(&self.files.cert)?.first().and_then(|own| Names::of(own).end);
        match end.map(|end| Timestamp::default().after(end)).filter(|end| *end < Timestamp::now()) {
            Some(end) => Err(fault(&self.files.cert, &format_args!("it expired at {end}; see `sitectl pki renew`"))),
            None => Ok(()),
        }
    }

    /// Whether clients are asked for certificates.
    pub(crate) fn verifies_clients(&self) -> bool {
        self.files.client_ca.is_some()
    }

    /// The last valid configuration.
    pub(super) fn current(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.current.load().config)
    }

    /// When the certificate in use, or one of its chain, expires.
    pub(crate) fn certificate_end(&self) -> Option<Timestamp> {
        self.current.load().end
    }

    /// Reads the files again. Open connections are not affected, and invalid files are not used.
    pub(crate) fn reload(&self) -> Result<(), TlsFault> {
        self.check_expiry()?;
        self.current.store(Arc::new(read(&self.files)?));
        tracing::info!("the TLS files have changed: new connections use them");
        Ok(())
    }

    /// Modification times of the files.
    pub(crate) fn modified(&self) -> Modified {
        let files: [Option<&PathBuf>; 3] =
            [Some(&self.files.cert), Some(&self.files.key), self.files.client_ca.as_ref()];
        let changed = |path: &PathBuf| std::fs::metadata(path).and_then(|metadata| metadata.modified()).ok();
        Modified(files.into_iter().flatten().map(changed).collect())
    }
}

fn read(files: &Tls) -> Result<Loaded, TlsFault> {
    let chain = certificates(&files.cert)?;
    let end = chain.iter().filter_map(|one| Names::of(one).end).min().map(|end| Timestamp::default().after(end));
    let key = pem(&files.key)?;
    let key = PrivateKeyDer::from_pem_slice(&key).map_err(|error| fault(&files.key, &error))?;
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
    Ok(Loaded { config: Arc::new(config), end })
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

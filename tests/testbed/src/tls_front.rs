//! Puts TLS in front of a simulated BMC, with a self-signed certificate whose key a test can change.

use std::sync::{
    Arc, Mutex, MutexGuard, PoisonError,
    atomic::{AtomicUsize, Ordering},
};

use anyhow::Result;
use rcgen::{CertificateParams, KeyPair};
use tokio::{
    io::copy_bidirectional,
    net::{TcpListener, TcpStream},
};
use tokio_rustls::{
    TlsAcceptor,
    rustls::{
        ServerConfig, SupportedProtocolVersion,
        crypto::ring,
        pki_types::PrivateKeyDer,
        sign::{CertifiedKey, SingleCertAndKey},
        version::{TLS12, TLS13},
    },
};

/// A TLS port on loopback. It runs until the runtime that started it ends.
#[derive(Clone)]
pub struct TlsFront {
    url: String,
    version: &'static SupportedProtocolVersion,
    identity: Arc<Mutex<Identity>>,
    handshakes: Arc<AtomicUsize>,
}

struct Identity {
    /// The key that the certificate names.
    key: KeyPair,
    certificate_pem: String,
    acceptor: TlsAcceptor,
}

impl Identity {
    /// Handshakes are signed by `signer`, or else by the certificate's key.
    fn new(key: KeyPair, signer: Option<KeyPair>, version: &'static SupportedProtocolVersion) -> Result<Self> {
        let certificate = CertificateParams::new(["127.0.0.1".to_owned()])?.self_signed(&key)?;
        let signer = PrivateKeyDer::Pkcs8(signer.as_ref().unwrap_or(&key).serialize_der().into());
        let certified = CertifiedKey::new(vec![certificate.der().clone()], ring::sign::any_supported_type(&signer)?);
        let config = ServerConfig::builder_with_provider(Arc::new(crate::crypto::crypto_provider()))
            .with_protocol_versions(&[version])?
            .with_no_client_auth()
            .with_cert_resolver(Arc::new(SingleCertAndKey::from(certified)));
        Ok(Self { key, certificate_pem: certificate.pem(), acceptor: TlsAcceptor::from(Arc::new(config)) })
    }
}

impl TlsFront {
    /// Forwards connections to the HTTP server at this URL. It speaks only TLS 1.2, or only TLS 1.3.
    ///
    /// # Errors
    /// If no port is available.
    pub async fn start(backend: &str, is_tls12: bool) -> Result<Self> {
        let backend = backend.trim_start_matches("http://").to_owned();
        let version = if is_tls12 { &TLS12 } else { &TLS13 };
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let identity = Arc::new(Mutex::new(Identity::new(KeyPair::generate()?, None, version)?));
        let url = format!("https://{}", listener.local_addr()?);
        let front = Self { url, version, identity, handshakes: Arc::default() };
        let serving = front.clone();
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(serving.clone().forward(client, backend.clone()));
            }
        });
        Ok(front)
    }

    async fn forward(self, client: TcpStream, backend: String) -> std::io::Result<()> {
        let acceptor = self.identity().acceptor.clone();
        client.set_nodelay(true)?;
        let mut client = acceptor.accept(client).await?;
        self.handshakes.fetch_add(1, Ordering::Relaxed);
        copy_bidirectional(&mut client, &mut TcpStream::connect(backend).await?).await.map(drop)
    }

    fn identity(&self) -> MutexGuard<'_, Identity> {
        self.identity.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Where clients reach it.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Its present certificate.
    #[must_use]
    pub fn certificate_pem(&self) -> String {
        self.identity().certificate_pem.clone()
    }

    /// Completed handshakes since its key last changed. Without one, it has received no request.
    #[must_use]
    pub fn handshakes(&self) -> usize {
        self.handshakes.load(Ordering::Relaxed)
    }

    /// Presents a new key from now on.
    ///
    /// # Errors
    /// If no key can be generated.
    pub fn change_key(&self) -> Result<()> {
        self.replace(KeyPair::generate()?, None)
    }

    /// Presents a new certificate for the same key.
    ///
    /// # Errors
    /// If it cannot be signed.
    pub fn renew_certificate(&self) -> Result<()> {
        self.replace(self.key()?, None)
    }

    /// Presents the same public key without having its private key.
    ///
    /// # Errors
    /// If no key can be generated.
    pub fn lose_private_key(&self) -> Result<()> {
        self.replace(self.key()?, Some(KeyPair::generate()?))
    }

    fn key(&self) -> Result<KeyPair> {
        Ok(KeyPair::from_pem(&self.identity().key.serialize_pem())?)
    }

    fn replace(&self, key: KeyPair, signer: Option<KeyPair>) -> Result<()> {
        *self.identity() = Identity::new(key, signer, self.version)?;
        self.handshakes.store(0, Ordering::Relaxed);
        Ok(())
    }
}

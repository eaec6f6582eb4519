//! One HTTP request on a connection of its own, with a pinned certificate. For NVUE and UFM.

use std::{path::Path, sync::Arc};

use http_body_util::{BodyExt as _, Full, Limited};
use hyper::{Request, body::Bytes, client::conn::http1};
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tokio_rustls::{
    TlsConnector,
    rustls::{
        ClientConfig, DigitallySignedStruct, Error as TlsError, SignatureScheme,
        client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
        crypto::{CryptoProvider, ring, verify_tls12_signature, verify_tls13_signature},
        pki_types::{CertificateDer, ServerName, UnixTime, pem::PemObject as _},
    },
};

/// Largest answer that is read.
const MAX_ANSWER: usize = 16 * 1024 * 1024;

/// Where a request goes.
pub(crate) struct Server<'a> {
    /// What it is called in errors.
    pub(crate) name: &'static str,
    pub(crate) host: &'a str,
    pub(crate) port: u16,
    /// The file with its certificate; `None` for plain HTTP.
    pub(crate) certificate: Option<&'a Path>,
}

/// Why there is no answer.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SendFault {
    #[error("its certificate cannot be read: {0}")]
    Certificate(String),
    #[error("it cannot be reached: {0}")]
    Connect(String),
    #[error("it broke the connection: {0}")]
    Broken(String),
}

impl Server<'_> {
    /// The status and the body of the answer.
    pub(crate) async fn send(&self, request: Request<Full<Bytes>>) -> Result<(u16, Bytes), SendFault> {
        let unreachable = |error: &dyn std::fmt::Display| SendFault::Connect(error.to_string());
        let stream = TcpStream::connect((self.host, self.port)).await.map_err(|error| unreachable(&error))?;
        let Some(file) = self.certificate else {
            return exchange(TokioIo::new(stream), request).await.map_err(SendFault::Broken);
        };
        let connector = TlsConnector::from(Arc::new(pinned(self, file).map_err(SendFault::Certificate)?));
        let name = ServerName::try_from(self.host.to_owned()).map_err(|error| unreachable(&error))?;
        let stream = connector.connect(name, stream).await.map_err(|error| unreachable(&error))?;
        exchange(TokioIo::new(stream), request).await.map_err(SendFault::Broken)
    }
}

async fn exchange(
    io: impl hyper::rt::Read + hyper::rt::Write + Unpin,
    request: Request<Full<Bytes>>,
) -> Result<(u16, Bytes), String> {
    let (mut sender, connection) = http1::handshake(io).await.map_err(|error| error.to_string())?;
    let response = async {
        let response = sender.send_request(request).await.map_err(|error| error.to_string())?;
        let status = response.status().as_u16();
        let body = Limited::new(response.into_body(), MAX_ANSWER).collect().await.map_err(|error| error.to_string())?;
        Ok((status, body.to_bytes()))
    };
    tokio::pin!(response);
    tokio::select! {
        answer = &mut response => answer,
        // The connection may close as soon as the answer is there.
        closed = connection => match closed {
            Ok(()) => response.await,
            Err(error) => Err(error.to_string()),
        },
    }
}

/// TLS settings that trust one certificate only: the server's own, which is self-signed.
fn pinned(server: &Server<'_>, file: &Path) -> Result<ClientConfig, String> {
    let pem = types::read_pem(file, crate::MAX_FILE_BYTES).map_err(|error| error.to_string())?;
    let certificate = CertificateDer::from_pem_slice(&pem).map_err(|error| error.to_string())?.into_owned();
    #[expect(deprecated, reason = "ring lacks only post-quantum key exchange, and is far smaller than AWS-LC")]
    let provider = Arc::new(ring::default_provider());
    let verifier = Pin { name: server.name, certificate, provider: Arc::clone(&provider) };
    let builder = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let builder = builder.map_err(|error| error.to_string())?;
    Ok(builder.dangerous().with_custom_certificate_verifier(Arc::new(verifier)).with_no_client_auth())
}

#[derive(Debug)]
struct Pin {
    name: &'static str,
    certificate: CertificateDer<'static>,
    provider: Arc<CryptoProvider>,
}

impl ServerCertVerifier for Pin {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, TlsError> {
        if *end_entity == self.certificate {
            Ok(ServerCertVerified::assertion())
        } else {
            Err(TlsError::General(format!("{} shows another certificate than the one configured", self.name)))
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, TlsError> {
        verify_tls12_signature(message, certificate, signature, &self.provider.signature_verification_algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, TlsError> {
        verify_tls13_signature(message, certificate, signature, &self.provider.signature_verification_algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

//! Port of NVUE's REST interface: HTTPS with a self-signed certificate and a login.

use std::{io, net::SocketAddr, sync::Arc, time::Duration};

use anyhow::Result;
use axum::{
    Json, Router,
    extract::State,
    http::{HeaderMap, Method, StatusCode, Uri},
    response::{IntoResponse as _, Response},
    serve::Listener,
};
use serde_json::Value;
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::{
    TlsAcceptor,
    rustls::{
        ServerConfig,
        pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject as _},
    },
    server::TlsStream,
};

use super::rest::{Reply, reply};
use crate::dpu::{DpuDir, HANGS};

const PASSWORD: &str = "canary-Zq7-nvue";
/// User `agent` with that password.
const LOGIN: &str = "Basic YWdlbnQ6Y2FuYXJ5LVpxNy1udnVl";

/// Serves NVUE's REST interface of a DPU on a free loopback port until the current runtime ends. Returns the URL. Its
/// certificate is in the DPU's `nvue.pem`, the password of its user `agent` in `password`.
///
/// # Errors
/// If no port is available, or the DPU's files cannot be written.
pub async fn serve_nvue(dir: &DpuDir) -> Result<String> {
    let signed = rcgen::generate_simple_self_signed(vec!["hbn".to_owned()])?;
    dir.write("nvue.pem", &signed.cert.pem())?;
    dir.write("password", &format!("{PASSWORD}\n"))?;
    let certificate = CertificateDer::from_pem_slice(signed.cert.pem().as_bytes())?.into_owned();
    let key = PrivateKeyDer::from_pem_slice(signed.signing_key.serialize_pem().as_bytes())?;
    let config = ServerConfig::builder_with_provider(Arc::new(crate::crypto::crypto_provider()))
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_single_cert(vec![certificate], key)?;
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let url = format!("https://{}", listener.local_addr()?);
    let port = TlsPort { listener, acceptor: TlsAcceptor::from(Arc::new(config)) };
    let service = Router::new().fallback(answer).with_state(dir.clone());
    tokio::spawn(async move { axum::serve(port, service).await });
    Ok(url)
}

/// A port for TLS. Clients that do not trust the certificate disconnect before sending a request.
struct TlsPort {
    listener: TcpListener,
    acceptor: TlsAcceptor,
}

impl Listener for TlsPort {
    type Io = TlsStream<TcpStream>;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (Self::Io, Self::Addr) {
        loop {
            if let Ok((stream, address)) = self.listener.accept().await
                && let Ok(stream) = self.acceptor.accept(stream).await
            {
                return (stream, address);
            }
        }
    }

    fn local_addr(&self) -> io::Result<Self::Addr> {
        self.listener.local_addr()
    }
}

async fn answer(State(dir): State<DpuDir>, method: Method, uri: Uri, headers: HeaderMap, body: String) -> Response {
    if headers.get("authorization").is_none_or(|login| login != LOGIN) {
        return StatusCode::UNAUTHORIZED.into_response();
    }
    let body: Value = serde_json::from_str(&body).unwrap_or_default();
    let answered = reply(&dir, &method, &uri.to_string(), &body);
    let Reply { status, body, hangs_secs } = match answered {
        Ok(reply) => reply,
        Err(error) => return (StatusCode::NOT_IMPLEMENTED, format!("the simulation fails: {error:#}")).into_response(),
    };
    if hangs_secs > 0.0 {
        // Tests that wait for it read the journal.
        let _ = dir.note(&[HANGS.to_owned()]);
        tokio::time::sleep(Duration::from_secs_f64(hangs_secs)).await;
    }
    (StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR), Json(body)).into_response()
}

//! Requests to the issuer.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use fleet::config::Oidc;
use reqwest::{Certificate, Client, Response, redirect::Policy};
use serde_json::Value;

const TIMEOUT: Duration = Duration::from_secs(10);
const MAX_BYTES: usize = 1 << 20;

/// Returns a client that trusts the issuer's CA. It fails if that cannot be read.
pub(super) fn client(settings: &Oidc) -> Result<Client> {
    // This fails if a provider is installed already.
    #[expect(deprecated, reason = "ring lacks only post-quantum key exchange, and is far smaller than AWS-LC")]
    let _ = rustls::crypto::ring::default_provider().install_default();
    let mut http = Client::builder().timeout(TIMEOUT).redirect(Policy::none());
    if let Some(path) = &settings.ca {
        http = http.tls_certs_only(Certificate::from_pem_bundle(&types::read_pem(path, 1 << 20)?)?);
    }
    // A proxy could change what is not encrypted.
    let http = if settings.issuer.starts_with("http://") { http.no_proxy() } else { http };
    Ok(http.build()?)
}

/// Reads the body of a response, up to a limit.
pub(super) async fn json(mut response: Response) -> Result<Value> {
    let address = response.url().clone();
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await? {
        body.extend_from_slice(&chunk);
        ensure!(body.len() <= MAX_BYTES, "{address} has more than {MAX_BYTES} bytes");
    }
    serde_json::from_slice(&body).with_context(|| format!("{address} is not JSON"))
}

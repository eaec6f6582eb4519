//! The cryptography of the tests' own TLS clients and servers.

use tokio_rustls::rustls::crypto::{CryptoProvider, ring};

#[expect(deprecated, reason = "the product uses ring, too")]
pub(crate) fn crypto_provider() -> CryptoProvider {
    ring::default_provider()
}

/// Lets this process build clients of `reqwest`. A second call does nothing.
pub fn install_crypto_provider() {
    let _ = crypto_provider().install_default();
}

//! Where a browser signs in at the issuer, and where its code is exchanged for a token. Pure.

use fleet::config::Oidc;
use reqwest::Url;
use serde_json::Value;

#[derive(Debug)]
pub(super) struct Endpoints {
    pub(super) authorization: Url,
    pub(super) token: Url,
}

impl Endpoints {
    /// Reads them from the issuer's discovery document. Returns `None` if one is missing, or is not protected by TLS.
    pub(super) fn of(document: &Value) -> Option<Self> {
        let named = |name: &str| document[name].as_str().filter(|address| Oidc::is_protected(address))?.parse().ok();
        Some(Self { authorization: named("authorization_endpoint")?, token: named("token_endpoint")? })
    }
}

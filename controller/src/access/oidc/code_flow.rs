//! Signs a browser in at the issuer, by OpenID Connect's authorization code flow with PKCE (RFC 7636).
//!
//! # Invariant
//!
//! A code signs in only the browser that has begun its attempt.
//!
//! # The failure that it prevents
//!
//! A code passes through addresses, where histories and proxies can see it. Whoever has seen one must not get its owner's
//! session, and nobody must be able to sign another person's browser in under their own name.
//!
//! # Order of steps
//!
//! 1. The browser gets the secret of a new [`Attempt`] in a cookie, and goes to the issuer. The controller stores nothing,
//!    so visitors without a login cannot fill its memory.
//! 2. The issuer sends the browser back with a code and the attempt's `state`.
//! 3. The controller exchanges the code for an ID token, with the secret as PKCE's verifier.
//! 4. The token is verified like any other, for the client as its audience, and has to have the attempt's `nonce`.

use std::sync::Arc;

use anyhow::{Context as _, Result, bail};
use data_encoding::BASE64URL_NOPAD;
use fleet::config::OidcClient;
use reqwest::{Client, Url, header::CONTENT_TYPE};
use sha2::{Digest as _, Sha256};
use tonic::Status;

use super::{claims::SignIn, endpoints::Endpoints, http, verifier::Verifier};
use crate::access::secret::new_secret;

/// One browser's attempt to sign in.
pub(crate) struct Attempt {
    secret: String,
}

impl Attempt {
    pub(crate) fn new() -> Self {
        Self { secret: new_secret() }
    }

    /// Returns the attempt whose secret a browser has kept.
    pub(crate) fn resumed(secret: &str) -> Self {
        Self { secret: secret.to_owned() }
    }

    pub(crate) fn secret(&self) -> &str {
        &self.secret
    }

    /// The issuer repeats this text when it sends the browser back.
    pub(crate) fn state(&self) -> String {
        self.digest("state ")
    }

    fn nonce(&self) -> String {
        self.digest("nonce ")
    }

    fn challenge(&self) -> String {
        self.digest("")
    }

    fn digest(&self, prefix: &str) -> String {
        BASE64URL_NOPAD.encode(&Sha256::new().chain_update(prefix).chain_update(&self.secret).finalize())
    }
}

/// The web UI as a client of the issuer.
pub(crate) struct CodeFlow {
    verifier: Arc<Verifier>,
    client: OidcClient,
    client_secret: Option<String>,
    http: Client,
}

impl CodeFlow {
    /// The issuer sends browsers back to this path.
    pub(crate) const RETURN_PATH: &str = "/signed-in";

    /// Fails if the issuer's CA cannot be read.
    pub(crate) fn new(verifier: Arc<Verifier>, client: OidcClient, client_secret: Option<String>) -> Result<Self> {
        Ok(Self { http: http::client(&verifier.settings)?, verifier, client, client_secret })
    }

    /// Returns the address of a path of the web UI, as the issuer knows it.
    pub(crate) fn own_address(&self, path: &str) -> String {
        format!("{}{path}", self.client.url.trim_end_matches('/'))
    }

    /// Returns the issuer's address at which a browser signs in.
    pub(crate) async fn begin(&self, attempt: &Attempt) -> Result<Url, Status> {
        // The issuer may be back from an outage that began before the controller's start.
        if self.endpoints().is_err()
            && let Some(reading) = self.verifier.new_reading()
        {
            reading.await;
        }
        let mut scopes = vec!["openid"];
        scopes.extend(self.client.scopes.iter().map(String::as_str).filter(|scope| *scope != "openid"));
        let mut address = self.endpoints()?.authorization.clone();
        address
            .query_pairs_mut()
            .append_pair("response_type", "code")
            .append_pair("client_id", &self.client.client_id)
            .append_pair("redirect_uri", &self.own_address(Self::RETURN_PATH))
            .append_pair("scope", &scopes.join(" "))
            .append_pair("state", &attempt.state())
            .append_pair("nonce", &attempt.nonce())
            .append_pair("code_challenge", &attempt.challenge())
            .append_pair("code_challenge_method", "S256");
        Ok(address)
    }

    /// Returns who has signed in, by the code that the browser has brought back.
    pub(crate) async fn finish(&self, attempt: &Attempt, code: &str) -> Result<SignIn, Status> {
        let exchanged = self.id_token(&*self.endpoints()?, attempt, code).await;
        let token =
            exchanged.map_err(|error| Status::unauthenticated(format!("the issuer gave no token: {error:#}")))?;
        if let Some(new_keys) = self.verifier.reading_for(&token) {
            new_keys.await;
        }
        let (claims, key) = self.verifier.claims(&token, &self.client.client_id)?;
        let is_for_another_client = claims.get("azp").is_some_and(|party| *party != *self.client.client_id);
        if claims["nonce"] != *attempt.nonce() || is_for_another_client {
            return Err(Status::unauthenticated("the token was issued for another sign-in"));
        }
        SignIn::of(&self.verifier.settings, &claims, key)
    }

    fn endpoints(&self) -> Result<Arc<Endpoints>, Status> {
        self.verifier.endpoints.load_full().ok_or_else(|| {
            Status::unavailable("the issuer has not been reached, or names no endpoints with https:// for browsers")
        })
    }

    async fn id_token(&self, endpoints: &Endpoints, attempt: &Attempt, code: &str) -> Result<String> {
        let encoded = |text: &str| String::from_iter(form_urlencoded::byte_serialize(text.as_bytes()));
        let return_address = self.own_address(Self::RETURN_PATH);
        let mut fields = vec![
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", &return_address),
            ("code_verifier", attempt.secret()),
        ];
        let mut request = self.http.post(endpoints.token.clone());
        match &self.client_secret {
            // RFC 6749 has both parts encoded like a form's values, in section 2.3.1.
            Some(secret) => request = request.basic_auth(encoded(&self.client.client_id), Some(encoded(secret))),
            None => fields.push(("client_id", &self.client.client_id)),
        }
        let body = form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish();
        let response = request.header(CONTENT_TYPE, "application/x-www-form-urlencoded").body(body).send().await?;
        let answer = http::json(response).await?;
        if let Some(error) = answer["error"].as_str() {
            bail!("it answers `{}`", types::excerpt(error));
        }
        answer["id_token"].as_str().map(str::to_owned).context("its answer has no ID token")
    }
}

#[cfg(test)]
mod tests {
    use super::Attempt;

    #[test]
    fn the_challenge_is_that_of_the_example_in_rfc_7636() {
        let attempt = Attempt::resumed("dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk");
        assert_eq!(attempt.challenge(), "E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM");
    }
}

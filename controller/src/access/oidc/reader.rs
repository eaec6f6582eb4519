//! The driver `oidc`, which reads the issuer's keys and endpoints.

use std::{sync::Arc, time::Duration};

use anyhow::{Context as _, Result, ensure};
use app::drivers::{PassError, Schedule, StaticDriver};
use fleet::config::Oidc;
use reqwest::Client;
use serde_json::Value;

use super::{endpoints::Endpoints, http, keys::Keys, verifier::Verifier};

/// A key that the issuer has withdrawn is accepted for so long.
const INTERVAL: Duration = Duration::from_secs(60);

pub(crate) struct KeyReader {
    verifier: Arc<Verifier>,
    http: Client,
}

impl KeyReader {
    /// # Errors
    /// If the CA cannot be read.
    pub(crate) fn new(verifier: Arc<Verifier>) -> Result<Self> {
        Ok(Self { http: http::client(&verifier.settings)?, verifier })
    }

    /// Whether the issuer gives its keys now.
    pub(crate) async fn check(&self) -> Result<()> {
        self.read().await.map(drop)
    }

    async fn read(&self) -> Result<Keys> {
        let issuer = &self.verifier.settings.issuer;
        let document = self.get(&format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'))).await?;
        ensure!(
            document["issuer"] == *issuer,
            "it calls itself {:.200}: set `oidc.issuer` to that",
            document["issuer"].to_string()
        );
        self.verifier.endpoints.store(Endpoints::of(&document).map(Arc::new));
        let address = document["jwks_uri"].as_str().filter(|address| Oidc::is_protected(address));
        let keys = Keys::of(&self.get(address.context("it names no `jwks_uri` with https://")?).await?);
        ensure!(!keys.is_empty(), "it has no key for signatures");
        Ok(keys)
    }

    async fn get(&self, address: &str) -> Result<Value> {
        let response = self.http.get(address).send().await?;
        ensure!(response.status().is_success(), "{address} responds with {}", response.status());
        http::json(response).await
    }
}

impl StaticDriver for KeyReader {
    fn name(&self) -> &'static str {
        "oidc"
    }

    fn schedule(&self) -> Schedule {
        Schedule::every(INTERVAL)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        let read = self.read().await.map(Arc::new);
        self.verifier.keys.send_modify(|keys| *keys = read.as_ref().ok().cloned().or(keys.take()));
        read.map(drop).map_err(|error| PassError::other(format!("the issuer's keys cannot be read: {error:#}")))
    }

    async fn woken(&mut self) {
        self.verifier.wanted.notified().await;
    }
}

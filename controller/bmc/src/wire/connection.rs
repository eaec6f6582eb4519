//! Exchanges a request and a response with a BMC: its TLS key, its pauses, redirects and size limits.

use std::{sync::Arc, time::Duration};

use reqwest::{Client, Method, Request, Response, Url, header};
use tokio::sync::OnceCell;
use types::Timestamp;

use super::{dry_run::DryRun, error::WireError, pause::Pauses, response::RawResponse};
use crate::{Gate, KeyStore, tls::KeyVerifier};

/// The BIOS of a large machine is about 200 KB.
const MAX_RESPONSE_BYTES: usize = 8 << 20;
/// Limit for what the JSON of a response takes once it is parsed.
const MAX_PARSED_BYTES: usize = 48 << 20;
/// Redirects followed for one request, all within the BMC.
const MAX_REDIRECTS: usize = 3;
/// A pause up to this long is waited for, so that an operation of many requests gets past a rate limit.
const SHORT_PAUSE: Duration = Duration::from_secs(3);

/// The way to one BMC.
#[derive(Debug, Clone)]
pub(crate) struct Connection {
    pub(crate) http: Client,
    pub(crate) gate: Gate,
    pub(crate) pauses: Pauses,
    /// A client that has this changes nothing.
    pub(crate) dry_run: Option<Arc<DryRun>>,
    /// None for plain HTTP, with a CA, and for a client that remembers no keys.
    pub(crate) key: Option<Arc<KeyCheck>>,
}

/// Connects the verifier of a client, which cannot wait, with the site's keys.
#[derive(Debug)]
pub(crate) struct KeyCheck {
    pub(crate) store: Arc<dyn KeyStore>,
    pub(crate) bmc: String,
    pub(crate) verifier: Arc<KeyVerifier>,
    pub(crate) loaded: OnceCell<()>,
}

/// About what a JSON text takes as values, without its texts.
fn parsed_bytes(json: &[u8]) -> usize {
    let of_byte = |byte: &u8| match byte {
        b'{' => 640,
        b'[' => 128,
        b',' => 64,
        _ => 0,
    };
    json.iter().map(of_byte).sum()
}

impl Connection {
    /// Every request to a BMC goes through this.
    pub(super) async fn send(&self, request: Request) -> Result<RawResponse, WireError> {
        let Some(dry_run) = &self.dry_run else { return self.redirected(request).await };
        let url = request.url().clone();
        let is_read = request.method() == Method::GET;
        let answer = self.redirected(request).await;
        if is_read {
            dry_run.note_answer(&url, answer.as_ref().ok());
        }
        answer
    }

    /// Follows redirects within the BMC and keeps method and body.
    async fn redirected(&self, mut request: Request) -> Result<RawResponse, WireError> {
        for _ in 0..=MAX_REDIRECTS {
            if let Some(answer) = self.dry_run.as_ref().and_then(|dry_run| dry_run.intercept(&request)) {
                return Ok(answer);
            }
            let next = request.try_clone();
            let answer = self.retried(request).await?;
            let (true, Some(location), Some(next)) =
                (answer.status.is_redirection(), answer.header(header::LOCATION), next)
            else {
                return Ok(answer);
            };
            let target = answer.url.join(location);
            let target = target.map_err(|error| WireError::Unexpected(format!("redirect: {error}")))?;
            if target.origin() != answer.url.origin() {
                return Err(WireError::Unexpected(format!("redirect to `{target}` leads away from the BMC")));
            }
            request = next;
            *request.url_mut() = target;
        }
        Err(WireError::Unexpected(format!("more than {MAX_REDIRECTS} redirects")))
    }

    /// Retries once after a short pause, and a GET whose connection breaks: iLOs close reused connections.
    async fn retried(&self, request: Request) -> Result<RawResponse, WireError> {
        let again = request.try_clone();
        match (self.once(request).await, again) {
            (Err(WireError::Http(error)), Some(read))
                if read.method() == Method::GET && !error.is_timeout() && !error.is_connect() =>
            {
                Ok(self.once(read).await?.0)
            }
            (Ok((_, Some(pause))), Some(again)) if pause <= SHORT_PAUSE => Ok(self.once(again).await?.0),
            (answer, _) => Ok(answer?.0),
        }
    }

    /// The response, and the pause that it asks for.
    async fn once(&self, request: Request) -> Result<(RawResponse, Option<Duration>), WireError> {
        let now = Timestamp::now();
        match self.pauses.of(request.url(), now) {
            Some((status, until)) if until.since(now) > SHORT_PAUSE => return Err(WireError::Paused { status, until }),
            Some((_, until)) => tokio::time::sleep(until.since(now)).await,
            None => {}
        }
        let mut response = self.with_trusted_key(request).await?;
        let (url, status, headers) = (response.url().clone(), response.status(), response.headers().clone());
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await? {
            body.extend_from_slice(&chunk);
            if body.len() > MAX_RESPONSE_BYTES {
                return Err(WireError::Unexpected(format!("{} has more than {MAX_RESPONSE_BYTES} bytes", url.path())));
            }
        }
        if parsed_bytes(&body) > MAX_PARSED_BYTES {
            return Err(WireError::Unexpected(format!("{} has too many values", url.path())));
        }
        let response = RawResponse { url, status, headers, body };
        let pause = self.pauses.record(&response, Timestamp::now());
        Ok((response, pause))
    }

    /// A handshake with an unknown key fails before anything is sent. It is repeated once the site trusts that key.
    async fn with_trusted_key(&self, request: Request) -> Result<Response, WireError> {
        let Some(KeyCheck { store, bmc, verifier, loaded }) = self.key.as_deref() else {
            return self.execute(request).await;
        };
        let load = || async { store.trusted(bmc).await.map(|key| verifier.trust(key)) };
        loaded.get_or_try_init(load).await.map_err(WireError::NotReady)?;
        let is_change = request.method() != Method::GET && !is_for_session(request.url());
        if is_change {
            store.check_change(bmc).await.map_err(WireError::NotReady)?;
        }
        let again = request.try_clone();
        let key = match self.execute(request).await {
            Err(WireError::Http(error)) if error.is_connect() => verifier.take_rejected().ok_or(error)?,
            done => return done,
        };
        store.check(bmc, &key).await.map_err(WireError::NotReady)?;
        verifier.trust(Some(key));
        if is_change {
            store.check_change(bmc).await.map_err(WireError::NotReady)?;
        }
        self.execute(again.ok_or_else(|| WireError::NotReady("its TLS key has just changed".to_owned()))?).await
    }

    async fn execute(&self, request: Request) -> Result<Response, WireError> {
        if !self.gate.is_open() {
            return Err(WireError::Closed);
        }
        Ok(self.http.execute(request).await?)
    }
}

/// Logging in and out changes nothing of a machine.
fn is_for_session(url: &Url) -> bool {
    url.path().split('/').any(|name| name.eq_ignore_ascii_case("Sessions"))
}

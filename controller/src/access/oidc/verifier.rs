//! Verifies tokens with the issuer's keys as they were last read.

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use arc_swap::ArcSwapOption;
use fleet::config::Oidc;
use jsonwebtoken::{Validation, decode, decode_header, errors::ErrorKind};
use serde_json::Value;
use tokio::sync::{Notify, watch};
use tonic::Status;
use types::Timestamp;

use super::{claims::SignIn, endpoints::Endpoints, keys::Keys};

/// How far the issuer's clock may be off.
const LEEWAY: Duration = Duration::from_secs(60);
/// Tokens with unknown keys cause at most one reading in this time.
const READING_PAUSE: Duration = Duration::from_secs(5);
/// How long such a token's call waits for that reading.
const READING_PATIENCE: Duration = Duration::from_secs(3);

#[derive(Debug)]
pub(crate) struct Verifier {
    pub(super) settings: Oidc,
    /// `None` until they have been read once. Each reading ends in a notification, also a failed one.
    pub(super) keys: watch::Sender<Option<Arc<Keys>>>,
    /// They are read with the keys.
    pub(super) endpoints: ArcSwapOption<Endpoints>,
    pub(super) wanted: Notify,
    wanted_at: Mutex<Option<Instant>>,
}

impl Verifier {
    pub(crate) fn new(settings: Oidc) -> Self {
        Self {
            settings,
            keys: watch::Sender::new(None),
            endpoints: ArcSwapOption::empty(),
            wanted: Notify::new(),
            wanted_at: Mutex::default(),
        }
    }

    /// Whether a bearer token is a JSON Web Token, and so not an API token.
    pub(crate) fn is_for(token: &str) -> bool {
        token.split('.').count() == 3
    }

    pub(crate) fn verify(&self, token: &str) -> Result<SignIn, Status> {
        let (claims, key) = self.claims(token, &self.settings.audience)?;
        SignIn::of(&self.settings, &claims, key)
    }

    /// Returns the claims of a valid token for this audience, with the id of the key that has signed it.
    pub(super) fn claims(&self, token: &str, audience: &str) -> Result<(Value, Option<String>), Status> {
        let invalid = |why: &str| Status::unauthenticated(format!("the token is not valid: {why}"));
        let header = decode_header(token).map_err(|_| invalid("it is not a signed JSON Web Token"))?;
        let keys = self
            .keys
            .borrow()
            .clone()
            .ok_or_else(|| Status::unavailable("the keys of the OIDC issuer cannot be read"))?;
        let key = keys.get(header.kid.as_deref()).ok_or_else(|| invalid("the issuer does not have its key"))?;
        let mut validation = Validation::new_for_family(key.family());
        validation.set_issuer(&[&self.settings.issuer]);
        validation.set_audience(&[audience]);
        validation.set_required_spec_claims(&["exp", "iss", "aud", "sub"]);
        (validation.validate_nbf, validation.leeway) = (true, LEEWAY.as_secs());
        let verified = decode::<Value>(token, key, &validation).map_err(|error| match error.kind() {
            ErrorKind::ExpiredSignature => invalid("it has expired"),
            ErrorKind::ImmatureSignature => invalid("its time has not begun"),
            ErrorKind::InvalidIssuer => invalid("it is of another issuer"),
            ErrorKind::InvalidAudience => invalid("it is for another audience"),
            ErrorKind::MissingRequiredClaim(name) => invalid(&format!("it lacks the claim `{name}`")),
            _ => invalid("its signature is wrong"),
        })?;
        Ok((verified.claims, header.kid))
    }

    /// Refuses a sign-in whose token has expired since, or whose key the issuer has withdrawn.
    pub(crate) fn check(&self, sign_in: &SignIn) -> Result<(), Status> {
        let is_valid = Timestamp::now().since_epoch() <= sign_in.end.saturating_add(LEEWAY)
            && self.has_key(sign_in.key.as_deref());
        if is_valid { Ok(()) } else { Err(Status::unauthenticated("the token is no longer valid")) }
    }

    /// If a token names an unknown key, has the keys read again, and returns the wait for that.
    pub(crate) fn reading_for(&self, token: &str) -> Option<impl Future<Output = ()> + use<>> {
        if self.has_key(decode_header(token).ok()?.kid.as_deref()) {
            return None;
        }
        self.new_reading()
    }

    /// Has the issuer asked again, unless it just was, and returns the wait for its answer.
    pub(super) fn new_reading(&self) -> Option<impl Future<Output = ()> + use<>> {
        let mut read = self.keys.subscribe();
        let mut wanted_at = self.wanted_at.lock().unwrap_or_else(PoisonError::into_inner);
        if wanted_at.is_none_or(|at| at.elapsed() >= READING_PAUSE) {
            *wanted_at = Some(Instant::now());
            self.wanted.notify_one();
        }
        let end = wanted_at.map(|at| at + READING_PATIENCE).filter(|end| *end > Instant::now())?;
        Some(async move { drop(tokio::time::timeout_at(end.into(), read.changed()).await) })
    }

    fn has_key(&self, id: Option<&str>) -> bool {
        self.keys.borrow().as_ref().is_some_and(|keys| keys.get(id).is_some())
    }
}

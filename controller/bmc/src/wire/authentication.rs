//! Adds credentials to requests: by basic authentication, or by a session where a BMC refuses that. Decides when a 401
//! means a wrong password.

use std::{sync::Arc, time::Duration};

use nv_redfish_bmc_http::BmcCredentials;
use reqwest::{Method, Request, RequestBuilder, StatusCode, Url, header};
use serde_json::json;
use types::Timestamp;

use super::{
    connection::Connection,
    error::WireError,
    response::RawResponse,
    session::{Session, Sessions, TOKEN},
};
use crate::{
    Access,
    login::Logins,
    words::{self, ROOT},
};

/// Time until a request is repeated whose login had worked until then.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// HTTP client for one BMC and one user.
#[derive(Debug, Clone)]
pub(crate) struct Wire {
    pub(crate) connection: Connection,
    pub(crate) logins: Logins,
    pub(crate) sessions: Sessions,
    pub(crate) access: Access,
}

/// The result of sending credentials.
enum Attempt<T> {
    Passed(T),
    Denied(Box<RawResponse>),
}

impl Attempt<RawResponse> {
    fn of(response: RawResponse) -> Self {
        match response.status {
            StatusCode::UNAUTHORIZED => Self::Denied(Box::new(response)),
            _ => Self::Passed(response),
        }
    }
}

impl Wire {
    pub(crate) fn request(&self, method: Method, url: Url) -> RequestBuilder {
        self.connection.http.request(method, url)
    }

    /// Sends a request, unless its login was refused recently. One that got a 401 was not executed, so it can be repeated.
    pub(super) async fn send(&self, request: RequestBuilder, user: &BmcCredentials) -> Result<RawResponse, WireError> {
        // Boxed, or the future of every operation would contain it many times.
        Box::pin(async move {
            let request = request.build()?;
            match user {
                BmcCredentials::UsernamePassword { .. } => self.authenticated(request).await,
                _ => self.connection.send(request).await,
            }
        })
        .await
    }

    async fn authenticated(&self, mut request: Request) -> Result<RawResponse, WireError> {
        let mut is_repeated = false;
        loop {
            if let Some(refused) = self.logins.resting(&self.access, Timestamp::now()) {
                return Err(WireError::Login { message: refused.message, next: refused.next });
            }
            let again = request.try_clone();
            let denied = match self.attempt(request).await? {
                Attempt::Passed(response) => {
                    if !response.status.is_server_error() && response.status != StatusCode::TOO_MANY_REQUESTS {
                        self.logins.accept(&self.access);
                    }
                    return Ok(response);
                }
                Attempt::Denied(response) => response,
            };
            // iLOs refuse a correct login now and then.
            if is_repeated || self.logins.was_accepted(&self.access) != Some(true) {
                let message = self.access.without_password(&words::messages(&denied.json()));
                let next = self.logins.refuse(&self.access, &message, Timestamp::now());
                return Err(WireError::Login { message, next });
            }
            (request, is_repeated) = (again.ok_or_else(not_repeatable)?, true);
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }

    async fn attempt(&self, request: Request) -> Result<Attempt<RawResponse>, WireError> {
        if self.sessions.are_needed(&self.access.url) {
            return self.in_session(request).await;
        }
        let (again, url) = (request.try_clone(), request.url().clone());
        if self.logins.is_turn_of_session(&self.access)
            && let Ok(Some(collection)) = self.declared_sessions(&url).await
        {
            match self.log_in(&url, &collection).await? {
                Attempt::Passed(session) => return self.with_token(request, &session).await,
                Attempt::Denied(response) if matches!(response.status.as_u16(), 400 | 401 | 403) => {
                    return Ok(Attempt::Denied(response));
                }
                // It has not checked the password.
                Attempt::Denied(_) => {}
            }
        }
        let request = RequestBuilder::from_parts(self.connection.http.clone(), request);
        let request = request.basic_auth(&self.access.username, Some(&self.access.password)).build()?;
        let denied = match Attempt::of(self.connection.send(request).await?) {
            Attempt::Denied(response) => response,
            passed => return Ok(passed),
        };
        let challenges = denied.headers.get_all(header::WWW_AUTHENTICATE);
        let challenges: Vec<_> = challenges.iter().filter_map(|it| it.to_str().ok()).map(str::to_lowercase).collect();
        let offers_basic = challenges.iter().any(|challenge| challenge.contains("basic"));
        // A missing challenge alone shows nothing: BMCs can accept basic authentication without offering it.
        let asks_for_session = !offers_basic
            && (!challenges.is_empty() || words::messages(&denied.json()).to_lowercase().contains("session"));
        if !asks_for_session || self.logins.was_accepted(&self.access).is_some() {
            return Ok(Attempt::Denied(denied));
        }
        let collection = match self.declared_sessions(&url).await {
            Ok(Some(declared)) => declared,
            Ok(None) if !challenges.is_empty() => usual_sessions(),
            _ => return Ok(Attempt::Denied(denied)),
        };
        match self.log_in(&url, &collection).await? {
            Attempt::Passed(session) => self.with_token(again.ok_or_else(not_repeatable)?, &session).await,
            Attempt::Denied(_) => Ok(Attempt::Denied(denied)),
        }
    }

    /// Uses the open session, or a new one if that has expired.
    async fn in_session(&self, mut request: Request) -> Result<Attempt<RawResponse>, WireError> {
        if let Some(session) = self.sessions.reuse(&self.logins.id(&self.access)) {
            let again = request.try_clone();
            match self.with_token(request, &session).await? {
                Attempt::Denied(_) => request = again.ok_or_else(not_repeatable)?,
                passed => return Ok(passed),
            }
        }
        let url = request.url().clone();
        let collection = self.declared_sessions(&url).await?.unwrap_or_else(usual_sessions);
        match self.log_in(&url, &collection).await? {
            Attempt::Passed(session) => self.with_token(request, &session).await,
            Attempt::Denied(response) if response.status.is_server_error() => Err(refusal(&response)),
            Attempt::Denied(response) => {
                if matches!(response.status, StatusCode::NOT_FOUND | StatusCode::METHOD_NOT_ALLOWED) {
                    self.sessions.set_needed(&self.access.url, false);
                }
                Ok(Attempt::Denied(response))
            }
        }
    }

    async fn with_token(
        &self,
        mut request: Request,
        session: &Arc<Session>,
    ) -> Result<Attempt<RawResponse>, WireError> {
        request.headers_mut().insert(TOKEN, session.token.clone());
        let attempt = Attempt::of(self.connection.send(request).await?);
        if matches!(attempt, Attempt::Denied(_)) {
            self.sessions.discard(session);
        }
        Ok(attempt)
    }

    /// Path of the collection of sessions, if the service root declares it.
    async fn declared_sessions(&self, bmc: &Url) -> Result<Option<String>, WireError> {
        let root = self.connection.send(Request::new(Method::GET, at(bmc, ROOT)?)).await?.json();
        let of_service = || words::link(&root["SessionService"]).map(|service| format!("{service}/Sessions"));
        Ok(words::link(&root["Links"]["Sessions"]).or_else(of_service))
    }

    async fn log_in(&self, bmc: &Url, collection: &str) -> Result<Attempt<Arc<Session>>, WireError> {
        let credentials = json!({ "UserName": self.access.username, "Password": self.access.password });
        let request = self.request(Method::POST, at(bmc, collection)?).json(&credentials).build()?;
        let response = self.connection.send(request).await?;
        let body = response.json();
        let Some(token) = response.headers.get(TOKEN).filter(|_| response.status.is_success()).cloned() else {
            // These say nothing against the password.
            if words::has_message(&body, "SessionLimitExceeded") {
                self.sessions.set_needed(&self.access.url, true);
                return Err(WireError::NotReady("it has reached its limit of sessions".to_owned()));
            }
            if words::has_message(&body, "PasswordChangeRequired")
                || matches!(response.status, StatusCode::SERVICE_UNAVAILABLE | StatusCode::TOO_MANY_REQUESTS)
            {
                self.sessions.set_needed(&self.access.url, true);
                return Err(refusal(&response));
            }
            return Ok(Attempt::Denied(Box::new(response)));
        };
        let location = response.header(header::LOCATION).or(body["@odata.id"].as_str());
        let location = location.and_then(|link| at(&response.url, link).ok());
        self.sessions.set_needed(&self.access.url, true);
        Ok(Attempt::Passed(self.sessions.add(self.logins.id(&self.access), token, location, self.connection.clone())))
    }
}

fn usual_sessions() -> String {
    format!("{ROOT}SessionService/Sessions")
}

/// The URL of a link at this BMC. The link's own host is ignored, so that credentials go nowhere else.
pub(crate) fn at(bmc: &Url, link: &str) -> Result<Url, WireError> {
    let named = bmc.join(link).map_err(|error| WireError::Unexpected(format!("link `{link}`: {error}")))?;
    let mut url = bmc.clone();
    url.set_path(named.path());
    url.set_query(named.query());
    Ok(url)
}

fn refusal(response: &RawResponse) -> WireError {
    let (path, body) = (response.url.path().to_owned(), String::from_utf8_lossy(&response.body).into_owned());
    WireError::Refused { path, status: response.status, body }
}

/// The body of an upload is a stream, which can be sent only once.
fn not_repeatable() -> WireError {
    WireError::NotReady("it refused credentials that it had just accepted".to_owned())
}

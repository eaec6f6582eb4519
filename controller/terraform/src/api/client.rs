//! Sends requests to the site. Each is safe to repeat, and is repeated until the site decides it or the time is up.

use std::time::Duration;

use reqwest::{
    Client, Method, RequestBuilder, Response, StatusCode, Url,
    header::{AUTHORIZATION, HeaderMap, IF_NONE_MATCH, RETRY_AFTER},
    redirect,
};
use serde_json::{Value as Json, json};
use tokio_util::sync::CancellationToken;
use uuid::Uuid;

use super::{
    retry::{Wait, is_transient},
    settings::{Settings, is_loopback},
};
use crate::{
    error::{Error, Result, with_causes},
    object::{Object, text},
    owner::Owner,
};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// The site ends a call after 120 s.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(130);
/// A site that has never answered more likely has another address than an outage.
const FIRST_CONTACT_TIMEOUT: Duration = Duration::from_secs(30);

struct Answer {
    body: Object,
    warning: Option<String>,
}

/// A path is given as its segments below `/api/v1`.
pub(crate) struct Api {
    client: Client,
    endpoint: Url,
    timeout: Duration,
    interrupted: CancellationToken,
    owner: Owner,
    /// The token may neither change nor check anything.
    only_reads: bool,
}

impl Api {
    pub(crate) async fn connect(settings: Settings, interrupted: CancellationToken) -> Result<Self> {
        let Settings { endpoint, authorization, authorities, timeout } = settings;
        let mut builder = Client::builder()
            .user_agent(concat!("terraform-provider-rackgate/", env!("CARGO_PKG_VERSION")))
            .default_headers(HeaderMap::from_iter([(AUTHORIZATION, authorization)]))
            .redirect(redirect::Policy::none())
            .connect_timeout(CONNECT_TIMEOUT)
            .timeout(REQUEST_TIMEOUT);
        if !authorities.is_empty() {
            builder = builder.tls_certs_only(authorities);
        }
        if is_loopback(&endpoint) {
            builder = builder.no_proxy();
        }
        let first_timeout = timeout.min(FIRST_CONTACT_TIMEOUT);
        let api = Self {
            client: builder.build()?,
            endpoint,
            timeout: first_timeout,
            interrupted,
            owner: Owner::default(),
            only_reads: false,
        };
        let caller = api.read_caller().await?;
        let owner =
            Owner { tenant: caller.text("tenant").to_owned(), created_at: caller.text("tenant_created_at").to_owned() };
        Ok(Self { timeout, owner, only_reads: caller.is_true("only_reads"), ..api })
    }

    /// Asks whose token this is. A wrong path would answer "not found" to every read, and resources would leave the
    /// state. With an operator's token, a name could stand for the resource of any tenant.
    async fn read_caller(&self) -> Result<Object> {
        let wrong_endpoint = || Error::invalid("endpoint", "is not the API of a controller of Rackgate 0.7.0 or later");
        let caller = match self.send(self.request(Method::GET, &["caller"])?).await {
            Err(Error::Refused { status: StatusCode::NOT_FOUND, .. } | Error::Incomplete(_)) => {
                return Err(wrong_endpoint());
            }
            answer => answer?,
        };
        if !caller.is_true("checks_by_allocation") {
            return Err(wrong_endpoint());
        }
        if caller.text("tenant_created_at").is_empty() {
            return Err(Error::invalid(
                "token",
                "must be a tenant's, from `sitectl token create NAME --tenant TENANT`",
            ));
        }
        Ok(caller)
    }

    pub(crate) fn owner(&self) -> &Owner {
        &self.owner
    }

    pub(crate) fn timeout(&self) -> Duration {
        self.timeout
    }

    /// Begins a wait that ends with the provider's timeout.
    pub(crate) fn wait(&self) -> Wait {
        Wait::new(self.timeout, self.interrupted.clone())
    }

    pub(crate) async fn get(&self, path: &[&str]) -> Result<Option<Object>> {
        unless_gone(self.send(self.request(Method::GET, path)?).await)
    }

    /// Returns the entries of all pages. `field` has them in a response.
    pub(crate) async fn list(&self, path: &str, field: &'static str) -> Result<Vec<Json>> {
        let mut entries = Vec::new();
        let mut url = self.url(&[path])?;
        loop {
            let page = self.send(self.client.get(url.clone())).await?;
            entries.extend_from_slice(page.get(field).as_array().ok_or(Error::Incomplete(field))?);
            let token = page.text("next_page_token");
            if token.is_empty() {
                return Ok(entries);
            }
            url.query_pairs_mut().clear().append_pair("page_token", token);
        }
    }

    /// By its key, the site tells a repetition of this request from an equal request of somebody else.
    pub(crate) async fn post(&self, path: &[&str], body: impl Into<Json>) -> Result<Object> {
        let request = self.request(Method::POST, path)?.header("Idempotency-Key", Uuid::new_v4().to_string());
        self.send(request.json(&body.into())).await
    }

    /// Creates something of a `kind` that the site can check. After a refusal, it asks the site whether a release under way
    /// will end that, and then waits. `compose` returns the body of each try, and the same in the form of that check.
    pub(crate) async fn post_when_possible(
        &self,
        path: &str,
        kind: &str,
        compose: impl Fn() -> (Json, Json),
    ) -> Result<Object> {
        self.post_when_admitted(path, kind, compose, || async { Ok(()) }).await
    }

    /// Works like [`Self::post_when_possible`], but `admit` can refuse each try. What it returns is held during that try.
    pub(crate) async fn post_when_admitted<Admission, F: Future<Output = Result<Admission>>>(
        &self,
        path: &str,
        kind: &str,
        compose: impl Fn() -> (Json, Json),
        admit: impl Fn() -> F,
    ) -> Result<Object> {
        let mut wait = self.wait();
        loop {
            let admission = admit().await?;
            let (body, request) = compose();
            let post = self.request(Method::POST, &[path])?.header("Idempotency-Key", Uuid::new_v4().to_string());
            let refusal = match self.send_while(post.json(&body), |error| is_transient(error) && !is_busy(error)).await
            {
                Err(refusal) if is_shortage(&refusal) || is_busy(&refusal) => refusal,
                decided => return decided.map(|answer| answer.body),
            };
            drop(admission);
            self.check(kind, request).await?;
            wait.pause(refusal.to_string()).await?;
        }
    }

    pub(crate) async fn put(&self, path: &[&str], body: impl Into<Json>) -> Result<Object> {
        self.send(self.request(Method::PUT, path)?.json(&body.into())).await
    }

    /// Creates what the path names, and fails if that exists.
    pub(crate) async fn put_new(&self, path: &[&str], body: impl Into<Json>) -> Result<Object> {
        self.send(self.request(Method::PUT, path)?.header(IF_NONE_MATCH, "*").json(&body.into())).await
    }

    pub(crate) async fn patch(&self, path: &[&str], body: impl Into<Json>) -> Result<Object> {
        self.send(self.request(Method::PATCH, path)?.json(&body.into())).await
    }

    /// Succeeds also if there is nothing to delete.
    pub(crate) async fn delete(&self, path: &[&str]) -> Result<()> {
        unless_gone(self.send(self.request(Method::DELETE, path)?).await)?;
        Ok(())
    }

    /// Asks the site to delete something as soon as nothing uses it.
    pub(crate) async fn delete_when_unused(&self, path: &[&str]) -> Result<()> {
        let mut url = self.url(path)?;
        url.set_query(Some("when_unused=true"));
        unless_gone(self.send(self.client.delete(url)).await)?;
        Ok(())
    }

    /// Returns the refusal or the warning that a request would get. A site that asks for patience refuses nothing.
    pub(crate) async fn check(&self, kind: &str, request: impl Into<Json>) -> Result<Option<String>> {
        self.check_put(kind, request, false).await
    }

    /// Works like [`Self::check`] for a PUT. If that `is_new`, it must not replace anything.
    pub(crate) async fn check_put(&self, kind: &str, request: impl Into<Json>, is_new: bool) -> Result<Option<String>> {
        let mut request = self.request(Method::POST, &["request-checks"])?.json(&json!({kind: request.into()}));
        if is_new {
            request = request.header(IF_NONE_MATCH, "*");
        }
        self.send_check(request).await
    }

    /// Works like [`Self::check`] for a whole `RequestCheck`, which has premises beside its request.
    pub(crate) async fn check_on_premises(&self, check: &Json) -> Result<Option<String>> {
        self.send_check(self.request(Method::POST, &["request-checks"])?.json(check)).await
    }

    async fn send_check(&self, request: RequestBuilder) -> Result<Option<String>> {
        if self.only_reads {
            return Ok(Some("this token only reads, so the site has not checked this change".to_owned()));
        }
        match self.send_while(request, |error| is_transient(error) && !is_busy(error)).await {
            Err(error) if is_busy(&error) => Ok(Some(format!("the site cannot check this request now: {error}"))),
            decided => decided.map(|answer| answer.warning),
        }
    }

    fn request(&self, method: Method, path: &[&str]) -> Result<RequestBuilder> {
        Ok(self.client.request(method, self.url(path)?))
    }

    fn url(&self, path: &[&str]) -> Result<Url> {
        // A URL drops these segments, and would then name something else.
        if path.iter().any(|segment| matches!(*segment, "" | "." | "..")) {
            return Err(Error::invalid("name", "must not be empty, `.` or `..`"));
        }
        let mut url = self.endpoint.clone();
        url.path_segments_mut().map_err(|()| Error::invalid("endpoint", "cannot have a path"))?.extend(path);
        Ok(url)
    }

    async fn send(&self, request: RequestBuilder) -> Result<Object> {
        Ok(self.send_while(request, is_transient).await?.body)
    }

    async fn send_while(&self, request: RequestBuilder, is_repeated: impl Fn(&Error) -> bool) -> Result<Answer> {
        let mut wait = self.wait();
        loop {
            let attempt = request.try_clone().ok_or(Error::Protocol("a value that no request can carry"))?;
            let outcome = match attempt.send().await {
                Ok(response) => {
                    wait.lengthen_next_pause(retry_after(&response).unwrap_or_default());
                    read_response(response).await
                }
                Err(error) => Err(error.into()),
            };
            match outcome {
                Err(error) if is_repeated(&error) => wait.pause(with_causes(&error)).await?,
                decided => return decided,
            }
        }
    }
}

/// Returns `None` if the site itself says that there is no such resource. A proxy's 404 stays an error.
pub(crate) fn unless_gone(outcome: Result<Object>) -> Result<Option<Object>> {
    match outcome {
        Err(error) if error.has_reason("not_found") => Ok(None),
        other => other.map(Some),
    }
}

/// Returns true if the site asks for patience, for a reason other than its load.
fn is_busy(error: &Error) -> bool {
    matches!(error, Error::Refused { status: StatusCode::CONFLICT, .. }) && error.has_reason("try_again")
}

/// Returns true for a refusal for lack of hosts, of quota or of addresses.
pub(crate) fn is_shortage(refusal: &Error) -> bool {
    ["no_capacity", "quota_exceeded", "limit_reached"].into_iter().any(|reason| refusal.has_reason(reason))
}

fn retry_after(response: &Response) -> Option<Duration> {
    let seconds = response.headers().get(RETRY_AFTER)?.to_str().ok()?;
    seconds.parse().ok().map(Duration::from_secs)
}

async fn read_response(response: Response) -> Result<Answer> {
    let status = response.status();
    let warning = response.headers().get("x-warning").map(|text| String::from_utf8_lossy(text.as_bytes()).into_owned());
    let body: Json = serde_json::from_slice(&response.bytes().await?).unwrap_or_default();
    if !status.is_success() {
        // A proxy's page is not quoted, since it could repeat the request's headers.
        let message = body["message"].as_str().unwrap_or("it gives no explanation").to_owned();
        return Err(Error::Refused { status, reason: text(&body["reason"]).to_owned(), message });
    }
    if !body.is_object() && status != StatusCode::NO_CONTENT {
        return Err(Error::Incomplete("a JSON object"));
    }
    Ok(Answer { body: body.into(), warning })
}

//! The HTTP client that nv-redfish uses: size limits, logins and same-origin redirects. Responses that deviate from the
//! Redfish specification are normalised here before nv-redfish decodes them. For [`crate::transport`].

use nv_redfish::{
    bmc_http::{
        BmcCredentials, CacheableError, HttpClient, ModificationDecodeError, RejectedUriReferenceError, RequestError,
        decode_modification, decode_poll,
    },
    core::{
        BoxTryStream, HttpPushUriUpdateRequest, ModificationResponse, MultipartUpdateRequest, ODataETag, Repair,
        RepairError, SessionCreateResponse, UploadReader, repair,
    },
};
use reqwest::{Client, Method, Request, RequestBuilder, StatusCode, Url, header, header::HeaderMap};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::Value;
use types::Timestamp;

use crate::{Access, Gate, login::Logins, words};

/// The BIOS of a large machine is about 200 KB.
const MAX_RESPONSE_BYTES: usize = 8 << 20;
/// Redirects followed for one request, all within the BMC.
const MAX_REDIRECTS: usize = 3;

/// HTTP client for one BMC and one user.
#[derive(Debug, Clone)]
pub(crate) struct Wire {
    pub(crate) http: Client,
    pub(crate) logins: Logins,
    pub(crate) access: Access,
    pub(crate) gate: Gate,
}

/// Why a request failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum WireError {
    /// No complete response.
    #[error(transparent)]
    Http(#[from] reqwest::Error),
    /// Requests may not be sent now.
    #[error("requests to BMCs may not be sent now")]
    Closed,
    /// The login was refused, and is not tried again before `next`.
    #[error("not let in: {message}")]
    Login { message: String, next: Timestamp },
    /// An error status.
    #[error("{path}: {status}")]
    Refused { path: String, status: StatusCode, body: String },
    /// A response that is no valid Redfish.
    #[error("{0}")]
    Unexpected(String),
}

impl WireError {
    /// `If-Match` was missing, or its ETag was not the current one.
    pub(crate) fn wants_etag(&self) -> bool {
        matches!(
            self,
            Self::Refused { status: StatusCode::PRECONDITION_FAILED | StatusCode::PRECONDITION_REQUIRED, .. }
        )
    }

    /// The error for a response from `url` that nv-redfish did not accept.
    fn of(url: &Url, error: ModificationDecodeError) -> Self {
        let path = url.path().to_owned();
        match error {
            ModificationDecodeError::InvalidResponse { status, text, .. } => Self::Refused { path, status, body: text },
            ModificationDecodeError::Json(_) => Self::Unexpected(format!("{path} is not valid JSON")),
            error => Self::Unexpected(format!("{path}: {error}")),
        }
    }
}

/// A response, not decoded yet.
struct RawResponse {
    url: Url,
    status: StatusCode,
    headers: HeaderMap,
    body: Vec<u8>,
}

impl Wire {
    /// Sends a request, unless its login was refused recently.
    async fn send(&self, request: RequestBuilder, user: &BmcCredentials) -> Result<RawResponse, WireError> {
        let BmcCredentials::UsernamePassword { username, password } = user else {
            return self.follow(request.build()?).await;
        };
        if let Some(refused) = self.logins.resting(&self.access, Timestamp::now()) {
            return Err(WireError::Login { message: refused.message, next: refused.next });
        }
        let answer = self.follow(request.basic_auth(username, password.as_ref()).build()?).await?;
        if answer.status == StatusCode::UNAUTHORIZED {
            let message = self.access.without_password(&words::messages(&answer.json()));
            let next = self.logins.refuse(&self.access, &message, Timestamp::now());
            return Err(WireError::Login { message, next });
        }
        if !answer.status.is_server_error() {
            self.logins.accept(&self.access);
        }
        Ok(answer)
    }

    /// Follows redirects within the BMC and keeps method and body. A GET whose connection breaks is retried once: iLOs
    /// close reused connections.
    async fn follow(&self, mut request: Request) -> Result<RawResponse, WireError> {
        for _ in 0..=MAX_REDIRECTS {
            let (again, next) = (request.try_clone(), request.try_clone());
            let answer = match (self.once(request).await, again) {
                (Err(WireError::Http(error)), Some(read))
                    if read.method() == Method::GET && !error.is_timeout() && !error.is_connect() =>
                {
                    self.once(read).await?
                }
                (answer, _) => answer?,
            };
            let location = answer.headers.get(header::LOCATION).and_then(|location| location.to_str().ok());
            let (true, Some(location), Some(next)) = (answer.status.is_redirection(), location, next) else {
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

    async fn once(&self, request: Request) -> Result<RawResponse, WireError> {
        if !self.gate.is_open() {
            return Err(WireError::Closed);
        }
        let mut response = self.http.execute(request).await?;
        let (url, status, headers) = (response.url().clone(), response.status(), response.headers().clone());
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await? {
            body.extend_from_slice(&chunk);
            if body.len() > MAX_RESPONSE_BYTES {
                return Err(WireError::Unexpected(format!("{} has more than {MAX_RESPONSE_BYTES} bytes", url.path())));
            }
        }
        Ok(RawResponse { url, status, headers, body })
    }

    /// Sends a request that modifies a resource or starts an action.
    pub(crate) async fn change<T: DeserializeOwned>(
        &self,
        request: RequestBuilder,
        user: &BmcCredentials,
    ) -> Result<ModificationResponse<T>, WireError> {
        let answer = self.send(request, user).await?.normalised();
        decode_modification(&answer.url, answer.status, &answer.headers, &answer.body)
            .map_err(|error| WireError::of(&answer.url, error))
    }
}

impl RawResponse {
    /// The body as JSON; null if it is not JSON.
    fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or_default()
    }

    /// A response that names a task or job becomes 202 with its path in `Location`; one without JSON becomes 204. Only
    /// the path of `Location` counts, because some BMCs have another name for themselves.
    fn normalised(mut self) -> Self {
        let (body, location) = (self.json(), self.headers.remove(header::LOCATION));
        let location = location.as_ref().and_then(|location| location.to_str().ok());
        let task = [body["@odata.id"].as_str(), location].into_iter().flatten().find(|path| is_task(path));
        let named = task.or(location).and_then(|path| self.url.join(path).ok());
        let named = named.and_then(|url| path_and_query(&url).parse().ok());
        self.status = match (task, &named) {
            _ if !self.status.is_success() => self.status,
            (Some(_), Some(_)) => StatusCode::ACCEPTED,
            (_, None) if self.status == StatusCode::ACCEPTED => StatusCode::NO_CONTENT,
            _ if body.is_null() => StatusCode::NO_CONTENT,
            _ => self.status,
        };
        self.headers.extend(named.map(|path| (header::LOCATION, path)));
        self
    }
}

/// Path and query of a URL.
pub(crate) fn path_and_query(url: &Url) -> String {
    url.query().map_or_else(|| url.path().to_owned(), |query| format!("{}?{query}", url.path()))
}

fn is_task(path: &str) -> bool {
    ["/Tasks/", "/TaskMonitors/", "/Jobs/", "/JID_"].iter().any(|part| path.contains(part))
}

impl HttpClient for Wire {
    type Error = WireError;

    async fn get<T: DeserializeOwned + Send + Sync>(
        &self,
        url: Url,
        user: &BmcCredentials,
        _: Option<ODataETag>,
        _: &HeaderMap,
        repair: &impl Repair,
    ) -> Result<T, WireError> {
        let RawResponse { url, status, headers, body } = self.send(self.http.get(url), user).await?;
        let mut document = match decode_modification(&url, status, &headers, &body) {
            Ok(ModificationResponse::Entity(document)) => document,
            Ok(_) => Value::Null,
            Err(error) => return Err(WireError::of(&url, error)),
        };
        repair.repair(&mut document);
        repair::decode(document).map_err(|error| WireError::of(&url, ModificationDecodeError::Decode(error)))
    }

    async fn poll<T: DeserializeOwned + Send + Sync>(
        &self,
        url: Url,
        user: &BmcCredentials,
        _: &HeaderMap,
    ) -> Result<ModificationResponse<T>, WireError> {
        let answer = self.send(self.http.get(url), user).await?;
        decode_poll(&answer.url, answer.status, &HeaderMap::new(), &answer.body)
            .map_err(|error| WireError::of(&answer.url, error))
    }

    async fn post<B: Serialize + Send + Sync, T: DeserializeOwned + Send + Sync>(
        &self,
        url: Url,
        body: &B,
        user: &BmcCredentials,
        headers: &HeaderMap,
    ) -> Result<ModificationResponse<T>, WireError> {
        self.change(self.http.post(url).headers(headers.clone()).json(body), user).await
    }

    async fn patch<B: Serialize + Send + Sync, T: DeserializeOwned + Send + Sync>(
        &self,
        url: Url,
        etag: ODataETag,
        body: &B,
        user: &BmcCredentials,
        _: &HeaderMap,
    ) -> Result<ModificationResponse<T>, WireError> {
        self.change(self.http.patch(url).header(header::IF_MATCH, etag.to_string()).json(body), user).await
    }

    async fn delete<T: DeserializeOwned + Send + Sync>(
        &self,
        url: Url,
        user: &BmcCredentials,
        _: &HeaderMap,
    ) -> Result<ModificationResponse<T>, WireError> {
        self.change(self.http.delete(url), user).await
    }

    async fn post_session<B: Serialize + Send + Sync, T: DeserializeOwned + Send + Sync>(
        &self,
        _: Url,
        _: &B,
        _: &HeaderMap,
    ) -> Result<SessionCreateResponse<T>, WireError> {
        unused()
    }

    async fn post_multipart_update<U: UploadReader, V: Serialize + Send + Sync, T: DeserializeOwned + Send + Sync>(
        &self,
        _: Url,
        _: MultipartUpdateRequest<'_, U, V>,
        _: &BmcCredentials,
        _: &HeaderMap,
    ) -> Result<ModificationResponse<T>, WireError> {
        unused()
    }

    async fn post_http_push_uri_update<U: UploadReader, T: DeserializeOwned + Send + Sync>(
        &self,
        _: Url,
        _: HttpPushUriUpdateRequest<U>,
        _: &BmcCredentials,
        _: &HeaderMap,
    ) -> Result<ModificationResponse<T>, WireError> {
        unused()
    }

    async fn sse<T: for<'de> Deserialize<'de> + Send>(
        &self,
        _: Url,
        _: &BmcCredentials,
        _: &HeaderMap,
    ) -> Result<BoxTryStream<T, WireError>, WireError> {
        unused()
    }
}

/// For requests of the trait that this crate never makes.
fn unused<T>() -> Result<T, WireError> {
    Err(WireError::Unexpected("this request is not supported".into()))
}

impl nv_redfish::core::BmcError for WireError {}

impl From<RepairError<Self>> for WireError {
    fn from(error: RepairError<Self>) -> Self {
        match error {
            RepairError::Transport(error) => error,
            RepairError::Decode(error) => Self::Unexpected(error.to_string()),
        }
    }
}

impl RequestError for WireError {
    fn rejected_uri_reference(error: RejectedUriReferenceError) -> Self {
        Self::Unexpected(error.reason)
    }
}

impl CacheableError for WireError {
    fn is_cached(&self) -> bool {
        false
    }

    fn cache_miss() -> Self {
        Self::cache_error("nothing is cached".into())
    }

    fn cache_error(reason: String) -> Self {
        Self::Unexpected(reason)
    }
}

//! The HTTP client that nv-redfish uses. For [`crate::transport`].

mod authentication;
mod connection;
mod dry_run;
mod error;
mod pause;
mod response;
mod session;

use nv_redfish_bmc_http::{BmcCredentials, HttpClient, ModificationDecodeError, decode_modification, decode_poll};
use nv_redfish_core::{
    BoxTryStream, HttpPushUriUpdateRequest, ModificationResponse, MultipartUpdateRequest, ODataETag, Repair,
    SessionCreateResponse, UploadReader, repair,
};
use reqwest::{Method, RequestBuilder, Url, header, header::HeaderMap};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use self::response::RawResponse;

pub(crate) use authentication::{Wire, at};
pub(crate) use connection::{Connection, KeyCheck};
pub use dry_run::Change;
pub(crate) use dry_run::DryRun;
pub(crate) use error::WireError;
pub(crate) use pause::Pauses;
pub(crate) use response::path_and_query;
pub(crate) use session::Sessions;

impl Wire {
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
        let RawResponse { url, status, headers, body } = self.send(self.request(Method::GET, url), user).await?;
        let mut document = match decode_modification(&url, status, &headers, &body) {
            Ok(ModificationResponse::Entity(document)) => document,
            Ok(_) => serde_json::Value::Null,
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
        let answer = self.send(self.request(Method::GET, url), user).await?;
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
        self.change(self.request(Method::POST, url).headers(headers.clone()).json(body), user).await
    }

    async fn patch<B: Serialize + Send + Sync, T: DeserializeOwned + Send + Sync>(
        &self,
        url: Url,
        etag: ODataETag,
        body: &B,
        user: &BmcCredentials,
        _: &HeaderMap,
    ) -> Result<ModificationResponse<T>, WireError> {
        self.change(self.request(Method::PATCH, url).header(header::IF_MATCH, etag.to_string()).json(body), user).await
    }

    async fn delete<T: DeserializeOwned + Send + Sync>(
        &self,
        url: Url,
        user: &BmcCredentials,
        _: &HeaderMap,
    ) -> Result<ModificationResponse<T>, WireError> {
        self.change(self.request(Method::DELETE, url), user).await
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

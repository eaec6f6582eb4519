//! Streams a file to a BMC, with a time limit that depends on its size.

use std::{io, path::Path, time::Duration};

use reqwest::{Body, Method, header, multipart};
use serde_json::Value;

use super::{Answer, Call};
use crate::{
    BmcError,
    wire::{self, WireError},
};

/// Minimum time limit: a BMC checks the image before it responds.
const MIN_TIMEOUT: Duration = Duration::from_secs(120);
/// Throughput of slow BMCs.
const BYTES_PER_SECOND: u64 = 200_000;

impl Call<'_> {
    /// Posts a file to the push URI that the BMC declares, which may be outside `/redfish`: as a multipart form with
    /// `parameters`, or as the raw body without them.
    pub(crate) async fn upload(&self, link: &str, file: &Path, parameters: Option<&Value>) -> Result<Answer, BmcError> {
        let url = wire::at(&self.base, link).map_err(|error| self.failed(error))?;
        let unread = |error: io::Error| BmcError::File { path: file.display().to_string(), why: error.to_string() };
        let opened = types::open_file(file).map_err(unread)?;
        let length = opened.metadata().map_err(unread)?.len();
        let limit = MIN_TIMEOUT + Duration::from_secs(length / BYTES_PER_SECOND);
        let content = Body::from(tokio::fs::File::from_std(opened));
        let request = self.wire.request(Method::POST, url).timeout(limit);
        let request = match parameters {
            Some(parameters) => request.multipart(self.form(file, content, length, parameters)?),
            None => request
                .header(header::CONTENT_TYPE, "application/octet-stream")
                .header(header::CONTENT_LENGTH, length)
                .body(content),
        };
        self.forget_resources();
        self.wire.change(request, &self.user()).await.map(Answer).map_err(|error| match error {
            WireError::Http(error) if error.is_timeout() && !error.is_connect() => {
                BmcError::Late { bmc: self.name.clone(), doing: self.doing, seconds: limit.as_secs() }
            }
            error => self.failed(error),
        })
    }

    /// The form for `MultipartHttpPushUri`. Some BMCs need the original file name.
    fn form(&self, file: &Path, content: Body, length: u64, parameters: &Value) -> Result<multipart::Form, BmcError> {
        let name = file.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let odd = |error: reqwest::Error| self.unexpected(error.to_string());
        let parameters = multipart::Part::text(parameters.to_string()).mime_str("application/json").map_err(odd)?;
        let content = multipart::Part::stream_with_length(content, length).file_name(name);
        let content = content.mime_str("application/octet-stream").map_err(odd)?;
        Ok(multipart::Form::new().part("UpdateParameters", parameters).part("UpdateFile", content))
    }
}

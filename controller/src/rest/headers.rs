//! The headers that a request passes on to its gRPC call. No others count; in particular no cookie.

use hyper::{
    HeaderMap,
    header::{self, HeaderName, HeaderValue},
};
use tonic::metadata::{BinaryMetadataValue, MetadataMap};

/// As `sitectl --reason`.
pub(super) const REASON: &str = "x-reason";
/// The caller's name, where clients need no credentials.
pub(super) const AUTHOR: &str = "x-author";

pub(super) fn grpc_headers(given: &HeaderMap) -> HeaderMap {
    let mut metadata = MetadataMap::new();
    for (name, key) in [(REASON, proto::REASON), (AUTHOR, proto::AUTHOR)] {
        if let Some(value) = given.get(name) {
            metadata.insert_bin(key, BinaryMetadataValue::from_bytes(value.as_bytes()));
        }
    }
    let mut headers = metadata.into_headers();
    for name in
        ["authorization", "if-none-match", proto::REQUEST_ID, proto::IDEMPOTENCY_KEY].map(HeaderName::from_static)
    {
        for value in given.get_all(&name) {
            headers.append(name.clone(), value.clone());
        }
    }
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    headers
}

/// The header `X-Warning` for the warning of a gRPC response, if that has one.
pub(super) fn warning_of(grpc: &HeaderMap) -> Option<(HeaderName, HeaderValue)> {
    grpc.get(proto::WARNING)?;
    let text = MetadataMap::from_headers(grpc.clone()).get_bin(proto::WARNING)?.to_bytes().ok()?;
    Some((HeaderName::from_static("x-warning"), HeaderValue::from_bytes(&text).ok()?))
}

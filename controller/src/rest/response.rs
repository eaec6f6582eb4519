//! Turns the response of a gRPC call into JSON, or into server-sent events.

use std::convert::Infallible;

use axum::response::{
    IntoResponse as _,
    sse::{Event, KeepAlive, Sse},
};
use futures_util::{StreamExt as _, stream};
use http_body_util::Full;
use hyper::{
    Response, StatusCode, Uri,
    body::{Body as _, Buf as _, Bytes},
    header::{self, HeaderValue},
};
use prost_reflect::{DynamicMessage, SerializeOptions};
use tonic::{
    Code, Status, Streaming,
    body::Body,
    codec::{DecodeBuf, Decoder},
};

use super::{bindings::Binding, failure::Failure};

/// As in `sitectl -o json`: the names of the .proto files, numbers as numbers, and also the fields that are empty.
const JSON: SerializeOptions =
    SerializeOptions::new().use_proto_field_name(true).stringify_64_bit_integers(false).skip_default_fields(false);

/// Parameters that choose a page. A response has the next value in the field `next_NAME`.
const PAGE_PARAMETERS: [&str; 2] = ["page_token", "page"];

pub(super) fn json_response(status: StatusCode, json: impl Into<Bytes>) -> Response<Body> {
    let mut response = Response::new(Body::new(Full::<Bytes>::new(json.into())));
    *response.status_mut() = status;
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

pub(super) fn error_response(failure: &Failure) -> Response<Body> {
    let mut response = json_response(failure.status, failure.json() + "\n");
    if failure.status == StatusCode::UNAUTHORIZED {
        response.headers_mut().insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
    }
    response
}

/// The response to HEAD, given that to GET.
pub(super) fn without_body(response: Response<Body>) -> Response<Body> {
    let (mut head, body) = response.into_parts();
    head.headers.extend(body.size_hint().exact().map(|length| (header::CONTENT_LENGTH, length.into())));
    Response::from_parts(head, Body::empty())
}

/// The response to the request for `uri`, given that of its call.
pub(super) async fn transcode(
    binding: &'static Binding,
    uri: Uri,
    grpc: Response<Body>,
) -> Result<Response<Body>, Failure> {
    if let Some(status) = Status::from_header_map(grpc.headers()).filter(|status| status.code() != Code::Ok) {
        return Err(status.into());
    }
    let mut messages = Streaming::new_response(Undecoded, grpc.into_body(), StatusCode::OK, None, Some(usize::MAX));
    if binding.rpc.is_server_streaming() {
        return Ok(events(binding, messages));
    }
    let encoded = messages.message().await?.ok_or_else(|| Failure::internal("the call has no response"))?;
    // A list of all hosts takes too long for a thread that serves polls.
    tokio::task::spawn_blocking(move || unary(binding, &uri, encoded)).await.map_err(Failure::internal)?
}

fn unary(binding: &Binding, uri: &Uri, encoded: Bytes) -> Result<Response<Body>, Failure> {
    if binding.success() == StatusCode::NO_CONTENT {
        let mut response = Response::new(Body::empty());
        *response.status_mut() = StatusCode::NO_CONTENT;
        return Ok(response);
    }
    let mut message = DynamicMessage::decode(binding.rpc.output(), encoded).map_err(Failure::internal)?;
    if let Some(field) = &binding.item {
        let item = message.get_field(field).as_list().and_then(|list| list.first()?.as_message().cloned());
        message = item.ok_or_else(|| Failure::new(Code::NotFound, format!("{} does not exist", uri.path())))?;
    }
    let mut response = json_response(binding.success(), to_json(&message)? + "\n");
    response.headers_mut().extend(next_page(binding, uri, &message).map(|link| (header::LINK, link)));
    Ok(response)
}

/// The `Link` header to the next page (RFC 8288), if there is one.
fn next_page(binding: &Binding, uri: &Uri, message: &DynamicMessage) -> Option<HeaderValue> {
    let name = PAGE_PARAMETERS.into_iter().find(|name| binding.query.iter().any(|field| field.name == *name))?;
    let token = message.get_field_by_name(&format!("next_{name}"))?;
    let token = token.as_str().filter(|token| !token.is_empty())?;
    let others = form_urlencoded::parse(uri.query().unwrap_or_default().as_bytes()).filter(|(other, _)| other != name);
    let query = form_urlencoded::Serializer::new(String::new()).extend_pairs(others).append_pair(name, token).finish();
    HeaderValue::try_from(format!("<{}?{query}>; rel=\"next\"", uri.path())).ok()
}

/// One event for each message. A failure is an event `error`, and the last one.
fn events(binding: &'static Binding, messages: Streaming<Bytes>) -> Response<Body> {
    let events = stream::unfold(Some(messages), move |messages: Option<Streaming<Bytes>>| async move {
        let mut messages = messages?;
        let next = messages.message().await.transpose()?;
        Some(match event(binding, next).await {
            Ok(event) => (event, Some(messages)),
            Err(failure) => (Event::default().event("error").data(failure.json()), None),
        })
    });
    Sse::new(events.map(Ok::<Event, Infallible>)).keep_alive(KeepAlive::default()).into_response().map(Body::new)
}

async fn event(binding: &'static Binding, encoded: Result<Bytes, Status>) -> Result<Event, Failure> {
    let encoded = encoded?;
    let json = move || to_json(&DynamicMessage::decode(binding.rpc.output(), encoded).map_err(Failure::internal)?);
    let json = tokio::task::spawn_blocking(json).await.map_err(Failure::internal)??;
    Ok(Event::default().data(json))
}

fn to_json(message: &DynamicMessage) -> Result<String, Failure> {
    let mut writer = serde_json::Serializer::new(Vec::new());
    message.serialize_with_options(&mut writer, &JSON).map_err(Failure::internal)?;
    String::from_utf8(writer.into_inner()).map_err(Failure::internal)
}

/// Leaves the messages of a response encoded.
struct Undecoded;

impl Decoder for Undecoded {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, message: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        let length = message.remaining();
        Ok(Some(message.copy_to_bytes(length)))
    }
}

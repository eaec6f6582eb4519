//! Turns the response of a gRPC call into JSON, or into server-sent events.

use std::convert::Infallible;

use axum::response::{
    IntoResponse as _,
    sse::{Event, KeepAlive, Sse},
};
use futures_util::{StreamExt as _, stream};
use http_body_util::{BodyExt as _, Full, StreamBody};
use hyper::{
    Response, StatusCode, Uri,
    body::{Body as _, Buf as _, Bytes, Frame},
    header::{self, HeaderValue},
};
use prost_reflect::DynamicMessage;
use tonic::{
    Code, Status, Streaming,
    body::Body,
    codec::{DecodeBuf, Decoder},
};

use super::{
    bindings::Binding,
    failure::Failure,
    json_parts::{JsonParts, to_json},
};
use crate::{listen::bodies::HEADER_BYTES, priority::CurrentShare};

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
    if let Some(seconds) = failure.retry_after {
        response.headers_mut().insert(header::RETRY_AFTER, seconds.into());
    }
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
    if binding.rpc.is_server_streaming() {
        let messages = Streaming::new_response(Undecoded, grpc.into_body(), StatusCode::OK, None, Some(usize::MAX));
        return Ok(events(binding, messages));
    }
    let encoded = only_message(grpc.into_body()).await?;
    // A list of all hosts takes too long for a thread that serves polls.
    let share = CurrentShare::get();
    share.clone().compute(move || unary(binding, &uri, encoded, share)).await.map_err(Failure::internal)?
}

/// Returns the message of a unary call. It is not copied, so it counts as unread for as long as it is kept.
async fn only_message(body: Body) -> Result<Bytes, Failure> {
    let whole = body.collect().await?;
    if let Some(status) = whole.trailers().and_then(Status::from_header_map)
        && status.code() != Code::Ok
    {
        return Err(status.into());
    }
    let framed = whole.to_bytes();
    let message = framed.get(HEADER_BYTES..).ok_or_else(|| Failure::internal("the call has no response"))?;
    Ok(framed.slice_ref(message))
}

fn unary(binding: &Binding, uri: &Uri, encoded: Bytes, share: CurrentShare) -> Result<Response<Body>, Failure> {
    if binding.success() == StatusCode::NO_CONTENT {
        let mut response = Response::new(Body::empty());
        *response.status_mut() = StatusCode::NO_CONTENT;
        return Ok(response);
    }
    if binding.item.is_none()
        && let Some(parts) = JsonParts::of(binding.rpc.output(), &encoded)
    {
        let mut response = json_response(binding.success(), "");
        response.headers_mut().extend(next_page(binding, uri, &parts.other_fields).map(|link| (header::LINK, link)));
        *response.body_mut() = body_of_parts(parts, share);
        return Ok(response);
    }
    let mut message = DynamicMessage::decode(binding.rpc.output(), encoded.as_ref()).map_err(Failure::internal)?;
    if let Some(field) = &binding.item {
        let item = message.get_field(field).as_list().and_then(|list| list.first()?.as_message().cloned());
        message = item.ok_or_else(|| Failure::new(Code::NotFound, format!("{} does not exist", uri.path())))?;
    }
    let json = WholeJson { text: to_json(&message)? + "\n", _encoded: encoded };
    let mut response = json_response(binding.success(), Bytes::from_owner(json));
    response.headers_mut().extend(next_page(binding, uri, &message).map(|link| (header::LINK, link)));
    Ok(response)
}

/// Keeps a call's message, which counts as unread, until its JSON is sent.
struct WholeJson {
    text: String,
    _encoded: Bytes,
}

impl AsRef<[u8]> for WholeJson {
    fn as_ref(&self) -> &[u8] {
        self.text.as_bytes()
    }
}

/// Returns a body that writes each part when the client is ready for it. A failure breaks the body off.
fn body_of_parts(parts: JsonParts, share: CurrentShare) -> Body {
    let next = |mut parts: JsonParts| -> Result<_, Status> {
        let part = parts.next_part().map_err(|failure| Status::internal(failure.message))?;
        Ok(part.map(|text| (Frame::data(Bytes::from(text)), parts)))
    };
    let frames = stream::try_unfold(parts, move |parts| {
        let written = share.clone().compute(move || next(parts));
        async move { written.await.map_err(|error| Status::internal(error.to_string()))? }
    });
    Body::new(StreamBody::new(frames))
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

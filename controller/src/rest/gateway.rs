//! Answers an HTTP request with a call to the gRPC service.

use std::{convert::Infallible, sync::Arc, time::Duration};

use futures_util::{FutureExt, stream};
use http_body_util::{BodyExt as _, StreamBody};
use hyper::{
    Method, Request, Response, StatusCode,
    body::{Body as _, Bytes, Frame, Incoming},
    header::{self, HeaderName, HeaderValue},
    http::request::Parts,
};
use tokio::{sync::oneshot, time::timeout};
use tonic::{Code, Status, body::Body};
use tower::{Service, ServiceExt as _, util::BoxCloneSyncService};

use super::{
    bindings::{Binding, Bindings},
    cross_site,
    failure::Failure,
    headers::{grpc_headers, warning_of},
    json, openapi, request,
    response::{error_response, json_response, transcode, without_body},
};
use crate::{
    listen::{
        CALL_TIMEOUT, HttpHandler, PeerInfo, TlsFiles,
        bodies::{Buffer, FREE_BYTES, MAX_BODY_BYTES, Room, RoomSlot},
        is_of_this_machine,
    },
    priority::CurrentShare,
};

const BODY_TIMEOUT: Duration = Duration::from_secs(30);

/// Limits for reading the body of a refused request. A connection with unread bytes is reset, and its client may miss
/// the response.
const MAX_DISCARDED_BYTES: usize = 256 << 10;
const DISCARD_TIMEOUT: Duration = Duration::from_secs(1);

/// The HTTP API of `grpc`, which has to include the gatekeeper. `tls` is that of the listener.
pub(crate) fn gateway<S>(grpc: S, tls: Option<&TlsFiles>) -> HttpHandler
where
    S: Service<Request<Body>, Response = Response<Body>, Error = Infallible> + Clone + Send + Sync + 'static,
    S::Future: Send + 'static,
{
    let gateway = Gateway {
        grpc: BoxCloneSyncService::new(grpc),
        has_tls: tls.is_some(),
        needs_credentials: tls.is_some_and(TlsFiles::verifies_clients),
    };
    Arc::new(move |request: Request<Incoming>| {
        FutureExt::boxed(CurrentShare::default().scope(gateway.clone().answer(request)))
    })
}

#[derive(Clone)]
struct Gateway {
    grpc: BoxCloneSyncService<Request<Body>, Response<Body>, Infallible>,
    has_tls: bool,
    needs_credentials: bool,
}

/// What a request asks for.
enum Target {
    Document,
    /// With the variables of its path.
    Call(&'static Binding, Vec<String>),
    /// Its path has only these methods.
    OtherMethods(Vec<Method>),
}

impl Gateway {
    async fn answer(self, request: Request<Incoming>) -> Response<Body> {
        let (mut head, mut body) = request.into_parts();
        let is_head = head.method == Method::HEAD;
        if is_head {
            head.method = Method::GET;
        }
        let mut response = match self.target(&head) {
            Ok(Target::Document) => match openapi::document() {
                Ok(document) => json_response(StatusCode::OK, document),
                Err(failure) => error_response(&failure),
            },
            Ok(Target::Call(binding, variables)) => self.call(binding, head, variables, &mut body).await,
            Ok(Target::OtherMethods(allowed)) => method_not_allowed(&allowed),
            Err(failure) => error_response(&failure),
        };
        // A client that is told to wait has to hear that, however large its request is.
        let is_told_to_wait = response.headers().contains_key(header::RETRY_AFTER);
        let limit = if is_told_to_wait { MAX_BODY_BYTES } else { MAX_DISCARDED_BYTES };
        let _ = timeout(DISCARD_TIMEOUT, discard(&mut body, limit)).await;
        response.headers_mut().insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
        response.headers_mut().insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
        if is_head { without_body(response) } else { response }
    }

    fn target(&self, head: &Parts) -> Result<Target, Failure> {
        cross_site::refuse_pages(head)?;
        if !self.has_tls && head.extensions.get::<PeerInfo>().is_none_or(is_of_this_machine) {
            cross_site::refuse_foreign_names(head)?;
        }
        let path = head.uri.path();
        if path == openapi::PATH {
            return Ok(if head.method == Method::GET {
                Target::Document
            } else {
                Target::OtherMethods(vec![Method::GET])
            });
        }
        // An empty name would select everything in some calls.
        let Some(found) = Bindings::get()?.by_path.at(path).ok().filter(|_| !path.contains("//")) else {
            return Err(Failure::new(Code::NotFound, format!("there is no route {path}; see {}", openapi::PATH)));
        };
        let bindings: &'static [Binding] = found.value;
        let variables = found.params.iter().map(|(_, text)| text.to_owned()).collect();
        Ok(match bindings.iter().find(|binding| binding.method == head.method) {
            Some(binding) => Target::Call(binding, variables),
            None => Target::OtherMethods(bindings.iter().map(|it| it.method.clone()).collect()),
        })
    }

    /// The body is read only when the service asks for the message: after it has checked the caller's role and limits.
    async fn call(
        self,
        binding: &'static Binding,
        head: Parts,
        variables: Vec<String>,
        body: &mut Incoming,
    ) -> Response<Body> {
        let has_certificate = head.extensions.get::<PeerInfo>().is_some_and(|peer| peer.names.is_some());
        let is_anonymous =
            self.needs_credentials && !has_certificate && !head.headers.contains_key(header::AUTHORIZATION);
        let (uri, (ask, asked)) = (head.uri.clone(), oneshot::channel());
        let mut request = match grpc_request(binding, &head, ask) {
            Ok(request) => request,
            Err(failure) => return error_response(&failure),
        };
        let slot = RoomSlot::default();
        request.extensions_mut().insert(Arc::clone(&slot));
        let supply = async move {
            let reply = asked.await.ok()?;
            let frame = grpc_frame(binding, head, variables, body, &slot).await;
            // This fails only if the call has ended.
            let _ = reply.send(frame.clone().map_err(|failure| Status::new(failure.code, failure.message)));
            frame.err()
        };
        let (grpc, invalid) = tokio::join!(timeout(CALL_TIMEOUT, FutureExt::boxed(self.grpc.oneshot(request))), supply);
        let Ok(Ok(grpc)) = grpc else {
            return error_response(&Failure::new(Code::DeadlineExceeded, "the call has taken too long"));
        };
        let id = grpc.headers().get(proto::REQUEST_ID).cloned();
        let warning = warning_of(grpc.headers());
        let answer = match invalid {
            Some(failure) => Err(failure),
            None => transcode(binding, uri, grpc).await,
        };
        let mut response = answer.unwrap_or_else(|failure| match failure.code {
            Code::PermissionDenied if is_anonymous => error_response(&Failure::new(
                Code::Unauthenticated,
                "this request needs a client certificate, or a token in the header `Authorization: Bearer`",
            )),
            _ => error_response(&failure),
        });
        response.headers_mut().extend(id.map(|id| (HeaderName::from_static(proto::REQUEST_ID), id)));
        response.headers_mut().extend(warning);
        response
    }
}

/// Where a gRPC request waits for its message.
type Reply = oneshot::Sender<Result<Bytes, Status>>;

/// A request that asks for its message once its body is read.
fn grpc_request(binding: &Binding, head: &Parts, ask: oneshot::Sender<Reply>) -> Result<Request<Body>, Failure> {
    let frame = async move {
        let (reply, replied) = oneshot::channel();
        let _ = ask.send(reply);
        replied.await.unwrap_or_else(|_| Err(Status::cancelled("the client is gone"))).map(Frame::data)
    };
    let mut request = Request::new(Body::new(StreamBody::new(stream::once(frame))));
    *request.method_mut() = Method::POST;
    *request.uri_mut() = binding.grpc_path().parse::<hyper::Uri>().map_err(Failure::internal)?;
    *request.headers_mut() = grpc_headers(&head.headers);
    *request.extensions_mut() = head.extensions.clone();
    Ok(request)
}

/// The message of a request as gRPC sends it.
async fn grpc_frame(
    binding: &'static Binding,
    head: Parts,
    variables: Vec<String>,
    body: &mut Incoming,
    slot: &RoomSlot,
) -> Result<Bytes, Failure> {
    let room = Arc::clone(slot.get().ok_or_else(|| Failure::internal("the call has passed no gatekeeper"))?);
    let late = |_| Failure::invalid("the body has not arrived in time").with_status(StatusCode::REQUEST_TIMEOUT);
    let body = timeout(BODY_TIMEOUT, read(body, &room)).await.map_err(late)??;
    let encode = move || {
        if body.len() > FREE_BYTES {
            // Its texts are parsed, encoded, and framed.
            room.take(3 * body.len() + json::tree_bytes(&body)?, body.len())?;
        }
        let frame = request::message(binding, &head, &variables, &body)?.framed();
        // From here on the message counts, as that of any gRPC call.
        room.clear();
        frame
    };
    CurrentShare::get().compute(encode).await.map_err(Failure::internal)?.map(Bytes::from)
}

async fn read(body: &mut Incoming, room: &Room) -> Result<Vec<u8>, Failure> {
    let announced = body.size_hint().exact().map(|length| usize::try_from(length).unwrap_or(usize::MAX));
    let mut buffer = Buffer::new(room);
    while announced.unwrap_or(buffer.bytes().len()) <= MAX_BODY_BYTES {
        let Some(frame) = body.frame().await else { return Ok(buffer.into_bytes()) };
        let frame = frame.map_err(|error| Failure::invalid(format!("the body cannot be read: {error}")))?;
        if let Err(refusal) = buffer.push(&frame.into_data().unwrap_or_default(), announced) {
            drop(buffer);
            room.clear();
            discard(body, MAX_BODY_BYTES).await;
            return Err(refusal.into());
        }
    }
    Err(Failure::new(Code::OutOfRange, format!("the body is larger than {MAX_BODY_BYTES} bytes")))
}

/// Drops the rest of a body, unless it is longer than `limit` or pauses.
async fn discard(body: &mut Incoming, limit: usize) {
    let mut dropped = 0;
    while dropped + body.size_hint().lower().min(u64::from(u32::MAX)) <= limit as u64 {
        let Ok(Some(Ok(frame))) = timeout(DISCARD_TIMEOUT, body.frame()).await else { return };
        dropped += frame.data_ref().map_or(0, Bytes::len) as u64;
    }
}

fn method_not_allowed(methods: &[Method]) -> Response<Body> {
    let head = methods.contains(&Method::GET).then_some("HEAD");
    let allowed = methods.iter().map(Method::as_str).chain(head).collect::<Vec<_>>().join(", ");
    let failure = Failure::new(Code::Unimplemented, format!("this path allows only {allowed}"));
    let mut response = error_response(&failure.with_status(StatusCode::METHOD_NOT_ALLOWED));
    response.headers_mut().extend(HeaderValue::try_from(allowed).ok().map(|allowed| (header::ALLOW, allowed)));
    response
}

//! The gatekeeper as a layer around all services: limits each client's calls in flight and their bodies, and gives
//! each call that it admits its [`Caller`].

use std::{
    future::{Future, ready},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};

use app::ops::{Caller, Role};
use hyper::body::Bytes;
use proto::MachineKind;
use store::Author;
use tonic::{Code, Status, body::Body, codegen::http, metadata::MetadataMap};
use tower::{BoxError, Layer, Service};
use tracing::{Instrument as _, Span, info_span};
use uuid::Uuid;

use super::{
    admission::Admission,
    credentials::Credentials,
    gatekeeper::Gatekeeper,
    methods::{WATCH_CONFIG, permission_for},
    refusal::{refuse, use_own_names},
    share::InFlight,
};
use crate::{
    listen::{
        PeerInfo,
        bodies::{Room, RoomSlot, bounded},
    },
    priority::{SHORTEST_WAIT, retry_after},
};

/// Longest name of an author, and longest reason, in characters.
const MAX_TEXT_CHARS: usize = 500;

/// Who a call changes the site for, if it is a person or a tenants' service.
fn author_of<Q>(role: &Role, credentials: Option<&Credentials>, request: &http::Request<Q>) -> Option<Author> {
    let path = request.uri().path();
    if !role.is_audited(permission_for(path)) {
        return None;
    }
    let metadata = MetadataMap::from_headers(request.headers().clone());
    let text = |name| {
        let bytes = metadata.get_bin(name)?.to_bytes().ok()?;
        Some(types::first_chars(&String::from_utf8_lossy(&bytes), MAX_TEXT_CHARS))
    };
    let certified = credentials.and_then(Credentials::owner);
    let name = certified.or_else(|| text(proto::AUTHOR)).unwrap_or_else(|| role.to_string());
    let call = path.rsplit('/').next().unwrap_or(path).to_owned();
    let is_id =
        |id: &&str| (1..=64).contains(&id.len()) && id.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'-');
    let given = metadata.get(proto::REQUEST_ID).and_then(|id| id.to_str().ok()).filter(is_id);
    let request = given.map_or_else(|| Uuid::new_v4().to_string(), str::to_owned);
    let tenant = if let Role::OfTenant(name) = role { name.to_string() } else { String::new() };
    Some(Author { name, call, reason: text(proto::REASON).unwrap_or_default(), needs_reason: false, request, tenant })
}

/// Adds the headers to a caller that make its request safe to repeat. Machines send none.
fn with_conditions(caller: Caller, headers: &http::HeaderMap) -> Caller {
    if caller.author().is_none() {
        return caller;
    }
    let key = headers.get(proto::IDEMPOTENCY_KEY).map(|key| String::from_utf8_lossy(key.as_bytes()));
    let only_creates = headers.get(http::header::IF_NONE_MATCH).is_some_and(|tags| tags == "*");
    caller.with_request_key(key.as_deref()).creating_only(only_creates)
}

/// What the log lines and the response of an author's call have: the id of the request.
fn trace_of(author: &Author) -> (Span, Option<http::HeaderValue>) {
    let span = info_span!("request", id = %author.request, call = author.call, by = author.name);
    (span, http::HeaderValue::from_str(&author.request).ok())
}

async fn traced<A, E>(
    (span, id): (Span, Option<http::HeaderValue>),
    answer: impl Future<Output = Result<http::Response<A>, E>>,
) -> Result<http::Response<A>, E> {
    let mut response = answer.instrument(span).await?;
    response.headers_mut().extend(id.map(|id| (http::HeaderName::from_static(proto::REQUEST_ID), id)));
    Ok(response)
}

/// A call in flight, with its permit and the room for its message.
struct WithPermit<F> {
    answer: F,
    _permit: (InFlight, Arc<Room>),
}

impl<S> Layer<S> for Gatekeeper {
    type Service = Guarded<S>;

    fn layer(&self, inner: S) -> Guarded<S> {
        Guarded { inner, gatekeeper: self.clone() }
    }
}

/// A service behind a gatekeeper.
#[derive(Debug, Clone)]
pub(crate) struct Guarded<S> {
    inner: S,
    gatekeeper: Gatekeeper,
}

impl<S, Q, A> Service<http::Request<Q>> for Guarded<S>
where
    S: Service<http::Request<Body>, Response = http::Response<A>> + Clone + Send + 'static,
    Q: hyper::body::Body<Data = Bytes, Error: Into<BoxError>> + Send + 'static,
    S::Future: Send + 'static,
    S::Error: Send + 'static,
    A: Default + Send + 'static,
{
    type Response = S::Response;
    type Error = S::Error;
    type Future = Answer<A, S::Error>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: http::Request<Q>) -> Self::Future {
        let Some(keys) = self.gatekeeper.wait_for_keys(&request) else { return self.guard(request) };
        let mut later = self.clone();
        Box::pin(async move {
            keys.await;
            std::future::poll_fn(|context| later.inner.poll_ready(context)).await?;
            later.guard(request).await
        })
    }
}

type Answer<A, E> = Pin<Box<dyn Future<Output = Result<http::Response<A>, E>> + Send>>;

impl<S> Guarded<S> {
    fn guard<Q, A>(&mut self, mut request: http::Request<Q>) -> Answer<A, S::Error>
    where
        S: Service<http::Request<Body>, Response = http::Response<A>, Future: Send + 'static, Error: Send + 'static>,
        Q: hyper::body::Body<Data = Bytes, Error: Into<BoxError>> + Send + 'static,
        A: Default + Send + 'static,
    {
        let peer = request.extensions().get::<PeerInfo>().cloned();
        let admitted = self.gatekeeper.admit(&request).and_then(|(role, token)| {
            let too_many =
                |max| retry_after(SHORTEST_WAIT, format!("{role} has {max} calls in flight: wait for their answers"));
            let permit = match &token {
                Some(Credentials::Token(token)) => self.gatekeeper.shares.take_for_token(&role, &token.hash),
                Some(Credentials::SignIn(sign_in)) => self.gatekeeper.shares.take_for_token(&role, &sign_in.name),
                Some(Credentials::Connection(_)) | None => self.gatekeeper.shares.take(&role, peer.as_ref()),
            };
            permit.map_err(too_many).map(|permit| (role, token, permit))
        });
        match admitted {
            Ok((role, token, permit)) => {
                let credentials = token.or(peer.map(Credentials::Connection));
                let token = credentials.as_ref().and_then(Credentials::token);
                let is_host = matches!(&role, Role::Machine(id) if id.kind() != MachineKind::Dpu);
                let needs_reason = self.gatekeeper.requires_reasons && !role.is_for_tenants() && role != Role::Viewer;
                let author =
                    author_of(&role, credentials.as_ref(), &request).map(|author| Author { needs_reason, ..author });
                // Machines have only one stream, and make most calls.
                if !matches!(role, Role::Machine(_)) || request.uri().path() == WATCH_CONFIG {
                    request.extensions_mut().insert(Admission(credentials.map(|own| (self.gatekeeper.clone(), own))));
                }
                let room = Arc::new(permit.room(&role, request.uri().path()));
                if let Some(slot) = request.extensions().get::<RoomSlot>() {
                    slot.get_or_init(|| Arc::clone(&room));
                }
                if author.is_some() {
                    request.extensions_mut().insert(permit.outbox());
                }
                let trace = author.as_ref().map(trace_of);
                let trace = trace.map(|trace| (trace, Caller::new(role.clone(), None)));
                let caller = with_conditions(Caller::new(role, author).with_token(token), request.headers());
                request.extensions_mut().insert(caller);
                let (head, body) = request.into_parts();
                let body = bounded(Body::new(body), &head.uri, Arc::clone(&room));
                let answer = self.inner.call(http::Request::from_parts(head, body));
                let call = WithPermit { answer, _permit: (permit, room) };
                if let Some((trace, reader)) = trace {
                    return Box::pin(async move {
                        let WithPermit { answer, _permit } = call;
                        let mut response = traced(trace, answer).await?;
                        use_own_names(&reader, &mut response);
                        Ok(response)
                    });
                }
                if !is_host {
                    return Box::pin(async move {
                        let WithPermit { answer, _permit } = call;
                        answer.await
                    });
                }
                // Software on a host must not find out what exists, and NOT_FOUND has a special meaning for machines.
                Box::pin(async move {
                    let WithPermit { answer, _permit } = call;
                    let answer = answer.await?;
                    let code = answer.headers().get("grpc-status").map(|code| Code::from_bytes(code.as_bytes()));
                    match code {
                        Some(Code::NotFound) => Ok(Status::permission_denied("that is not for a host").into_http()),
                        _ => Ok(answer),
                    }
                })
            }
            Err(refusal) => {
                let path = request.uri().path();
                self.gatekeeper.log(path, peer.as_ref(), &refusal);
                Box::pin(ready(Ok(refuse(path, refusal))))
            }
        }
    }
}

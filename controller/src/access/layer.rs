//! The gatekeeper, a layer around all services: authenticates the caller, limits its calls in flight, and refuses calls
//! that its role does not permit.

use std::{
    future::{Future, ready},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};

use proto::MachineKind;
use tonic::{Code, Status, codegen::http, metadata::MetadataMap};
use tower::{Layer, Service};
use tracing::{Instrument as _, info, info_span};
use uuid::Uuid;

use super::{
    Admission, Caller, Clients, RefusedCertificates, refuse,
    share::{InFlight, Shares},
};
use crate::{
    Timestamp,
    listen::{PeerInfo, Rated, is_of_this_machine},
    store::{self, Author},
};

/// Longest name of an author, and longest reason, in characters.
const LONGEST_TEXT: usize = 500;

/// The health service, which any client may call, e.g. a load balancer.
pub(crate) const HEALTH_SERVICE: &str = "/grpc.health.v1.Health/";

/// Passes permitted calls to the services, with their [`Caller`].
#[derive(Debug, Clone)]
pub(crate) struct Gatekeeper {
    /// `None` if clients need no certificates.
    clients: Option<Arc<Clients>>,
    refused: Option<Arc<RefusedCertificates>>,
    shares: Shares,
    refusals: Arc<Rated>,
    requires_reasons: bool,
}

impl Gatekeeper {
    /// With `clients`, certificates determine the roles; without, everybody may do everything.
    pub(crate) fn new(clients: Option<Clients>, refused: Option<Arc<RefusedCertificates>>) -> Self {
        Self {
            clients: clients.map(Arc::new),
            refused,
            shares: Shares::default(),
            refusals: Arc::default(),
            requires_reasons: false,
        }
    }

    /// Whether operators have to give a reason for each change.
    pub(crate) fn requiring_reasons(self, requires_reasons: bool) -> Self {
        Self { requires_reasons, ..self }
    }

    fn caller<Q>(&self, request: &http::Request<Q>) -> Result<Caller, Status> {
        let Some(clients) = &self.clients else { return Ok(Caller::Anybody) };
        let path = request.uri().path();
        if path.starts_with(HEALTH_SERVICE) {
            return Ok(Caller::Anybody);
        }
        let caller = self.known(clients, request.extensions().get::<PeerInfo>())?;
        if caller.may_call(path) {
            Ok(caller)
        } else {
            Err(Status::permission_denied(format!("{caller} may not call {path}")))
        }
    }
}

impl Gatekeeper {
    /// Whether a connection is an operator's: by its certificate or, if clients need none, by its address.
    pub(crate) fn is_operator(&self, peer: &PeerInfo) -> bool {
        match &self.clients {
            Some(clients) => matches!(self.known(clients, Some(peer)), Ok(Caller::Operator)),
            None => is_of_this_machine(peer),
        }
    }

    /// Whether a service may do the work of an action. Without certificates, anybody may.
    pub(crate) fn is_served(&self, action: &str) -> bool {
        self.clients.as_ref().is_none_or(|clients| clients.has_service_for(action))
    }

    /// A warning for each line of `access.refused` that revokes nothing.
    pub(crate) fn invalid_revocations(&self) -> Vec<String> {
        self.refused.as_ref().map(|refused| refused.invalid_lines()).unwrap_or_default()
    }

    /// Why a client that was admitted no longer is.
    pub(super) fn refusal(&self, peer: &PeerInfo) -> Option<Status> {
        self.known(self.clients.as_deref()?, Some(peer)).err()
    }

    fn known(&self, clients: &Clients, peer: Option<&PeerInfo>) -> Result<Caller, Status> {
        let Some(names) = peer.and_then(|peer| peer.names.as_ref()) else { return Ok(Caller::Nobody) };
        // TLS checks this only when a connection is opened, which can stay open for long.
        if names.end.is_some_and(|end| Timestamp::now().since_epoch() > end) {
            return Err(Status::permission_denied("the client's certificate has expired"));
        }
        if self.refused.as_ref().is_some_and(|refused| refused.has(names)) {
            return Err(Status::permission_denied("the client's certificate is refused here"));
        }
        clients.caller(names).map_err(|unknown| Status::permission_denied(unknown.to_string()))
    }

    /// Logs a refused call, with limits for the number and length of lines.
    fn log(&self, path: &str, peer: Option<&PeerInfo>, refusal: &Status) {
        if let Some(times) = self.refusals.now() {
            let call: String = path.chars().take(80).collect();
            let refusal: String = refusal.message().chars().take(200).collect();
            let client = peer.and_then(|peer| peer.names.as_ref()).map(|names| format!("{:.200}", names.owner()));
            let address = peer.map(|peer| peer.address.to_string());
            info!(call, client, address, refusal, times, "a call was refused");
        }
    }
}

/// Who a call changes the site for, if it is a person or a tenants' service.
fn author_of<Q>(caller: &Caller, peer: Option<&PeerInfo>, request: &http::Request<Q>) -> Option<Author> {
    let path = request.uri().path();
    if !caller.is_author_of(path) {
        return None;
    }
    let metadata = MetadataMap::from_headers(request.headers().clone());
    let text = |name| {
        let bytes = metadata.get_bin(name)?.to_bytes().ok()?;
        Some(String::from_utf8_lossy(&bytes).chars().take(LONGEST_TEXT).collect::<String>())
    };
    let certified = peer.and_then(|peer| peer.names.as_ref()).map(|names| names.owner());
    let name = certified.or_else(|| text(proto::AUTHOR)).unwrap_or_else(|| caller.to_string());
    let call = path.rsplit('/').next().unwrap_or(path).to_owned();
    let is_id =
        |id: &&str| (1..=64).contains(&id.len()) && id.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'-');
    let given = metadata.get(proto::REQUEST_ID).and_then(|id| id.to_str().ok()).filter(is_id);
    let request = given.map_or_else(|| Uuid::new_v4().to_string(), str::to_owned);
    Some(Author { name, call, reason: text(proto::REASON).unwrap_or_default(), needs_reason: false, request })
}

/// Answers a call on behalf of its author. Its log lines and its response have the id of the request.
async fn on_behalf<A, E>(
    author: Author,
    answer: impl Future<Output = Result<http::Response<A>, E>>,
) -> Result<http::Response<A>, E> {
    let span = info_span!("request", id = %author.request, call = author.call, by = author.name);
    let id = http::HeaderValue::from_str(&author.request);
    let mut response = store::by(Some(author), answer).instrument(span).await?;
    response.headers_mut().extend(id.ok().map(|id| (http::HeaderName::from_static(proto::REQUEST_ID), id)));
    Ok(response)
}

/// A call in flight, with its permit.
struct WithPermit<F> {
    answer: F,
    _place: InFlight,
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
    S: Service<http::Request<Q>, Response = http::Response<A>>,
    S::Future: Send + 'static,
    S::Error: Send + 'static,
    A: Default + Send + 'static,
{
    type Response = S::Response;
    type Error = S::Error;
    type Future = Pin<Box<dyn Future<Output = Result<S::Response, S::Error>> + Send>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, mut request: http::Request<Q>) -> Self::Future {
        let peer = request.extensions().get::<PeerInfo>().cloned();
        let admitted = self.gatekeeper.caller(&request).and_then(|caller| {
            let too_many = |most| {
                Status::resource_exhausted(format!("{caller} has {most} calls in flight: wait for their answers"))
            };
            self.gatekeeper.shares.take(&caller, peer.as_ref()).map_err(too_many).map(|place| (caller, place))
        });
        match admitted {
            Ok((caller, place)) => {
                let is_host = matches!(&caller, Caller::Machine(id) if id.kind() != MachineKind::Dpu);
                let needs_reason = self.gatekeeper.requires_reasons && caller != Caller::Tenant;
                let author = author_of(&caller, peer.as_ref(), &request).map(|one| Author { needs_reason, ..one });
                // Machines have no streams, and make most calls.
                if !matches!(caller, Caller::Machine(_)) {
                    request.extensions_mut().insert(Admission(peer.map(|peer| (self.gatekeeper.clone(), peer))));
                }
                request.extensions_mut().insert(caller);
                let held = WithPermit { answer: self.inner.call(request), _place: place };
                if let Some(author) = author {
                    return Box::pin(async move {
                        let WithPermit { answer, _place } = held;
                        on_behalf(author, answer).await
                    });
                }
                if !is_host {
                    return Box::pin(async move {
                        let WithPermit { answer, _place } = held;
                        answer.await
                    });
                }
                // Software on a host must not find out what exists, and NOT_FOUND has a special meaning for machines.
                Box::pin(async move {
                    let WithPermit { answer, _place } = held;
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

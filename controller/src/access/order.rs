//! The layer that gives each admitted call its place in the order of service. It lies within the gatekeeper.

use std::{
    convert::Infallible,
    sync::Arc,
    task::{Context, Poll},
};

use app::ops::{Caller, Role};
use futures_util::future::{BoxFuture, Either};
use http_body_util::{BodyExt as _, Full};
use hyper::{Request, Response};
use store::Priority;
use tonic::{Code, Status, body::Body};
use tower::{Layer, Service, ServiceExt as _};
use tracing::Instrument as _;

use super::methods::{is_for_machines, only_reads};
use crate::{
    listen::bodies::Outbox,
    priority::{Class, CurrentShare, Lanes, SHORTEST_WAIT, Share, respond},
};

/// The calls by which an operator cuts a host or a client off.
const CUT_OFFS: [&str; 2] = ["/forge.Forge/SetManagedHostQuarantineState", "/site.Site/RevokeApiToken"];

/// Clients ask this to find the active controller.
const VERSION: &str = "/forge.Forge/Version";

#[derive(Debug, PartialEq, Eq)]
enum Place {
    /// The call begins at once, and passes other writers.
    CutOff,
    /// The call begins at once.
    Direct,
    /// The call waits for a seat.
    Lane(Class),
}

fn place_of(role: &Role, path: &str) -> Place {
    match role {
        Role::Machine(_) | Role::Nobody | Role::FabricAgent => Place::Direct,
        _ if is_for_machines(path) || path == VERSION || path.starts_with("/grpc.") => Place::Direct,
        Role::Operator | Role::Anybody if CUT_OFFS.contains(&path) => Place::CutOff,
        Role::Operator | Role::Anybody => Place::Lane(Class::Operators),
        Role::Tenant | Role::Observer | Role::Service(_) => Place::Lane(Class::Services),
        Role::OfTenant(name) => Place::Lane(Class::Tenant(Arc::clone(name))),
        Role::Viewer => Place::Lane(Class::Viewers),
    }
}

fn writer_priority(class: Class) -> Priority {
    match class {
        Class::Operators => Priority::Operator,
        Class::Services | Class::Viewers => Priority::Service,
        Class::Tenant(name) => Priority::Tenant(name),
    }
}

/// The order of service as a layer.
#[derive(Clone)]
pub(crate) struct Order(pub(crate) Arc<Lanes>);

impl<S> Layer<S> for Order {
    type Service = Ordered<S>;

    fn layer(&self, inner: S) -> Ordered<S> {
        Ordered { inner, lanes: Arc::clone(&self.0) }
    }
}

/// A service whose calls are served in order.
#[derive(Clone)]
pub(crate) struct Ordered<S> {
    inner: S,
    lanes: Arc<Lanes>,
}

impl<S> Service<Request<Body>> for Ordered<S>
where
    S: Service<Request<Body>, Response = Response<Body>, Error = Infallible> + Clone + Send + 'static,
    S::Future: Send + 'static,
{
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = Either<S::Future, BoxFuture<'static, Result<Response<Body>, Infallible>>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let role = request.extensions().get::<Caller>().map_or(&Role::Nobody, Caller::role);
        let class = match place_of(role, request.uri().path()) {
            Place::Direct => return Either::Left(self.inner.call(request)),
            Place::CutOff => return Either::Right(Box::pin(Priority::CutOff.scope(self.inner.call(request)))),
            Place::Lane(class) => class,
        };
        let share = self.lanes.share(&class);
        let inner = self.inner.clone();
        let handler: Handler = Box::new(move |request| Box::pin(writer_priority(class).scope(inner.oneshot(request))));
        Either::Right(Box::pin(async move {
            let response = in_lane(share, request, handler).await.unwrap_or_else(Status::into_http);
            Ok(with_time_to_retry(response))
        }))
    }
}

type Handler = Box<dyn FnOnce(Request<Body>) -> BoxFuture<'static, Result<Response<Body>, Infallible>> + Send>;

async fn in_lane(share: Share, request: Request<Body>, handler: Handler) -> Result<Response<Body>, Status> {
    share.check_budget()?;
    let current = CurrentShare::get();
    current.set(&share);
    // The message comes first. Otherwise the call would give its seat up to wait for it, and then work without one.
    let (head, body) = request.into_parts();
    let message = current.scope(body.collect()).await?.to_bytes();
    let outbox = head.extensions.get::<Outbox>().cloned();
    let only_reads = only_reads(head.uri.path());
    let answer = handler(Request::from_parts(head, Body::new(Full::new(message))));
    let call = async move {
        let Ok(response) = match outbox {
            Some(outbox) => outbox.count(only_reads, answer).await,
            None => answer.await,
        };
        response
    };
    respond(share, Box::pin(call.in_current_span())).await
}

/// Tells a caller when to come back who has found the writer busy, or something else unavailable.
fn with_time_to_retry(mut response: Response<Body>) -> Response<Body> {
    let code = response.headers().get("grpc-status").map(|code| Code::from_bytes(code.as_bytes()));
    if code == Some(Code::Unavailable) {
        response.headers_mut().entry(proto::RETRY_AFTER).or_insert(SHORTEST_WAIT.as_secs().into());
    }
    response
}

#[cfg(test)]
mod tests {
    use app::ops::Permission;

    use super::*;

    #[test]
    fn only_operators_cut_off_and_polls_never_wait() {
        let acme = Role::OfTenant("acme".into());
        for path in CUT_OFFS {
            assert!(proto::permission_of!(path, Permission).is_some(), "there is no call {path}");
            assert_eq!(place_of(&Role::Operator, path), Place::CutOff);
            assert_eq!(place_of(&acme, path), Place::Lane(Class::Tenant("acme".into())));
        }
        for role in [Role::Machine(testbed::dpu_id(1, 0)), Role::Anybody] {
            assert_eq!(place_of(&role, "/forge.Forge/GetManagedHostNetworkConfig"), Place::Direct);
            assert_eq!(place_of(&role, "/forge.Forge/RecordDpuNetworkStatus"), Place::Direct);
        }
        assert_eq!(place_of(&Role::Anybody, "/site.Site/ListHosts"), Place::Lane(Class::Operators));
        assert_eq!(place_of(&Role::Viewer, "/site.Site/ListHosts"), Place::Lane(Class::Viewers));
    }
}

//! A layer around all services: only the controller that leads its database answers calls. A standby, or a controller
//! that was paused while another took over, sends its clients on.

use std::{
    future::{Future, ready},
    pin::Pin,
    task::{Context, Poll},
};

use store::LeaderLease;
use tonic::{Status, codegen::http};
use tower::{Layer, Service};

use crate::access::{HEALTH_SERVICE, refuse};

/// Refuses all calls but those about health with UNAVAILABLE while this controller does not lead.
#[derive(Debug, Clone)]
pub(super) struct OnlyLeader(pub(super) LeaderLease);

impl<S> Layer<S> for OnlyLeader {
    type Service = Led<S>;

    fn layer(&self, inner: S) -> Led<S> {
        Led { inner, lead: self.0.clone() }
    }
}

/// A service that only the leader offers.
#[derive(Debug, Clone)]
pub(super) struct Led<S> {
    inner: S,
    lead: LeaderLease,
}

fn refusal() -> Status {
    Status::unavailable(
        "this controller is a standby, or has lost its lock on the database: call the site's active controller",
    )
}

impl<S, Q, A> Service<http::Request<Q>> for Led<S>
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

    fn call(&mut self, request: http::Request<Q>) -> Self::Future {
        if request.uri().path().starts_with(HEALTH_SERVICE) {
            return Box::pin(self.inner.call(request));
        }
        let path = request.uri().path().to_owned();
        if !self.lead.is_held() {
            return Box::pin(ready(Ok(refuse(&path, refusal()))));
        }
        let (lead, answer) = (self.lead.clone(), self.inner.call(request));
        Box::pin(async move {
            let answer = answer.await?;
            // This process may have been paused since it began.
            Ok(if lead.is_held() { answer } else { refuse(&path, refusal()) })
        })
    }
}

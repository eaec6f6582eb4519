//! Produces a response within a share. That includes its body, because tonic and the web UI encode while it is read.

use axum::{
    extract::{Request, State},
    middleware::Next,
    response::IntoResponse as _,
};
use futures_util::{FutureExt as _, StreamExt as _, future::BoxFuture, stream};
use http_body_util::{BodyExt as _, StreamBody};
use hyper::{
    Response, StatusCode,
    body::{Body as _, Bytes, Frame},
};
use tonic::{Status, body::Body};

use super::share::Share;

/// A response of one message has that and its trailers.
const FRAMES_OF_ONE_MESSAGE: usize = 2;

type NextFrame = Result<Frame<Bytes>, Status>;

/// Runs a call within a share.
///
/// # Errors
/// If the tenant has used up its CPU time.
pub(crate) async fn respond(share: Share, call: BoxFuture<'static, Response<Body>>) -> Result<Response<Body>, Status> {
    let for_body = share.clone();
    share.begin(Box::pin(async move { call.await.map(|body| shared_body(for_body, body)) })).await
}

/// Is the same as a middleware for pages.
pub(crate) async fn within_share(State(share): State<Share>, request: Request, next: Next) -> axum::response::Response {
    match respond(share, Box::pin(async move { next.run(request).await.map(Body::new) })).await {
        Ok(response) => response.into_response(),
        Err(refusal) => (StatusCode::TOO_MANY_REQUESTS, refusal.message().to_owned()).into_response(),
    }
}

/// Reads the first frames of a body on this thread, and has the others read within the share.
fn shared_body(share: Share, mut body: Body) -> Body {
    let is_complete = body.is_end_stream() || body.size_hint().exact().is_some();
    if is_complete {
        return body;
    }
    let mut first = Vec::new();
    let mut has_ended = false;
    while !has_ended && first.len() < FRAMES_OF_ONE_MESSAGE {
        let Some(frame) = body.frame().now_or_never() else { break };
        has_ended = !matches!(&frame, Some(Ok(frame)) if frame.is_data());
        first.extend(frame);
    }
    let rest = stream::unfold(Rest { share, body, has_ended }, Rest::next_frame);
    Body::new(StreamBody::new(stream::iter(first).chain(rest.fuse())))
}

/// The part of a body that has yet to be read.
struct Rest {
    share: Share,
    body: Body,
    has_ended: bool,
}

impl Rest {
    async fn next_frame(mut self) -> Option<(NextFrame, Self)> {
        if self.has_ended {
            return None;
        }
        let share = self.share.clone();
        let read = async move {
            let frame = self.body.frame().await?;
            Some((frame, self))
        };
        share.resume(Box::pin(read)).await
    }
}

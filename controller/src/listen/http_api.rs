//! The requests on the port of gRPC that are not gRPC: all of HTTP/1.1, and some of HTTP/2.

use std::{convert::Infallible, sync::Arc};

use futures_util::{FutureExt as _, future::BoxFuture};
use hyper::{Method, Request, Response, body::Incoming, header, server::conn::http1, service::Service};
use hyper_util::rt::{TokioIo, TokioTimer};
use tonic::body::Body;

use super::{
    accept::HANDSHAKE_TIMEOUT,
    browsers::MAX_HEAD_BYTES,
    stream::{Connection, PeerInfo},
};

/// Answers requests that have the [`PeerInfo`] of their connection.
pub(crate) type HttpHandler = Arc<dyn Fn(Request<Incoming>) -> BoxFuture<'static, Response<Body>> + Send + Sync>;

pub(super) type Answer = BoxFuture<'static, Result<Response<Body>, Infallible>>;

/// Whether a request of HTTP/2 is a gRPC call. tonic takes any media type, so a web page could make a browser send one,
/// with the browser's certificate; such a request has an origin, and cannot have gRPC's media type.
pub(super) fn is_grpc<B>(request: &Request<B>) -> bool {
    let headers = request.headers();
    let says_grpc =
        || headers.get(header::CONTENT_TYPE).is_some_and(|it| it.as_bytes().starts_with(b"application/grpc"));
    request.method() == Method::POST
        && !request.uri().path().starts_with("/api/")
        && (!headers.contains_key(header::ORIGIN) || says_grpc())
}

pub(super) fn answer(handler: &HttpHandler, request: Request<Incoming>) -> Answer {
    handler(request).map(Ok).boxed()
}

/// Serves a connection of HTTP/1.1, when it is polled.
pub(super) fn http1_connection(
    connection: Connection,
    handler: HttpHandler,
) -> http1::Connection<TokioIo<Connection>, Http1Service> {
    let service = Http1Service { handler, peer: connection.peer() };
    let mut http = http1::Builder::new();
    // This also ends connections that are idle between two requests.
    http.timer(TokioTimer::new()).header_read_timeout(HANDSHAKE_TIMEOUT).max_buf_size(MAX_HEAD_BYTES);
    http.serve_connection(TokioIo::new(connection), service)
}

/// The handler for one connection.
pub(super) struct Http1Service {
    handler: HttpHandler,
    peer: PeerInfo,
}

impl Service<Request<Incoming>> for Http1Service {
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = Answer;

    fn call(&self, mut request: Request<Incoming>) -> Answer {
        request.extensions_mut().insert(self.peer.clone());
        answer(&self.handler, request)
    }
}

//! Serves gRPC over accepted connections. tonic's own server cannot be told to keep no table of headers, whose entries
//! hold on to old buffers, and needs more memory for each connection.

use std::{convert::Infallible, future::Future, pin::pin, sync::Arc, time::Duration};

use futures_util::future::Either;
use hyper::{body::Incoming, server::conn::http2, service::service_fn};
use hyper_util::{
    rt::{TokioExecutor, TokioIo, TokioTimer},
    server::graceful::GracefulShutdown,
};
use tokio::sync::mpsc;
use tonic::{Status, body::Body, codegen::http};
use tower::{Service, ServiceExt as _};

use super::{
    http_api::{self, HttpHandler},
    long_errors::with_short_error,
    reasons::with_general_reason,
    stream::Connection,
};

/// Limit for concurrent calls on one connection.
const MAX_STREAMS: u32 = 256;

/// Silence on a connection after which it is checked. Longer than agents' interval, so that working ones are never pinged.
const PING_AFTER: Duration = Duration::from_secs(120);
const PING_TIMEOUT: Duration = Duration::from_secs(10);

/// Longest time until the answer to a call begins.
pub(crate) const CALL_TIMEOUT: Duration = Duration::from_secs(120);

/// Serves `service`, whose requests get the [`super::stream::PeerInfo`] of their connection. Once `stop` is ready, it accepts no
/// more connections and calls, and ends with the last call. Requests that are not gRPC go to `api`.
pub(crate) async fn serve_grpc<S>(
    mut incoming: mpsc::Receiver<Connection>,
    service: S,
    api: HttpHandler,
    stop: impl Future<Output = ()>,
) where
    S: Service<http::Request<Incoming>, Response = http::Response<Body>, Error = Infallible, Future: Send>,
    S: Clone + Send + 'static,
{
    let mut http = http2::Builder::new(TokioExecutor::new());
    http.timer(TokioTimer::new()).keep_alive_interval(PING_AFTER).keep_alive_timeout(PING_TIMEOUT);
    http.max_concurrent_streams(MAX_STREAMS).header_table_size(0).auto_date_header(false);
    let (open, mut stop) = (GracefulShutdown::new(), pin!(stop));
    while let Some(connection) = tokio::select! { next = incoming.recv() => next, () = &mut stop => None } {
        if !connection.is_http2() {
            tokio::spawn(open.watch(http_api::http1_connection(connection, Arc::clone(&api))));
            continue;
        }
        let (service, api, peer) = (service.clone(), Arc::clone(&api), connection.peer());
        let service = service_fn(move |mut request: http::Request<Incoming>| {
            request.extensions_mut().insert(peer.clone());
            if !http_api::is_grpc(&request) {
                return Either::Left(http_api::answer(&api, request));
            }
            let limit = request.headers().get("grpc-timeout").and_then(|limit| time_limit(limit.to_str().ok()?));
            let answer = tokio::time::timeout(
                limit.map_or(CALL_TIMEOUT, |limit| limit.min(CALL_TIMEOUT)),
                service.clone().oneshot(request),
            );
            Either::Right(async {
                let answer =
                    answer.await.unwrap_or_else(|_| Ok(Status::cancelled("the call has taken too long").into_http()));
                answer.map(with_short_error).map(with_general_reason)
            })
        });
        // Not within an async block, which would have room for it twice.
        tokio::spawn(open.watch(http.serve_connection(TokioIo::new(connection), service)));
    }
    drop(incoming);
    open.shutdown().await;
}

/// A client's limit for a call: a number and a unit ("gRPC over HTTP2", Timeout). It may be gone without saying so.
fn time_limit(text: &str) -> Option<Duration> {
    let (number, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
    let unit = match unit {
        "H" => Duration::from_secs(3_600),
        "M" => Duration::from_secs(60),
        "S" => Duration::from_secs(1),
        "m" => Duration::from_millis(1),
        "u" => Duration::from_micros(1),
        "n" => Duration::from_nanos(1),
        _ => return None,
    };
    unit.checked_mul(number.parse().ok()?)
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_time_limit_has_a_unit() {
        for (text, millis) in [("2M", Some(120_000)), ("9999000u", Some(9_999)), ("5", None), ("S", None), ("", None)] {
            assert_eq!(super::time_limit(text).map(|limit| limit.as_millis()), millis, "{text}");
        }
    }
}

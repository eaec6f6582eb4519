//! Serves the boot service's connections. They have a few threads of low priority to themselves, so that downloads take
//! no time from DPUs' polls.

use std::{io, net::SocketAddr, num::NonZeroUsize, sync::Arc, time::Duration};

use axum::{
    Extension, Router,
    extract::{Request, State},
    http::StatusCode,
    middleware::{Next, from_fn_with_state},
    response::{IntoResponse as _, Response},
};
use hyper::server::conn::http1;
use hyper_util::{
    rt::{TokioIo, TokioTimer},
    service::TowerToHyperService,
};
use tokio::{
    net::{TcpListener, TcpStream},
    runtime::{Builder, Runtime},
    time::{sleep, timeout},
};
use tower::Layer as _;
use tracing::{debug, warn};

use super::{
    routes::is_short,
    slots::{Slot, Slots},
    stream::Download,
};
use crate::{
    listen::{ACCEPT_RETRY_DELAY, Rated, raise_file_limit},
    metrics::BootMetrics,
};

/// Limit for connections, if there are enough file descriptors. Each has a few buffers of 64 KiB.
const MAX_CONNECTIONS: usize = 2048;
/// Limit for the head of a request, and for what is queued behind the chunk that is being sent, in bytes.
const MAX_BUFFER_BYTES: usize = 16 << 10;
/// Limits for the time until a request's head has arrived, without progress of a response, and of a whole connection.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);
const STALL_TIMEOUT: Duration = Duration::from_secs(120);
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(4 * 3600);
/// Time without progress after which a connection gives way to a new one, if no slot is free.
const DISPLACE_AFTER: Duration = Duration::from_secs(10);

/// A runtime that can be dropped within another one.
struct Threads(Option<Runtime>);

impl Drop for Threads {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}

/// Serves `router` until this is dropped, which closes all connections. Returns only if it cannot.
pub(crate) async fn serve_boot(listener: TcpListener, router: Router, metrics: BootMetrics) -> io::Result<()> {
    let workers = (std::thread::available_parallelism().map_or(1, NonZeroUsize::get) / 4).clamp(1, 4);
    let listener = listener.into_std()?;
    let runtime = Builder::new_multi_thread()
        .worker_threads(workers)
        .max_blocking_threads(2 * workers)
        .thread_name("boot")
        .on_thread_start(lower_priority)
        .enable_all()
        .build()?;
    let accepting = runtime.spawn(accept(listener, router, metrics));
    let _threads = Threads(Some(runtime));
    accepting.await?
}

/// Only Linux has a priority for each thread.
fn lower_priority() {
    #[cfg(target_os = "linux")]
    let _ = rustix::process::nice(10);
}

async fn accept(listener: std::net::TcpListener, router: Router, metrics: BootMetrics) -> io::Result<()> {
    let listener = TcpListener::from_std(listener)?;
    // A download takes two file descriptors, and about half of all are left to the rest of the daemon.
    let slots = Slots::new(MAX_CONNECTIONS.min(raise_file_limit() / 4), DISPLACE_AFTER);
    let (scripts, failures) =
        (router.clone().layer(from_fn_with_state(metrics.clone(), only_scripts)), Rated::default());
    loop {
        let (stream, client) = match listener.accept().await {
            Ok(accepted) => accepted,
            Err(error) => {
                if let Some(times) = failures.now() {
                    warn!(%error, times, "a connection to the boot service cannot be accepted");
                }
                sleep(ACCEPT_RETRY_DELAY).await;
                continue;
            }
        };
        let slot = slots.take(client.ip());
        if slot.is_spare
            && let Some(times) = failures.now()
        {
            warn!(%client, times, "the boot service has too many connections: one gets only scripts");
        }
        let (router, metrics) = (if slot.is_spare { &scripts } else { &router }.clone(), metrics.clone());
        tokio::spawn(async move {
            metrics.connections.inc();
            tokio::select! {
                ended = timeout(CONNECTION_TIMEOUT, answer(stream, client, router, &slot, &metrics)) => {
                    debug!(%client, ?ended, "a connection to the boot service has ended");
                }
                () = slot.activity.displaced() => {
                    metrics.refused.inc();
                    debug!(%client, "a connection to the boot service has given way to another");
                }
            }
            metrics.connections.dec();
        });
        // Displaced connections close their files, and new ones are answered, before a burst displaces more.
        tokio::task::yield_now().await;
    }
}

/// Refuses downloads, for a connection with a spare slot.
async fn only_scripts(State(metrics): State<BootMetrics>, request: Request, next: Next) -> Response {
    if is_short(request.uri().path()) {
        return next.run(request).await;
    }
    metrics.refused.inc();
    (StatusCode::SERVICE_UNAVAILABLE, "the boot service has too many downloads\n").into_response()
}

async fn answer(
    stream: TcpStream,
    client: SocketAddr,
    router: Router,
    slot: &Slot,
    metrics: &BootMetrics,
) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let stream = Download::new(stream, STALL_TIMEOUT, metrics.sent_bytes.clone(), Arc::clone(&slot.activity));
    let service = TowerToHyperService::new(Extension(client).layer(router));
    let mut http = http1::Builder::new();
    // Some firmware compares the names of headers with their case.
    http.title_case_headers(true).max_buf_size(MAX_BUFFER_BYTES).keep_alive(!slot.is_spare);
    http.timer(TokioTimer::new()).header_read_timeout(IDLE_TIMEOUT);
    http.serve_connection(TokioIo::new(stream), service).await.map_err(io::Error::other)
}

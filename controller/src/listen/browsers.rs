//! Connections of browsers to the web page: HTTP/1.1, over TLS if the site has it.
//!
//! Anybody can connect, as a login is only seen in a request. So a new connection over the limit closes the oldest, and
//! nobody can keep operators out by holding connections; a browser that loses its stream of updates opens another.

use std::{convert::Infallible, io, net::SocketAddr, sync::Arc};

use axum::{Extension, Router};
use hyper::server::conn::http1;
use hyper_util::{
    rt::{TokioIo, TokioTimer},
    service::TowerToHyperService,
};
use rustls::ServerConfig;
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::{TcpListener, TcpStream},
    sync::watch,
};
use tokio_rustls::TlsAcceptor;

use super::{
    accept::{ACCEPT_RETRY_DELAY, HANDSHAKE_TIMEOUT},
    pending::Pending,
    stream::{PeerInfo, client_names},
    tls::TlsFiles,
};

const MAX_CONNECTIONS: usize = 128;
/// Limit for the head of a request, in bytes.
pub(super) const MAX_HEAD_BYTES: usize = 32 << 10;

/// Serves `router`, whose requests get the [`PeerInfo`] of their connection. Dropping this closes all connections.
pub(crate) async fn serve_browsers(listener: TcpListener, tls: Option<Arc<TlsFiles>>, router: Router) -> Infallible {
    let (connections, (_serving, served)) = (Arc::new(Pending::new(MAX_CONNECTIONS)), watch::channel(()));
    loop {
        let Ok((stream, address)) = listener.accept().await else {
            tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
            continue;
        };
        let (connection, mut served) = (serve(stream, address, tls.clone(), router.clone()), served.clone());
        connections.spawn(async move {
            tokio::select! {
                ended = connection => tracing::debug!(%address, ?ended, "a connection to the page has ended"),
                _ = served.changed() => {}
            }
        });
    }
}

async fn serve(stream: TcpStream, address: SocketAddr, tls: Option<Arc<TlsFiles>>, router: Router) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let Some(tls) = tls else { return answer(stream, PeerInfo { address, names: None }, router).await };
    let mut config = ServerConfig::clone(&tls.current());
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    let stream = tokio::time::timeout(HANDSHAKE_TIMEOUT, TlsAcceptor::from(Arc::new(config)).accept(stream)).await??;
    let names = client_names(&stream);
    answer(stream, PeerInfo { address, names }, router).await
}

async fn answer(stream: impl AsyncRead + AsyncWrite + Unpin, peer: PeerInfo, router: Router) -> io::Result<()> {
    let service = TowerToHyperService::new(router.layer(Extension(peer)));
    let mut http = http1::Builder::new();
    // This also ends connections that are idle between two requests.
    http.timer(TokioTimer::new()).header_read_timeout(HANDSHAKE_TIMEOUT).max_buf_size(MAX_HEAD_BYTES);
    http.serve_connection(TokioIo::new(stream), service).await.map_err(io::Error::other)
}

//! Listening sockets of the daemon.

use std::net::SocketAddr;

use tokio::net::TcpListener;

use super::error::ServeError;

pub(super) async fn listen(address: SocketAddr) -> Result<TcpListener, ServeError> {
    TcpListener::bind(address).await.map_err(|error| ServeError::Listen { address, fault: error.to_string() })
}

pub(super) fn local(listener: &TcpListener, wanted: SocketAddr) -> Result<SocketAddr, ServeError> {
    listener.local_addr().map_err(|error| ServeError::Listen { address: wanted, fault: error.to_string() })
}

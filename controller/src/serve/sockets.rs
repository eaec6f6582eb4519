//! Listening sockets of the daemon.

use std::{io, net::SocketAddr};

use tokio::net::TcpListener;

use super::error::ServeError;
use crate::listen::bind;

pub(super) async fn listen(address: SocketAddr) -> Result<TcpListener, ServeError> {
    bind(address).map_err(|error| cannot_listen(address, &error))
}

pub(super) fn local(listener: &TcpListener, wanted: SocketAddr) -> Result<SocketAddr, ServeError> {
    listener.local_addr().map_err(|error| cannot_listen(wanted, &error))
}

pub(super) fn cannot_listen(address: SocketAddr, error: &io::Error) -> ServeError {
    ServeError::Listen { address, fault: error.to_string() }
}

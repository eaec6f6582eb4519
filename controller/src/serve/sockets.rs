//! Listening sockets of the daemon.

use std::{
    io,
    net::{self, SocketAddr},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use tokio::net::TcpListener;

use super::error::ServeError;
use crate::listen::bind;

/// A socket that is bound once, and that one server after another accepts on. Between two servers, clients wait in its
/// queue. Clones share it.
#[derive(Clone, Default)]
pub(super) struct LastingSocket(Arc<Mutex<Option<net::TcpListener>>>);

impl LastingSocket {
    /// Returns a listener for one server, and binds the socket if this is the first.
    pub(super) fn listener(&self, address: SocketAddr) -> Result<TcpListener, ServeError> {
        self.duplicate(address).map_err(|error| cannot_listen(address, &error))
    }

    /// Closes the socket as soon as its servers have ended.
    pub(super) fn close(&self) {
        *self.bound() = None;
    }

    fn duplicate(&self, address: SocketAddr) -> io::Result<TcpListener> {
        let mut bound = self.bound();
        let socket = match &*bound {
            Some(socket) => socket.try_clone()?,
            None => bound.insert(bind(address)?.into_std()?).try_clone()?,
        };
        TcpListener::from_std(socket)
    }

    fn bound(&self) -> MutexGuard<'_, Option<net::TcpListener>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub(super) async fn listen(address: SocketAddr) -> Result<TcpListener, ServeError> {
    bind(address).map_err(|error| cannot_listen(address, &error))
}

pub(super) fn local(listener: &TcpListener, wanted: SocketAddr) -> Result<SocketAddr, ServeError> {
    listener.local_addr().map_err(|error| cannot_listen(wanted, &error))
}

pub(super) fn cannot_listen(address: SocketAddr, error: &io::Error) -> ServeError {
    ServeError::Listen { address, fault: error.to_string() }
}

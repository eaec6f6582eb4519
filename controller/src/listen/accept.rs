//! Accepts connections and limits them, so that idle or broken clients cannot keep others out.
//!
//! Before the handshake only a client's address is known, which many clients can share. So pending handshakes have a
//! common limit, and the oldest is closed for a new one: a working client needs only milliseconds. A tenth of the open
//! connections is reserved for operators: clients with an operator's certificate or, without certificates, clients on
//! this machine.

use std::{
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use tokio::{
    net::{TcpListener, TcpStream},
    sync::{Semaphore, mpsc},
};

use super::{
    pending::Pending,
    rated::Rated,
    stream::{Connection, PeerInfo},
    tls::TlsFiles,
};

/// Limit for the time from the connection to the first bytes of HTTP, TLS included.
pub(super) const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);
/// Limit for connections before that point, if there are enough file descriptors.
const MAX_PENDING: usize = 256;
/// File descriptors that are reserved for the database, BMCs, metrics and so on, if there are enough.
const RESERVED_FILES: usize = 320;
/// Pause when there are no file descriptors left.
pub(crate) const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(200);

/// Whether a client may use the connections that are reserved for operators.
pub(crate) type IsOperator = Arc<dyn Fn(&PeerInfo) -> bool + Send + Sync>;

/// Accepts connections until the receiver is dropped.
pub(crate) fn accept(
    listener: TcpListener,
    tls: Option<Arc<TlsFiles>>,
    is_operator: IsOperator,
) -> mpsc::Receiver<Connection> {
    let (sender, receiver) = mpsc::channel(64);
    let (max_open, max_pending) = connection_limits(raise_file_limit());
    let acceptor = Acceptor {
        tls,
        is_operator,
        pending: Arc::new(Pending::new(max_pending)),
        open: Arc::new(Semaphore::new(max_open - max_open / 10)),
        of_operators: Arc::new(Semaphore::new(max_open / 10)),
        full: Arc::default(),
    };
    tokio::spawn(acceptor.run(listener, sender));
    receiver
}

#[derive(Clone)]
struct Acceptor {
    tls: Option<Arc<TlsFiles>>,
    is_operator: IsOperator,
    pending: Arc<Pending>,
    open: Arc<Semaphore>,
    of_operators: Arc<Semaphore>,
    full: Arc<Rated>,
}

impl Acceptor {
    async fn run(self, listener: TcpListener, sender: mpsc::Sender<Connection>) {
        let failures = Rated::default();
        loop {
            let accepted = tokio::select! {
                accepted = listener.accept() => accepted,
                () = sender.closed() => return,
            };
            match accepted {
                Ok((stream, address)) => {
                    let (acceptor, sender) = (self.clone(), sender.clone());
                    self.pending.spawn(async move {
                        if let Some(connection) = acceptor.admit(stream, address).await {
                            // This fails only if the server has ended.
                            let _ = sender.send(connection).await;
                        }
                    });
                }
                Err(error) => {
                    if let Some(times) = failures.now() {
                        tracing::warn!(%error, times, "a connection cannot be accepted");
                    }
                    // Without file descriptors left, retrying at once would spin. Closing a pending connection frees
                    // one.
                    self.pending.end_oldest();
                    tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
                }
            }
        }
    }

    async fn admit(&self, stream: TcpStream, address: SocketAddr) -> Option<Connection> {
        let _ = stream.set_nodelay(true);
        let tls = self.tls.as_ref().map(|tls| tls.current());
        let handshake = tokio::time::timeout(HANDSHAKE_TIMEOUT, Connection::handshake(stream, address, tls)).await;
        let mut connection = match handshake {
            Ok(Ok(connection)) => connection,
            Ok(Err(error)) => {
                tracing::debug!(%address, %error, "a connection failed");
                return None;
            }
            Err(_) => {
                tracing::debug!(%address, "a connection was idle for too long");
                return None;
            }
        };
        let permit = self.open.clone().try_acquire_owned().ok().or_else(|| {
            let known = (self.is_operator)(&connection.peer());
            known.then(|| self.of_operators.clone().try_acquire_owned().ok()).flatten()
        });
        if permit.is_none()
            && let Some(times) = self.full.now()
        {
            tracing::warn!(%address, times, "there are too many connections: one is refused");
        }
        connection.keep(permit?);
        Some(connection)
    }
}

/// Limits for open and for pending connections. File descriptors for everything else are reserved first.
fn connection_limits(files: usize) -> (usize, usize) {
    let pending = MAX_PENDING.min(files / 8).max(8);
    let others = RESERVED_FILES.min(files / 2);
    (files.saturating_sub(pending + others).max(16), pending)
}

/// Raises the process's soft limit for file descriptors to the hard limit, and returns it.
pub(crate) fn raise_file_limit() -> usize {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let limit = getrlimit(Resource::Nofile);
    if limit.current < limit.maximum {
        let _ = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit });
    }
    let files = getrlimit(Resource::Nofile).current.unwrap_or(1 << 20).min(1 << 20);
    usize::try_from(files).unwrap_or(1024)
}

/// Whether a client is on this machine, which makes it an operator if there are no certificates.
pub(crate) fn is_of_this_machine(peer: &PeerInfo) -> bool {
    let ip = match peer.address.ip() {
        IpAddr::V6(ip) => ip.to_canonical(),
        ip => ip,
    };
    ip.is_loopback()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_left_for_everything_else() {
        for (files, open, pending) in [(256, 96, 32), (400, 150, 50), (1024, 576, 128), (20_000, 19_424, 256)] {
            assert_eq!(connection_limits(files), (open, pending), "{files}");
        }
    }
}

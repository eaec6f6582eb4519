//! Accepts connections and limits them, so that idle or broken clients cannot keep others out.
//!
//! Before the handshake only a client's address is known, which many clients can share. So pending handshakes have a
//! common limit, and the oldest is closed for a new one. They may also use the file descriptors that open connections do
//! not, which are many when all DPUs connect at once. A tenth of the open connections is reserved for operators: clients
//! with an operator's certificate or, without certificates, clients on this machine.
//!
//! After a restart all DPUs connect anew, maybe faster than their handshakes can be computed. Connections are accepted a
//! few at a time, in turn with all other work, so the excess waits in the kernel's backlog and displaces no handshake.

use std::{
    io,
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use tokio::{
    net::{TcpListener, TcpSocket, TcpStream},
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
/// The same limit of a controller with file descriptors for a very large site.
const MAX_PENDING_OF_LARGE_SITES: usize = 1_024;
/// Limit for further ones on unused file descriptors, which bounds their memory. While 200,000 DPUs connect within 30
/// seconds, it leaves each more than a second.
const MAX_BORROWED: usize = 8_192;
/// Turns of the scheduler that a pending connection gets at least before newer ones can displace it.
const MIN_TURNS: usize = 32;
/// Connections that wait in the kernel until they are accepted. Linux limits it to `net.core.somaxconn`.
const BACKLOG: u32 = 4_096;
/// File descriptors that are reserved for the database, BMCs, metrics and so on, if there are enough.
const RESERVED_FILES: usize = 320;
/// Pause when there are no file descriptors left.
pub(crate) const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(200);

/// Whether a client may use the connections that are reserved for operators.
pub(crate) type IsOperator = Arc<dyn Fn(&PeerInfo) -> bool + Send + Sync>;

/// Listens with a backlog for a burst of clients. With the default of 128, the others would retransmit after a second.
pub(crate) fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(BACKLOG)
}

/// Accepts connections until the receiver is dropped.
pub(crate) fn accept(
    listener: TcpListener,
    tls: Option<Arc<TlsFiles>>,
    is_operator: IsOperator,
) -> mpsc::Receiver<Connection> {
    accept_within(connection_limits(raise_file_limit()), listener, tls, is_operator)
}

fn accept_within(
    (max_open, max_pending): (usize, usize),
    listener: TcpListener,
    tls: Option<Arc<TlsFiles>>,
    is_operator: IsOperator,
) -> mpsc::Receiver<Connection> {
    let (sender, receiver) = mpsc::channel(64);
    let acceptor = Acceptor {
        tls,
        is_operator,
        pending: Arc::new(Pending::new(max_pending)),
        open: Arc::new(Semaphore::new(max_open - max_open / 10)),
        of_operators: Arc::new(Semaphore::new(max_open / 10)),
        full: Arc::default(),
    };
    tokio::spawn(acceptor.run(listener, sender, (max_pending / MIN_TURNS).max(1)));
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
    async fn run(self, listener: TcpListener, sender: mpsc::Sender<Connection>, per_turn: usize) {
        let failures = Rated::default();
        for place in (0..per_turn).cycle() {
            if place == 0 {
                tokio::task::yield_now().await;
                // A finished handshake is pending until the server takes it, so wait for the server too.
                if sender.reserve().await.is_err() {
                    return;
                }
            }
            let accepted = tokio::select! {
                accepted = listener.accept() => accepted,
                () = sender.closed() => return,
            };
            match accepted {
                Ok((stream, address)) => {
                    let (acceptor, sender) = (self.clone(), sender.clone());
                    self.pending.spawn_borrowing(self.open.available_permits().min(MAX_BORROWED), async move {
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
    let pending = MAX_PENDING.min(files / 8).max(8).max(MAX_PENDING_OF_LARGE_SITES.min(files / 128));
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
    use std::io::Write as _;

    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    /// No task runs before the first `await`, so all clients are in the backlog by then.
    #[tokio::test(flavor = "current_thread")]
    async fn a_burst_of_clients_waits_in_the_backlog_and_none_is_displaced() {
        const CLIENTS: usize = 300;
        const PATIENCE: Duration = Duration::from_secs(60);
        let listener = bind(([127, 0, 0, 1], 0).into()).unwrap();
        let address = listener.local_addr().unwrap();
        let connect = |_| {
            let mut client = std::net::TcpStream::connect_timeout(&address, PATIENCE).unwrap();
            client.write_all(b"GET / HTTP/1.1\r\n").unwrap();
            client
        };
        let _clients: Vec<_> = (0..CLIENTS).map(connect).collect();
        let mut incoming = accept_within((100, 32), listener, None, Arc::new(|_| false));
        // The server is busy at first.
        for _ in 0..10 * CLIENTS {
            tokio::task::yield_now().await;
        }
        for served in 0..CLIENTS {
            let next = tokio::time::timeout(PATIENCE, incoming.recv()).await;
            assert!(next.is_ok_and(|connection| connection.is_some()), "only {served} clients were served");
        }
    }

    #[tokio::test(flavor = "current_thread")]
    async fn slow_clients_are_displaced_only_when_no_file_descriptor_is_unused() {
        // 36 connections that are not for operators, and 4 pending ones.
        const ROOM: usize = 40;
        let listener = bind(([127, 0, 0, 1], 0).into()).unwrap();
        let address = listener.local_addr().unwrap();
        let mut incoming = accept_within((40, 4), listener, None, Arc::new(|_| false));
        let mut clients = Vec::new();
        for _ in 0..=ROOM {
            clients.push(TcpStream::connect(address).await.unwrap());
        }
        assert_eq!(clients[0].read(&mut [0]).await.unwrap(), 0, "the oldest is closed");
        clients[1].write_all(b"GET / HTTP/1.1\r\n").await.unwrap();
        let served = tokio::time::timeout(HANDSHAKE_TIMEOUT, incoming.recv()).await.unwrap().unwrap();
        assert_eq!(served.peer().address, clients[1].local_addr().unwrap());
    }

    #[test]
    fn a_large_site_has_more_pending_connections() {
        assert_eq!([32_768, 65_536, 524_288].map(|files| connection_limits(files).1), [256, 512, 1_024]);
    }

    #[test]
    fn files_are_left_for_everything_else() {
        for (files, open, pending) in [(256, 96, 32), (400, 150, 50), (1024, 576, 128), (20_000, 19_424, 256)] {
            assert_eq!(connection_limits(files), (open, pending), "{files}");
        }
    }
}

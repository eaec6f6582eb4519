//! Connections for metrics, with a time limit. One beyond the limit for their number closes the oldest.

use std::{
    collections::VecDeque,
    io,
    net::SocketAddr,
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};

use axum::serve::Listener;
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::{TcpListener, TcpStream},
    sync::oneshot,
    time::{Timeout, sleep, timeout},
};

use super::accept::ACCEPT_RETRY_DELAY;

/// Limits for concurrent connections, and for the duration of one.
const MAX_CONNECTIONS: usize = 64;
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(20);

/// A listener whose connections have a time limit.
pub(crate) struct Scrapers {
    listener: TcpListener,
    /// Oldest first. Dropping one ends its connection.
    open: VecDeque<oneshot::Sender<()>>,
}

/// A connection with a time limit.
pub(crate) struct Scrape {
    stream: TcpStream,
    /// `None` once it has ended.
    end: Option<Pin<Box<Timeout<oneshot::Receiver<()>>>>>,
}

impl Scrape {
    fn check_end(&mut self, context: &mut Context<'_>) -> io::Result<()> {
        self.end.take_if(|end| end.as_mut().poll(context).is_ready());
        self.end.as_ref().map(drop).ok_or_else(|| io::ErrorKind::TimedOut.into())
    }
}

impl Scrapers {
    pub(crate) fn new(listener: TcpListener) -> Self {
        Self { listener, open: VecDeque::new() }
    }
}

impl Listener for Scrapers {
    type Io = Scrape;
    type Addr = SocketAddr;

    async fn accept(&mut self) -> (Scrape, SocketAddr) {
        loop {
            match self.listener.accept().await {
                Ok((stream, address)) => {
                    self.open.retain(|open| !open.is_closed());
                    if self.open.len() >= MAX_CONNECTIONS {
                        self.open.pop_front();
                    }
                    let (open, closed) = oneshot::channel();
                    self.open.push_back(open);
                    return (Scrape { stream, end: Some(Box::pin(timeout(CONNECTION_TIMEOUT, closed))) }, address);
                }
                Err(error) => {
                    tracing::debug!(%error, "a connection for metrics cannot be accepted");
                    sleep(ACCEPT_RETRY_DELAY).await;
                }
            }
        }
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.listener.local_addr()
    }
}

impl AsyncRead for Scrape {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.check_end(context)?;
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl AsyncWrite for Scrape {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.check_end(context)?;
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

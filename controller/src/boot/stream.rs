//! A connection of the boot service that ends when its client stops reading, and counts what it sends.

use std::{
    io,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
    time::Duration,
};

use prometheus_client::metrics::counter::Counter;
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    time::{Sleep, sleep},
};

use super::slots::Activity;

/// A stream whose writes fail once they have made no progress for some time.
pub(super) struct Download<S> {
    stream: S,
    stall_timeout: Duration,
    /// Set while a write is blocked.
    stalled: Option<Pin<Box<Sleep>>>,
    sent_bytes: Counter,
    activity: Arc<Activity>,
}

impl<S> Download<S> {
    pub(super) fn new(stream: S, stall_timeout: Duration, sent_bytes: Counter, activity: Arc<Activity>) -> Self {
        Self { stream, stall_timeout, stalled: None, sent_bytes, activity }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Download<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Download<S> {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(context, &[io::IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        if let Poll::Ready(written) = Pin::new(&mut self.stream).poll_write_vectored(context, slices)? {
            self.stalled = None;
            self.activity.note_progress();
            self.sent_bytes.inc_by(written as u64);
            return Poll::Ready(Ok(written));
        }
        let timeout = self.stall_timeout;
        ready!(self.stalled.get_or_insert_with(|| Box::pin(sleep(timeout))).as_mut().poll(context));
        Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use super::*;

    #[tokio::test]
    async fn a_client_that_stops_reading_is_disconnected() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let _client = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let (counted, mut sent, chunk) = (Counter::default(), 0, vec![0; 1 << 16]);
        let (stream, client) = listener.accept().await.unwrap();
        let activity = Arc::new(Activity::new(client.ip()));
        let mut download = Download::new(stream, Duration::from_millis(50), counted.clone(), activity);
        let error = loop {
            match poll_fn(|context| Pin::new(&mut download).poll_write(context, &chunk)).await {
                Ok(written) => sent += written as u64,
                Err(error) => break error,
            }
        };
        assert_eq!((error.kind(), counted.get()), (io::ErrorKind::TimedOut, sent));
    }
}

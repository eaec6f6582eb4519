//! A connection after the TLS handshake and the HTTP/2 preface.

use std::{
    io,
    net::SocketAddr,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};

use rustls::ServerConfig;
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, ReadBuf},
    net::TcpStream,
    sync::OwnedSemaphorePermit,
};
use tokio_rustls::{TlsAcceptor, server::TlsStream};

use super::certificate::Names;

/// The HTTP/2 connection preface (RFC 9113, section 3.4).
const PREFACE: &[u8; 24] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// Address and certificates of a client.
#[derive(Debug, Clone)]
pub(crate) struct PeerInfo {
    pub(crate) address: SocketAddr,
    /// The names in its certificate; `None` without TLS, or if it has sent none.
    pub(crate) names: Option<Arc<Names>>,
}

/// A client's connection. The preface was read already, so it is returned to the reader again.
pub(crate) struct Connection {
    stream: Stream,
    peer: PeerInfo,
    /// Bytes of the preface that were returned to the reader.
    replayed: usize,
    permit: Option<OwnedSemaphorePermit>,
}

enum Stream {
    Plain(TcpStream),
    Tls(Box<TlsStream<TcpStream>>),
}

impl Connection {
    /// Does the TLS handshake, if TLS is configured, and reads the preface.
    pub(super) async fn handshake(
        mut stream: TcpStream,
        address: SocketAddr,
        tls: Option<Arc<ServerConfig>>,
    ) -> io::Result<Self> {
        let mut first = [0; PREFACE.len()];
        let (stream, names) = match tls {
            None => (stream.read_exact(&mut first).await.map(|_| Stream::Plain(stream))?, None),
            Some(config) => {
                let mut stream = Box::new(TlsAcceptor::from(config).accept(stream).await?);
                stream.read_exact(&mut first).await?;
                let names = client_names(&stream);
                (Stream::Tls(stream), names)
            }
        };
        if first != *PREFACE {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "it does not speak HTTP/2"));
        }
        Ok(Self { stream, peer: PeerInfo { address, names }, replayed: 0, permit: None })
    }

    pub(super) fn peer(&self) -> PeerInfo {
        self.peer.clone()
    }

    /// Keeps the permit for this connection until it is closed.
    pub(super) fn keep(&mut self, permit: OwnedSemaphorePermit) {
        self.permit = Some(permit);
    }
}

/// The names in the client's verified certificate, if it has sent one.
pub(super) fn client_names(stream: &TlsStream<TcpStream>) -> Option<Arc<Names>> {
    let (_, session) = stream.get_ref();
    Some(Arc::new(Names::of(session.peer_certificates()?.first()?)))
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if let Some(rest) = PREFACE.get(self.replayed..).filter(|rest| !rest.is_empty()) {
            let part = rest.get(..rest.len().min(buffer.remaining())).unwrap_or_default();
            buffer.put_slice(part);
            self.replayed += part.len();
            return Poll::Ready(Ok(()));
        }
        match &mut self.stream {
            Stream::Plain(stream) => Pin::new(stream).poll_read(context, buffer),
            Stream::Tls(stream) => Pin::new(stream).poll_read(context, buffer),
        }
    }
}

impl AsyncWrite for Connection {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        match &mut self.stream {
            Stream::Plain(stream) => Pin::new(stream).poll_write(context, bytes),
            Stream::Tls(stream) => Pin::new(stream).poll_write(context, bytes),
        }
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.stream {
            Stream::Plain(stream) => Pin::new(stream).poll_flush(context),
            Stream::Tls(stream) => Pin::new(stream).poll_flush(context),
        }
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.stream {
            Stream::Plain(stream) => Pin::new(stream).poll_shutdown(context),
            Stream::Tls(stream) => Pin::new(stream).poll_shutdown(context),
        }
    }
}

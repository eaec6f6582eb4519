//! A connection after the TLS handshake and its first bytes, which tell HTTP/2 from HTTP/1.1.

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

/// A client's connection. Its first bytes were read already, so they are returned to the reader again.
pub(crate) struct Connection {
    stream: Stream,
    peer: PeerInfo,
    opening: Opening,
    /// Bytes of the opening that were returned to the reader.
    replayed: usize,
    permit: Option<OwnedSemaphorePermit>,
}

/// The first bytes of a connection: the preface of HTTP/2, or the start of an HTTP/1.1 request.
struct Opening {
    bytes: [u8; PREFACE.len()],
    length: usize,
}

impl Opening {
    /// Reads until the preface is complete, or the bytes differ from it.
    async fn read(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<Self> {
        let mut opening = Self { bytes: [0; PREFACE.len()], length: 0 };
        while opening.length < PREFACE.len() && PREFACE.starts_with(opening.bytes()) {
            match stream.read(opening.bytes.get_mut(opening.length..).unwrap_or_default()).await? {
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                more => opening.length += more,
            }
        }
        // A request begins with its method.
        if !opening.bytes().first().is_some_and(u8::is_ascii_uppercase) {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "it does not speak HTTP"));
        }
        Ok(opening)
    }

    fn bytes(&self) -> &[u8] {
        self.bytes.get(..self.length).unwrap_or_default()
    }
}

enum Stream {
    Plain(TcpStream),
    Tls(Box<TlsStream<TcpStream>>),
}

impl Connection {
    /// Does the TLS handshake, if TLS is configured, and reads the first bytes.
    pub(super) async fn handshake(
        mut stream: TcpStream,
        address: SocketAddr,
        tls: Option<Arc<ServerConfig>>,
    ) -> io::Result<Self> {
        let (opening, stream, names) = match tls {
            None => (Opening::read(&mut stream).await?, Stream::Plain(stream), None),
            Some(config) => {
                let mut stream = Box::new(TlsAcceptor::from(config).accept(stream).await?);
                let opening = Opening::read(&mut stream).await?;
                let names = client_names(&stream);
                (opening, Stream::Tls(stream), names)
            }
        };
        Ok(Self { stream, peer: PeerInfo { address, names }, opening, replayed: 0, permit: None })
    }

    pub(super) fn is_http2(&self) -> bool {
        self.opening.bytes() == PREFACE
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
        if let Some(rest) = self.opening.bytes().get(self.replayed..).filter(|rest| !rest.is_empty()) {
            let part = rest.get(..rest.len().min(buffer.remaining())).unwrap_or_default();
            let length = part.len();
            buffer.put_slice(part);
            self.replayed += length;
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

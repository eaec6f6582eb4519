//! A host that asks its DPU's metadata service. Its addresses are loopback addresses, which need no set-up.

use std::{
    io,
    net::{Ipv4Addr, SocketAddr, TcpListener},
};

use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpSocket, TcpStream},
};

/// A client of a metadata service.
#[derive(Debug, Clone, Copy)]
pub struct MetadataClient {
    /// The address that it asks from.
    pub host: Ipv4Addr,
    /// Where the agent is to listen.
    pub service: SocketAddr,
}

impl MetadataClient {
    /// A client of a service on a free port, at an address that no other process uses.
    ///
    /// # Errors
    /// If no port is free.
    pub fn new(host: Ipv4Addr) -> io::Result<Self> {
        let own = Ipv4Addr::from_bits(0x7f80_0000 | std::process::id());
        Ok(Self { host, service: TcpListener::bind((own, 0))?.local_addr()? })
    }

    /// Opens a connection.
    ///
    /// # Errors
    /// If nobody listens.
    pub async fn connect(&self) -> io::Result<TcpStream> {
        let socket = TcpSocket::new_v4()?;
        socket.bind((self.host, 0).into())?;
        socket.connect(self.service).await
    }

    /// Status and body of the response to a method and path, as in `200 text`; empty if there is no response.
    pub async fn ask(&self, line: &str) -> String {
        match self.connect().await {
            Ok(stream) => Self::send(stream, &format!("{line} HTTP/1.1\r\n\r\n")).await,
            Err(_) => String::new(),
        }
    }

    /// The same for any text on an open connection.
    pub async fn send(mut stream: TcpStream, request: &str) -> String {
        let mut bytes = Vec::new();
        // The service may close the connection at any time.
        let _ = stream.write_all(request.as_bytes()).await;
        let _ = stream.read_to_end(&mut bytes).await;
        let text = String::from_utf8_lossy(&bytes);
        let (head, body) = text.split_once("\r\n\r\n").unwrap_or_default();
        let status = head.split(' ').nth(1).unwrap_or_default();
        if body.is_empty() { status.to_owned() } else { format!("{status} {body}") }
    }
}

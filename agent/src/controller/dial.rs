//! Opens the TCP connection to the controller, in a VRF if one is configured.
//!
//! Only these sockets are bound to the VRF's device, so the metadata service and commands stay outside it. The C library
//! cannot bind its resolver to a device, so in a VRF the name servers are asked from here.

use std::{
    hash::{BuildHasher as _, RandomState},
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    time::Duration,
};

use hyper::Uri;
use tokio::{
    net::{TcpSocket, TcpStream, UdpSocket, lookup_host},
    time::timeout,
};

use crate::parse::{Resolver, dns_addresses, host_addresses};

/// The second has the real servers where the first names the stub of systemd-resolved.
const RESOLVER_FILES: [&str; 2] = ["/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"];
/// The record types A and AAAA.
const ADDRESS_TYPES: [u8; 2] = [1, 28];

/// Connects to the first address of `uri` that responds. They share the time `limit`.
pub(super) async fn dial(uri: Uri, vrf: Option<String>, limit: Duration) -> io::Result<TcpStream> {
    let (host, vrf) = (uri.host().unwrap_or_default().trim_matches(['[', ']']), vrf.as_deref());
    let port = uri.port_u16().unwrap_or(if uri.scheme_str() == Some("https") { 443 } else { 80 });
    let addresses =
        resolve(host, vrf, limit).await.map_err(|error| about(&format!("cannot resolve {host}"), &error))?;
    let each = limit / u32::try_from(addresses.len().max(1)).unwrap_or(u32::MAX);
    let mut first_error = None;
    for address in addresses.into_iter().map(|address| SocketAddr::new(address, port)) {
        match timeout(each, connect(address, vrf)).await.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
            Ok(stream) => return Ok(stream),
            Err(error) => drop(first_error.get_or_insert(about(&format!("cannot connect to {address}"), &error))),
        }
    }
    Err(first_error.unwrap_or_else(|| io::Error::other(format!("{host} has no address"))))
}

fn about(what: &str, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{what}: {error}"))
}

async fn connect(address: SocketAddr, vrf: Option<&str>) -> io::Result<TcpStream> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    if let Some(vrf) = vrf {
        socket.bind_device(Some(vrf.as_bytes())).map_err(|error| about(&format!("VRF {vrf}"), &error))?;
    }
    socket.set_nodelay(true)?;
    socket.connect(address).await
}

async fn resolve(host: &str, vrf: Option<&str>, limit: Duration) -> io::Result<Vec<IpAddr>> {
    if let Ok(address) = host.parse() {
        return Ok(vec![address]);
    }
    if let Some(vrf) = vrf {
        let found = resolve_in(vrf, host, limit).await;
        if !found.is_empty() {
            return Ok(found);
        }
    }
    // With a VRF, this finds what a resolver on the DPU itself knows.
    Ok(lookup_host((host, 0)).await?.map(|address| address.ip()).collect())
}

/// The addresses of a name in `/etc/hosts`, or according to the first name server that responds in the VRF.
async fn resolve_in(vrf: &str, host: &str, limit: Duration) -> Vec<IpAddr> {
    let read = |path: &str| types::read_text(path.as_ref(), crate::MAX_FILE_BYTES).unwrap_or_default();
    let known = host_addresses(&read("/etc/hosts"), host);
    if !known.is_empty() {
        return known;
    }
    for resolver in RESOLVER_FILES.map(|path| Resolver::read(&read(path))) {
        for server in resolver.servers.iter().filter(|server| !server.is_loopback()) {
            // Time is left for other servers and for the connection.
            match timeout(limit / 4, search(*server, vrf, &resolver.candidates(host))).await {
                Ok(Ok(found)) => return found,
                Ok(Err(error)) => tracing::debug!("name server {server} in VRF {vrf}: {error}"),
                Err(_) => tracing::debug!("name server {server} in VRF {vrf} does not respond"),
            }
        }
    }
    Vec::new()
}

/// The addresses of the first of `names` that has any.
async fn search(server: IpAddr, vrf: &str, names: &[String]) -> io::Result<Vec<IpAddr>> {
    let any: IpAddr = if server.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind(SocketAddr::new(any, 0)).await?;
    socket.bind_device(Some(vrf.as_bytes()))?;
    socket.connect(SocketAddr::new(server, 53)).await?;
    let (mut found, mut response) = (Vec::new(), vec![0; 1500]);
    for name in names {
        for kind in ADDRESS_TYPES {
            let query = query(name, kind);
            socket.send(&query).await?;
            let length = socket.recv(&mut response).await?;
            match dns_addresses(&query, response.get(..length).unwrap_or_default()) {
                Some(addresses) => found.extend(addresses),
                None if found.is_empty() => return Err(io::Error::other(format!("no usable response for {name}"))),
                None => (),
            }
        }
        if !found.is_empty() {
            break;
        }
    }
    Ok(found)
}

/// A recursive query with a random id.
fn query(name: &str, kind: u8) -> Vec<u8> {
    let [high, low, ..] = RandomState::new().hash_one(name).to_le_bytes();
    let mut query = vec![high, low, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0];
    for label in name.split('.') {
        query.push(u8::try_from(label.len()).unwrap_or(u8::MAX));
        query.extend(label.bytes());
    }
    query.extend([0, 0, kind, 0, 1]);
    query
}

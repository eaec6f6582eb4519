//! HTTP for the host, which is not trusted: connections are limited in number, rate, time and size, and nothing that it
//! sends is kept or logged.

use std::{convert::Infallible, sync::Arc, time::Duration};

use http_body_util::{BodyExt as _, Full, Limited};
use hyper::{
    Method, Request, Response, StatusCode,
    body::{Bytes, Incoming},
    header::{CONTENT_TYPE, HeaderValue},
    server::conn::http1,
    service::service_fn,
};
use hyper_util::rt::TokioIo;
use proto::forge::relayed_boot_request::Resource;
use tokio::{
    net::{TcpListener, TcpStream},
    sync::watch,
    task::JoinSet,
    time::sleep,
};
use types::installer::{REPORT_PATH, SCRIPT_PATH, TASK_PATH};

use super::{Instance, PhoneHome, Relay};

/// Most open connections on a port; further ones are closed.
const MAX_CONNECTIONS: usize = 16;
/// Pause after each new connection, which leaves the agent's only thread to its loop.
const PAUSE: Duration = Duration::from_millis(10);
/// Longest life of a connection, which has one request.
const LIFETIME: Duration = Duration::from_secs(10);
/// Most bytes of a request's head, and of its body. cloud-init posts the host's public keys.
const MAX_BYTES: usize = 16 * 1024;
/// Versions of EC2's interface; cloud-init needs the dated one.
const VERSIONS: [&str; 2] = ["/latest/", "/2009-04-04/"];
/// What the controller answers, on a site with a boot service.
static RELAYED: [(&str, Method, Resource); 3] = [
    (SCRIPT_PATH, Method::GET, Resource::Script),
    (TASK_PATH, Method::GET, Resource::Task),
    (REPORT_PATH, Method::POST, Resource::Report),
];

type Served = watch::Receiver<Option<Arc<Instance>>>;

/// Answers the host of the served instance. Connections of anybody else are closed unread.
pub(super) async fn accept(listener: TcpListener, mut served: Served, phone_home: Arc<PhoneHome>, relay: Arc<Relay>) {
    let mut connections = JoinSet::new();
    loop {
        if let Ok((stream, peer)) = listener.accept().await {
            while connections.try_join_next().is_some() {}
            let instance = served.borrow_and_update().clone();
            if let Some(instance) = instance
                && instance.addresses.contains(&peer.ip())
                && connections.len() < MAX_CONNECTIONS
            {
                connections.spawn(converse(stream, instance, served.clone(), phone_home.clone(), relay.clone()));
            }
        }
        sleep(PAUSE).await;
    }
}

/// Answers one request, unless the instance changes first.
async fn converse(
    stream: TcpStream,
    instance: Arc<Instance>,
    mut served: Served,
    phone_home: Arc<PhoneHome>,
    relay: Arc<Relay>,
) {
    let (instance, phone_home, relay) = (&*instance, &*phone_home, &*relay);
    let service = service_fn(|request| async move {
        let (status, body) = match answer(request, instance, phone_home, relay).await {
            Ok(body) => (StatusCode::OK, body),
            Err(status) => (status, Bytes::new()),
        };
        let mut response = Response::new(Full::new(body));
        *response.status_mut() = status;
        response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("text/plain; charset=utf-8"));
        Ok::<_, Infallible>(response)
    });
    let mut http = http1::Builder::new();
    // The site's image sets its clock by the header `Date`.
    http.keep_alive(false).half_close(true).max_buf_size(MAX_BYTES).auto_date_header(true);
    tokio::select! {
        biased;
        _ = served.changed() => (),
        () = sleep(LIFETIME) => (),
        _ = http.serve_connection(TokioIo::new(stream), service) => (),
    }
}

async fn answer(
    request: Request<Incoming>,
    instance: &Instance,
    phone_home: &PhoneHome,
    relay: &Relay,
) -> Result<Bytes, StatusCode> {
    let (head, body) = request.into_parts();
    let relayed = RELAYED.iter().find(|(path, ..)| instance.relays_boots && *path == head.uri.path());
    if let Some((_, method, resource)) = relayed {
        // Asking for the script has an effect, so `HEAD` must not.
        if head.method != method {
            return Err(StatusCode::METHOD_NOT_ALLOWED);
        }
        return relay.pass_on(&instance.id, *resource, read(body).await?).await;
    }
    let path = VERSIONS.iter().find_map(|version| head.uri.path().strip_prefix(version));
    match (head.method, path.ok_or(StatusCode::NOT_FOUND)?.trim_end_matches('/')) {
        (Method::GET | Method::HEAD, path) => instance.document(path).ok_or(StatusCode::NOT_FOUND),
        (Method::POST, "meta-data/phone_home") => {
            // Closing with unread data would reset the connection before the host has the response.
            read(body).await?;
            phone_home.called(&instance.id);
            Ok(Bytes::new())
        }
        _ => Err(StatusCode::METHOD_NOT_ALLOWED),
    }
}

async fn read(body: Incoming) -> Result<Vec<u8>, StatusCode> {
    let (mut body, mut bytes) = (Limited::new(body, MAX_BYTES), Vec::new());
    while let Some(frame) = body.frame().await {
        if let Some(data) = frame.map_err(|_| StatusCode::PAYLOAD_TOO_LARGE)?.data_ref() {
            bytes.extend_from_slice(data);
        }
    }
    Ok(bytes)
}

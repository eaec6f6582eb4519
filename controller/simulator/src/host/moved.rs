//! Paths that cannot be guessed, for a BMC whose resources can only be found by its links. Each keeps its last name,
//! which is the id of a member. For [`super::vendor_service`].

use axum::{
    body::{Body, Bytes},
    http::header,
    response::Response,
};
use data_encoding::HEXLOWER;

const ROOT: &str = "/redfish/v1/";

/// Where the resource of a profile's path is served.
fn outer(path: &str) -> String {
    match path.trim_end_matches('/').rsplit_once('/') {
        Some((parent, name)) if path.starts_with(ROOT) => format!("{ROOT}{}/{name}", code(parent, name)),
        _ => path.to_owned(),
    }
}

fn code(parent: &str, name: &str) -> String {
    HEXLOWER.encode(format!("{parent}/{name}").as_bytes())
}

/// The profile's path of what a client asks for; one that no profile has if the client made it up.
pub(super) fn inner(path: &str) -> String {
    let Some(below) = path.strip_prefix(ROOT) else { return path.to_owned() };
    let code = below.split('/').next().unwrap_or_default();
    let own = HEXLOWER.decode(code.as_bytes()).ok().and_then(|own| String::from_utf8(own).ok());
    own.filter(|own| outer(own) == path).unwrap_or_else(|| format!("/guessed{}", path.replace('/', " ")))
}

/// Changes each path that stands in quotes.
fn each_path(body: &[u8], change: fn(&str) -> String) -> Bytes {
    String::from_utf8_lossy(body).split('"').map(change).collect::<Vec<_>>().join("\"").into()
}

/// The body of a request with the profile's paths.
pub(super) fn request(body: &[u8]) -> Bytes {
    each_path(body, inner)
}

/// A response with the paths that are served.
pub(super) async fn response(response: Response) -> Response {
    let (mut head, body) = response.into_parts();
    let location = head.headers.get(header::LOCATION).and_then(|path| outer(path.to_str().ok()?).parse().ok());
    if let Some(location) = location {
        head.headers.insert(header::LOCATION, location);
    }
    let body = axum::body::to_bytes(body, usize::MAX).await.unwrap_or_default();
    Response::from_parts(head, Body::from(each_path(&body, outer)))
}

//! Refuses what a web page makes a browser send. A browser adds its client certificate to any request, and reaches
//! sites on loopback that need none.

use std::net::IpAddr;

use hyper::{
    header,
    http::{request::Parts, uri::Authority},
};
use tonic::Code;

use super::failure::Failure;

/// This port serves no page, so every origin is a foreign one. Browsers send `Origin` with all methods but GET and HEAD.
pub(super) fn refuse_pages(head: &Parts) -> Result<(), Failure> {
    // `none` stands for an address that the user has entered.
    let is_from_page = head.headers.get("sec-fetch-site").is_some_and(|site| site != "none");
    if is_from_page || head.headers.contains_key(header::ORIGIN) {
        return Err(Failure::new(Code::PermissionDenied, "the API does not answer requests from web pages"));
    }
    Ok(())
}

/// For clients on this machine without TLS. Any site's name can be made to resolve to loopback, and its scripts could
/// then read responses (DNS rebinding); the browser still sends that name.
pub(super) fn refuse_foreign_names(head: &Parts) -> Result<(), Failure> {
    let is_own = |authority: &Authority| {
        let name = authority.host();
        name.eq_ignore_ascii_case("localhost") || name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
    };
    let mut hosts = head.headers.get_all(header::HOST).into_iter().map(|host| Authority::try_from(host.as_bytes()));
    if head.uri.authority().is_none_or(is_own) && hosts.all(|host| host.is_ok_and(|host| is_own(&host))) {
        return Ok(());
    }
    let message = "without TLS, the API answers clients on this machine only as localhost or under an IP address";
    Err(Failure::new(Code::PermissionDenied, message))
}

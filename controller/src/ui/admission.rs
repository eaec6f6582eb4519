//! Who may see the page.

use std::{net::IpAddr, sync::Arc};

use axum::http::{HeaderMap, header, uri::Authority};
use tonic::Status;
use types::Timestamp;

use crate::{
    access::{Credentials, Gatekeeper, PageLogins},
    listen::PeerInfo,
};

/// With this prefix, browsers take the cookie only over TLS, and not from other hosts of the domain.
const COOKIE: &str = "__Host-site-session=";

/// Who may see the page.
pub(crate) enum Admission {
    /// Browsers that have asked for a loopback address. The name of another site can be made to resolve to one, and that
    /// site's scripts could then read the page (DNS rebinding); the browser still sends that name.
    ThisMachine,
    /// The site is configured as open.
    Anybody,
    /// Operators and viewers, by their certificate or a login.
    Readers(Gatekeeper, Arc<PageLogins>),
}

/// What a request says about its sender.
pub(super) struct Visitor {
    peer: PeerInfo,
    host: Option<Authority>,
    session: Option<String>,
}

impl Visitor {
    pub(super) fn new(peer: PeerInfo, headers: &HeaderMap) -> Self {
        let texts = |name| headers.get_all(name).into_iter().filter_map(|value| value.to_str().ok());
        let mut cookies = texts(header::COOKIE).flat_map(|line| line.split(';'));
        let session = cookies.find_map(|cookie| cookie.trim().strip_prefix(COOKIE)).map(str::to_owned);
        Self { peer, host: texts(header::HOST).next().and_then(|host| host.parse().ok()), session }
    }

    fn asks_for_loopback(&self) -> bool {
        let name = self.host.as_ref().map_or("", Authority::host);
        let address = name.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>();
        name.eq_ignore_ascii_case("localhost") || address.is_ok_and(|address| address.is_loopback())
    }
}

impl Admission {
    pub(super) fn admit(&self, visitor: &Visitor) -> Result<(), Status> {
        match self {
            Self::Anybody => Ok(()),
            Self::ThisMachine if visitor.asks_for_loopback() => Ok(()),
            Self::ThisMachine => Err(Status::permission_denied(
                "This page needs no login, so it answers only as localhost or under a loopback address.",
            )),
            Self::Readers(gatekeeper, logins) => {
                let owner = visitor.session.as_ref().and_then(|secret| logins.owner(secret, Timestamp::now()));
                let own = Credentials::Connection(visitor.peer.clone());
                let may_read = owner.iter().chain([&own]).any(|credentials| gatekeeper.may_read(credentials));
                may_read.then_some(()).ok_or_else(|| {
                    Status::unauthenticated(
                        "This page needs the certificate of an operator or viewer in the browser, or a login.",
                    )
                })
            }
        }
    }

    /// Exchanges a token for the cookie of a session.
    pub(super) fn login(&self, token: &str) -> Result<String, Status> {
        let Self::Readers(_, logins) = self else { return Err(Status::not_found("This page needs no login.")) };
        let secret = logins.begin_session(token, Timestamp::now());
        let secret = secret.ok_or_else(|| Status::unauthenticated("This link has been used, or has expired."))?;
        // Lax, so that links in alerts work. No request changes anything.
        let seconds = PageLogins::SESSION_TIME.as_secs();
        Ok(format!("{COOKIE}{secret}; Max-Age={seconds}; Path=/; Secure; HttpOnly; SameSite=Lax"))
    }
}

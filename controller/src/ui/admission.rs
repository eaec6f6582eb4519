//! Who may see the page, and who may act in it.

use std::{net::IpAddr, sync::Arc, time::Duration};

use app::ops::{Caller, Permission, Role};
use axum::http::{HeaderMap, header, uri::Authority};
use store::Author;
use tonic::Status;
use types::Timestamp;

use super::cookie;
use crate::{
    access::{Credentials, Gatekeeper, PageLogins},
    listen::PeerInfo,
};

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

/// A visitor who may change the site.
pub(super) struct Operator {
    /// Audit events have this name.
    pub(super) name: String,
    role: Role,
}

impl Operator {
    /// Returns the caller of one change. `call` is the API's method that makes the same change.
    pub(super) fn caller(&self, call: &str, reason: &str) -> Caller {
        let author = Author {
            name: self.name.clone(),
            request: uuid::Uuid::new_v4().to_string(),
            call: call.to_owned(),
            reason: reason.to_owned(),
            needs_reason: true,
            tenant: String::new(),
        };
        Caller::new(self.role.clone(), Some(author))
    }
}

impl Visitor {
    pub(super) fn new(peer: PeerInfo, headers: &HeaderMap) -> Self {
        let host = headers.get(header::HOST).and_then(|host| host.to_str().ok()?.parse().ok());
        Self { peer, host, session: cookie::SESSION.read(headers).map(str::to_owned) }
    }

    fn asks_for_loopback(&self) -> bool {
        let name = self.host.as_ref().map_or("", Authority::host);
        let address = name.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>();
        name.eq_ignore_ascii_case("localhost") || address.is_ok_and(|address| address.is_loopback())
    }

    /// Returns those of its session, if it has one, and those of its connection.
    fn credentials(&self, logins: &PageLogins) -> impl Iterator<Item = Credentials> {
        let of_session = self.session.as_ref().and_then(|secret| logins.owner(secret, Timestamp::now()));
        of_session.into_iter().chain([Credentials::Connection(self.peer.clone())])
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
                if visitor.credentials(logins).any(|credentials| gatekeeper.may_read(&credentials)) {
                    return Ok(());
                }
                let cause = if visitor.session.is_some() { "Your session has ended. " } else { "" };
                Err(Status::unauthenticated(format!(
                    "{cause}This page needs the certificate of an operator or viewer in the browser, or a login."
                )))
            }
        }
    }

    /// Refuses a visitor who may not change the site. Of the pages without a login, only the development site's has actions.
    pub(super) fn operator(&self, visitor: &Visitor) -> Result<Operator, Status> {
        self.admit(visitor)?;
        let Self::Readers(gatekeeper, logins) = self else {
            return Ok(Operator { name: Role::Anybody.to_string(), role: Role::Anybody });
        };
        let operator = visitor.credentials(logins).find_map(|credentials| {
            let role = gatekeeper.role_of(&credentials).ok().filter(|role| role.has(Permission::Operate))?;
            Some(Operator { name: credentials.owner()?, role })
        });
        operator.ok_or_else(|| Status::permission_denied("Only an operator can change a host. You are a viewer."))
    }

    /// Exchanges a token for the secret of a session, and returns that with its time.
    pub(super) fn login(&self, token: &str) -> Result<(String, Duration), Status> {
        let Self::Readers(_, logins) = self else { return Err(Status::not_found("This page needs no login.")) };
        let secret = logins.begin_session(token, Timestamp::now());
        let secret = secret.ok_or_else(|| Status::unauthenticated("This link has been used, or has expired."))?;
        Ok((secret, PageLogins::SESSION_TIME))
    }
}

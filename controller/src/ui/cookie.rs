//! The cookies of the web UI.

use std::time::Duration;

use axum::http::{HeaderMap, header};

/// A cookie, by its name. With the prefix `__Host-`, browsers take it only over TLS, and not from other hosts of the domain.
pub(super) struct Cookie(&'static str);

/// It has the secret of a session.
pub(super) const SESSION: Cookie = Cookie("__Host-site-session");

/// It has the secret of an attempt to sign in, and the page at which that began.
pub(super) const SIGN_IN: Cookie = Cookie("__Host-site-sign-in");

impl Cookie {
    pub(super) fn read<'a>(&self, headers: &'a HeaderMap) -> Option<&'a str> {
        let lines = headers.get_all(header::COOKIE).into_iter().filter_map(|line| line.to_str().ok());
        lines.flat_map(|line| line.split(';')).find_map(|cookie| cookie.trim().strip_prefix(self.0)?.strip_prefix('='))
    }

    /// Returns the value of the header that sets it. With `Lax`, links in alerts and the issuer's redirect bring the cookie
    /// along, and another site's forms do not.
    pub(super) fn set(&self, value: &str, time: Duration) -> String {
        format!("{}={value}; Max-Age={}; Path=/; Secure; HttpOnly; SameSite=Lax", self.0, time.as_secs())
    }
}

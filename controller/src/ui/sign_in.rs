//! The two addresses at which a browser leaves for the OIDC issuer, and comes back.

use std::{sync::Arc, time::Duration};

use app::ops::Permission;
use axum::{
    extract::State,
    http::{HeaderMap, StatusCode, Uri, header},
    response::{AppendHeaders, IntoResponse as _, Response},
};
use data_encoding::BASE64URL_NOPAD;
use tonic::Status;
use types::Timestamp;

use super::{admission::Admission, cookie, route::Filters, viewer::Ui};
use crate::access::{Attempt, CodeFlow};

/// A person has so long for the issuer's forms.
const ATTEMPT_TIME: Duration = Duration::from_secs(15 * 60);

/// A longer address would not fit into a cookie.
const MAX_PAGE_BYTES: usize = 2_000;

/// Sends the browser to the issuer.
pub(super) async fn begin(State(ui): State<Arc<Ui>>, uri: Uri) -> Response {
    let filters = Filters::of(&uri);
    let page = own_page(filters.get("to"));
    let attempt = Attempt::new();
    let issuer = async { flow_of(&ui)?.begin(&attempt).await.map_err(as_failed_sign_in) };
    match issuer.await {
        Ok(issuer) => {
            let kept = format!("{}.{}", attempt.secret(), BASE64URL_NOPAD.encode(page.as_bytes()));
            let cookie = cookie::SIGN_IN.set(&kept, ATTEMPT_TIME);
            (StatusCode::SEE_OTHER, [(header::LOCATION, issuer.as_str()), (header::SET_COOKIE, &cookie)])
                .into_response()
        }
        Err(refusal) => ui.refusal(page, &refusal),
    }
}

/// Gives a browser that the issuer has sent back its session, and the page at which it began.
pub(super) async fn finish(State(ui): State<Arc<Ui>>, uri: Uri, headers: HeaderMap) -> Response {
    let (secret, page) = cookie::SIGN_IN.read(&headers).and_then(|kept| kept.split_once('.')).unwrap_or_default();
    let page = String::from_utf8(BASE64URL_NOPAD.decode(page.as_bytes()).unwrap_or_default()).unwrap_or_default();
    let page = own_page(&page);
    match session(&ui, secret, &Filters::of(&uri)).await {
        Ok(session) => {
            let cookies = [session, cookie::SIGN_IN.set("", Duration::ZERO)].map(|cookie| (header::SET_COOKIE, cookie));
            (StatusCode::SEE_OTHER, [(header::LOCATION, page)], AppendHeaders(cookies)).into_response()
        }
        Err(refusal) => ui.refusal(page, &refusal),
    }
}

/// Returns the cookie of a session for the issuer's answer. `secret` is empty if the browser has begun no attempt.
async fn session(ui: &Ui, secret: &str, answer: &Filters) -> Result<String, Status> {
    let flow = flow_of(ui)?;
    let Admission::Readers(_, logins) = &ui.admission else {
        return Err(Status::not_found("This page needs no login."));
    };
    let attempt = Attempt::resumed(secret);
    if secret.is_empty() || answer.get("state") != attempt.state() {
        return Err(Status::unauthenticated("This sign-in has expired, or was begun in another browser or tab."));
    }
    if !answer.get("error").is_empty() {
        let error = types::excerpt(answer.get("error"));
        return Err(Status::unauthenticated(format!("The issuer has refused the sign-in with `{error}`.")));
    }
    let sign_in = flow.finish(&attempt, answer.get("code")).await.map_err(as_failed_sign_in)?;
    if !sign_in.role.has(Permission::Read) {
        return Err(Status::permission_denied("These pages show all tenants, so they are for operators and viewers."));
    }
    let name = sign_in.name.clone();
    let (secret, time) = logins.begin_signed_in(sign_in, Timestamp::now());
    if time.is_zero() {
        return Err(Status::unauthenticated("The issuer's token has expired already: compare its clock with ours."));
    }
    tracing::info!(name, "somebody has signed in to the page");
    Ok(cookie::SESSION.set(&secret, time))
}

fn flow_of(ui: &Ui) -> Result<&CodeFlow, Status> {
    ui.code_flow.as_ref().ok_or_else(|| Status::not_found("This site's web UI has no sign-in at an OIDC issuer."))
}

fn as_failed_sign_in(cause: Status) -> Status {
    Status::new(cause.code(), format!("The sign-in has failed: {}.", cause.message()))
}

/// Returns the address if it is a page of this server, and otherwise the front page. Browsers read `//` and `/\` as the
/// beginning of another server's address, and drop tabs and line ends.
fn own_page(address: &str) -> &str {
    let is_path = address.starts_with('/') && !address.starts_with("//") && !address.contains('\\');
    if is_path && address.len() <= MAX_PAGE_BYTES && address.bytes().all(|byte| byte.is_ascii_graphic()) {
        address
    } else {
        "/"
    }
}

#[cfg(test)]
mod tests {
    use super::own_page;

    #[test]
    fn a_sign_in_leads_to_no_other_server() {
        assert_eq!(own_page("/hosts?alert=Leak"), "/hosts?alert=Leak");
        for address in ["", "https://other.example/", "//other.example", "/\\other.example", "/\t/other.example", "x"] {
            assert_eq!(own_page(address), "/", "{address:?}");
        }
    }
}

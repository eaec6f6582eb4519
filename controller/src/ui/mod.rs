//! The web page for operators. It is rendered here, and complete without its one script. Only `actions` changes the site.
//!
//! Each page in `pages` is a value that is read from the gRPC handlers and the site in memory. That value is the page's
//! `.json`; its HTML is a pure function of it. The script asks for the page's own address as a stream of server-sent
//! events, each of which is the page again.

mod actions;
mod admission;
mod arrival;
mod bmc_readings;
mod book;
mod census;
mod command;
mod cookie;
mod driver;
mod expected;
mod forms;
mod frame;
mod index;
mod list;
mod live;
mod map_cache;
mod menu;
mod order;
mod pacing;
mod pages;
mod parts;
mod power;
mod proposal;
mod route;
mod runbooks;
mod sign_in;
mod sources;
mod tenant_view;
mod urgency;
mod view;
mod viewer;

use std::sync::Arc;

use app::state_map::MAP_STYLE;
use axum::{
    Extension, Router,
    extract::State,
    http::{HeaderMap, HeaderValue, StatusCode, Uri, header},
    middleware::map_response,
    response::{Html, IntoResponse, Response},
    routing::get,
};
use tonic::Status;
use types::printable;

use self::{
    admission::Visitor,
    forms::Forms,
    frame::Frame,
    route::{ACTION_PATH, Filters, Route, SIGN_IN_PATH},
    view::View,
    viewer::Ui,
};
use crate::{access::CodeFlow, listen::PeerInfo};

pub(crate) use admission::Admission;
pub(crate) use driver::CountsDriver;
pub(crate) use sources::PageSources;

/// Nothing runs or loads that is not one of this server's own files, and no other site can frame or embed anything.
const HEADERS: [(&str, &str); 5] = [
    (
        "content-security-policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; \
         form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
    ),
    ("cross-origin-resource-policy", "same-origin"),
    ("x-content-type-options", "nosniff"),
    ("referrer-policy", "no-referrer"),
    ("cache-control", "no-store"),
];

/// Who gets into the page, and whether operators can act in it.
pub(crate) struct Access {
    pub(crate) admission: Admission,
    pub(crate) code_flow: Option<CodeFlow>,
    pub(crate) has_actions: bool,
}

/// All that is served. Requests need the [`PeerInfo`] of their connection.
pub(crate) fn router(sources: PageSources, access: Access) -> Router {
    let Access { admission, code_flow, has_actions } = access;
    let file = |kind: &'static str, text: String| get(move || async move { ([(header::CONTENT_TYPE, kind)], text) });
    Router::new()
        .route("/style.css", file("text/css; charset=utf-8", [MAP_STYLE, include_str!("style.css")].concat()))
        .route("/live.js", file("text/javascript; charset=utf-8", include_str!("live.js").to_owned()))
        .route("/icon.svg", file("image/svg+xml", include_str!("icon.svg").to_owned()))
        .route(runbooks::PATH, file("text/html; charset=utf-8", frame::manual_page("Alerts", runbooks::html())))
        .route("/login", get(login))
        .route(SIGN_IN_PATH, get(sign_in::begin))
        .route(CodeFlow::RETURN_PATH, get(sign_in::finish))
        .route(ACTION_PATH, get(actions::open_form).post(actions::take_form))
        .fallback(get(page))
        .layer(map_response(|mut response: Response| async move {
            for (name, value) in HEADERS {
                response.headers_mut().insert(name, HeaderValue::from_static(value));
            }
            response
        }))
        .with_state(Arc::new(Ui { sources, admission, code_flow, forms: has_actions.then(Forms::default) }))
        .merge(book::router())
}

async fn login(State(ui): State<Arc<Ui>>, uri: Uri) -> Response {
    match ui.admission.login(Filters::of(&uri).get("token")) {
        Ok((secret, time)) => {
            let cookie = cookie::SESSION.set(&secret, time);
            (StatusCode::SEE_OTHER, [(header::LOCATION, "/"), (header::SET_COOKIE, cookie.as_str())]).into_response()
        }
        Err(refusal) => ui.refusal("/", &refusal),
    }
}

async fn page(
    State(ui): State<Arc<Ui>>,
    Extension(peer): Extension<PeerInfo>,
    uri: Uri,
    headers: HeaderMap,
) -> Response {
    let (route, visitor) = (Route::of(&uri), Visitor::new(peer, &headers));
    let wants_stream = headers.get(header::ACCEPT).is_some_and(|accept| accept == "text/event-stream");
    if wants_stream && ui.admission.admit(&visitor).is_ok() {
        return live::stream(ui, visitor, route);
    }
    let frame = ui.frame(&route.address(), ui.admission.admit(&visitor).is_ok());
    respond(&frame, &route, ui.view(&visitor, &route).await)
}

fn respond(frame: &Frame<'_>, route: &Route, view: Result<Box<dyn View>, Status>) -> Response {
    let status = view.as_ref().map_or_else(frame::http_status, |_| StatusCode::OK);
    if !route.is_json {
        if let Some(address) = view.as_ref().ok().and_then(|view| view.redirect()) {
            return (StatusCode::SEE_OTHER, [(header::LOCATION, address)]).into_response();
        }
        return (status, Html(frame.document(route, view.as_deref()))).into_response();
    }
    let json = view.and_then(|view| view.json().map_err(|error| Status::internal(error.to_string())));
    let json = json.unwrap_or_else(|error| serde_json::json!({ "error": error.message() }).to_string());
    (status, [(header::CONTENT_TYPE, "application/json")], printable(&json)).into_response()
}

//! What all pages have around their content, and the page of an error.

use axum::http::StatusCode;
use maud::{DOCTYPE, Markup, PreEscaped, html};
use tonic::{Code, Status};
use types::{Timestamp, printable};

use super::{command::Command, menu, parts::clock, route::Route, runbooks, view::View};

const PRODUCT: &str = "Rackgate";

type Loaded<'a> = Result<&'a (dyn View + 'static), &'a Status>;

pub(super) fn http_status(error: &Status) -> StatusCode {
    match error.code() {
        Code::NotFound | Code::FailedPrecondition => StatusCode::NOT_FOUND,
        Code::InvalidArgument => StatusCode::BAD_REQUEST,
        // Not 401, which needs a scheme that browsers can ask their user for.
        Code::Unauthenticated | Code::PermissionDenied => StatusCode::FORBIDDEN,
        Code::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        _ => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

fn title(view: Loaded<'_>) -> String {
    view.map_or_else(|error| http_status(error).canonical_reason().unwrap_or_default().to_owned(), View::title)
}

/// A page of the manual, which has nothing of the site.
pub(super) fn manual_page(title: &str, content: &str) -> String {
    let document = html! {
        (DOCTYPE)
        html lang="en" {
            head { (head(title, None)) }
            body {
                header { (menu::html(runbooks::PATH)) a.brand href="/" { strong { (PRODUCT) } } }
                main.manual { (PreEscaped(content)) }
            }
        }
    };
    document.into_string()
}

fn head(title: &str, site_name: Option<&str>) -> Markup {
    html! {
        meta charset="utf-8";
        meta name="viewport" content="width=device-width, initial-scale=1";
        title { (printable(title)) @if let Some(name) = site_name { " · " (name) } " · " (PRODUCT) }
        link rel="stylesheet" href="/style.css";
        link rel="icon" href="/icon.svg";
    }
}

/// What surrounds the content of a page for one visitor.
pub(super) struct Frame<'a> {
    pub(super) site_name: Option<&'a str>,
    /// This address signs the visitor in at the OIDC issuer, if the site has that.
    pub(super) sign_in: Option<String>,
}

impl Frame<'_> {
    /// The content of `<main>`. Characters that would reorder or hide the text around them are escaped here, once for all.
    pub(super) fn content(&self, view: Loaded<'_>) -> String {
        let now = Timestamp::now();
        let content = html! {
            h1 { (title(view)) }
            @match view {
                Ok(view) => {
                    (view.html(now))
                    footer { "As of " (clock(&view.read_at().unwrap_or(now).to_string())) ". All times are UTC." }
                }
                Err(error) => {
                    p.notice.bad { (error.message()) }
                    @if error.code() == Code::Unauthenticated {
                        @if let Some(address) = &self.sign_in { p { a.button id="sign-in" href=(address) { "Sign in" } } }
                        (Command::new("ui login").html("Prints a link that logs this browser in"))
                    }
                }
            }
        };
        printable(&content.into_string())
    }

    /// Returns a page that keeps itself current.
    pub(super) fn document(&self, route: &Route, view: Loaded<'_>) -> String {
        // A wrong address stays wrong, but a controller that is in trouble can recover.
        let is_live = view.map_or_else(|error| http_status(error).is_server_error(), |_| true);
        let extras = Extras { path: format!("/{}", route.path), json: view.is_ok().then(|| route.json()), is_live };
        self.around(&title(view), &extras, &self.content(view))
    }

    /// Returns a page that stays as it is, so that nothing changes under a person who is about to agree to it.
    pub(super) fn still_document(&self, title: &str, content: &Markup) -> String {
        self.around(title, &Extras::default(), &printable(&html! { h1 { (title) } (content) }.into_string()))
    }

    pub(super) fn refusal(&self, refusal: &Status) -> String {
        self.around(&title(Err(refusal)), &Extras::default(), &self.content(Err(refusal)))
    }

    fn around(&self, title: &str, extras: &Extras, content: &str) -> String {
        let document = html! {
            (DOCTYPE)
            html lang="en" {
                head {
                    (head(title, self.site_name))
                    @if extras.is_live { script src="/live.js" defer {} }
                }
                body {
                    header {
                        (menu::html(&extras.path))
                        a.brand href="/" {
                            strong { (PRODUCT) } @if let Some(name) = self.site_name { " " span { (name) } }
                        }
                        form action="/search" role="search" {
                            input name="query" placeholder="Name, MAC, IP, serial" autocapitalize="off" spellcheck="false"
                                aria-label="Search hosts by name, MAC, address, serial or instance";
                        }
                        @if let Some(address) = &extras.json { a.json href=(address) { "JSON" } }
                        span id="live" role="status" {}
                    }
                    main { (PreEscaped(content)) }
                }
            }
        };
        document.into_string()
    }
}

/// What only the pages that show the site have in their frame.
#[derive(Default)]
struct Extras {
    /// The menu marks this path.
    path: String,
    json: Option<String>,
    is_live: bool,
}

//! Serves the manual as mdBook has built it, if that book is installed beside the program.

use std::{
    path::{Path, PathBuf},
    sync::LazyLock,
};

use axum::{
    Router,
    body::Body,
    extract::{Request, State},
    http::{StatusCode, header::ACCEPT_ENCODING},
    response::{IntoResponse as _, Redirect, Response},
    routing::get,
};
use tower_http::services::ServeDir;

/// The book's first page has this address.
pub(super) const PATH: &str = "/docs/index.html";

/// The book lies here, as seen from the directory above the program's own, such as `/usr`.
const DIRECTORY: &str = "share/doc/site-controller/book";

/// mdBook's pages have inline scripts and styles, which the UI's own policy forbids. They show nothing of the site.
const POLICY: &str = "default-src 'none'; script-src 'self' 'unsafe-inline'; style-src 'self' 'unsafe-inline'; \
    img-src 'self' data:; font-src 'self'; frame-src 'self'; form-action 'none'; base-uri 'none'; frame-ancestors 'self'";

const HEADERS: [(&str, &str); 4] = [
    ("content-security-policy", POLICY),
    ("x-content-type-options", "nosniff"),
    ("referrer-policy", "no-referrer"),
    // The index of the search has megabytes, so a browser may keep it while it is unchanged.
    ("cache-control", "no-cache"),
];

static INSTALLED: LazyLock<Option<PathBuf>> = LazyLock::new(|| beside(&std::env::current_exe().ok()?));

fn beside(program: &Path) -> Option<PathBuf> {
    let directory = program.parent()?.parent()?.join(DIRECTORY);
    if directory.join("index.html").is_file() { Some(directory) } else { None }
}

pub(super) fn is_installed() -> bool {
    INSTALLED.is_some()
}

/// Returns the routes of the book. Without the book there are none.
pub(super) fn router() -> Router {
    INSTALLED.as_deref().map(router_of).unwrap_or_default()
}

fn router_of(directory: &Path) -> Router {
    let first_page = get(async || Redirect::to(PATH));
    Router::new()
        .route("/docs", first_page.clone())
        .route("/docs/", first_page)
        .route("/docs/{*file}", get(file))
        .with_state(ServeDir::new(directory).append_index_html_on_directories(false))
}

async fn file(State(mut files): State<ServeDir>, mut request: Request) -> Response {
    let Some(Ok(within_book)) = request.uri().path().strip_prefix("/docs").map(str::parse) else {
        return StatusCode::NOT_FOUND.into_response();
    };
    *request.uri_mut() = within_book;
    // The book has no compressed files, and with `identity` the library looks for another name than the requested one.
    request.headers_mut().remove(ACCEPT_ENCODING);
    // A name that the file system refuses, as for its length, is no file of the book either.
    let Ok(response) = files.try_call(request).await else { return StatusCode::NOT_FOUND.into_response() };
    (HEADERS, response.map(Body::new)).into_response()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use tower::ServiceExt as _;

    use super::*;

    #[tokio::test]
    async fn only_the_files_of_an_installed_book_are_served() {
        let root = tempfile::tempdir().unwrap();
        let program = root.path().join("bin/site-controller");
        let book = root.path().join(DIRECTORY);
        fs::create_dir_all(book.join("reference")).unwrap();
        assert_eq!(beside(&program), None);
        for name in ["index.html", "reference/limits.html", "../outside"] {
            fs::write(book.join(name), name).unwrap();
        }

        let router = router_of(&beside(&program).unwrap());
        for (path, status) in [
            ("/docs", 303),
            ("/docs/", 303),
            ("/docs/index.html?search=held", 200),
            ("/docs/reference/limits.html", 200),
            ("/docs/reference", 404),
            ("/docs/../outside", 404),
            ("/docs/%2e%2e%2foutside", 404),
            ("/docs/..x", 404),
            ("/docs/index.html.x", 404),
            (&format!("/docs/{}", "x".repeat(5_000)), 404),
        ] {
            let request = Request::builder().uri(path).header(ACCEPT_ENCODING, "identity").body(Body::empty()).unwrap();
            assert_eq!(router.clone().oneshot(request).await.unwrap().status(), status, "{path}");
        }
    }
}

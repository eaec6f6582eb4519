//! Addresses of pages: read from a request, and written for links.

use std::collections::BTreeMap;

use axum::http::Uri;
use tonic::Status;

/// A browser signs in at the OIDC issuer from here.
pub(super) const SIGN_IN_PATH: &str = "/sign-in";

/// The forms of the actions are shown at this address, and sent to it.
pub(super) const ACTION_PATH: &str = "/act";

/// The page that a request asks for.
pub(super) struct Route {
    /// Without the first `/` and without `.json`.
    pub(super) path: String,
    pub(super) is_json: bool,
    pub(super) filters: Filters,
}

/// A filter in a form: its name, its label and an example.
pub(super) type Field = (&'static str, &'static str, &'static str);

/// The query of an address.
#[derive(Debug, Clone, Default)]
pub(super) struct Filters(BTreeMap<String, String>);

impl Route {
    pub(super) fn of(uri: &Uri) -> Self {
        let path = uri.path().trim_matches('/');
        let (path, is_json) = path.strip_suffix(".json").map_or((path, false), |path| (path, true));
        Self { path: if path.is_empty() { "fleet" } else { path }.to_owned(), is_json, filters: Filters::of(uri) }
    }

    /// The address of the page for browsers.
    pub(super) fn address(&self) -> String {
        self.filters.link(&format!("/{}", self.path), &[])
    }

    /// The address of the same page for programs.
    pub(super) fn json(&self) -> String {
        self.filters.link(&format!("/{}.json", self.path), &[])
    }
}

impl Filters {
    pub(super) fn of(uri: &Uri) -> Self {
        Self::parse(uri.query().unwrap_or_default().as_bytes())
    }

    /// Reads a query, or the body of a form, which has the same syntax.
    pub(super) fn parse(text: &[u8]) -> Self {
        Self(form_urlencoded::parse(text).into_owned().collect())
    }

    /// A filter's value; empty if it is not given.
    pub(super) fn get(&self, name: &str) -> &str {
        self.0.get(name).map_or("", |value| value.trim())
    }

    /// The filter `from` of a sorted list, as it is: it can begin with white space.
    pub(super) fn position(&self) -> &str {
        self.0.get("from").map_or("", String::as_str)
    }

    /// Whether a filter is not given, or has this value.
    pub(super) fn allows(&self, name: &str, value: &str) -> bool {
        ["", value].contains(&self.get(name))
    }

    /// Whether a filter's value is part of a text, in any case.
    pub(super) fn is_in(&self, name: &str, text: &str) -> bool {
        let part = self.get(name);
        part.is_empty() || text.to_lowercase().contains(&part.to_lowercase())
    }

    /// A filter's value as a number; 0 if it is not given.
    pub(super) fn number(&self, name: &str) -> Result<usize, Status> {
        match self.get(name) {
            "" => Ok(0),
            text => text.parse().map_err(|_| Status::invalid_argument(format!("{name}: expected a whole number"))),
        }
    }

    /// An address with these filters, some of them changed.
    pub(super) fn link(&self, path: &str, changed: &[(&str, &str)]) -> String {
        let kept = self.0.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let all: BTreeMap<_, _> = kept.chain(changed.iter().copied()).collect();
        link(path, &Vec::from_iter(all))
    }
}

/// An address with those of the filters that are not empty.
pub(super) fn link(path: &str, filters: &[(&str, &str)]) -> String {
    let given = filters.iter().filter(|(_, value)| !value.is_empty());
    match form_urlencoded::Serializer::new(String::new()).extend_pairs(given).finish() {
        query if query.is_empty() => path.to_owned(),
        query => format!("{path}?{query}"),
    }
}

//! Explains syntax errors, without quoting the file: any part of it may be a password.

use types::{MAX_LEVELS, typographic_hint};
use yaml_rust2::ScanError;

use crate::error::Error;

pub(crate) const QUOTE_IT: &str = "put the value in single quotes";

pub(crate) fn too_deep() -> Error {
    Error::new(0, format!("is nested deeper than {MAX_LEVELS} levels"))
}

/// The parser's error, with its likely cause.
pub(crate) fn explained(error: &ScanError, text: &str) -> Error {
    let (line, info) = (error.marker().line(), error.info());
    if info.contains("recursion limit") {
        return too_deep();
    }
    // The parser often notices an error one line late.
    let near = || {
        [line, line.saturating_sub(1)].into_iter().filter_map(|at| Some((at, text.lines().nth(at.checked_sub(1)?)?)))
    };
    let cause = if near().take(1).any(|(_, written)| written.starts_with("```")) {
        "the line is a code fence of Markdown: remove it".to_owned()
    } else if info.starts_with("unexpected character") {
        format!("a value begins with a character that YAML reserves: {QUOTE_IT}")
    } else if info.contains("unknown anchor") {
        format!("a value that begins with `*` is an alias, and no anchor has its name: define it, or {QUOTE_IT}")
    } else if info.contains("tab") && !info.contains("block scalar") {
        // After a plain value, the parser names the line where that value begins.
        let has_tab = |written: &str| written.trim_start_matches(' ').starts_with('\t');
        let found = (1..).zip(text.lines()).find(|(at, written)| *at >= line && has_tab(written));
        return Error::new(found.map_or(line, |(at, _)| at), "the line is indented with a tab: use spaces".to_owned());
    } else if let Some((at, hint)) = near().find_map(|(at, written)| Some((at, typographic_hint(written)?))) {
        return Error::new(at, format!("{info}; {hint}"));
    } else if info.contains("escape") || near().take(1).any(|(_, written)| written.contains("password")) {
        format!("{info}; if it has special characters, {QUOTE_IT}")
    } else {
        info.to_owned()
    };
    Error::new(line, cause)
}

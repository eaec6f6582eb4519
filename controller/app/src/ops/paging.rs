//! Page sizes, and the page tokens of lists that are ordered by a time and an id. A token is the position of its page's
//! last entry, so it stays valid when entries come and go.

use std::fmt::Display;

use types::Timestamp;

use super::error::{OpError, invalid};

/// How many entries a response has.
#[derive(Debug, Clone, Copy)]
pub struct PageSize {
    /// If the request says 0.
    pub default: u32,
    /// Whatever the request says.
    pub max: u32,
}

impl PageSize {
    /// The size for a request.
    #[must_use]
    pub fn of(self, requested: u32) -> u32 {
        if requested == 0 { self.default } else { requested.min(self.max) }
    }
}

/// The error for a token that no page has returned.
#[must_use]
pub fn invalid_page_token() -> OpError {
    invalid("page_token", "is not the next_page_token of this list")
}

/// The position in a token; `None` for the first page.
pub(super) fn parse_page_token(token: &str) -> Result<Option<(Timestamp, &str)>, OpError> {
    if token.is_empty() {
        return Ok(None);
    }
    let (micros, id) = token.split_once('_').filter(|_| !token.contains('\0')).ok_or_else(invalid_page_token)?;
    Ok(Some((Timestamp::from_micros(micros.parse().map_err(|_| invalid_page_token())?), id)))
}

/// Truncates entries to a page, and returns the token of the next one, which is empty if none was left over.
pub(super) fn end_page<T, Id: Display>(
    entries: &mut Vec<T>,
    size: usize,
    position: impl Fn(&T) -> (Timestamp, Id),
) -> String {
    let has_more = entries.len() > size;
    entries.truncate(size);
    let last = entries.last().filter(|_| has_more).map(position);
    last.map(|(at, id)| format!("{}_{id}", at.micros())).unwrap_or_default()
}

//! Page sizes, and the page tokens of lists that are ordered by a time and an id, or by a number. A token is the position
//! of its page's last entry, so it stays valid when entries come and go.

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

/// The token of a position, which [`parse_page_token`] reads.
pub(super) fn page_token(at: Timestamp, id: impl Display) -> String {
    format!("{}_{id}", at.micros())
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
pub(super) fn end_page<T>(entries: &mut Vec<T>, size: u32, token: impl FnOnce(&T) -> String) -> String {
    let has_more = entries.len() > size as usize;
    entries.truncate(size as usize);
    entries.last().filter(|_| has_more).map(token).unwrap_or_default()
}

/// A requested page of a list whose entries are numbered, highest first.
pub(super) struct NumberedPage {
    /// A name that keeps the tokens of lists apart.
    list: &'static str,
    /// The number of the previous page's last entry.
    pub(super) before: Option<i64>,
    size: u32,
}

impl NumberedPage {
    pub(super) fn parse(list: &'static str, token: &str, size: u32) -> Result<Self, OpError> {
        let before = match token.split_once('-') {
            None if token.is_empty() => None,
            Some((name, number)) if name == list => Some(number.parse().map_err(|_| invalid_page_token())?),
            _ => return Err(invalid_page_token()),
        };
        Ok(Self { list, before, size })
    }

    /// How many rows to read: one more than the page has, which shows whether another follows.
    pub(super) fn rows(&self) -> u32 {
        self.size.saturating_add(1)
    }

    /// As [`end_page`].
    pub(super) fn end<T>(&self, entries: &mut Vec<T>, number: impl Fn(&T) -> i64) -> String {
        end_page(entries, self.size, |last| format!("{}-{}", self.list, number(last)))
    }
}

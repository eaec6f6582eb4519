//! Keyset pagination. A token holds the name of its list and the key of its page's last entry, so it stays valid when
//! entries come and go.

use data_encoding::BASE64URL_NOPAD;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::json;
use types::Timestamp;

use super::{
    detailed_error::{DetailedError, page_token_error},
    error::OpError,
};

/// A page of large entries ends once it has this many bytes. Clients of gRPC accept 4 MiB by default.
const MAX_PAGE_BYTES: usize = 3 << 20;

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
#[deprecated(note = "it lacks the field: `Page::last_key` returns this error with it")]
pub fn invalid_page_token() -> OpError {
    page_token_error().into()
}

/// A requested page of a list.
#[derive(Debug, Clone, Copy)]
pub struct Page<'a> {
    list: &'static str,
    token: &'a str,
    size: u32,
}

impl<'a> Page<'a> {
    /// `list` is a name that keeps the tokens of lists apart. A size of 0 requests all entries.
    #[must_use]
    pub fn new(list: &'static str, token: &'a str, size: u32) -> Self {
        Self { list, token, size }
    }

    /// The key of the previous page's last entry; `None` for the first page.
    pub fn last_key<K: DeserializeOwned>(self) -> Result<Option<K>, DetailedError> {
        self.last_key_or_plain(|_| None)
    }

    /// [`Page::last_key`] for a list whose tokens were plain text in an earlier release: `plain` reads the key in one of those.
    pub fn last_key_or_plain<K: DeserializeOwned>(
        self,
        plain: impl FnOnce(&str) -> Option<K>,
    ) -> Result<Option<K>, DetailedError> {
        if self.token.is_empty() {
            return Ok(None);
        }
        let json = BASE64URL_NOPAD.decode(self.token.as_bytes()).unwrap_or_default();
        match serde_json::from_slice::<(String, K)>(&json) {
            Ok((list, key)) if list == self.list => Ok(Some(key)),
            _ => plain(self.token).map(Some).ok_or_else(page_token_error),
        }
    }

    /// The token of the page that follows the entry with this key.
    pub fn token_after(self, key: impl Serialize) -> String {
        BASE64URL_NOPAD.encode(json!([self.list, key]).to_string().as_bytes())
    }

    /// How many entries to read for [`Page::end`]: one more than the page has, which shows whether another follows.
    #[must_use]
    pub fn rows(self) -> u32 {
        if self.size == 0 { u32::MAX } else { self.size.saturating_add(1) }
    }

    /// Truncates the entries that follow the previous page, and returns the next page's token, which is empty if none was
    /// left over.
    pub fn end<T, K: Serialize>(self, entries: &mut Vec<T>, key: impl FnOnce(&T) -> K) -> String {
        if !(1..entries.len()).contains(&(self.size as usize)) {
            return String::new();
        }
        entries.truncate(self.size as usize);
        entries.last().map(|last| self.token_after(key(last))).unwrap_or_default()
    }

    /// Returns a shorter page if the entries that follow the previous one, which have these `sizes`, would take more than
    /// [`MAX_PAGE_BYTES`]. A page keeps its first entry in any case, and a request for all entries gets them all.
    pub(super) fn fitting(self, sizes: impl Iterator<Item = usize>) -> Self {
        let mut bytes = 0;
        for (count, size) in (0..self.size).zip(sizes) {
            bytes += size;
            if bytes > MAX_PAGE_BYTES {
                return Self { size: count.max(1), ..self };
            }
        }
        self
    }

    /// Works like [`Page::pick`] for entries that can be large: see [`Page::fitting`].
    pub(super) fn pick_fitting<T, K: Ord + Serialize + DeserializeOwned>(
        self,
        entries: impl IntoIterator<Item = T>,
        key: impl Fn(&T) -> K,
        size: impl Fn(&T) -> usize,
    ) -> Result<(Vec<T>, String), DetailedError> {
        let (mut entries, token) = self.pick(entries, &key)?;
        let earlier_token = self.fitting(entries.iter().map(size)).end(&mut entries, key);
        Ok((entries, if earlier_token.is_empty() { token } else { earlier_token }))
    }

    /// Its entries out of all in any order, sorted by their keys, which have to be unique; and the next page's token.
    pub fn pick<T, K: Ord + Serialize + DeserializeOwned>(
        self,
        entries: impl IntoIterator<Item = T>,
        mut key: impl FnMut(&T) -> K,
    ) -> Result<(Vec<T>, String), DetailedError> {
        let (after, rows) = (self.last_key::<K>()?, self.rows() as usize);
        let keyed = entries.into_iter().map(|entry| (key(&entry), entry));
        let mut rest: Vec<_> = keyed.filter(|(key, _)| after.as_ref().is_none_or(|after| key > after)).collect();
        if rows < rest.len() {
            rest.select_nth_unstable_by(rows, |one, other| one.0.cmp(&other.0));
            rest.truncate(rows);
        }
        rest.sort_unstable_by(|one, other| one.0.cmp(&other.0));
        let mut entries = rest.into_iter().map(|(_, entry)| entry).collect();
        let token = self.end(&mut entries, key);
        Ok((entries, token))
    }
}

/// The key in a plain token of the form `MICROSECONDS_ID`.
pub(super) fn time_and_id<I: std::str::FromStr>(token: &str) -> Option<(Timestamp, I)> {
    let (micros, id) = token.split_once('_')?;
    Some((Timestamp::from_micros(micros.parse().ok()?), id.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(entries: &[u32], token: &str, size: u32) -> (Vec<u32>, String) {
        Page::new("numbers", token, size).pick(entries.iter().copied(), |entry| *entry).unwrap()
    }

    #[test]
    fn pages_of_any_size_have_each_entry_once_and_in_order() {
        let entries = [10, 9, 100, 1, 2, 30];
        for (size, pages) in [(0, 1), (1, 6), (2, 3), (4, 2), (6, 1), (u32::MAX, 1)] {
            let mut all = vec![page(&entries, "", size)];
            while let Some((_, token)) = all.last().filter(|(_, token)| !token.is_empty()) {
                all.push(page(&entries, token, size));
            }
            assert_eq!(all.len(), pages, "{size}");
            assert_eq!(all.into_iter().flat_map(|(entries, _)| entries).collect::<Vec<_>>(), [1, 2, 9, 10, 30, 100]);
        }
        assert_eq!(page(&[], "", 1), (vec![], String::new()));
    }

    #[test]
    fn a_page_of_large_entries_ends_early_and_loses_none() {
        let mebibytes = [0_usize, 1, 2, 3, 9, 10];
        let pages = |size| {
            let mut pages = Vec::new();
            let mut token = String::new();
            while pages.is_empty() || !token.is_empty() {
                let page = Page::new("sizes", &token, size);
                let (entries, next) = page.pick_fitting(mebibytes, |entry| *entry, |entry| *entry << 20).unwrap();
                pages.push(entries);
                token = next;
            }
            pages
        };
        assert_eq!(pages(100), [vec![0, 1, 2], vec![3], vec![9], vec![10]]);
        assert_eq!(pages(2), [vec![0, 1], vec![2], vec![3], vec![9], vec![10]]);
        assert_eq!(pages(0), [mebibytes]);
    }

    #[test]
    fn a_token_outlives_its_entry() {
        let (_, token) = page(&[2, 4, 6, 8], "", 2);
        assert_eq!(page(&[1, 2, 3, 5, 6], &token, 2), (vec![5, 6], String::new()));
    }

    #[test]
    fn a_truncated_token_and_that_of_another_list_are_refused() {
        let (_, token) = page(&[1, 2], "", 1);
        for (list, token) in [("others", token.as_str()), ("numbers", &token[..8]), ("numbers", "ü")] {
            let error = Page::new(list, token, 1).pick([1_u32, 2], |entry| *entry).unwrap_err();
            assert_eq!(error.field(), Some("page_token"));
        }
    }
}

//! Keyset pagination of lists that are in memory. A token holds the key of its page's last entry, so it stays valid when
//! entries come and go.

use app::ops::{OpError, invalid_page_token};
use data_encoding::BASE64URL_NOPAD;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::json;

/// A requested page of a list.
#[derive(Debug, Clone, Copy)]
pub(super) struct Page<'a> {
    list: &'static str,
    token: &'a str,
    size: usize,
}

impl<'a> Page<'a> {
    /// `list` is a name that keeps the tokens of lists apart. A size of 0 requests all entries.
    pub(super) fn new(list: &'static str, token: &'a str, size: u32) -> Self {
        Self { list, token, size: size as usize }
    }

    /// Its entries in the order of their keys, which have to be unique, and the next page's token, if there is one.
    pub(super) fn select<T, K: Ord + Serialize + DeserializeOwned>(
        self,
        entries: impl IntoIterator<Item = T>,
        mut key: impl FnMut(&T) -> K,
    ) -> Result<(Vec<T>, String), OpError> {
        let after = self.after::<K>()?;
        let keyed = entries.into_iter().map(|entry| (key(&entry), entry));
        let mut rest: Vec<_> = keyed.filter(|(key, _)| after.as_ref().is_none_or(|after| key > after)).collect();
        let has_more = (1..rest.len()).contains(&self.size);
        if has_more {
            rest.select_nth_unstable_by(self.size, |one, other| one.0.cmp(&other.0));
            rest.truncate(self.size);
        }
        rest.sort_unstable_by(|one, other| one.0.cmp(&other.0));
        let last = rest.last().filter(|_| has_more);
        let token = last.map(|(key, _)| BASE64URL_NOPAD.encode(json!([self.list, key]).to_string().as_bytes()));
        Ok((rest.into_iter().map(|(_, entry)| entry).collect(), token.unwrap_or_default()))
    }

    fn after<K: DeserializeOwned>(self) -> Result<Option<K>, OpError> {
        if self.token.is_empty() {
            return Ok(None);
        }
        let json = BASE64URL_NOPAD.decode(self.token.as_bytes()).map_err(|_| invalid_page_token())?;
        match serde_json::from_slice::<(String, K)>(&json) {
            Ok((list, key)) if list == self.list => Ok(Some(key)),
            _ => Err(invalid_page_token()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(entries: &[u32], token: &str, size: u32) -> (Vec<u32>, String) {
        Page::new("numbers", token, size).select(entries.iter().copied(), |entry| *entry).unwrap()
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
    fn a_token_outlives_its_entry() {
        let (_, token) = page(&[2, 4, 6, 8], "", 2);
        assert_eq!(page(&[1, 2, 3, 5, 6], &token, 2), (vec![5, 6], String::new()));
    }

    #[test]
    fn a_truncated_token_and_that_of_another_list_are_refused() {
        let (_, token) = page(&[1, 2], "", 1);
        for (list, token) in [("others", token.as_str()), ("numbers", &token[..8]), ("numbers", "ü")] {
            let error = Page::new(list, token, 1).select([1_u32, 2], |entry| *entry).unwrap_err();
            assert_eq!(error.to_string(), invalid_page_token().to_string());
        }
    }
}

//! Patterns for ids and other texts.

/// Whether an id matches a pattern, in which each `*` stands for any text.
#[must_use]
pub fn fits(pattern: &str, id: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else { return pattern == id };
    let Some(id) = id.strip_prefix(start) else { return false };
    (0..=id.len()).filter(|place| id.is_char_boundary(*place)).any(|place| fits(rest, &id[place..]))
}

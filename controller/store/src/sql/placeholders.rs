//! Placeholders of statements for many rows at once: each statement costs more than its rows do.

use std::fmt::Write as _;

/// Rows or keys in one statement. Not more, because SQLite goes through all placeholders of a statement for the name of each.
pub(crate) const CHUNK: usize = 50;

/// Places for the values of so many rows: `($1, $2), ($3, $4)`.
pub(crate) fn rows(columns: usize, rows: usize) -> String {
    let rows = (0..rows).map(|row| format!("({})", placeholders(row * columns + 1, columns)));
    rows.collect::<Vec<_>>().join(", ")
}

/// So many placeholders from a number on: `$2, $3, $4`.
pub(crate) fn placeholders(first: usize, count: usize) -> String {
    let mut text = String::new();
    for place in first..first + count {
        // Writing to a string does not fail.
        let _ = write!(text, "{}${place}", if place == first { "" } else { ", " });
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_are_numbered_through() {
        assert_eq!(rows(2, 3), "($1, $2), ($3, $4), ($5, $6)");
        assert_eq!(placeholders(2, 3), "$2, $3, $4");
    }
}

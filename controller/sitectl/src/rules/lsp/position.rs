//! Positions as editors count them: lines from 0, and units of UTF-16 within a line.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Position {
    line: usize,
    character: usize,
}

impl Position {
    fn of(text: &str, offset: usize) -> Self {
        let before = text.get(..offset).unwrap_or(text);
        let own = before.rsplit('\n').next().unwrap_or_default();
        Self { line: before.matches('\n').count(), character: own.encode_utf16().count() }
    }

    /// Its offset in bytes; for one beyond its line, the end of that.
    pub(super) fn offset(self, text: &str) -> usize {
        offset(text, self.line, self.character, char::len_utf16)
    }
}

/// The offset in bytes of a column in a line, both from 0, in which each character has this width.
pub(super) fn offset(text: &str, line: usize, column: usize, width: fn(char) -> usize) -> usize {
    let start: usize = text.split_inclusive('\n').take(line).map(str::len).sum();
    let mut passed = 0;
    let before = text.get(start..).unwrap_or_default().chars().take_while(|letter| {
        passed += width(*letter);
        passed <= column && !matches!(letter, '\n' | '\r')
    });
    start + before.map(char::len_utf8).sum::<usize>()
}

pub(super) fn range(text: &str, bytes: Range<usize>) -> Value {
    json!({ "start": Position::of(text, bytes.start), "end": Position::of(text, bytes.end) })
}

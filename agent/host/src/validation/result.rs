//! Makes the results of tests.

use std::fmt::Display;

use proto::hardware::TestResult;
use types::validation::Outcome;

use crate::machine::{Output, shortened};

const MAX_OUTPUT_BYTES: usize = 16 << 10;

pub(super) fn result(part: &str, outcome: Outcome, message: impl Display) -> TestResult {
    let message = shortened(&message.to_string(), 300);
    TestResult { part: part.to_owned(), outcome: outcome.to_string(), message, ..Default::default() }
}

/// The end of what a program has printed.
pub(super) fn tail(output: &Output) -> String {
    let mut text = format!("{}{}", String::from_utf8_lossy(&output.stdout), output.stderr);
    text.split_off(text.ceil_char_boundary(text.len().saturating_sub(MAX_OUTPUT_BYTES)))
}

/// How a program has ended, for a message.
pub(super) fn ending(output: &Output) -> String {
    output.status.map_or("was killed by a signal".to_owned(), |status| format!("has ended with status {status}"))
}

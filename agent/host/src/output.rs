//! What a program has printed.

use anyhow::{Result, ensure};

/// The result of a program.
pub(crate) struct Output {
    /// `None` if a signal ended it.
    pub(crate) status: Option<i32>,
    pub(crate) stdout: Vec<u8>,
    pub(crate) stderr: String,
}

impl Output {
    /// What `program` has printed, if it has succeeded. The error has neither arguments nor standard output, as those
    /// can hold a password.
    pub(crate) fn success(self, program: &str) -> Result<Vec<u8>> {
        let ending = self.status.map_or("a signal".to_owned(), |status| format!("status {status}"));
        ensure!(self.status == Some(0), "{program} ended with {ending}: {}", shortened(&self.stderr, 200));
        Ok(self.stdout)
    }
}

/// A text as one printable line of at most `bytes`. The controller refuses a report with a text that is too long.
pub(crate) fn shortened(text: &str, bytes: usize) -> String {
    let mut line = types::one_line(text.trim());
    line.truncate(line.floor_char_boundary(bytes));
    line
}

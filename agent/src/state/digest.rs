//! Digests of texts, to compare them without keeping both.

use std::{
    io::{self, BufRead as _, BufReader},
    path::Path,
};

use ring::digest::{Context, SHA256, digest};

/// SHA-256 in hexadecimal.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(transparent)]
pub(crate) struct Digest(String);

impl Digest {
    /// The digest of several parts. The length of each is included, so moving text from one part to the next changes
    /// the digest.
    pub(crate) fn of(parts: &[&[u8]]) -> Self {
        let mut hash = Context::new(&SHA256);
        for part in parts {
            hash.update(&(part.len() as u64).to_be_bytes());
            hash.update(part);
        }
        Self::in_hexadecimal(hash.finish())
    }

    /// The digest of bytes as `sha256sum` prints it.
    pub(crate) fn of_bytes(bytes: &[u8]) -> Self {
        Self::in_hexadecimal(digest(&SHA256, bytes))
    }

    /// The same for a file, of which only a little is in memory at a time.
    pub(crate) fn of_file(path: &Path) -> io::Result<Self> {
        let mut file = BufReader::new(types::open_file(path)?);
        let mut hash = Context::new(&SHA256);
        while let bytes @ [_, ..] = file.fill_buf()? {
            hash.update(bytes);
            let length = bytes.len();
            file.consume(length);
        }
        Ok(Self::in_hexadecimal(hash.finish()))
    }

    /// `None` unless the text is a digest, and so can name a file.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let is_digest = text.len() == 64 && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
        is_digest.then(|| Self(text.to_owned()))
    }

    fn in_hexadecimal(hash: ring::digest::Digest) -> Self {
        Self(hash.as_ref().iter().map(|byte| format!("{byte:02x}")).collect())
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }

    /// Enough of it to recognise it in a log.
    pub(crate) fn short(&self) -> &str {
        self.0.get(..12).unwrap_or(&self.0)
    }
}

//! Decodes the files that people write: byte order marks, UTF-16 and line ends make no difference.

use std::{io, path::Path};

use crate::regular_file::read_file;

const BYTE_ORDER_MARK: char = '\u{feff}';

/// Why bytes are not a text. No message quotes the content, which may be a password.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum TextError {
    /// A known binary format.
    #[error("it is {0}, but a text file is expected")]
    Binary(&'static str),
    /// A legacy encoding. It is not guessed, because a wrong guess would change passwords.
    #[error("it is not valid UTF-8 at line {0}: save it with the encoding UTF-8")]
    Encoding(usize),
    /// UTF-16 that is cut off or damaged, or UTF-32.
    #[error("it is neither UTF-8 nor valid UTF-16: save it with the encoding UTF-8")]
    Wide,
}

impl From<TextError> for io::Error {
    fn from(error: TextError) -> Self {
        Self::new(io::ErrorKind::InvalidData, error)
    }
}

/// The text of a file that a person wrote, as [`decode_text`] returns it.
///
/// # Errors
/// If it cannot be read, is not a regular file, has more than `most` bytes, or is not a text.
pub fn read_document(path: &Path, most: u64) -> io::Result<String> {
    Ok(decode_text(&read_file(path, most)?)?)
}

/// The password or token in a file: as written, without a byte order mark and final line ends.
///
/// # Errors
/// As [`read_document`].
pub fn read_secret(path: &Path, most: u64) -> io::Result<String> {
    let text = decode(&read_file(path, most)?)?;
    Ok(text.trim_start_matches(BYTE_ORDER_MARK).trim_end_matches(['\r', '\n']).to_owned())
}

/// A file of certificates or keys, decoded like a document. Other encodings are left as they are, because text outside
/// the PEM blocks means nothing.
///
/// # Errors
/// If it cannot be read, is not a regular file, or has more than `most` bytes.
pub fn read_pem(path: &Path, most: u64) -> io::Result<Vec<u8>> {
    let bytes = read_file(path, most)?;
    Ok(decode_text(&bytes).map_or(bytes, String::into_bytes))
}

/// Decodes UTF-8 or UTF-16. The result has `\n` as its line end and no byte order marks, which concatenated files also
/// have at the start of later lines.
///
/// # Errors
/// If the bytes are in another encoding, or not a text.
pub fn decode_text(bytes: &[u8]) -> Result<String, TextError> {
    let mut text = decode(bytes)?;
    if text.contains('\r') {
        text = text.replace("\r\r\n", "\n").replace("\r\n", "\n").replace('\r', "\n");
    }
    if text.contains(BYTE_ORDER_MARK) {
        text = text.split_inclusive('\n').map(|line| line.trim_start_matches(BYTE_ORDER_MARK)).collect();
    }
    // The end-of-file mark that `copy` of Windows appends.
    text.truncate(text.trim_end_matches('\u{1a}').len());
    Ok(text)
}

fn decode(bytes: &[u8]) -> Result<String, TextError> {
    match bytes {
        [b'P', b'K', 3, 4, ..] => Err(TextError::Binary("a spreadsheet (XLSX, ODS) or another ZIP archive")),
        [0xd0, 0xcf, 0x11, 0xe0, ..] => Err(TextError::Binary("a spreadsheet (XLS) or another Office document")),
        [0x1f, 0x8b, ..] => Err(TextError::Binary("a gzip archive")),
        [b'%', b'P', b'D', b'F', b'-', ..] => Err(TextError::Binary("a PDF document")),
        [b'{', b'\\', b'r', b't', b'f', b'1', ..] => Err(TextError::Binary("a rich text document (RTF)")),
        [0xff, 0xfe, ..] | [1..=0x7f, 0, ..] => utf16(bytes, u16::from_le_bytes),
        [0xfe, 0xff, ..] | [0, 1..=0x7f, ..] => utf16(bytes, u16::from_be_bytes),
        _ => str::from_utf8(bytes)
            .map(str::to_owned)
            .map_err(|error| TextError::Encoding(bytes[..error.valid_up_to()].split(|byte| *byte == b'\n').count())),
    }
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, TextError> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    let text: Result<String, _> = char::decode_utf16(pairs.iter().copied().map(unit)).collect();
    text.ok().filter(|text| rest.is_empty() && !text.contains('\0')).ok_or(TextError::Wide)
}

/// The text with plain spaces for the no-break spaces before the first quote of each line and after the last. It is for
/// a second attempt to parse settings that were pasted from a web page.
#[must_use]
pub fn plain_spaces(text: &str) -> String {
    const QUOTES: [char; 2] = ['"', '\''];
    let plain = |part: &str| part.replace(['\u{a0}', '\u{2007}', '\u{202f}'], " ");
    let line = |line: &str| match (line.find(QUOTES), line.rfind(QUOTES)) {
        (Some(first), Some(last)) => format!("{}{}{}", plain(&line[..first]), &line[first..last], plain(&line[last..])),
        _ => plain(line),
    };
    text.split_inclusive('\n').map(line).collect()
}

/// Advice for a line with a syntax error, if it has a character that word processors and web pages put in.
#[must_use]
pub fn typographic_hint(line: &str) -> Option<&'static str> {
    line.chars().find_map(|character| match character {
        '\u{2018}'..='\u{201f}' | '«' | '»' => Some("the line has curly quotes: use straight quotes"),
        '\u{a0}' | '\u{2000}'..='\u{200a}' | '\u{202f}' | '\u{3000}' => {
            Some("the line has a no-break space or another special space: use a plain space")
        }
        '\u{200b}'..='\u{200f}' | '\u{2060}' | BYTE_ORDER_MARK => {
            Some("the line has an invisible character (zero-width space): type it again")
        }
        '\u{2010}'..='\u{2015}' | '\u{2212}' => Some("the line has a typographic dash: use a plain hyphen"),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wide(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn encodings_and_line_ends_make_no_difference() {
        for text in ["a: ü\nb\n", "\u{feff}a: ü\r\nb\r\n", "a: ü\rb\r", "\u{feff}a: ü\n\u{feff}b\n\u{1a}"] {
            for bytes in [text.as_bytes().to_vec(), wide(text, u16::to_le_bytes), wide(text, u16::to_be_bytes)] {
                assert_eq!(decode_text(&bytes).unwrap(), "a: ü\nb\n", "{bytes:?}");
            }
        }
    }

    #[test]
    fn what_is_no_text_is_named() {
        assert_eq!(decode_text(b"a\nb: \xfc\n"), Err(TextError::Encoding(2)));
        assert_eq!(decode_text(b"\xff\xfea\0b"), Err(TextError::Wide));
        assert_eq!(decode_text(b"\xff\xfe\0\0a\0\0\0"), Err(TextError::Wide));
        assert!(decode_text(b"PK\x03\x04").unwrap_err().to_string().contains("XLSX"));
    }

    #[test]
    fn a_secret_stays_as_written() {
        let dir = tempfile::tempdir().unwrap();
        let (path, secret) = (dir.path().join("password"), " “a\u{a0}#b” ");
        let saved = format!("\u{feff}{secret}\r\n");
        for bytes in [secret.as_bytes().to_vec(), saved.as_bytes().to_vec(), wide(&saved, u16::to_le_bytes)] {
            std::fs::write(&path, bytes).unwrap();
            assert_eq!(read_secret(&path, 99).unwrap(), secret);
        }
    }
}

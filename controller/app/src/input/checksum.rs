//! Reads the checksum of an image in the forms that tools print and distributions publish. Pure.

/// A kind of checksum.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub enum Sum {
    /// 64 hex digits.
    Sha256,
    /// 128.
    Sha512,
}

/// Why a text gives no checksum, in the words of `sitectl`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SumError {
    /// It has none.
    #[error("has no checksum of {digits} hex digits: `{name}sum IMAGE` prints it")]
    Missing {
        /// The wanted kind.
        name: &'static str,
        /// Its length.
        digits: usize,
    },
    /// It is the address of a file.
    #[error("is a URL, which is not fetched: download that file, and give it or the checksum in it")]
    Url,
    /// It has one of another kind.
    #[error("has a checksum of {other}: `{name}sum IMAGE` prints the right one")]
    OtherKind {
        /// The wanted kind.
        name: &'static str,
        /// The kind that it has.
        other: &'static str,
    },
    /// It has that of the image in another compression.
    #[error("has the checksum of `{}`, not of `{}`", other.escape_debug(), file.escape_debug())]
    OtherFile {
        /// The image's file.
        file: String,
        /// The file that it names.
        other: String,
    },
    /// It has several, and not one for the image.
    #[error("has {count} checksums, and not exactly one for `{}`", file.escape_debug())]
    Ambiguous {
        /// The image's file.
        file: String,
        /// How many it has.
        count: usize,
    },
}

impl Sum {
    /// As in its option, and in the name of its program.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Sha256 => "sha256",
            Self::Sha512 => "sha512",
        }
    }

    /// The checksum in a text: bare, as `sha256:HEX`, or in the output of `sha256sum` and its relatives. Of several, the
    /// one in the line that names the file of `url` counts.
    ///
    /// # Errors
    /// If there is not exactly one, or it is that of the same image with another compression.
    pub fn find(self, text: &str, url: &str) -> Result<String, SumError> {
        let file_name = url.split(['?', '#']).next().and_then(|path| path.rsplit('/').next()).unwrap_or_default();
        let (name, digits) = (self.name(), if matches!(self, Self::Sha256) { 64 } else { 128 });
        let lines: Vec<(&str, &str)> = text.lines().filter_map(|line| Some((line, hex_in(line, digits)?))).collect();
        let names_file = |line: &str| words(line).any(|word| word == file_name);
        let named: Vec<_> =
            lines.iter().copied().filter(|(line, _)| !file_name.is_empty() && names_file(line)).collect();
        match (lines.as_slice(), named.as_slice()) {
            ([(line, _)], []) if let Some(other) = words(line).find(|word| unpacked(word) == unpacked(file_name)) => {
                Err(SumError::OtherFile { file: file_name.to_owned(), other: other.to_owned() })
            }
            ([(_, hex)], _) | (_, [(_, hex)]) => Ok(hex.to_ascii_lowercase()),
            ([], _) if text.starts_with("https://") || text.starts_with("http://") => Err(SumError::Url),
            ([], _) => {
                let others = [
                    (128, "SHA-512, which --sha512 takes"),
                    (64, "SHA-256, which --sha256 takes"),
                    (40, "SHA-1"),
                    (32, "MD5"),
                ];
                Err(match others.iter().find(|(digits, _)| hex_in(text, *digits).is_some()) {
                    Some((_, other)) => SumError::OtherKind { name, other },
                    None => SumError::Missing { name, digits },
                })
            }
            _ => Err(SumError::Ambiguous { file: file_name.to_owned(), count: lines.len() }),
        }
    }
}

fn words(line: &str) -> impl Iterator<Item = &str> {
    line.split([' ', '\t', '*', '(', ')', '/', '\\']).filter(|word| !word.is_empty())
}

fn unpacked(name: &str) -> &str {
    [".xz", ".gz", ".zst", ".bz2", ".zip", ".tar"].iter().fold(name, |name, end| name.strip_suffix(end).unwrap_or(name))
}

/// The word of so many hex digits. The tagged form has it last, after a file's name that may look like one.
fn hex_in(text: &str, digits: usize) -> Option<&str> {
    let words = text.split(|letter: char| !letter.is_ascii_alphanumeric());
    let mut found = words.filter(|word| word.len() == digits && word.bytes().all(|digit| digit.is_ascii_hexdigit()));
    if text.contains(") =") || text.contains(")=") { found.next_back() } else { found.next() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sum_of_the_image_in_another_compression_is_refused() {
        for (named, url) in [("os.img.xz", "http://a/os.img?x=1"), ("os.img", "http://a/os.img.zst")] {
            let refusal = Sum::Sha256.find(&format!("{}  {named}", "ab".repeat(32)), url).unwrap_err().to_string();
            assert!(refusal.starts_with(&format!("has the checksum of `{named}`")), "{refusal}");
        }
    }

    #[test]
    fn a_checksum_is_read_in_each_usual_form() {
        let (right, other) = ("ab".repeat(32), "cd".repeat(32));
        for text in [
            format!(" {right}\n"),
            right.to_uppercase(),
            format!("sha256:{right}"),
            format!("{right}  -"),
            format!("\\{right} *dir\\\\renamed.img"),
            format!("SHA256 ({other}.img) = {right}"),
            format!("SHA2-256(os.img)= {right}"),
            format!("SHA256 hash of os.img:\n{right}\nCertUtil: -hashfile command completed successfully."),
            format!("{other}  os.img.xz\n{right} *./os.img\n{other}  big-os.img\n"),
        ] {
            assert_eq!(Sum::Sha256.find(&text, "os.img").as_ref(), Ok(&right), "{text}");
        }
        let list = format!("{other}{other}  other.img\n{right}{right}  os.img\n");
        assert_eq!(Sum::Sha512.find(&list, "os.img"), Ok(right.repeat(2)));
        assert!(Sum::Sha512.find(&right, "os.img").unwrap_err().to_string().contains("which --sha256 takes"));
        for (text, error) in [
            (format!("{right}{right}  os.img"), "has a checksum of SHA-512"),
            (right[1..].to_owned(), "has no checksum"),
            (format!("{right}  a.img\n{other}  b.img"), "has 2 checksums, and not exactly one for `os.img`"),
        ] {
            assert!(Sum::Sha256.find(&text, "os.img").unwrap_err().to_string().starts_with(error), "{text}");
        }
    }
}

//! Reads the checksum of an image in the forms that tools print and distributions publish. Pure.

use percent_encoding::percent_decode_str;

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
    /// It is the address of a file.
    #[error("is a URL, which is not fetched: download that file, and give it or the checksum in it")]
    Url,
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
    /// one in the line that names the file of `url` counts. If several lines name it, their directories decide.
    ///
    /// # Errors
    /// If there is not exactly one, or it is that of the same image with another compression.
    pub fn find(self, text: &str, url: &str) -> Result<String, SumError> {
        let path = url.split(['?', '#']).next().unwrap_or_default();
        let file_name = path.rsplit('/').next().unwrap_or_default();
        let (name, digits) = (self.name(), if matches!(self, Self::Sha256) { 64 } else { 128 });
        let lines: Vec<(&str, &str)> = text.lines().filter_map(|line| Some((line, hex_in(line, digits)?))).collect();
        let named = sums_for(path, &lines);
        match (lines.as_slice(), named.as_slice()) {
            ([(line, _)], []) if let Some(other) = words(line).find(|word| unpacked(word) == unpacked(file_name)) => {
                Err(SumError::OtherFile { file: file_name.to_owned(), other: other.to_owned() })
            }
            ([(_, hex)], _) => Ok(hex.to_ascii_lowercase()),
            (_, [hex]) => Ok(hex.clone()),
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

/// How well the file that a line names fits a URL. The greater value fits better.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Fit {
    /// So many components are equal at the ends of both paths.
    components: usize,
    /// The line names no other directory before them.
    is_whole: bool,
}

/// Returns the different checksums of those lines that fit the URL best. Each line comes with its checksum.
fn sums_for(url: &str, lines: &[(&str, &str)]) -> Vec<String> {
    let decoded = percent_decode_str(url).decode_utf8_lossy();
    let fit_of = |line: &str, hex: &str| fit(url, line, hex).max(fit(&decoded, line, hex));
    let Some(best) = lines.iter().filter_map(|(line, hex)| fit_of(line, hex)).max() else { return Vec::new() };
    let fitting = lines.iter().filter(|(line, hex)| fit_of(line, hex) == Some(best));
    let mut sums: Vec<String> = fitting.map(|(_, hex)| hex.to_ascii_lowercase()).collect();
    sums.sort();
    sums.dedup();
    sums
}

/// Returns `None` if the line does not name the URL's file.
fn fit(url: &str, line: &str, hex: &str) -> Option<Fit> {
    let listed: Vec<&str> = path_in(line, hex).rsplit(['/', '\\']).filter(|part| !["", "."].contains(part)).collect();
    let components = listed.iter().zip(url.rsplit('/')).take_while(|(own, wanted)| *own == wanted).count();
    if components > 0 {
        return Some(Fit { components, is_whole: components == listed.len() });
    }
    // A line of another form can have further columns, such as the file's size.
    let file_name = url.rsplit('/').next()?;
    if words(line).any(|word| word == file_name) { Some(Fit { components: 1, is_whole: false }) } else { None }
}

/// Returns the path of a line of the form `HEX  PATH`, `HEX *PATH`, `PATH HEX` or `SHA256 (PATH) = HEX`.
fn path_in<'a>(line: &'a str, hex: &str) -> &'a str {
    if let Some(before) = line.trim_end().strip_suffix(hex) {
        let tagged = before.split_once('(').and_then(|(_, rest)| rest.rsplit_once(')'));
        return tagged.map_or(before.trim(), |(path, _)| path);
    }
    line.split_once(hex).map_or("", |(_, after)| after.trim().trim_start_matches('*'))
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
    fn the_path_chooses_among_files_of_the_same_name() {
        let find = |list: &str, path: &str| {
            let text = list.replace("RIGHT", &"ab".repeat(32)).replace("OTHER", &"cd".repeat(32));
            Sum::Sha256.find(&text, &format!("https://images.example/{path}"))
        };
        for (list, path) in [
            ("OTHER  aarch64/os.qcow2\nRIGHT  x86_64/os.qcow2", "13/x86_64/os.qcow2?from=aarch64/os.qcow2"),
            ("OTHER *./12/x86_64/os.qcow2\nRIGHT *./13/x86_64/os.qcow2", "13/x86_64/os.qcow2"),
            ("SHA256 (out/arm/os.qcow2) = OTHER\nSHA256 (out/x86/os.qcow2) = RIGHT", "x86/os.qcow2"),
            ("OTHER  arm\\os.qcow2\nRIGHT  x86\\os.qcow2", "x86/os.qcow2"),
            ("OTHER  os.qcow2\nRIGHT  daily/os.qcow2", "daily/os.qcow2"),
            ("RIGHT  os.qcow2\nOTHER  daily/os.qcow2", "13/os.qcow2"),
            ("RIGHT  a/os.qcow2\nRIGHT  b/os.qcow2", "os.qcow2"),
            ("OTHER  os.qcow2\nRIGHT  my os+1.qcow2", "my%20os%2B1.qcow2"),
            ("OTHER  old os.qcow2\nRIGHT  os.qcow2", "os.qcow2"),
            ("OTHER 512 old.qcow2\nRIGHT 512 os.qcow2", "os.qcow2"),
        ] {
            assert_eq!(find(list, path), Ok("ab".repeat(32)), "{list}");
        }
        let unclear = find("OTHER  aarch64/os.qcow2\nRIGHT  x86_64/os.qcow2", "riscv/os.qcow2");
        assert!(matches!(unclear, Err(SumError::Ambiguous { count: 2, .. })), "{unclear:?}");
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

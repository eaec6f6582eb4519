//! Revoked certificates, from a file that is reloaded when it changes.

use std::{
    collections::BTreeSet,
    io,
    path::{Path, PathBuf},
    sync::{Mutex, PoisonError},
    time::{Duration, Instant, SystemTime},
};

use types::{one_line, read_document};

use crate::listen::certificate::Names;

/// Time between two checks of the file, and its maximum size.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
const MAX_BYTES: u64 = 16 << 20;
const MAX_WARNINGS: usize = 20;

/// Serial numbers and names of revoked certificates.
#[derive(Debug)]
pub(crate) struct RefusedCertificates {
    path: PathBuf,
    list: Mutex<List>,
}

#[derive(Debug)]
struct List {
    checked_at: Instant,
    changed: Option<SystemTime>,
    refused: BTreeSet<String>,
    /// A warning for each line that is invalid.
    invalid: Vec<String>,
}

impl RefusedCertificates {
    /// Reads the file.
    ///
    /// # Errors
    /// If it cannot be read.
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        Ok(Self { path: path.to_owned(), list: Mutex::new(read(path)?) })
    }

    /// A warning for each line that revokes nothing.
    pub(super) fn invalid_lines(&self) -> Vec<String> {
        self.list.lock().unwrap_or_else(PoisonError::into_inner).invalid.clone()
    }

    /// Whether a certificate is revoked. While the file cannot be read, its last content applies.
    pub(super) fn has(&self, names: &Names) -> bool {
        let mut list = self.list.lock().unwrap_or_else(PoisonError::into_inner);
        if list.checked_at.elapsed() >= CHECK_INTERVAL {
            list.checked_at = Instant::now();
            if changed(&self.path) != list.changed {
                match read(&self.path) {
                    Ok(new) => *list = new,
                    Err(error) => {
                        tracing::warn!(path = %self.path.display(), %error, "cannot reload refused certificates")
                    }
                }
            }
        }
        names.any_of(&list.refused)
    }
}

fn changed(path: &Path) -> Option<SystemTime> {
    std::fs::metadata(path).and_then(|metadata| metadata.modified()).ok()
}

/// An invalid line does not keep the others from applying.
fn read(path: &Path) -> io::Result<List> {
    let changed = changed(path);
    let text = read_document(path, MAX_BYTES)?;
    let mut list = List { checked_at: Instant::now(), changed, refused: BTreeSet::new(), invalid: Vec::new() };
    for (line, number) in text.lines().zip(1..) {
        let line = line.split('#').next().unwrap_or_default().trim();
        match entry(line) {
            _ if line.is_empty() => {}
            Some(entry) => drop(list.refused.insert(entry)),
            None if list.invalid.len() < MAX_WARNINGS => list.invalid.push(format!(
                "{}:{number}: `{:.80}` revokes nothing: expected a serial number in hexadecimal, a URI, OU=NAME or CN=NAME",
                path.display(),
                one_line(line)
            )),
            None => {}
        }
    }
    list.invalid.iter().for_each(|warning| tracing::warn!("{warning}"));
    Ok(list)
}

/// A line in the form that [`Names::any_of`] looks for. It may be as `openssl x509` prints it.
fn entry(line: &str) -> Option<String> {
    if line.contains("://") {
        return (!line.contains(char::is_whitespace)).then(|| line.trim_start_matches("URI:").to_owned());
    }
    let (key, value) = line.split_once('=').or_else(|| line.split_once("Number:")).unwrap_or(("serial", line));
    let key = key.trim().to_ascii_uppercase();
    let value = value.trim();
    match key.as_str() {
        "OU" | "CN" => (!value.is_empty() && !value.contains('=')).then(|| format!("{key}={value}")),
        "SERIAL" => {
            let digits = value.to_ascii_lowercase().trim_start_matches("0x").replace([':', ' '], "");
            let is_number = !digits.is_empty() && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
            is_number.then(|| digits.trim_start_matches('0').to_owned())
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_understood_or_named() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("refused");
        let (uris, units) = (vec!["spiffe://x/y".into()], vec!["guests".into()]);
        let names = Names { serial: "6c7c".into(), common_name: "ada".into(), uris, units, ..Names::default() };
        let understood =
            ["serial=6C7C", "0x6c7c", "Serial Number: 6c:7c", "00 6C 7C", "CN=ada", "cn = ada", "OU = guests"];
        for line in understood.into_iter().chain(["URI:spiffe://x/y", "\u{feff}6c7c\r\n", "what?\n6c7c"]) {
            std::fs::write(&path, line).unwrap();
            assert!(RefusedCertificates::open(&path).unwrap().has(&names), "{line}");
        }
        for line in ["bob", "serial=", "CN=ada, OU=guests", "subject=CN = ada", "spiffe://x/y spiffe://x/z"] {
            std::fs::write(&path, format!("# lost\n\n{line}\n")).unwrap();
            let warnings = RefusedCertificates::open(&path).unwrap().invalid_lines();
            assert!(warnings.len() == 1 && warnings[0].contains(&format!("refused:3: `{line}`")), "{warnings:?}");
        }
    }

    #[test]
    fn serials_and_names_are_refused_and_the_file_is_read_again() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("refused");
        assert!(RefusedCertificates::open(&path).is_err());
        std::fs::write(&path, "# lost\n00:AB:01\nspiffe://x/y   # sold\nOU=guests\n").unwrap();
        let refused = RefusedCertificates::open(&path).unwrap();
        let names = |serial: &str, uri: &str, unit: &str| Names {
            serial: serial.into(),
            uris: vec![uri.into()],
            units: vec![unit.into()],
            ..Names::default()
        };
        assert!(refused.has(&names("ab01", "", "")));
        assert!(refused.has(&names("1", "spiffe://x/y", "")));
        assert!(refused.has(&names("1", "", "guests")));
        assert!(!refused.has(&names("ab02", "spiffe://x/z", "staff")));
        std::fs::write(&path, "ab02\n").unwrap();
        std::fs::File::open(&path).unwrap().set_modified(SystemTime::now() + CHECK_INTERVAL).unwrap();
        refused.list.lock().unwrap().checked_at -= CHECK_INTERVAL;
        assert!(refused.has(&names("ab02", "", "")) && !refused.has(&names("ab01", "", "")));
        std::fs::remove_file(&path).unwrap();
        refused.list.lock().unwrap().checked_at -= CHECK_INTERVAL;
        assert!(refused.has(&names("ab02", "", "")), "a list that is gone opens no door");
    }
}

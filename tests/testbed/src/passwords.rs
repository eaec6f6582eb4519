//! Searches what tests and the demo print and store for passwords. Those that they choose contain [`PASSWORD_MARK`]; those
//! that the controller generates are noted by the BMC that gets them.

use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::{ErrorKind, Write as _},
    os::unix::fs::FileExt as _,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    thread,
};

use anyhow::{Context as _, Result, bail, ensure};
use data_encoding::{BASE64_NOPAD, HEXLOWER, HEXUPPER};
use simulator::passwords::{GENERATED_LENGTH, PASSWORD_MARK, SITE_TEST_RECORDS, recorded, shared_list};

/// Where passwords belong: login files with their drafts, and the input files that name passwords.
const EXEMPT: [&str; 7] = [
    "--exclude=logins",
    "--exclude=*.logins",
    "--exclude=*.logins.*",
    "--exclude=*bmc-logins.json*",
    "--exclude-dir=*logins*.leader",
    "--exclude=site.yaml",
    "--exclude=uefi-password",
];
/// Bytes before a password that are shown.
const SHOWN: u64 = 200;

/// A password that the search finds.
#[must_use]
pub fn marked_password(name: &str) -> String {
    format!("{PASSWORD_MARK}-{name}")
}

pub(crate) fn records() -> Option<PathBuf> {
    std::env::var_os(SITE_TEST_RECORDS).map(PathBuf::from)
}

fn passwords() -> Result<BTreeSet<String>> {
    let mut all = recorded();
    all.insert(PASSWORD_MARK.to_owned());
    match shared_list().map(fs::read_to_string) {
        Some(Ok(list)) => all.extend(list.lines().filter(|line| line.len() >= GENERATED_LENGTH).map(str::to_owned)),
        Some(Err(error)) if error.kind() != ErrorKind::NotFound => bail!("read the generated passwords: {error}"),
        _ => {}
    }
    Ok(all)
}

/// A password as text, in hex, as `Debug` shows bytes, and within Base64, like that of a login after any user's name.
fn forms(password: &str) -> Vec<String> {
    let bytes = password.as_bytes();
    let numbers = format!("{bytes:?}").trim_matches(['[', ']']).to_owned();
    // Base64 encodes groups of three bytes, and one may begin at any of the first three.
    let encoded = (0..3).map(|first| BASE64_NOPAD.encode(&bytes[first..][..(bytes.len() - first) / 3 * 3]));
    [password.to_owned(), HEXLOWER.encode(bytes), HEXUPPER.encode(bytes), numbers].into_iter().chain(encoded).collect()
}

/// Checks that no password is in a file, or in the files below a directory whose names begin like this.
///
/// # Errors
/// With each file that has one, and what stands before it. Also if something cannot be read.
pub fn check_no_password_in(path: &Path, beginning: &str) -> Result<()> {
    ensure!(path.exists(), "there is no {} to search for passwords", path.display());
    // Another process: if this one closed a file of an open SQLite database, it would lose its locks.
    let mut grep = Command::new("grep");
    grep.args(["-r", "-a", "-F", "-o", "-b", "-H", "-Z", "-m1", &format!("--include={beginning}*")]).args(EXEMPT);
    grep.args(passwords()?.iter().flat_map(|password| forms(password)).map(|form| format!("--regexp={form}")));
    let done = grep.arg(path).env("LC_ALL", "C").stdin(Stdio::null()).output().context("run grep")?;
    let said = String::from_utf8_lossy(&done.stderr);
    // A database removes its log when it is closed.
    let has_read_all = said.lines().all(|line| line.ends_with("No such file or directory"));
    ensure!(done.status.code().is_some() && has_read_all, "search {}: {}: {said}", path.display(), done.status);
    let found = String::from_utf8_lossy(&done.stdout);
    let mut found: Vec<_> = found.lines().map(|line| line.split_once('\0').unwrap_or((line, ""))).collect();
    found.dedup_by_key(|(file, _)| *file);
    let found: Vec<_> = found.into_iter().map(|(file, hit)| describe(file, hit)).collect();
    ensure!(found.is_empty(), "{}", found.join("\n"));
    Ok(())
}

/// `hit` is `OFFSET:FORM`.
fn describe(file: &str, hit: &str) -> String {
    let (offset, form) = hit.split_once(':').unwrap_or_default();
    let offset: u64 = offset.parse().unwrap_or_default();
    let mut before = vec![0; usize::try_from(offset.min(SHOWN)).unwrap_or_default()];
    // The file is named even if it is gone by now.
    let _ = File::open(file).and_then(|file| file.read_exact_at(&mut before, offset.saturating_sub(SHOWN)));
    let before = String::from_utf8_lossy(&before).rsplit('\n').next().unwrap_or_default().replace(char::is_control, "");
    format!("a password (`{form}`) is in {file}, after: {before}")
}

/// The same for a text.
///
/// # Errors
/// With what stands before the password.
pub fn check_no_password(text: &[u8]) -> Result<()> {
    let mut file = tempfile::NamedTempFile::new()?;
    file.write_all(text)?;
    check_no_password_in(file.path(), "")
}

/// For fixtures that end: fails the test if a search does, unless it has failed already.
#[allow(clippy::panic, reason = "`drop` has no other way to fail")]
pub(crate) fn must_find_nothing(search: impl FnOnce() -> Result<()>) {
    if !thread::panicking()
        && let Err(error) = search()
    {
        panic!("{error:#}");
    }
}

#[cfg(test)]
mod tests {
    use data_encoding::BASE64;
    use simulator::passwords::note_password;

    use super::*;
    use crate::{BMC_PASSWORD, UEFI_PASSWORD};

    #[test]
    fn a_password_is_found_in_each_form() {
        note_password("Gen3rate-dByTest");
        for password in [BMC_PASSWORD, UEFI_PASSWORD, "Gen3rate-dByTest"] {
            let logins = ["root", "admin", "ada"].map(|user| BASE64.encode(format!("{user}:{password}").as_bytes()));
            let bytes = password.as_bytes();
            for form in [password.to_owned(), HEXLOWER.encode(bytes), format!("{bytes:?}")].into_iter().chain(logins) {
                let text = [b"\0\xff\nlogin with ", form.as_bytes(), b"\0"].concat();
                let error = check_no_password(&text).unwrap_err().to_string();
                assert!(error.contains(", after: login with "), "{form}: {error}");
            }
        }
        note_password("bluefield");
        check_no_password(b"a canary on a bluefield").unwrap();
    }

    #[test]
    fn only_login_files_and_inputs_may_have_passwords() {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("a")).unwrap();
        for name in ["site.db.logins", "a/logins", "bmc-logins.json", "a/site.yaml", "uefi-password"] {
            fs::write(dir.path().join(name), BMC_PASSWORD).unwrap();
        }
        check_no_password_in(dir.path(), "").unwrap();
        fs::write(dir.path().join("a/site.db-wal"), format!("row {BMC_PASSWORD}")).unwrap();
        assert_eq!(
            check_no_password_in(dir.path(), "site.db").unwrap_err().to_string(),
            format!("a password (`canary-Zq7`) is in {}/a/site.db-wal, after: row ", dir.path().display())
        );
        check_no_password_in(dir.path(), "log").unwrap();
        check_no_password_in(&dir.path().join("missing"), "").unwrap_err();
    }
}

//! Searches what a site has printed and stored for its passwords.

use std::{fs, io::ErrorKind, path::Path};

use anyhow::{Context as _, Result, bail};
use data_encoding::BASE64;

use crate::{BMC_PASSWORD, BMC_USER, UEFI_PASSWORD};

/// Checks that a text has none of the simulated machines' passwords, also not as a login goes over the wire.
///
/// # Errors
/// With what stands before the password.
pub fn check_no_password(name: &str, text: &[u8]) -> Result<()> {
    let text = String::from_utf8_lossy(text);
    let login = BASE64.encode(format!("{BMC_USER}:{BMC_PASSWORD}").as_bytes());
    for password in [BMC_PASSWORD, UEFI_PASSWORD, &login] {
        if let Some((before, _)) = text.split_once(password) {
            bail!("the password `{password}` is in {name}, after: {}", before.lines().next_back().unwrap_or_default());
        }
    }
    Ok(())
}

/// The same for the files in a directory whose names begin like this. Files of logins are there to have them.
///
/// # Errors
/// Also if a file cannot be read.
pub fn check_no_password_in(dir: &Path, beginning: &str) -> Result<()> {
    for entry in fs::read_dir(dir).with_context(|| format!("list {}", dir.display()))? {
        let entry = entry?;
        let (name, path) = (entry.file_name().to_string_lossy().into_owned(), entry.path());
        if name.starts_with(beginning) && !name.contains(".logins") && path.is_file() {
            match fs::read(&path) {
                // A database removes its log when it is closed.
                Err(error) if error.kind() == ErrorKind::NotFound => {}
                text => check_no_password(&name, &text.with_context(|| format!("read {}", path.display()))?)?,
            }
        }
    }
    Ok(())
}

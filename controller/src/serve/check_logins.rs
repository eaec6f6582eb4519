//! Checks the login file for `check-config`: what it has, and who can write it.

use std::{fs, io, os::unix::fs::MetadataExt as _, path::Path};

use fleet::Config;
use rustix::fs::{Access, access};
use store::{check_login_file, login_file_of};

use super::{checked::Checked, error::ServeError};

/// `generation` is that of the database, if that exists and can be read.
pub(super) fn check(config: &Config, generation: Option<u64>) -> Vec<Checked> {
    let file = login_file_of(&config.database, config.bmc.login_file.as_deref());
    let shown = file.as_deref().unwrap_or(Path::new("bmc.login_file"));
    let mut found = vec![match check_login_file(file.as_deref(), generation.unwrap_or(0)) {
        Ok(_) if file.is_none() => Checked::Skipped("there is none"),
        Ok(Some(_)) => Checked::Fine(shown.display().to_string()),
        Ok(None) => Checked::Fine(format!("{} has no credentials yet", shown.display())),
        Err(fault) if config.accept_lost_logins && check_login_file(file.as_deref(), 0).is_ok() => {
            Checked::Warning(fault)
        }
        Err(fault) => wrong(shown, fault),
    }];
    if let Some(file) = &file {
        found.extend(unwritable(file, Access::WRITE_OK));
        if !config.database.starts_with("sqlite:") {
            let all = Access::READ_OK | Access::WRITE_OK | Access::EXEC_OK;
            found.extend(unwritable(&file.with_added_extension("leader"), all));
        }
    }
    found
}

/// Why the controller could not write something that exists.
fn unwritable(path: &Path, needed: Access) -> Option<Checked> {
    let found = fs::metadata(path).ok()?;
    if let Err(error) = access(path, needed) {
        return Some(wrong(path, format!("it has to be writable: {}", io::Error::from(error))));
    }
    // Root can write anything, but the controller is probably the user who owns the directory.
    let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let user = fs::metadata(directory).ok()?.uid();
    (rustix::process::geteuid().is_root() && found.uid() == 0 && user != 0).then(|| {
        let path = path.display();
        Checked::Warning(format!(
            "{path} is root's, in a directory of user {user}: a controller of that user cannot use it"
        ))
    })
}

fn wrong(path: &Path, fault: String) -> Checked {
    Checked::Wrong(ServeError::File { path: path.display().to_string(), fault })
}

//! The file with the logins of BMCs: JSON objects with logins by machine id, one after the other. Later ones replace what
//! earlier ones say, so a change costs the same in a large site as in a small one.

use std::{
    fs,
    io::{self, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
};

use super::{credentials::Logins, login_fence::LoginFence};

/// The file, as this process has left it.
#[derive(Debug)]
pub(super) struct LoginFile {
    path: PathBuf,
    /// Whether its end is as this program writes it, so that more can follow.
    can_grow: bool,
    /// Logins in it that later ones have replaced.
    replaced: usize,
    /// `None` if a controller keeps the lead as long as it runs.
    fence: Option<LoginFence>,
}

impl LoginFile {
    /// Reads the file, which does not exist before the first login.
    pub(super) fn read(path: PathBuf, mut fence: Option<LoginFence>) -> io::Result<(Self, Logins)> {
        fence.as_mut().map_or(Ok(()), LoginFence::shut_out_former)?;
        let text = match fs::read(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                return Ok((Self { path, can_grow: false, replaced: 0, fence }, Logins::new()));
            }
            text => text?,
        };
        // A former leader may still have this file open.
        let (mut logins, mut replaced, mut can_grow) = (Logins::new(), 0, fence.is_none());
        for (place, part) in serde_json::Deserializer::from_slice(&text).into_iter::<Logins>().enumerate() {
            match part {
                Ok(part) => {
                    replaced += part.keys().filter(|machine| logins.contains_key(*machine)).count();
                    logins.extend(part);
                }
                // A crash while it was added. What belongs to it was never committed.
                Err(error) if place > 0 && error.is_eof() => can_grow = false,
                // The parser's message may quote the file.
                Err(error) => {
                    let fault = format!("line {} is not as this program writes it", error.line());
                    return Err(io::Error::other(fault));
                }
            }
        }
        Ok((Self { path, can_grow, replaced, fence }, logins))
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Adds changes to the file, or rewrites `all` logins: if some are deleted, which must not remain in it, and before
    /// most of it is out of date. They are on disk when this returns.
    pub(super) fn write(&mut self, changes: &Logins, before: &Logins, all: &Logins) -> io::Result<()> {
        let replaced = self.replaced + before.values().filter(|login| !login.is_empty()).count();
        let is_deleted =
            |(machine, was): (&String, &super::credentials::Login)| !was.is_empty() && !all.contains_key(machine);
        if !self.can_grow || replaced > all.len() || before.iter().any(is_deleted) {
            return self.rewrite(all);
        }
        // Until it is known that all of it has been written.
        self.can_grow = false;
        let mut text = serde_json::to_vec(changes)?;
        text.push(b'\n');
        let mut file = match fs::OpenOptions::new().append(true).open(&self.path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return self.rewrite(all),
            file => file?,
        };
        self.fence.as_ref().map_or(Ok(()), LoginFence::check)?;
        file.write_all(&text)?;
        file.sync_data()?;
        (self.can_grow, self.replaced) = (true, replaced);
        Ok(())
    }

    fn rewrite(&mut self, all: &Logins) -> io::Result<()> {
        let mut text = serde_json::to_vec_pretty(all)?;
        text.push(b'\n');
        if let Some(fence) = &self.fence {
            fence.replace(&self.path, &text)?;
        } else {
            let mut file = atomic_write_file::OpenOptions::new().mode(0o600).open(&self.path)?;
            file.write_all(&text)?;
            file.commit()?;
        }
        (self.can_grow, self.replaced) = (true, 0);
        Ok(())
    }
}

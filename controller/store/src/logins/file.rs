//! The file with the logins of BMCs: JSON objects with logins by machine id, one after the other. Later ones replace what
//! earlier ones say, so a change costs the same in a large site as in a small one.

use std::{
    fs,
    io::{self, Write as _},
    os::unix::fs::{MetadataExt as _, OpenOptionsExt as _},
    path::{Path, PathBuf},
};

use super::{fence::LoginFence, login::Logins};

/// The file, as this process has left it.
#[derive(Debug)]
pub(crate) struct LoginFile {
    path: PathBuf,
    /// Whether its end is as this program writes it, so that more can follow.
    can_grow: bool,
    /// Logins in it that later ones have replaced.
    replaced: usize,
    /// `None` if a controller keeps the lead as long as it runs.
    fence: Option<LoginFence>,
    /// `None` if there was no file.
    left: Option<Fingerprint>,
}

/// What differs once a file was written or replaced.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Fingerprint {
    inode: u64,
    length: u64,
    modified: (i64, i64),
}

impl Fingerprint {
    fn of(path: &Path) -> io::Result<Option<Self>> {
        let file = if_found(fs::metadata(path))?;
        Ok(file.map(|file| Self { inode: file.ino(), length: file.len(), modified: (file.mtime(), file.mtime_nsec()) }))
    }
}

/// What the text of a login file says.
pub(crate) struct Parsed {
    pub(crate) logins: Logins,
    /// Logins that later ones have replaced.
    replaced: usize,
    /// Whether its last object is incomplete.
    is_torn: bool,
}

pub(crate) fn parse(text: &[u8]) -> io::Result<Parsed> {
    let (mut logins, mut replaced, mut is_torn) = (Logins::new(), 0, false);
    for (place, part) in serde_json::Deserializer::from_slice(text).into_iter::<Logins>().enumerate() {
        match part {
            Ok(part) => {
                replaced += part.keys().filter(|machine| logins.contains_key(*machine)).count();
                logins.extend(part);
            }
            // A crash while it was added. What belongs to it was never committed.
            Err(error) if place > 0 && error.is_eof() => is_torn = true,
            // The parser's message may quote the file.
            Err(error) => {
                return Err(io::Error::other(format!("line {} is not as this program writes it", error.line())));
            }
        }
    }
    Ok(Parsed { logins, replaced, is_torn })
}

/// The text of a file with these logins.
pub(crate) fn text_of(logins: &Logins) -> io::Result<Vec<u8>> {
    let mut text = serde_json::to_vec_pretty(logins)?;
    text.push(b'\n');
    Ok(text)
}

/// `None` for a file that does not exist.
pub(crate) fn if_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

/// Replaces a file as a whole. Only its owner can read a new one.
pub(crate) fn write_private(path: &Path, text: &[u8]) -> io::Result<()> {
    let mut file = atomic_write_file::OpenOptions::new().mode(0o600).open(path)?;
    file.write_all(text)?;
    file.commit()
}

impl LoginFile {
    /// Reads the file, which does not exist before the first login.
    pub(crate) fn read(path: PathBuf, mut fence: Option<LoginFence>) -> io::Result<(Self, Logins)> {
        fence.as_mut().map_or(Ok(()), LoginFence::shut_out_former)?;
        let left = Fingerprint::of(&path)?;
        let Parsed { logins, replaced, is_torn } = parse(&if_found(fs::read(&path))?.unwrap_or_default())?;
        // With a fence, a former leader may still have this file open.
        let can_grow = !logins.is_empty() && !is_torn && fence.is_none();
        Ok((Self { path, can_grow, replaced, fence, left }, logins))
    }

    /// See [`LoginFence::renew`].
    pub(crate) fn renew_fence(&self) -> io::Result<()> {
        self.fence.as_ref().map_or(Ok(()), LoginFence::renew)
    }

    /// Rewrites `all` logins if the file no longer has them. What it has instead is kept beside it.
    pub(crate) fn repair(&mut self, all: &Logins) -> io::Result<()> {
        let found = Fingerprint::of(&self.path)?;
        if found == self.left {
            return Ok(());
        }
        self.fence.as_ref().map_or(Ok(()), LoginFence::check)?;
        self.can_grow = false;
        let text = if_found(fs::read(&self.path))?.unwrap_or_default();
        if parse(&text).is_ok_and(|parsed| parsed.logins == *all) {
            self.left = found;
            return Ok(());
        }
        let mut what = if found.is_some() { "emptied" } else { "removed" }.to_owned();
        if let Some(Fingerprint { modified: (seconds, nanos), .. }) = found.filter(|_| !text.is_empty()) {
            // By its own time, so that attempts that fail leave one copy.
            let aside = self.path.with_added_extension(format!("found-{seconds}{nanos:09}"));
            write_private(&aside, &text)?;
            what = format!("changed (to what is now in {})", aside.display());
        }
        self.rewrite(all)?;
        let file = self.path.display();
        tracing::error!(%file, "the login file was {what} while it was in use; it has been rewritten from memory");
        Ok(())
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Adds changes to the file, or rewrites `all` logins: if some are deleted, which must not remain in it, and before
    /// most of it is out of date. They are on disk when this returns.
    pub(crate) fn write(&mut self, changes: &Logins, before: &Logins, all: &Logins) -> io::Result<()> {
        let replaced = self.replaced + before.values().filter(|login| !login.is_empty()).count();
        let is_deleted =
            |(machine, was): (&String, &super::login::Login)| !was.is_empty() && !all.contains_key(machine);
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
        self.remember(file.metadata().map(|file| file.len()).ok());
        Ok(())
    }

    fn rewrite(&mut self, all: &Logins) -> io::Result<()> {
        let text = text_of(all)?;
        match &self.fence {
            Some(fence) => fence.replace(&self.path, &text)?,
            None => write_private(&self.path, &text)?,
        }
        (self.can_grow, self.replaced) = (true, 0);
        self.remember(u64::try_from(text.len()).ok());
        Ok(())
    }

    /// Notes the file as it is after a write. If it is not the one that was written, it will be compared with the logins.
    fn remember(&mut self, length: Option<u64>) {
        let written = Fingerprint::of(&self.path).ok().flatten().filter(|file| Some(file.length) == length);
        self.left = written.or(Some(Fingerprint { inode: 0, length: 0, modified: (0, 0) }));
    }
}

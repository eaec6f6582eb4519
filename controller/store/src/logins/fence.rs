//! Keeps former leaders from writing the login file that controllers share, wherever they were paused.
//!
//! Each leader has a mark in a directory beside the file, and removes those of its predecessors before it reads the file.
//! A writer first opens what it will write, and then looks for its mark. If the successor comes after that, it removes the
//! draft of a new file; a line that is added still ends up in the former file, which the successor's first change replaces.

use std::{
    fs::{self, File},
    io::{self, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
};

use uuid::Uuid;

/// Extension of a new login file while it is written, beside the mark of its writer.
const DRAFT: &str = "new";

/// This process's right to write the login file.
#[derive(Debug)]
pub(crate) struct LoginFence {
    mark: PathBuf,
    /// Marks that were there before.
    former: Vec<PathBuf>,
}

impl LoginFence {
    /// Makes a mark. Call it before the term begins: if that succeeds, none of the marks found is a successor's.
    pub(crate) fn mark(file: &Path) -> io::Result<Self> {
        let directory = file.with_added_extension("leader");
        match fs::create_dir(&directory) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            made => made?,
        }
        let former = fs::read_dir(&directory)?.map(|entry| Ok(entry?.path().with_extension("")));
        let (former, mark) = (former.collect::<io::Result<_>>()?, directory.join(Uuid::new_v4().simple().to_string()));
        File::create_new(&mark)?;
        Ok(Self { mark, former })
    }

    pub(crate) fn path(&self) -> &Path {
        &self.mark
    }

    /// True if a mark is gone, and another one is there. One that somebody has merely removed shows no successor.
    pub(crate) fn is_replaced(mark: &Path) -> bool {
        let is_gone = File::open(mark).is_err_and(|error| error.kind() == io::ErrorKind::NotFound);
        let others = || fs::read_dir(mark.parent()?).ok();
        let is_other_mark = |entry: fs::DirEntry| entry.path().with_extension("") != mark;
        is_gone && others().is_some_and(|entries| entries.flatten().any(is_other_mark))
    }

    /// Takes the right away from all predecessors.
    pub(crate) fn shut_out_former(&mut self) -> io::Result<()> {
        // The mark first, or its owner could begin another draft.
        for path in self.former.drain(..).flat_map(|mark| [mark.clone(), mark.with_extension(DRAFT)]) {
            match fs::remove_file(path) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                removed => removed?,
            }
        }
        Ok(())
    }

    /// Makes the mark again if its whole directory was removed, which no successor does. Only for a process that knows
    /// that it leads.
    pub(crate) fn renew(&self) -> io::Result<()> {
        match self.mark.parent() {
            Some(directory) if !directory.try_exists()? => {
                fs::create_dir(directory)?;
                File::create_new(&self.mark).map(drop)
            }
            _ => Ok(()),
        }
    }

    /// Fails once there is a successor. It opens the mark, as only then a network file system asks its server.
    pub(crate) fn check(&self) -> io::Result<()> {
        File::open(&self.mark).map(drop).map_err(|error| match error.kind() {
            io::ErrorKind::NotFound => io::Error::other(format!(
                "{} is gone, so another controller has taken the file over; if none has, restart this one",
                self.mark.display()
            )),
            _ => error,
        })
    }

    /// Replaces the login file as a whole, unless there is a successor.
    pub(crate) fn replace(&self, file: &Path, text: &[u8]) -> io::Result<()> {
        let draft = self.mark.with_extension(DRAFT);
        let mut new = File::options().write(true).create(true).truncate(true).mode(0o600).open(&draft)?;
        let done = self.check().and_then(|()| {
            new.write_all(text)?;
            new.sync_all()?;
            fs::rename(&draft, file)
        });
        if done.is_err() {
            // It has passwords. If it stays, the next leader removes it.
            let _ = fs::remove_file(&draft);
        }
        done?;
        let directory = file.parent().filter(|parent| !parent.as_os_str().is_empty());
        File::open(directory.unwrap_or(Path::new(".")))?.sync_all()
    }
}

//! Brings a build into the state directory. Its file has its name only once it has its digest.

use std::{
    fs::{self, File},
    io::{self, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::Path,
    time::Instant,
};

use super::{Program, Successor};
use crate::{
    Settings,
    controller::BuildSource,
    state::{Builds, Digest},
};

impl Program {
    /// Whether the successor's program is there. A download that fails is repeated after a pause.
    pub(crate) async fn fetch(
        &mut self,
        next: &Successor,
        source: BuildSource,
        settings: &Settings,
        now: Instant,
    ) -> bool {
        let (digest, state_dir) = (&next.build.digest, &settings.state_dir);
        let has_digest = |path: &Path| Digest::of_file(path).is_ok_and(|found| found == *digest);
        let (path, partial) = (self.path_of(digest, state_dir), Builds::directory(state_dir).join("partial"));
        if *digest == self.installed || has_digest(&path) {
            return true;
        }
        if !self.downloads.may_try(digest, now) {
            return false;
        }
        let stored = match download(next, source, &partial).await {
            Ok(()) if has_digest(&partial) => fs::rename(&partial, path),
            Ok(()) => {
                self.give_up(&next.build, "what the controller has sent has another digest".to_owned(), state_dir);
                return false;
            }
            Err(error) => Err(error),
        };
        if let Err(error) = &stored {
            let (build, pause) = (digest.short(), self.downloads.failed(digest.clone(), now).as_secs_f32());
            tracing::warn!("build {build} of the agent cannot be fetched: {error}; next try in {pause} s");
            // It may have filled the disk.
            let _ = fs::remove_file(partial);
        }
        stored.is_ok()
    }
}

async fn download(next: &Successor, mut source: BuildSource, to: &Path) -> io::Result<()> {
    to.parent().map_or(Ok(()), fs::create_dir_all)?;
    let mut file = File::options().write(true).create(true).truncate(true).mode(0o700).open(to)?;
    for part in 0..next.parts.min(proto::MAX_BUILD_PARTS) {
        file.write_all(&source.part(next.build.digest.as_str(), part).await.map_err(io::Error::other)?)?;
    }
    file.sync_all()
}

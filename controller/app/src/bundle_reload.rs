//! Driver `bundles`, which reads the bundles of measured boot again when the site file changes.

use std::{
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

use crate::{
    driver::{PassError, Schedule, StaticDriver},
    site::Site,
    site_file::SiteFile,
};

/// Tells one content of a file from another without reading it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Edition {
    Missing,
    Written { at: Option<SystemTime>, bytes: u64 },
}

impl Edition {
    fn of(file: &Path) -> Self {
        file.metadata().map_or(Self::Missing, |file| Self::Written { at: file.modified().ok(), bytes: file.len() })
    }
}

/// Keeps the site's bundles equal to those of its file. After an error, the former ones stay.
pub(crate) struct BundleReload {
    site: Site,
    file: PathBuf,
    /// The last pass has found this edition.
    seen: Option<Edition>,
    /// The bundles of this edition are active.
    active: Option<Edition>,
}

impl BundleReload {
    pub(crate) fn new(site: &Site, file: PathBuf) -> Self {
        Self { site: site.clone(), file, seen: None, active: None }
    }
}

impl StaticDriver for BundleReload {
    fn name(&self) -> &'static str {
        "bundles"
    }

    fn schedule(&self) -> Schedule {
        Schedule::every(Duration::from_secs(1)).with_backoff(Duration::from_secs(10))
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        let edition = Edition::of(&self.file);
        // Half of a file can be valid and lack bundles, so an edition has to last from one pass to the next.
        let has_lasted = self.seen.replace(edition) == Some(edition);
        if !has_lasted || self.active == Some(edition) {
            return Ok(());
        }
        let file = self.file.clone();
        let read =
            tokio::task::spawn_blocking(move || SiteFile::read_attestation(&file)).await.map_err(PassError::other)?;
        if Edition::of(&self.file) != edition {
            return Ok(());
        }
        let policy = read.map_err(|error| PassError::other(format!("the former bundles stay active: {error}")))?;
        let Some(policy) = policy else {
            return Err(PassError::other("the site file has no `attestation` any more: only a restart ends measuring"));
        };
        self.site.use_bundles(policy.bundles).await?;
        self.active = Some(edition);
        if self.site.switches().boot_policy.as_ref().is_some_and(|started| started.cas != policy.cas) {
            tracing::warn!("`attestation.cas` has changed: that takes a restart");
        }
        Ok(())
    }
}

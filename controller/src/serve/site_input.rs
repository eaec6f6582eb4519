//! The site file as a start has read it.

use std::ops::Deref;

use app::{SiteFile, SiteFileError};
use fleet::network::SiteServers;
use store::{Store, StoreError};

/// The ambiguous values that the site had before they were refused, as [`SiteFileError::to_note`] writes them.
const TOLERATED: &str = "tolerated ambiguous values";

/// A site file with its ambiguous values.
#[derive(Clone)]
pub(crate) struct SiteInput {
    pub(super) file: SiteFile,
    pub(super) servers: SiteServers,
    pub(super) ambiguities: Option<SiteFileError>,
}

impl Deref for SiteInput {
    type Target = SiteFile;

    fn deref(&self) -> &SiteFile {
        &self.file
    }
}

impl SiteInput {
    /// The ambiguous values that are new to the site. None is new to a site that has not recorded any yet.
    pub(super) async fn new_ambiguities(&self, store: &Store) -> Result<Option<SiteFileError>, StoreError> {
        let Some(all) = self.ambiguities.clone() else { return Ok(None) };
        let tolerated = store.read().await?.site_note(TOLERATED).await?;
        Ok(tolerated.and_then(|known| all.new_since(&known)))
    }

    /// Notes the ambiguous values that the site has started with.
    pub(super) async fn tolerate_ambiguities(&self, store: &Store) -> Result<(), StoreError> {
        let all = self.ambiguities.as_ref().map(SiteFileError::to_note).unwrap_or_default();
        let tolerated = store.read().await?.site_note(TOLERATED).await?;
        if tolerated.as_ref() == Some(&all) {
            return Ok(());
        }
        let mut tx = store.write().await?;
        tx.put_site_note(TOLERATED, &all).await?;
        tx.commit().await
    }
}

//! Says which packs a site has had, so that neither a start nor a reload brings one of them back.

use store::{StoreError, Tx};

use super::{first_release, handle::KNOWN_USES};

/// Returns the hashes of the packs that are no new offer in the settings' directory.
pub(super) async fn known_packs(tx: &mut Tx) -> Result<Vec<String>, StoreError> {
    let mut known: Vec<String> = tx.pack_uses(KNOWN_USES).await?.into_iter().map(|used| used.hash).collect();
    // A directory with the first release's pack is loaded as its successor.
    if known.iter().any(|hash| hash == first_release::HASH) {
        known.push(first_release::SUCCESSOR_HASH.to_owned());
    }
    // A restart or a reload must not give all hosts what a canary is trying, or has failed with.
    known.extend(tx.tried_packs().await?);
    Ok(known)
}

//! Items that exist only because a release has offered them. The product calls none, and each names its successor.

use fleet::{Config, NewHost};
use rules::Purposes;
use types::Timestamp;

use crate::{
    admin::{BackupError, Copied, restore_external},
    error,
    leader::LeaderLock,
    writer::{Store, Tx},
};

impl Tx {
    /// Calls [`Self::add_new_hosts_with`] for a pack that declares no purposes.
    ///
    /// # Errors
    /// Fails as that does.
    #[deprecated(note = "it ignores the pack's purposes: use `add_new_hosts_with`")]
    pub async fn add_new_hosts(&mut self, hosts: &[&NewHost], now: Timestamp) -> error::Result<()> {
        self.add_new_hosts_with(&Purposes::default(), hosts, now).await
    }
}

impl LeaderLock {
    /// Returns true unless the lock was lost. After false, the caller has to start again.
    #[deprecated(note = "a lost lock does not come back: open the database again with `Contender::claim_lead`")]
    #[allow(clippy::unused_async, reason = "the released function is asynchronous")]
    pub async fn reacquired(&mut self, _store: &Store) -> bool {
        !self.is_lost()
    }
}

/// Pauses the site in a database that was restored by other means.
///
/// # Errors
/// As for [`restore_external`].
#[deprecated(note = "use `restore_external`")]
pub async fn note_restored(config: &Config, who: &str, reason: &str) -> Result<Copied, BackupError> {
    restore_external(config, None, who, reason).await
}

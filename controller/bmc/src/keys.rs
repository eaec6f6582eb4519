//! Trust on first use for the TLS keys of BMCs: the interface to the site's record of them.

use std::{fmt::Debug, time::Duration};

use async_trait::async_trait;

/// Decides which TLS keys of BMCs are trusted. A BMC is named by [`crate::Access::origin`], a key by its fingerprint:
/// `sha256:` and the hash of its `SubjectPublicKeyInfo` in hexadecimal. Errors are texts for operators.
#[async_trait]
pub trait KeyStore: Debug + Send + Sync {
    /// Whether an untrusted key is refused. Otherwise a key that cannot be verified is tolerated, too.
    fn is_enforced(&self) -> bool;

    /// The key that needs no [`Self::check`], if there is one.
    async fn trusted(&self, bmc: &str) -> Result<Option<String>, String>;

    /// Decides on a key that the BMC has presented. Nothing is sent to it before this succeeds.
    async fn check(&self, bmc: &str, key: &str) -> Result<(), String>;

    /// Decides whether a request may change the BMC, whose key has passed [`Self::check`].
    async fn check_change(&self, _bmc: &str) -> Result<(), String> {
        Ok(())
    }

    /// Trusts the next new key that the BMC presents `within` this time, because the controller has reset or updated it.
    async fn expect_change(&self, bmc: &str, within: Duration);
}

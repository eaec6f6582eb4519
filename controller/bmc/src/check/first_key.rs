//! Trust in one BMC's TLS key, without a site that remembers keys.

use std::{sync::OnceLock, time::Duration};

use async_trait::async_trait;

use crate::KeyStore;

/// Trusts the first key that is presented, and no other. A caller can so learn the key by [`crate::Redfish::probe`], and
/// show it before any password is sent.
#[derive(Debug, Default)]
pub struct FirstKey(OnceLock<String>);

impl FirstKey {
    /// Returns the fingerprint, once a BMC has presented its key.
    #[must_use]
    pub fn fingerprint(&self) -> Option<&str> {
        self.0.get().map(String::as_str)
    }
}

#[async_trait]
impl KeyStore for FirstKey {
    fn is_enforced(&self) -> bool {
        true
    }

    async fn trusted(&self, _bmc: &str) -> Result<Option<String>, String> {
        Ok(self.0.get().cloned())
    }

    async fn check(&self, _bmc: &str, key: &str) -> Result<(), String> {
        let first = self.0.get_or_init(|| key.to_owned());
        if first == key { Ok(()) } else { Err(format!("its TLS key has changed to {key}")) }
    }

    async fn expect_change(&self, _bmc: &str, _within: Duration) {}
}

//! Tells whether a DPU's poll would get another response than before. Reads only the cache.

use std::hash::{DefaultHasher, Hash, Hasher as _};

use fleet::SiteCache;
use proto::MachineId;

use super::config::config_tag;
use crate::{
    interlocks::is_refused_as_fenced,
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::OpError,
    },
};

/// A hash of the response to a poll. Unlike a tag, it stays the same if a host changes and its configuration does not.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConfigDigest(u64);

impl ConfigDigest {
    /// The digest of an encoded configuration.
    #[must_use]
    pub fn of(encoded: &[u8]) -> Self {
        Self::hashing(encoded)
    }

    fn hashing(value: impl Hash) -> Self {
        let mut hasher = DefaultHasher::new();
        value.hash(&mut hasher);
        Self(hasher.finish())
    }
}

/// What the poll of this product's agent would get.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfigState {
    /// The tag of the configuration; empty if the poll would be refused.
    pub tag: String,
    /// The digest of the configuration, or of the kind of refusal.
    pub digest: ConfigDigest,
}

/// Why a poll gets no configuration.
#[derive(Hash)]
enum Refusal {
    /// A paused site does not say so.
    UnknownDpu {
        paused: bool,
    },
    Fenced,
    Incomplete,
}

impl Operations {
    /// Checks that a caller may be notified of the changes of a DPU's configuration.
    ///
    /// # Errors
    /// [`OpError::PermissionDenied`] unless it may poll for that DPU.
    pub fn authorize_config_watch(&self, caller: &Caller, id: &MachineId) -> Result<(), OpError> {
        caller.require(Permission::RunDpuAgent)?;
        caller.authorize_for(id)
    }

    /// What a DPU's poll would get from this cache.
    #[must_use]
    pub fn config_state(&self, cache: &SiteCache, id: &MachineId) -> ConfigState {
        self.current_config(cache, id)
            .unwrap_or_else(|refusal| ConfigState { tag: String::new(), digest: ConfigDigest::hashing(refusal) })
    }

    fn current_config(&self, cache: &SiteCache, id: &MachineId) -> Result<ConfigState, Refusal> {
        let unknown = || Refusal::UnknownDpu { paused: self.store.paused_since().is_some() };
        let (record, revision) = cache.host_with_revision(id).ok_or_else(unknown)?;
        let dpu = record.dpu(id).ok_or_else(unknown)?;
        if is_refused_as_fenced(&record, id) {
            return Err(Refusal::Fenced);
        }
        let networks = cache.networks();
        let (networks_revision, encode) =
            self.config_encoder(cache, &record, dpu, &networks, true).map_err(|_| Refusal::Incomplete)?;
        let digest = ConfigDigest::of(&encode());
        Ok(ConfigState { tag: config_tag((revision, networks_revision)), digest })
    }
}

//! Tenants, and what they store by name.

use std::collections::BTreeMap;

use ipnet::IpNet;
use proto::{ConfigVersion, forge::DiskImage};
use serde::{Deserialize, Serialize};
use types::Timestamp;

/// An organisation that rents hosts.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Tenant {
    /// Unique in the site.
    pub name: String,
    /// Hosts that it may have, by type. See [`Tenant::limit`].
    pub quota: BTreeMap<String, u32>,
    /// Where its VPCs get their prefixes from. They overlap with no other block.
    pub blocks: Vec<IpNet>,
    /// Its new routed VPCs get this routing profile in place of the site's default.
    pub routing_profile: Option<String>,
    /// It may have so many public addresses.
    pub public_address_quota: u32,
    /// Rises with each change.
    pub version: ConfigVersion,
    /// When it was created.
    pub created_at: Timestamp,
}

impl Tenant {
    /// The type of a host that has none, in quotas and requests.
    pub const UNTYPED: &str = "untyped";

    /// A tenant without limits or blocks.
    #[must_use]
    pub fn new(name: impl Into<String>, now: Timestamp) -> Self {
        let version = ConfigVersion::first(now.micros());
        Self {
            name: name.into(),
            quota: BTreeMap::new(),
            blocks: Vec::new(),
            routing_profile: None,
            public_address_quota: 0,
            version,
            created_at: now,
        }
    }

    /// How many hosts of a type it may have; `None` for any number. With a quota, types that it omits have 0.
    #[must_use]
    pub fn limit(&self, instance_type: &str) -> Option<u32> {
        (!self.quota.is_empty()).then(|| self.quota.get(instance_type).copied().unwrap_or_default())
    }
}

/// Something that requests for servers name.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct NamedItem {
    /// Empty for one of the site.
    pub tenant: String,
    /// Unique among those of its tenant and kind.
    pub name: String,
    /// What the name stands for.
    pub content: ItemContent,
}

impl NamedItem {
    /// An item of a tenant, or of the site.
    #[must_use]
    pub fn new(tenant: String, name: String, content: ItemContent) -> Self {
        Self { tenant, name, content }
    }
}

/// What a name stands for.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum ItemContent {
    /// A disk image.
    Image(DiskImage),
    /// A public key.
    SshKey(String),
}

impl ItemContent {
    /// The kind of an image, in messages and in the database.
    pub const IMAGE: &str = "image";
    /// That of a public key.
    pub const SSH_KEY: &str = "SSH key";

    /// One of the two kinds.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Image(_) => Self::IMAGE,
            Self::SshKey(_) => Self::SSH_KEY,
        }
    }
}

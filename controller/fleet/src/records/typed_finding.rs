//! Findings about a host whose value has a type of its own.

use std::marker::PhantomData;

use serde::{Serialize, de::DeserializeOwned};
use types::Timestamp;

use super::{
    finding::{Finding, FindingId},
    host_record::HostRecord,
};

/// The key of a finding whose value is a `T`, as JSON text.
#[derive(Debug)]
pub struct TypedFinding<T>(FindingId, PhantomData<T>);

/// A finding's value, and its time.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Found<T> {
    /// What was found.
    pub value: T,
    /// When.
    pub at: Timestamp,
}

impl<T: Serialize + DeserializeOwned> TypedFinding<T> {
    /// The key with this name, which nothing else may have.
    #[must_use]
    pub const fn named(name: &'static str) -> Self {
        Self(FindingId::named(name), PhantomData)
    }

    /// Its id, to remove it.
    #[must_use]
    pub const fn id(&self) -> FindingId {
        self.0
    }

    /// A host's value; `None` if it has none that can be read.
    #[must_use]
    pub fn of(&self, record: &HostRecord) -> Option<Found<T>> {
        let finding = record.finding(&record.host.id, self.0)?;
        Some(Found { value: serde_json::from_str(finding.value.as_str()?).ok()?, at: finding.at })
    }

    /// A value as it is stored.
    #[must_use]
    pub fn finding(&self, value: &T, at: Timestamp) -> Finding {
        // The keys of all these types' maps are texts, so this cannot fail.
        Finding::new(self.0, serde_json::to_string(value).unwrap_or_default(), at)
    }
}

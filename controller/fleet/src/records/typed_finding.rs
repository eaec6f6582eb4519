//! Findings whose value has a type of its own.
//!
//! A stored value that does not fit its type is an [`UnreadableFinding`], which is not the same as no value. The
//! controller holds a host that has one, and leaves the value as it is until an operator has it repaired.

use std::marker::PhantomData;

use proto::MachineId;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;
use types::Timestamp;

use super::{
    finding::{Finding, FindingId},
    host_record::HostRecord,
};

/// The key of a finding whose value is a `T`.
#[derive(Debug)]
pub struct TypedFinding<T> {
    id: FindingId,
    form: StoredForm,
    value: PhantomData<T>,
}

/// How a `T` stands in [`Finding::value`]. A released finding never changes its form.
#[derive(Debug, Clone, Copy)]
enum StoredForm {
    /// The value is a string that contains JSON, which takes the least memory in the cache.
    Text,
    /// The value is the JSON itself.
    Plain,
}

/// A finding's value, and its time.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Found<T> {
    /// What was found.
    pub value: T,
    /// When.
    pub at: Timestamp,
}

/// A stored finding does not fit its type. The error leaves out the parser's message, which can quote a secret.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the stored record `{name}` cannot be read")]
#[non_exhaustive]
pub struct UnreadableFinding {
    /// The finding's name.
    pub name: &'static str,
}

impl<T: Serialize + DeserializeOwned> TypedFinding<T> {
    /// The key with this name, which nothing else may have. Its value is stored as JSON text.
    #[must_use]
    pub const fn named(name: &'static str) -> Self {
        Self::text(FindingId::named(name))
    }

    /// Returns the key of a finding whose value is a string that contains JSON.
    #[must_use]
    pub const fn text(id: FindingId) -> Self {
        Self { id, form: StoredForm::Text, value: PhantomData }
    }

    /// Returns the key of a finding whose value is plain JSON.
    #[must_use]
    pub const fn plain(id: FindingId) -> Self {
        Self { id, form: StoredForm::Plain, value: PhantomData }
    }

    /// Its id, to remove it.
    #[must_use]
    pub const fn id(&self) -> FindingId {
        self.id
    }

    /// Returns a host's value, or `None` if it has none.
    ///
    /// # Errors
    /// If the stored value is no `T`.
    pub fn read(&self, record: &HostRecord) -> Result<Option<Found<T>>, UnreadableFinding> {
        self.read_for(record, &record.host.id)
    }

    /// Returns the value of a host or of one of its DPUs, or `None` if that machine has none.
    ///
    /// # Errors
    /// If the stored value is no `T`.
    pub fn read_for(&self, record: &HostRecord, machine: &MachineId) -> Result<Option<Found<T>>, UnreadableFinding> {
        let Some(finding) = record.finding(machine, self.id) else { return Ok(None) };
        Ok(Some(Found { value: self.decode(finding)?, at: finding.at }))
    }

    /// Returns a host's value, or the default if it has none.
    ///
    /// # Errors
    /// If the stored value is no `T`.
    pub fn read_or_default(&self, record: &HostRecord) -> Result<T, UnreadableFinding>
    where
        T: Default,
    {
        Ok(self.read(record)?.map(|found| found.value).unwrap_or_default())
    }

    /// Returns a host's value, or `None` if it has none that can be read. This suits views, and code that never runs
    /// for a held host. Other code that acts on the value or replaces it must use [`Self::read`].
    #[must_use]
    pub fn of(&self, record: &HostRecord) -> Option<Found<T>> {
        self.read(record).ok().flatten()
    }

    /// Returns the value of a finding that has this key.
    ///
    /// # Errors
    /// If the value is no `T`.
    pub fn decode(&self, finding: &Finding) -> Result<T, UnreadableFinding> {
        let decoded = match self.form {
            _ if finding.is_malformed() => None,
            StoredForm::Text => finding.value.as_str().and_then(|text| serde_json::from_str(text).ok()),
            StoredForm::Plain => T::deserialize(&finding.value).ok(),
        };
        decoded.ok_or(UnreadableFinding { name: self.id.name() })
    }

    /// Returns a value in its stored form.
    #[must_use]
    pub fn encode(&self, value: &T) -> Value {
        // The keys of all these types' maps are texts, so this cannot fail.
        match self.form {
            StoredForm::Text => serde_json::to_string(value).unwrap_or_default().into(),
            StoredForm::Plain => serde_json::to_value(value).unwrap_or_default(),
        }
    }

    /// Returns the finding that stores a value.
    #[must_use]
    pub fn finding(&self, value: &T, at: Timestamp) -> Finding {
        Finding::new(self.id, self.encode(value), at)
    }
}

//! Findings that are declared: each has a type, a repair, its times and an end.
//!
//! A stored value that does not fit its type is an [`UnreadableFinding`], which is not the same as no value. The
//! controller holds a host that has one, and leaves the value as it is until an operator has it repaired.

use std::fmt;

use proto::MachineId;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;
use types::Timestamp;

use super::{
    declaration::{End, Repair, Stored, StoredForm, Times},
    finding::{Finding, FindingId},
    host_record::HostRecord,
};

/// The key of a finding whose value is a `T`.
#[derive(Debug)]
pub struct TypedFinding<T> {
    id: FindingId,
    form: StoredForm,
    repair: Repair,
    times: Times<T>,
    end: End,
    about: About,
}

/// The machines whose findings of this name a declaration describes.
#[derive(Debug, Clone, Copy)]
enum About {
    Any,
    Hosts,
    Dpus,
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
    /// Declares a finding. `T` must go on reading every form that a release has stored, or an upgrade holds hosts.
    ///
    /// The declaration takes effect through the list of its crate: `fleet::declared::ALL`, or `DECLARED_FINDINGS` in
    /// `app`. A test fails for a declaration that is in neither.
    ///
    /// # Panics
    /// If only one of `times` and `end` is a deadline. For a constant, that is an error of the build.
    #[must_use]
    pub const fn declare(stored: Stored, repair: Repair, times: Times<T>, end: End) -> Self {
        assert!(matches!(times, Times::Deadline(_)) == matches!(end, End::Deadline), "a deadline ends its finding");
        Self { id: stored.id, form: stored.form, repair, times, end, about: About::Any }
    }

    /// Limits the declaration to hosts, because DPUs have a finding with the same name and another type.
    #[must_use]
    pub const fn only_of_hosts(self) -> Self {
        Self { about: About::Hosts, ..self }
    }

    /// Limits the declaration to DPUs, because hosts have a finding with the same name and another type.
    #[must_use]
    pub const fn only_of_dpus(self) -> Self {
        Self { about: About::Dpus, ..self }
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

impl TypedFinding<bool> {
    /// True if the host has this flag, and it is true or cannot be read.
    #[must_use]
    pub fn is_set(&self, record: &HostRecord) -> bool {
        self.read_or_default(record) != Ok(false)
    }
}

/// The declaration of a [`TypedFinding`] without its type, so that one list can have all of them.
#[derive(Clone, Copy)]
pub struct Declaration(&'static dyn Untyped);

impl Declaration {
    /// Returns the declaration of a key.
    #[must_use]
    pub const fn of<T: Serialize + DeserializeOwned>(key: &'static TypedFinding<T>) -> Self {
        Self(key)
    }

    /// Returns the id of the finding.
    #[must_use]
    pub fn id(self) -> FindingId {
        self.0.head().id
    }

    /// Returns what replaces an unreadable value.
    #[must_use]
    pub fn repair(self) -> Repair {
        self.0.head().repair
    }

    /// Returns what removes the finding at the latest.
    #[must_use]
    pub fn end(self) -> End {
        self.0.head().end
    }

    /// Returns the stored finding of the host, or of one of its DPUs, that this declares.
    #[must_use]
    pub fn find<'a>(self, record: &'a HostRecord, machine: &MachineId) -> Option<&'a Finding> {
        let Head { id, about, .. } = self.0.head();
        let is_host = *machine == record.host.id;
        match about {
            About::Hosts if !is_host => None,
            About::Dpus if is_host => None,
            _ => record.finding(machine, id),
        }
    }

    /// True if the finding's value fits the declared type.
    #[must_use]
    pub fn can_read(self, finding: &Finding) -> bool {
        self.0.can_read(finding)
    }

    /// Returns the [`Times::Past`] in the finding's value.
    #[must_use]
    pub fn past_times(self, finding: &Finding) -> Vec<Timestamp> {
        self.0.past_times(finding)
    }

    /// Returns the [`Times::Deadline`] in the finding's value.
    #[must_use]
    pub fn deadline(self, finding: &Finding) -> Option<Timestamp> {
        self.0.deadline(finding)
    }

    /// Returns the finding's value with its times corrected, or `None` if that changes nothing. `corrected` gives the
    /// right time for each time of the past, which includes the finding's own.
    #[must_use]
    pub fn correct_times(self, finding: &Finding, corrected: &dyn Fn(Timestamp) -> Timestamp) -> Option<Value> {
        self.0.correct_times(finding, corrected)
    }
}

impl fmt::Debug for Declaration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.id().name())
    }
}

/// The parts of a declaration that do not depend on its type.
struct Head {
    id: FindingId,
    repair: Repair,
    end: End,
    about: About,
}

trait Untyped: Sync + std::panic::RefUnwindSafe {
    fn head(&self) -> Head;
    fn can_read(&self, finding: &Finding) -> bool;
    fn past_times(&self, finding: &Finding) -> Vec<Timestamp>;
    fn deadline(&self, finding: &Finding) -> Option<Timestamp>;
    fn correct_times(&self, finding: &Finding, corrected: &dyn Fn(Timestamp) -> Timestamp) -> Option<Value>;
}

impl<T: Serialize + DeserializeOwned> Untyped for TypedFinding<T> {
    fn head(&self) -> Head {
        Head { id: self.id, repair: self.repair, end: self.end, about: self.about }
    }

    fn can_read(&self, finding: &Finding) -> bool {
        self.decode(finding).is_ok()
    }

    fn past_times(&self, finding: &Finding) -> Vec<Timestamp> {
        let Times::Past(times_of) = self.times else { return Vec::new() };
        let Ok(mut value) = self.decode(finding) else { return Vec::new() };
        times_of(&mut value).into_iter().map(|time| Timestamp::from_micros(*time)).collect()
    }

    fn deadline(&self, finding: &Finding) -> Option<Timestamp> {
        let Times::Deadline(deadline_of) = self.times else { return None };
        let mut value = self.decode(finding).ok()?;
        Some(Timestamp::from_micros(*deadline_of(&mut value)))
    }

    fn correct_times(&self, finding: &Finding, corrected: &dyn Fn(Timestamp) -> Timestamp) -> Option<Value> {
        let mut value = self.decode(finding).ok()?;
        let before = self.encode(&value);
        match self.times {
            Times::None => {}
            Times::Past(times_of) => {
                for time in times_of(&mut value) {
                    *time = corrected(Timestamp::from_micros(*time)).micros();
                }
            }
            Times::Deadline(deadline_of) => {
                let deadline = deadline_of(&mut value);
                let time_left = Timestamp::from_micros(*deadline).since(finding.at);
                *deadline = corrected(finding.at).after(time_left).micros();
            }
        }
        let after = self.encode(&value);
        if after == before { None } else { Some(after) }
    }
}

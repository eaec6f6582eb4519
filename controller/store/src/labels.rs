//! Labels of hosts. Those that operators set are kept apart from those of the site file, which is read at every start.

use std::collections::BTreeMap;

use proto::MachineId;

use super::{Host, Parts, Result, Tx, error::failed, row::Row};

const MOST_LABELS: usize = 32;
const LONGEST_WORD: usize = 63;

/// Reads one of a host's fields.
type HostField = fn(&Host) -> Option<&str>;

/// Fields of a host that selectors name like labels.
const FIELDS: [(&str, HostField); 3] = [
    ("name", |host| Some(host.name.as_str())),
    ("rack", |host| host.rack.as_deref()),
    ("instance_type", |host| host.instance_type.as_deref()),
];

/// Labels by key, in one text, as every host has its own in memory.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Labels(Box<str>);

/// Why labels are refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LabelError {
    /// A key or value is empty, too long, or has other characters.
    #[error("`{0}` must have 1 to {LONGEST_WORD} letters, digits, `-`, `_`, `.` or `/`")]
    Word(String),
    /// The key is the name of a field.
    #[error("`{0}` is a field of the host, which selectors can name already: choose another key")]
    Field(String),
    /// There are too many.
    #[error("{0} labels are more than {MOST_LABELS}")]
    TooMany(usize),
}

impl Labels {
    /// Checks keys with their values. Of a key that is given twice, the last value counts.
    ///
    /// # Errors
    /// For the first invalid one.
    pub fn new<'a>(pairs: impl IntoIterator<Item = (&'a str, &'a str)>) -> std::result::Result<Self, LabelError> {
        let pairs: BTreeMap<_, _> = pairs.into_iter().collect();
        if pairs.len() > MOST_LABELS {
            return Err(LabelError::TooMany(pairs.len()));
        }
        for (key, value) in &pairs {
            Self::check_word(key)?;
            Self::check_word(value)?;
            if FIELDS.iter().any(|(field, _)| field == key) {
                return Err(LabelError::Field((*key).to_owned()));
            }
        }
        Ok(Self(pairs.iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(",").into()))
    }

    /// Checks a key or a value.
    pub fn check_word(word: &str) -> std::result::Result<(), LabelError> {
        let is_plain = word.bytes().all(|letter| letter.is_ascii_alphanumeric() || b"-_./".contains(&letter));
        if is_plain && (1..=LONGEST_WORD).contains(&word.len()) {
            return Ok(());
        }
        Err(LabelError::Word(word.chars().take(80).flat_map(char::escape_default).collect()))
    }

    /// Keys with their values.
    pub fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.split(',').filter_map(|pair| pair.split_once('='))
    }

    pub fn get(&self, key: &str) -> Option<&str> {
        self.pairs().find(|(own, _)| *own == key).map(|(_, value)| value)
    }

    pub(super) fn as_str(&self) -> &str {
        &self.0
    }

    pub(super) fn read(row: &Row<'_>, column: &'static str) -> Result<Self> {
        Ok(Self(row.borrowed(column)?.into()))
    }
}

impl Host {
    /// Its labels by key; an operator's value counts before that of its description.
    pub fn all_labels(&self) -> BTreeMap<&str, &str> {
        self.labels.pairs().chain(self.operator_labels.pairs()).collect()
    }

    /// The value of a label, or of a field that selectors can name.
    pub fn value_of(&self, key: &str) -> Option<&str> {
        match FIELDS.iter().find(|(field, _)| *field == key) {
            Some((_, read)) => read(self),
            None => self.operator_labels.get(key).or_else(|| self.labels.get(key)),
        }
    }
}

impl Tx {
    /// Replaces the labels that operators have set on a host.
    pub async fn set_operator_labels(&mut self, host: &MachineId, labels: &Labels) -> Result<()> {
        sqlx::query("UPDATE hosts SET operator_labels = $1 WHERE id = $2")
            .bind(labels.as_str())
            .bind(host.as_str())
            .execute(self.changing_only(host, Parts::NETWORK))
            .await
            .map_err(failed("labelling a host"))?;
        Ok(())
    }
}

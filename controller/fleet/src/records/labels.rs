//! Labels of hosts, by which operators select them.

use std::collections::BTreeMap;

const MAX_LABELS: usize = 32;
const MAX_WORD_LENGTH: usize = 63;

/// Fields of a host that selectors name like labels.
pub(super) const FIELDS: [&str; 3] = ["name", "rack", "instance_type"];

/// Labels by key, in one text, as every host has its own in memory.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Labels(Box<str>);

/// Why labels are refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LabelError {
    /// A key or value is empty, too long, or has other characters.
    #[error("`{0}` must have 1 to {MAX_WORD_LENGTH} letters, digits, `-`, `_`, `.` or `/`")]
    Word(String),
    /// The key is the name of a field.
    #[error("`{0}` is a field of the host, which selectors can name already: choose another key")]
    Field(String),
    /// There are too many.
    #[error("{0} labels are more than {MAX_LABELS}")]
    TooMany(usize),
}

impl Labels {
    /// Checks keys with their values. Of a key that is given twice, the last value counts.
    ///
    /// # Errors
    /// For the first invalid one.
    pub fn new<'a>(pairs: impl IntoIterator<Item = (&'a str, &'a str)>) -> std::result::Result<Self, LabelError> {
        let pairs: BTreeMap<_, _> = pairs.into_iter().collect();
        if pairs.len() > MAX_LABELS {
            return Err(LabelError::TooMany(pairs.len()));
        }
        for (key, value) in &pairs {
            Self::check_word(key)?;
            Self::check_word(value)?;
            if FIELDS.contains(key) {
                return Err(LabelError::Field((*key).to_owned()));
            }
        }
        Ok(Self(pairs.iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(",").into()))
    }

    /// Checks a key or a value.
    pub fn check_word(word: &str) -> std::result::Result<(), LabelError> {
        let is_plain = word.bytes().all(|letter| letter.is_ascii_alphanumeric() || b"-_./".contains(&letter));
        if is_plain && (1..=MAX_WORD_LENGTH).contains(&word.len()) {
            return Ok(());
        }
        Err(LabelError::Word(word.chars().take(80).flat_map(char::escape_default).collect()))
    }

    /// Keys with their values.
    pub fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.split(',').filter_map(|pair| pair.split_once('='))
    }

    /// The value of a label.
    pub fn get(&self, key: &str) -> Option<&str> {
        self.pairs().find(|(own, _)| *own == key).map(|(_, value)| value)
    }

    /// As the database stores them.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// From the text that [`Labels::as_str`] gave, which is not checked again.
    pub fn from_stored(text: &str) -> Self {
        Self(text.into())
    }
}

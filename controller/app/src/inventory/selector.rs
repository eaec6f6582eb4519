//! Chooses hosts by their labels, name, rack and instance type.

use std::str::FromStr;

use fleet::{Host, LabelError, Labels};

/// Bytes of a selector. It is compared with many hosts.
const MAX_LENGTH: usize = 4_096;

/// Terms with commas between them, all of which have to hold: `KEY=A`, `KEY=A|B`, `KEY!=A`, `KEY`, `!KEY`. An empty one
/// matches every host.
#[derive(Debug, Clone)]
pub struct Selector(Vec<Term>);

#[derive(Debug, Clone)]
struct Term {
    key: String,
    /// Empty for any value.
    values: Vec<String>,
    is_negated: bool,
}

/// Why a text is no selector.
#[derive(Debug, thiserror::Error)]
pub enum SelectorError {
    #[error("has more than {MAX_LENGTH} bytes: give the hosts a label instead")]
    TooLong,
    #[error("{0}; write terms like `rack=r7`, `pool=a|b`, `pool!=a`, `pool` or `!pool`, with commas between them")]
    Term(#[from] LabelError),
}

impl Selector {
    /// Whether a host has all that it names.
    pub fn matches(&self, host: &Host) -> bool {
        self.0.iter().all(|term| {
            let is_wanted = |value: &str| term.values.is_empty() || term.values.iter().any(|wanted| wanted == value);
            host.value_of(&term.key).is_some_and(is_wanted) != term.is_negated
        })
    }
}

impl FromStr for Selector {
    type Err = SelectorError;

    fn from_str(text: &str) -> Result<Self, SelectorError> {
        match text.len() {
            0 => Ok(Self(Vec::new())),
            1..=MAX_LENGTH => Ok(Self(text.split(',').map(|term| Term::parse(term.trim())).collect::<Result<_, _>>()?)),
            _ => Err(SelectorError::TooLong),
        }
    }
}

impl Term {
    fn parse(text: &str) -> Result<Self, LabelError> {
        let (key, negated, mut values): (_, _, Vec<String>) = match text.split_once('=') {
            Some((key, values)) => (key, key.strip_suffix('!'), values.split('|').map(str::to_owned).collect()),
            None => (text, text.strip_prefix('!'), Vec::new()),
        };
        let key = negated.unwrap_or(key);
        Labels::check_word(key)?;
        // Racks and instance types can have other characters than labels, but a typing error must not match nothing,
        // or everything, silently.
        for value in values.iter().filter(|value| value.is_empty() || value.contains('=')) {
            Labels::check_word(value)?;
        }
        if key == "name" {
            values.iter_mut().for_each(|name| name.make_ascii_lowercase());
        }
        Ok(Self { key: key.to_owned(), values, is_negated: negated.is_some() })
    }
}

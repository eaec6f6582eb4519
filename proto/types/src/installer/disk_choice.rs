//! How an operator or a tenant names the disk for a system.

use std::{fmt, str::FromStr};

use serde::{Deserialize, Serialize};

const MAX_BYTES: usize = 256;
/// Drives of one nominal size differ by less than one part in this many.
const SIZE_TOLERANCE: u64 = 20;
const UNITS: [(&str, f64); 6] = [
    ("mb", 1e6),
    ("gb", 1e9),
    ("tb", 1e12),
    ("mib", 1_048_576.0),
    ("gib", 1_073_741_824.0),
    ("tib", 1_099_511_627_776.0),
];

/// A description of a disk, as `serial=S1`, `model=BOSS` or `size=480GB`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
#[non_exhaustive]
pub enum DiskChoice {
    /// The whole serial, in any case.
    Serial(String),
    /// A part of the model, in any case.
    Model(String),
    /// The size in bytes, within 5 %.
    Size(u64),
}

/// Why a text is no [`DiskChoice`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DiskChoiceError {
    /// It has no known key, or no value.
    #[error("must be `serial=…`, `model=…` or `size=…`, with at most {MAX_BYTES} bytes on one line")]
    Form,
    /// Its size cannot be read.
    #[error("needs a size with its unit, such as 480GB or 1.92TB")]
    Size,
}

impl DiskChoice {
    /// Whether a disk is the one, or one of those, that it describes.
    #[must_use]
    pub fn matches(&self, serial: &str, model: &str, bytes: u64) -> bool {
        match self {
            Self::Serial(wanted) => serial.eq_ignore_ascii_case(wanted),
            Self::Model(part) => words(model).contains(&words(part)),
            Self::Size(wanted) => wanted.abs_diff(bytes) <= wanted / SIZE_TOLERANCE,
        }
    }
}

/// Programs such as `lsblk` show a model's spaces as underscores, and a label cannot hold a space.
fn words(model: &str) -> String {
    model.to_lowercase().replace('_', " ").split_whitespace().collect::<Vec<_>>().join(" ")
}

fn size(text: &str) -> Option<u64> {
    let text = text.to_lowercase();
    let (number, unit) = text.split_at(text.find(|letter: char| letter.is_ascii_alphabetic())?);
    let (_, factor) = UNITS.iter().find(|(name, _)| *name == unit)?;
    let bytes = number.trim().parse::<f64>().ok()? * factor;
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the range is checked")]
    (1e6..1e18).contains(&bytes).then(|| bytes.round() as u64)
}

impl FromStr for DiskChoice {
    type Err = DiskChoiceError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (key, value) = text.split_once('=').ok_or(DiskChoiceError::Form)?;
        let value = value.trim();
        if words(value).is_empty() || text.len() > MAX_BYTES || value.contains(char::is_control) {
            return Err(DiskChoiceError::Form);
        }
        match key.trim().to_lowercase().as_str() {
            "serial" => Ok(Self::Serial(value.to_owned())),
            "model" => Ok(Self::Model(value.to_owned())),
            "size" => size(value).map(Self::Size).ok_or(DiskChoiceError::Size),
            _ => Err(DiskChoiceError::Form),
        }
    }
}

impl fmt::Display for DiskChoice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Serial(serial) => write!(f, "serial={serial}"),
            Self::Model(model) => write!(f, "model={model}"),
            Self::Size(bytes) if bytes % 1_000_000_000 == 0 => write!(f, "size={}GB", bytes / 1_000_000_000),
            Self::Size(bytes) => write!(f, "size={}MB", bytes / 1_000_000),
        }
    }
}

impl TryFrom<String> for DiskChoice {
    type Error = DiskChoiceError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<DiskChoice> for String {
    fn from(choice: DiskChoice) -> Self {
        choice.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_disk_is_named_as_people_type_it() {
        for (text, is_it) in [
            ("serial=s4ev", true),
            ("serial=S4E", false),
            (" Model = dell_boss", true),
            ("model=PM9A3", false),
            ("size=480GB", true),
            ("size=447.1 GiB", true),
            ("size=0.48tb", true),
            ("size=960GB", false),
        ] {
            let choice: DiskChoice = text.parse().unwrap();
            for choice in [choice.to_string().parse().unwrap(), choice] {
                assert_eq!(choice.matches("S4EV", "Dell  BOSS-N1", 480_103_981_056), is_it, "{text}");
            }
        }
        for text in ["", "S4EV", "serial=", "model=_", "wwn=1", "size=480", "size=-1GB", "size=nanGB", "serial=a\nb"] {
            assert!(text.parse::<DiskChoice>().is_err(), "{text}");
        }
    }
}

//! Lists of TCP or UDP ports.

use std::{collections::BTreeSet, fmt, ops::RangeInclusive, str::FromStr};

use super::error::ValueError;

/// Ports and ranges of them, such as `80, 443, 8000-8080`. It is never empty.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PortList(Vec<RangeInclusive<u16>>);

impl PortList {
    /// The ranges in the order in which they were written, each once.
    #[must_use]
    pub fn ranges(&self) -> &[RangeInclusive<u16>] {
        &self.0
    }
}

impl FromStr for PortList {
    type Err = ValueError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let invalid = || ValueError::new("is neither a port nor a range of them");
        let dashed = text.replace("..", "-").replace([':', '–'], "-");
        let dashed = dashed.split('-').map(str::trim).collect::<Vec<_>>().join("-");
        let is_separator = |character: char| character.is_whitespace() || matches!(character, ',' | ';');
        let (mut ranges, mut seen) = (Vec::new(), BTreeSet::new());
        for item in dashed.split(is_separator).filter(|item| !item.is_empty()) {
            // `8,080` is one number with a thousands separator.
            if !ranges.is_empty() && item.starts_with('0') {
                return Err(invalid());
            }
            let (first, last) = item.split_once('-').unwrap_or((item, item));
            let (Ok(first), Ok(last)) = (first.parse::<u16>(), last.parse::<u16>()) else { return Err(invalid()) };
            if first > last {
                return Err(invalid());
            }
            if seen.insert((first, last)) {
                ranges.push(first..=last);
            }
        }
        if ranges.is_empty() { Err(invalid()) } else { Ok(Self(ranges)) }
    }
}

impl fmt::Display for PortList {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (place, range) in self.0.iter().enumerate() {
            write!(f, "{}{}", if place == 0 { "" } else { "," }, range.start())?;
            if range.start() != range.end() {
                write!(f, "-{}", range.end())?;
            }
        }
        Ok(())
    }
}

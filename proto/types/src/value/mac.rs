//! MAC addresses, in any spelling that labels and tools have.

use std::{fmt, str::FromStr};

use super::error::ValueError;

/// A MAC address, however it was spelled. It prints in lower case with colons.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MacAddress([u8; 6]);

impl MacAddress {
    /// Its bytes, in the order of transmission.
    #[must_use]
    pub fn octets(self) -> [u8; 6] {
        self.0
    }
}

impl serde::Serialize for MacAddress {
    fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(self)
    }
}

impl FromStr for MacAddress {
    type Err = ValueError;

    /// Six groups, in which leading zeros may be left out, three or two groups, or no groups at all.
    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let invalid = || ValueError::new("is not a MAC address, such as 02:00:5e:10:00:07");
        let groups: Vec<&str> = text.trim().split([':', '-', '.', ' ']).collect();
        let (least, width) = match groups.len() {
            6 => (1, 2),
            3 => (4, 4),
            2 => (6, 6),
            1 => (12, 12),
            _ => return Err(invalid()),
        };
        let fits = |group: &&str| {
            (least..=width).contains(&group.len()) && group.bytes().all(|digit| digit.is_ascii_hexdigit())
        };
        if !groups.iter().all(fits) {
            return Err(invalid());
        }
        let digits: String = groups.iter().map(|group| format!("{group:0>width$}")).collect();
        let [_, _, bytes @ ..] = u64::from_str_radix(&digits, 16).map_err(|_| invalid())?.to_be_bytes();
        Ok(Self(bytes))
    }
}

impl fmt::Display for MacAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [a, b, c, d, e, g] = self.0;
        write!(f, "{a:02x}:{b:02x}:{c:02x}:{d:02x}:{e:02x}:{g:02x}")
    }
}

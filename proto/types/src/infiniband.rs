//! InfiniBand's partition keys and port GUIDs, and what a site says of its fabric.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    str::FromStr,
};

use serde::{Deserialize, Serialize};

/// The bit of a table's entry that makes a port a full member.
pub const FULL: u16 = 0x8000;
/// The key of the default partition, which every port has.
pub const DEFAULT_KEY: u16 = 0x7fff;

/// A text that is no key or no GUID.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum IbValueError {
    /// Not a [`PKey`].
    #[error("is not a partition key: expected 0x1 to 0x7ffe, or the same in decimal")]
    Key,
    /// Not a [`Guid`].
    #[error("is not a port's GUID: expected 16 hexadecimal digits, not all of them zero")]
    Guid,
}

/// The key of a partition other than the default one, without the bit of membership.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "Written", into = "String")]
pub struct PKey(u16);

/// The GUID of a port.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "Written", into = "String")]
pub struct Guid(u64);

#[derive(Deserialize)]
#[serde(untagged, expecting = "a number or a text")]
enum Written {
    Number(u64),
    Text(String),
}

impl PKey {
    /// `None` outside 0x1 to 0x7ffe.
    pub fn new(number: impl TryInto<u16>) -> Option<Self> {
        number.try_into().ok().filter(|key| (1..DEFAULT_KEY).contains(key)).map(Self)
    }

    /// The key of an entry in a port's table.
    #[must_use]
    pub fn of_entry(entry: u16) -> Option<Self> {
        Self::new(entry & !FULL)
    }

    /// Its 15 bits.
    #[must_use]
    pub fn number(self) -> u16 {
        self.0
    }

    /// The entry of a full member.
    #[must_use]
    pub fn full(self) -> u16 {
        self.0 | FULL
    }
}

impl Guid {
    /// `None` for zero.
    #[must_use]
    pub fn new(number: u64) -> Option<Self> {
        (number != 0).then_some(Self(number))
    }

    /// Its 64 bits.
    #[must_use]
    pub fn number(self) -> u64 {
        self.0
    }

    /// As sysfs and UFM write it, without `0x`.
    #[must_use]
    pub fn digits(self) -> String {
        format!("{:016x}", self.0)
    }
}

fn without_0x(text: &str) -> Option<&str> {
    text.strip_prefix("0x").or_else(|| text.strip_prefix("0X"))
}

fn hexadecimal(digits: &str) -> Option<u64> {
    digits.bytes().all(|digit| digit.is_ascii_hexdigit()).then(|| u64::from_str_radix(digits, 16).ok()).flatten()
}

impl FromStr for PKey {
    type Err = IbValueError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim();
        without_0x(text).map_or_else(|| text.parse().ok(), hexadecimal).and_then(Self::new).ok_or(IbValueError::Key)
    }
}

impl FromStr for Guid {
    type Err = IbValueError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim().replace(':', "");
        let digits = without_0x(&text).or(Some(text.as_str()).filter(|text| text.len() == 16));
        digits.and_then(hexadecimal).and_then(Self::new).ok_or(IbValueError::Guid)
    }
}

macro_rules! written_as {
    ($name:ident, $format:literal, $error:expr) => {
        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, $format, self.0)
            }
        }

        impl From<$name> for String {
            fn from(value: $name) -> Self {
                value.to_string()
            }
        }

        impl TryFrom<Written> for $name {
            type Error = IbValueError;

            fn try_from(written: Written) -> Result<Self, Self::Error> {
                match written {
                    Written::Number(number) => Self::new(number).ok_or($error),
                    Written::Text(text) => text.parse(),
                }
            }
        }
    };
}

written_as!(PKey, "{:#x}", IbValueError::Key);
written_as!(Guid, "{:#018x}", IbValueError::Guid);

/// The keys that tenants' partitions get.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyPool(PKey, PKey);

impl KeyPool {
    /// From `first` to `last`, both included; `None` if that is empty.
    #[must_use]
    pub fn new(first: PKey, last: PKey) -> Option<Self> {
        (first <= last).then_some(Self(first, last))
    }

    /// Its first and its last key.
    #[must_use]
    pub fn ends(self) -> (PKey, PKey) {
        (self.0, self.1)
    }

    /// Whether it has this key.
    #[must_use]
    pub fn contains(self, key: PKey) -> bool {
        (self.0..=self.1).contains(&key)
    }

    /// Its keys, the lowest first.
    pub fn keys(self) -> impl Iterator<Item = PKey> {
        (self.0.0..=self.1.0).map(PKey)
    }

    /// Its keys in a port's table.
    pub fn keys_in(self, table: &[u16]) -> impl Iterator<Item = PKey> {
        table.iter().filter_map(|entry| PKey::of_entry(*entry)).filter(move |key| self.contains(*key))
    }

    /// Whether a table has `wanted` as a full member, no other key of the pool, and the default key only as a limited one.
    #[must_use]
    pub fn is_as_wanted(self, table: &[u16], wanted: Option<PKey>) -> bool {
        wanted.is_none_or(|key| table.contains(&key.full()))
            && self.keys_in(table).all(|key| Some(key) == wanted)
            && !table.contains(&(DEFAULT_KEY | FULL))
    }
}

impl fmt::Display for KeyPool {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} to {}", self.0, self.1)
    }
}

/// Why a fabric does not keep tenants apart.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Opening {
    /// Hosts are full members of the default partition.
    DefaultPartition,
    /// Switches do not enforce partitions.
    Enforcement,
    /// Any host can manage the fabric.
    ManagementKeys,
    /// A subnet manager has no agent, so it joins tenants when it takes over.
    SubnetManager,
    /// A newer agent has named an opening that this release does not know. No site file can waive it.
    Unknown,
}

impl Opening {
    /// As the site file and rules write it.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::DefaultPartition => "default_partition",
            Self::Enforcement => "enforcement",
            Self::ManagementKeys => "management_keys",
            Self::SubnetManager => "subnet_manager",
            Self::Unknown => "unknown",
        }
    }

    /// Its name with what it means.
    #[must_use]
    pub fn describe(self) -> String {
        let meaning = match self {
            Self::DefaultPartition => "hosts are full members of the default partition",
            Self::Enforcement => "switches do not enforce partitions",
            Self::ManagementKeys => "m_key, sm_key or sa_key has its default, or the M_Key protects nothing",
            Self::SubnetManager => "not every subnet manager is known to have a working agent",
            Self::Unknown => "the agent names an opening that this controller does not know",
        };
        format!("{} ({meaning})", self.name())
    }
}

impl FromStr for Opening {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let all = [Self::DefaultPartition, Self::Enforcement, Self::ManagementKeys, Self::SubnetManager];
        all.into_iter()
            .find(|one| one.name() == text)
            .ok_or("expected default_partition, enforcement, management_keys or subnet_manager")
    }
}

/// What the site file says of the fabric.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct FabricSettings {
    /// The keys of tenants' partitions.
    pub pool: KeyPool,
    /// The openings that the site accepts.
    pub waived: BTreeSet<Opening>,
    /// By SKU, the ports that have no cable: `SLOT`, or `SLOT/PORT`.
    pub unused_ports: BTreeMap<String, Vec<String>>,
}

impl FabricSettings {
    /// With nothing waived or unused.
    #[must_use]
    pub fn new(pool: KeyPool) -> Self {
        Self { pool, waived: BTreeSet::new(), unused_ports: BTreeMap::new() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_has_several_spellings_and_is_never_the_default_one() {
        for text in ["0x1a", "0x001A", "0X1a", "26", " 26 "] {
            assert_eq!(text.parse(), Ok(PKey(26)), "{text}");
        }
        for text in ["0", "0x0", "0x7fff", "0x8100", "0xffff", "0x10001", "1a", "0x", "0x+1", "-1", ""] {
            assert_eq!(text.parse::<PKey>(), Err(IbValueError::Key), "{text}");
        }
    }

    #[test]
    fn a_guid_is_read_as_tools_print_it() {
        for text in ["0x0002c90300000001", "0002c90300000001", "0002:c903:0000:0001", "0x2C90300000001"] {
            assert_eq!(text.parse::<Guid>().unwrap().to_string(), "0x0002c90300000001", "{text}");
        }
        for text in ["0x0000000000000000", "2c90300000001", "0x10002c90300000001", "0002c9030000000g", ""] {
            assert_eq!(text.parse::<Guid>(), Err(IbValueError::Guid), "{text}");
        }
    }

    #[test]
    fn a_table_is_as_wanted_only_with_the_one_full_key() {
        let (pool, red) = (KeyPool(PKey(0x100), PKey(0x1ff)), Some(PKey(0x100)));
        for (table, wanted, is_so) in [
            (&[0x8100, 0x7fff][..], red, true),
            (&[0x8100, 0x7fff, 0x8700], red, true),
            (&[0x0100, 0x7fff], red, false),
            (&[0x8100, 0x0101, 0x7fff], red, false),
            (&[0x8100, 0xffff], red, false),
            (&[0x7fff], None, true),
            (&[0x7fff, 0x0100], None, false),
        ] {
            assert_eq!(pool.is_as_wanted(table, wanted), is_so, "{table:x?}");
        }
    }
}

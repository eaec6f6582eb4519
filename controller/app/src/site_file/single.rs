//! Checks of single values of a site file.

use std::{ops::RangeInclusive, str::FromStr};

use ipnet::IpNet;

use super::section::Section;

/// The number of a key, if it is present and within the range.
pub(super) fn within(section: &Section<'_>, key: &str, number: Option<u32>, range: RangeInclusive<u32>) -> Option<u32> {
    let number = number?;
    if range.contains(&number) {
        return Some(number);
    }
    section.fault(key, format_args!("{number} is not within {}-{}", range.start(), range.end()));
    None
}

/// A required IPv4 prefix: DPUs' loopbacks and the admin network need IPv4 addresses.
pub(super) fn ipv4_prefix(section: &Section<'_>, key: &str) -> Option<IpNet> {
    let prefix: IpNet = section.required(key)?;
    match prefix {
        IpNet::V6(_) => section.fault(key, format_args!("{prefix} is not an IPv4 prefix")),
        IpNet::V4(_) if prefix.trunc() != prefix => {
            section.fault(key, format_args!("{prefix} has bits beyond its length: did you mean {}?", prefix.trunc()));
        }
        IpNet::V4(_) => return Some(prefix),
    }
    None
}

/// A required range of numbers.
pub(super) fn range(section: &Section<'_>, key: &str, highest: u32) -> Option<RangeInclusive<u32>> {
    let pool = section.required_section(key, ": give first and last, as in `{first: 100, last: 199}`")?;
    pool.only(&["first", "last"]);
    let (first, last) = (pool.required("first"), pool.required("last"));
    let (first, last) = (first?, last?);
    if first == 0 || first > last || last > highest {
        section.fault(key, format_args!("{first}-{last} is not a range within 1-{highest}"));
        return None;
    }
    Some(first..=last)
}

/// The domain of host names.
pub(super) struct Domain(pub(super) String);

/// A host label and a dot precede it, and a name has at most 253 bytes.
const MAX_DOMAIN: usize = 253 - 64;

impl FromStr for Domain {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let is_label = |label: &str| {
            let letters = label.bytes().all(|letter| letter.is_ascii_alphanumeric() || letter == b'-');
            (1..=63).contains(&label.len()) && letters && !label.starts_with('-') && !label.ends_with('-')
        };
        if text.len() > MAX_DOMAIN || !text.split('.').all(is_label) {
            return Err("no domain: expected labels of letters, digits and - with dots between, 189 bytes at most");
        }
        Ok(Self(text.to_owned()))
    }
}

/// The URL that hosts boot from, as a DHCP option.
pub(super) struct BootUrl(pub(super) String);

/// The length of a DHCP option is one byte.
const MAX_URL: usize = 255;

impl FromStr for BootUrl {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let allowed = |letter: u8| letter.is_ascii_alphanumeric() || b"-._~:/?#[]@!$&'()*+,;=%".contains(&letter);
        if text.len() > MAX_URL || !text.bytes().all(allowed) {
            return Err("no URL: expected the letters that URLs are made of, 255 at most");
        }
        Ok(Self(text.to_owned()))
    }
}

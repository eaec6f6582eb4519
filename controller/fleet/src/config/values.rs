//! Deserializers for settings that have several spellings.

use std::collections::BTreeMap;

use ipnet::IpNet;
use serde::{Deserialize as _, Deserializer, de::Error as _};
use types::{Prefix, Seconds};

/// Dates by version, as TOML dates or as texts.
pub(super) fn dates<'de, D: Deserializer<'de>>(from: D) -> Result<BTreeMap<String, String>, D::Error> {
    let date = |(version, value): (String, toml::Value)| match value {
        toml::Value::String(date) => Ok((version, date)),
        toml::Value::Datetime(date) => Ok((version, date.to_string())),
        _ => Err(D::Error::custom("expected a version in quotes and a date, like \"1.2.0\" = 2026-01-31")),
    };
    BTreeMap::<String, toml::Value>::deserialize(from)?.into_iter().map(date).collect()
}

/// Times by name.
pub(super) fn whole_seconds<'de, D: Deserializer<'de>>(from: D) -> Result<BTreeMap<String, i64>, D::Error> {
    let whole = |(name, Seconds(seconds)): (String, Seconds)| {
        if seconds.fract() == 0.0 {
            Ok((name, seconds as i64))
        } else {
            Err(D::Error::custom(format_args!("`{name}` is not a whole number of seconds")))
        }
    };
    BTreeMap::<String, Seconds>::deserialize(from)?.into_iter().map(whole).collect()
}

/// Prefixes or single addresses.
pub(super) fn prefixes<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<IpNet>, D::Error> {
    let prefix = |text: &String| Prefix::with_host_bits(text).map_err(|error| D::Error::custom(error.about(text)));
    Vec::<String>::deserialize(from)?.iter().map(prefix).collect()
}

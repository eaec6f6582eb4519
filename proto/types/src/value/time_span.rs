//! Durations with units.

use std::{fmt, str::FromStr, time::Duration};

use serde::de::{self, Deserialize, Deserializer, Visitor};

use super::error::ValueError;

/// A duration such as `90s`, `1h30m`, `1.5h`, `2 days` or `PT90M`. A day has 24 hours.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct TimeSpan(pub Duration);

impl FromStr for TimeSpan {
    type Err = ValueError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let invalid = || ValueError::new("is not a number with a unit, like 24h or 1h30m");
        let text = text.trim();
        let lower = text.to_ascii_lowercase();
        let (date, time) = match lower.strip_prefix('p') {
            Some(iso) => iso.split_once('t').unwrap_or((iso, "")),
            None => ("", lower.as_str()),
        };
        let is_lone_m = text.strip_suffix('M').is_some_and(|number| number.trim().parse::<f64>().is_ok());
        if is_lone_m || date.contains('m') {
            return Err(ValueError::new("may be months or minutes: write m for minutes, or d for days"));
        }
        let terms = format!("{date}{time}");
        let (mut rest, mut total, mut previous) = (terms.as_str(), Duration::ZERO, u32::MAX);
        loop {
            let (number, after) = split(rest, |character| character.is_ascii_digit() || character == '.');
            let (unit, after) = split(after.trim_start(), |character| character.is_ascii_alphabetic());
            let number: f64 = number.parse().map_err(|_| invalid())?;
            if unit.is_empty() && after.is_empty() {
                return Err(ValueError::new("needs a unit: s, m, h or d"));
            }
            previous = seconds_of(unit).filter(|seconds| *seconds < previous).ok_or_else(invalid)?;
            // Rounded to milliseconds, so that 1.1h is a whole number of seconds.
            let term = Duration::try_from_secs_f64((number * f64::from(previous) * 1e3).round() / 1e3).ok();
            total = term.and_then(|term| total.checked_add(term)).ok_or_else(|| ValueError::new("is too long"))?;
            rest = after.trim_start_matches(',').trim_start();
            if rest.is_empty() {
                return Ok(Self(total));
            }
        }
    }
}

/// The leading characters of a kind, and the rest.
fn split(text: &str, is_of_kind: fn(char) -> bool) -> (&str, &str) {
    text.split_at(text.len() - text.trim_start_matches(is_of_kind).len())
}

fn seconds_of(unit: &str) -> Option<u32> {
    match unit {
        "s" | "sec" | "secs" | "second" | "seconds" => Some(1),
        "m" | "min" | "mins" | "minute" | "minutes" => Some(60),
        "h" | "hr" | "hrs" | "hour" | "hours" => Some(3_600),
        "d" | "day" | "days" => Some(86_400),
        "w" | "week" | "weeks" => Some(604_800),
        _ => None,
    }
}

impl fmt::Display for TimeSpan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut rest = self.0.as_secs();
        for (unit, seconds) in [('d', 86_400), ('h', 3_600), ('m', 60)] {
            if rest >= seconds {
                write!(f, "{}{unit}", rest / seconds)?;
                rest %= seconds;
            }
        }
        match self.0.subsec_millis() {
            0 if rest == 0 && !self.0.is_zero() => Ok(()),
            0 => write!(f, "{rest}s"),
            millis => write!(f, "{rest}.{millis:03}s"),
        }
    }
}

/// A setting in seconds: a number, or a [`TimeSpan`] as a text. Its reader checks the range.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Seconds(pub f64);

impl Seconds {
    /// For `#[serde(deserialize_with)]` on a number of seconds.
    ///
    /// # Errors
    /// If the value is neither a number nor a time span.
    pub fn number<'de, D: Deserializer<'de>>(from: D) -> Result<f64, D::Error> {
        from.deserialize_any(SecondsVisitor)
    }
}

impl<'de> Deserialize<'de> for Seconds {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        Self::number(from).map(Self)
    }
}

struct SecondsVisitor;

impl Visitor<'_> for SecondsVisitor {
    type Value = f64;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a number of seconds, or a text like \"1m30s\"")
    }

    fn visit_f64<E>(self, seconds: f64) -> Result<f64, E> {
        Ok(seconds)
    }

    fn visit_i64<E>(self, seconds: i64) -> Result<f64, E> {
        Ok(seconds as f64)
    }

    fn visit_u64<E>(self, seconds: u64) -> Result<f64, E> {
        Ok(seconds as f64)
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<f64, E> {
        let span = text.parse::<TimeSpan>().map(|span| span.0.as_secs_f64());
        span.or_else(|error| text.trim().parse::<u32>().map(f64::from).map_err(|_| E::custom(error.about(text))))
    }
}

//! Timestamps in snapshots. Rules see ages and orders of timestamps, never a clock.

use crate::ir::snapshot::dictionary::Value;

/// Microseconds since the epoch.
pub type Micros = u64;

/// Whole seconds from `since` to `now`, never negative.
#[allow(clippy::cast_possible_wrap, reason = "microseconds divided by a million fit")]
pub(super) fn seconds(now: Micros, since: Micros) -> i64 {
    (now.saturating_sub(since) / 1_000_000) as i64
}

pub(super) fn age<'a>(now: Micros, since: Option<Micros>) -> Value<'a> {
    since.map_or(Value::Absent, |since| Value::Int(seconds(now, since)))
}

/// `timestamp` is known and strictly later than `than`.
pub(super) fn after<'a>(timestamp: Option<Micros>, than: Micros) -> Value<'a> {
    Value::Bool(timestamp.is_some_and(|timestamp| timestamp > than))
}

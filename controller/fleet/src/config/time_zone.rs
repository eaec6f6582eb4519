//! The site's time zone as a table, so that rules need no database of zones.

use jiff::{Timestamp, tz::TimeZone};
use rules::Micros;

/// Changes of the offset in the table: two centuries of summer time, from 1970 on.
const CHANGES: usize = 400;

/// Offsets from UTC in seconds, each with the time from which it applies. `zone` is a name, or a POSIX rule such as
/// `CET-1CEST,M3.5.0,M10.5.0/3`, for machines without a database of zones.
pub(super) fn utc_offsets(zone: &str) -> Result<Vec<(Micros, i32)>, String> {
    let found = TimeZone::get(zone).or_else(|_| TimeZone::posix(zone)).map_err(|_| {
        format!("time_zone: `{zone}` is not in /usr/share/zoneinfo: name a zone like `Europe/Oslo`, or install tzdata")
    })?;
    let first = (0, found.to_offset(Timestamp::UNIX_EPOCH).seconds());
    let changes = found.following(Timestamp::UNIX_EPOCH).take(CHANGES);
    let changes = changes.map(|change| (change.timestamp().as_microsecond().unsigned_abs(), change.offset().seconds()));
    Ok(std::iter::once(first).chain(changes).collect())
}

//! Times in words.

/// Returns a time exactly, without the units of which it has none: `1 h 30 min`.
pub(crate) fn with_units(seconds: i64) -> String {
    let parts = [(seconds / 86_400, "d"), (seconds / 3_600 % 24, "h"), (seconds / 60 % 60, "min"), (seconds % 60, "s")];
    let parts = parts.iter().filter(|(count, _)| *count != 0).map(|(count, unit)| format!("{count} {unit}"));
    if seconds == 0 { "0 s".to_owned() } else { parts.collect::<Vec<_>>().join(" ") }
}

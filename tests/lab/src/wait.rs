//! Waits for conditions. The limit counts time without progress, so a slow machine only takes longer.

use std::{
    collections::BTreeSet,
    fs::File,
    io::Write as _,
    thread::sleep,
    time::{Duration, Instant, SystemTime},
};

use anyhow::{Result, bail};

use crate::sandbox;

/// Time without progress after which the lab gives up.
pub(crate) const PATIENCE: Duration = Duration::from_secs(120);

/// Repeats `missing` until it returns nothing. An answer that it has not given before is progress.
pub(crate) fn until(pause: Duration, mut missing: impl FnMut() -> Result<Vec<String>>) -> Result<()> {
    let (mut seen, mut progress) = (BTreeSet::new(), Instant::now());
    loop {
        let now = missing()?.join("; ");
        if now.is_empty() {
            return Ok(());
        } else if seen.insert(without_numbers(&now)) {
            progress = Instant::now();
            note(&now);
        } else if progress.elapsed() > PATIENCE {
            bail!("no progress for {} s: {now}", PATIENCE.as_secs());
        }
        sleep(pause);
    }
}

/// Attempts that fail again and again differ only in numbers, such as that of the revision.
fn without_numbers(reason: &str) -> String {
    reason.split_inclusive(' ').filter(|word| word.contains(char::is_alphabetic)).collect()
}

/// Adds a line to `waits.log`, which shows from outside what a running lab waits for.
fn note(reason: &str) {
    let secs = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
    let line = format!("{:02}:{:02}:{:02} {reason}\n", secs / 3600 % 24, secs / 60 % 60, secs % 60);
    let log =
        sandbox::files().and_then(|files| File::options().create(true).append(true).open(files.join("waits.log")).ok());
    let _ = log.map(|mut log| log.write_all(line.as_bytes()));
}

#[cfg(test)]
mod tests {
    use super::without_numbers;

    #[test]
    fn another_revision_is_no_progress_but_another_dpu_is() {
        assert_eq!(without_numbers("d1 fails in revision 7 again"), without_numbers("d1 fails in revision 8 again"));
        assert_ne!(without_numbers("d1 waits"), without_numbers("d2 waits"));
    }
}

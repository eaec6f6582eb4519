//! CPU time, by which a test bounds work. Unlike real time, it does not grow on a crowded machine.

use std::{fs, time::Duration};

/// The unit of the times in `/proc`.
const TICK: Duration = Duration::from_millis(10);

/// The CPU time that all threads of this process have used. nextest gives each test a process of its own.
///
/// # Panics
/// If `/proc` does not tell it.
#[must_use]
#[allow(clippy::expect_used, reason = "a harness fails the test that it works for")]
pub fn cpu_time() -> Duration {
    let read = || {
        let stat = fs::read_to_string("/proc/self/stat").ok()?;
        // `utime` and `stime`. The program's name before them can have spaces.
        let times = stat.rsplit_once(')')?.1.split_whitespace().skip(11).take(2);
        times.map(|ticks| ticks.parse::<u32>().ok()).sum::<Option<u32>>()
    };
    TICK * read().expect("/proc/self/stat has the CPU time")
}

/// Bounds the work of the process since [`cpu_time`] was `began`.
///
/// # Panics
/// If it has used `seconds` or more.
#[track_caller]
pub fn assert_cpu_below(seconds: u64, began: Duration, what: &str) {
    // Under `cargo test`, other tests share the process, and can keep every core busy.
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let sharing = if std::env::var_os("NEXTEST").is_some() { 1 } else { u32::try_from(cores).unwrap_or(u32::MAX) };
    let used = cpu_time().saturating_sub(began) / sharing;
    assert!(used < Duration::from_secs(seconds), "{what} took {used:?} of CPU time");
}

//! The seeds of drawn sites, which `PROPTEST_RNG_SEED` and `PROPTEST_CASES` choose.

/// Limit for the seeds that a test can draw in addition, for cases that the usual ones have missed.
const MAX_SPARE: u64 = 400;

/// Each seed, and whether it is a spare one.
pub(super) fn seeds(usual: u64) -> impl Iterator<Item = (u64, bool)> {
    let number = |name, default| std::env::var(name).map_or(default, |text| text.parse::<u64>().unwrap());
    let (first, count) = (number("PROPTEST_RNG_SEED", 1), number("PROPTEST_CASES", usual));
    (0..count + MAX_SPARE).map(move |n| (first + n, n >= count))
}

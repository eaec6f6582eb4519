//! Keeps what a site's steps remember in line with the host: the counts that are forgotten by now, whether the host has
//! been offered, and which steps keep its disks.

use std::{collections::BTreeMap, time::Duration};

use fleet::{HostRecord, NEVER_OFFERED};
use rules::{Purpose, RuleSet};
use store::StoreError;
use types::Timestamp;

use super::context::Context;
use crate::{
    findings::COUNT_TIMES,
    interlocks::KeptDisks,
    rule_packs::{Availability, RuleQueries},
};

/// A counter that forgets keeps at most so many counts, which bounds its record.
const MAX_COUNTS: usize = 1_000;

/// For each counter, the times of its counts in microseconds, the oldest first.
type CountTimes = BTreeMap<String, Vec<u64>>;

/// Stores what has changed. Returns true if it has written.
pub(super) async fn update(
    context: &Context,
    record: &HostRecord,
    rules: &RuleSet,
    queries: &RuleQueries,
) -> Result<bool, StoreError> {
    let now = Timestamp::now();
    let is_first_offer = NEVER_OFFERED.is_set(record) && is_offered(record, rules, queries);
    let mut kept_disks = None;
    if KeptDisks::may_apply(record, rules) {
        let due = KeptDisks::due(record, rules, &context.snapshot(record));
        kept_disks = Some(due).filter(|due| *due != KeptDisks::stored(record));
    }
    let has_counts_changed = due_counts(record, rules, now).is_some();
    if !is_first_offer && kept_disks.is_none() && !has_counts_changed {
        return Ok(false);
    }

    let host = &record.host.id;
    let mut tx = context.store.write().await?;
    // An operator can have passed a step or reset a counter meanwhile.
    let current = tx.host_record(host).await?;
    if is_first_offer {
        tx.remove_finding(host, NEVER_OFFERED.id()).await?;
    }
    match kept_disks {
        Some(_) if KeptDisks::stored(&current) != KeptDisks::stored(record) => {}
        Some(due) if due.steps.is_empty() => drop(tx.remove_finding(host, KeptDisks::FINDING.id()).await?),
        Some(due) => tx.put_finding(host, &KeptDisks::FINDING.finding(&due, now)).await?,
        None => {}
    }
    if let Some(times) = due_counts(&current, rules, now) {
        let mut life = current.life;
        for (name, _) in rules.counter_spans() {
            match times.get(name) {
                Some(counts) => life.counters.insert(name.to_owned(), i64::try_from(counts.len()).unwrap_or(i64::MAX)),
                None => life.counters.remove(name),
            };
        }
        tx.store_stay(host, &life).await?;
        tx.put_finding(host, &COUNT_TIMES.finding(&times, now)).await?;
    }
    tx.commit().await?;
    Ok(true)
}

/// Returns the time until one of the host's counters forgets a count.
pub(super) fn until_forgotten(record: &HostRecord, rules: &RuleSet, now: Timestamp) -> Option<Duration> {
    rules.counter_spans().next()?;
    let times = COUNT_TIMES.of(record)?.value;
    let ends = rules.counter_spans().filter_map(|(name, span)| Some(forgotten_at(*times.get(name)?.first()?, span)));
    Some(ends.min()?.since(now) + Duration::from_millis(1))
}

fn is_offered(record: &HostRecord, rules: &RuleSet, queries: &RuleQueries) -> bool {
    let is_free =
        || rules.is_for(Purpose::Free, &record.life.state) && queries.availability(record, false) == Availability::Free;
    record.instance.is_some() || is_free()
}

/// Returns the times that the host's counters should have, if those differ from what is stored.
fn due_counts(record: &HostRecord, rules: &RuleSet, now: Timestamp) -> Option<CountTimes> {
    rules.counter_spans().next()?;
    let stored = COUNT_TIMES.of(record).map(|found| found.value).unwrap_or_default();
    let mut due = stored.clone();
    let mut has_changed = false;
    for (name, span) in rules.counter_spans() {
        let value = record.life.counters.get(name).and_then(|value| usize::try_from(*value).ok()).unwrap_or_default();
        let counts = remembered(due.remove(name).unwrap_or_default(), value, span, now);
        has_changed |= counts.len() != value;
        if !counts.is_empty() {
            due.insert(name.to_owned(), counts);
        }
    }
    (has_changed || due != stored).then_some(due)
}

/// Returns the times of the counts that a counter with this value still has. A count without a time is new, and a counter
/// that has fewer counts than times was reset.
fn remembered(mut times: Vec<u64>, value: usize, span: i64, now: Timestamp) -> Vec<u64> {
    if value < times.len() {
        times.clear();
    }
    let new_counts = (value - times.len()).min(MAX_COUNTS);
    times.extend(std::iter::repeat_n(now.micros(), new_counts));
    times.retain(|at| forgotten_at(*at, span) > now);
    times.split_off(times.len().saturating_sub(MAX_COUNTS))
}

fn forgotten_at(counted_at: u64, span: i64) -> Timestamp {
    Timestamp::from_micros(counted_at).after(Duration::from_secs(span.unsigned_abs()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_count_is_forgotten_after_its_own_time() {
        let micros = |seconds: &[u64]| Vec::from_iter(seconds.iter().map(|second| second * 1_000_000));
        let now = Timestamp::from_micros(100_000_000);
        for (times, value, expected) in [
            (&[][..], 1, &[100][..]),
            (&[80, 90], 3, &[80, 90, 100]),
            (&[70, 71], 2, &[71]),
            (&[80, 90], 0, &[]),
            (&[80, 90], 1, &[100]),
        ] {
            assert_eq!(remembered(micros(times), value, 30, now), micros(expected), "{times:?} {value}");
        }
        assert_eq!(remembered(Vec::new(), usize::MAX, 30, now).len(), MAX_COUNTS);
    }
}

//! Which lines of a journal no decision needs any more: they would take more memory than all else of a host. Pure.

use std::time::Duration;

use fleet::HostRecord;
use types::Timestamp;

use super::{
    begun_work::failed_work,
    registry::{FIND_SKU_MATCH, is_suppression},
};

/// Time in one state after which what earlier states began has expired.
const REST: Duration = Duration::from_secs(3600);

/// The newest line that can be archived with all before it, for a host that waits without acting or asking BMCs. Those of
/// [`FIND_SKU_MATCH`] have to stay: rules can read their age in any state.
pub(crate) fn last_to_archive(record: &HostRecord, now: Timestamp) -> Option<u32> {
    let life = &record.life;
    let since = Timestamp::from_micros(life.version.micros());
    let earlier = record.actions.iter().rev().filter(|line| line.name != FIND_SKU_MATCH);
    let last = earlier.take_while(|line| line.state_version != life.version && line.intended_at < since).last()?;
    // DPUs' own stays, work, failures and decommissioning refer to lines of earlier states.
    let rests = now.since(since) > REST
        && life.dpus.is_empty()
        && life.failure.is_none()
        && record.work.is_empty()
        && failed_work(record).is_empty()
        && !record.actions.iter().any(|line| is_suppression(&line.name));
    rests.then_some(last.number)
}

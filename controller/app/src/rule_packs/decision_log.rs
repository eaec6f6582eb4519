//! Records the decisions that have changed something, with the facts that they were made on, for replays.
//!
//! The reconciler only adds text to memory. A driver compresses it and writes it in one transaction for all
//! hosts. What does not fit into memory meanwhile is counted, not kept: no host ever waits for its record.

use std::{
    borrow::Cow,
    collections::{BTreeSet, HashSet},
    sync::{LazyLock, Mutex, MutexGuard, PoisonError},
};

use data_encoding::BASE64;
use fleet::ReplayLimits;
use miniz_oxide::{deflate::compress_to_vec, inflate::decompress_to_vec_with_limit};
use rules::{ArmTrace, Decision, FactSeen, Supplier};
use serde::{Deserialize, Serialize};
use store::{DecisionBatch, Store};
use tracing::warn;
use types::Timestamp;

use super::{difference::cause, offload::offload};

/// Bytes that are recorded between two writes, which limits what recording can cost: about 5,000 decisions.
const MAX_PENDING: usize = 16 << 20;
/// Decisions in one row.
const BATCH: usize = 500;
/// The fastest. Snapshots repeat each other so much that it is enough.
const COMPRESSION: u8 = 1;

/// The recorded decisions of a site.
#[derive(Debug)]
pub struct DecisionLog {
    store: Store,
    limits: ReplayLimits,
    pending: Mutex<Pending>,
    /// Keeps batches in order.
    flushing: tokio::sync::Mutex<()>,
}

#[derive(Debug, Default)]
struct Pending {
    /// Each as two lines: an [`Entry`], and its snapshot.
    decisions: Vec<(Timestamp, String)>,
    bytes: usize,
    lost: u64,
}

/// A recorded decision, apart from its snapshot.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Entry<'a> {
    pub(super) host: Cow<'a, str>,
    pub(super) at: Timestamp,
    /// Hash of the pack that decided.
    pub(super) pack: Cow<'a, str>,
    pub(super) decision: Cow<'a, Decision>,
    /// The decision's [`cause`].
    pub(super) cause: String,
    /// The facts that BMCs were asked for. Their others are old or unknown.
    pub(super) asked: BTreeSet<Cow<'a, str>>,
}

/// The facts that these arms read of BMCs, which say only what they are asked.
pub(super) fn facts_of_bmcs(arms: &[ArmTrace]) -> impl Iterator<Item = &FactSeen> {
    static OF_BMCS: LazyLock<HashSet<&str, ahash::RandomState>> = LazyLock::new(|| {
        let facts = rules::fact_dictionary().into_iter().filter(|fact| fact.supplier == Supplier::Bmc);
        facts.map(|fact| fact.id.name()).collect()
    });
    arms.iter().flat_map(|arm| &arm.facts).filter(|fact| OF_BMCS.contains(fact.name.as_str()))
}

impl DecisionLog {
    /// `None` if the limits allow no record.
    #[must_use]
    pub fn new(store: Store, limits: ReplayLimits) -> Option<Self> {
        let (pending, flushing) = Default::default();
        (limits.days > 0 && limits.megabytes > 0).then_some(Self { store, limits, pending, flushing })
    }

    fn pending(&self) -> MutexGuard<'_, Pending> {
        self.pending.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records a decision of a pack. `snapshot` gives its facts as JSON, and is called only if there is room.
    pub fn add(
        &self,
        host: &str,
        at: Timestamp,
        pack: &str,
        decision: &Decision,
        arms: &[ArmTrace],
        snapshot: impl FnOnce() -> String,
    ) {
        let has_room = self.pending().bytes < MAX_PENDING;
        let entry = has_room.then(|| {
            let asked = facts_of_bmcs(arms).map(|fact| fact.name.as_str().into()).collect();
            let decision = Cow::Borrowed(decision);
            serde_json::to_string(&Entry {
                host: host.into(),
                at,
                pack: pack.into(),
                decision,
                cause: cause(arms),
                asked,
            })
        });
        let lines = entry.and_then(Result::ok).map(|entry| [&entry, "\n", &snapshot(), "\n"].concat());
        let mut pending = self.pending();
        match lines {
            Some(lines) => {
                pending.bytes += lines.len();
                pending.decisions.push((at, lines));
            }
            None => pending.lost += 1,
        }
    }

    /// Writes what was recorded since the last time, if anything, and returns whether nothing is left. Without the
    /// database it waits in memory; what fails to be written is counted as lost.
    pub async fn flush(&self) -> bool {
        let _turn = self.flushing.lock().await;
        if !self.store.writing().works() {
            return false;
        }
        let pending = std::mem::take(&mut *self.pending());
        let count = pending.decisions.len() as u64 + pending.lost;
        if count == 0 {
            return true;
        }
        let written = async {
            let batches = offload("compressing decisions", move || pack(&pending)).await?;
            let oldest = Timestamp::now().before(self.limits.age());
            let mut tx = self.store.write().await.map_err(|error| error.to_string())?;
            tx.add_decisions(&batches, oldest, self.limits.bytes()).await.map_err(|error| error.to_string())?;
            tx.commit().await.map_err(|error| error.to_string())
        };
        let Err(error) = written.await else { return true };
        warn!(error, count, "decisions are not recorded for replays");
        self.pending().lost += count;
        false
    }

    /// Decisions that are neither written nor counted in the database.
    pub(super) fn unwritten(&self) -> u64 {
        let pending = self.pending();
        pending.decisions.len() as u64 + pending.lost
    }
}

fn pack(pending: &Pending) -> Vec<DecisionBatch> {
    let batch = |decisions: &[(Timestamp, String)]| {
        let text: String = decisions.iter().map(|(_, lines)| lines.as_str()).collect();
        let times = decisions.iter().map(|(at, _)| *at);
        DecisionBatch {
            first_at: times.clone().min().unwrap_or_else(Timestamp::now),
            last_at: times.max().unwrap_or_else(Timestamp::now),
            lost: 0,
            packed: BASE64.encode(&compress_to_vec(text.as_bytes(), COMPRESSION)),
        }
    };
    let mut batches: Vec<_> = pending.decisions.chunks(BATCH).map(batch).collect();
    let last = batches.pop().unwrap_or_else(|| batch(&[]));
    batches.push(DecisionBatch { lost: pending.lost, ..last });
    batches
}

/// The lines of a batch: entries and their snapshots in turn. `None` if it is damaged.
pub(super) fn unpack(batch: &DecisionBatch) -> Option<String> {
    let deflated = BASE64.decode(batch.packed.as_bytes()).ok()?;
    String::from_utf8(decompress_to_vec_with_limit(&deflated, 4 * MAX_PENDING).ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn what_comes_too_fast_is_counted_and_costs_nothing() {
        let log = DecisionLog::new(Store::open("sqlite::memory:").await.unwrap(), ReplayLimits::default()).unwrap();
        let decision = Decision::Delete(rules::Delete { actions: Vec::new() });
        let add = |snapshot: fn() -> String| log.add("host-1", Timestamp::now(), "hash", &decision, &[], snapshot);
        add(|| "{}".to_owned());
        log.pending().bytes = MAX_PENDING;
        add(|| unreachable!());
        assert!(log.flush().await);
        add(|| "{}".to_owned());
        assert!(log.flush().await && log.flush().await);
        let batches = log.store.read().await.unwrap().decisions(Timestamp::default(), 0, 9).await.unwrap();
        let sizes = batches.iter().map(|(_, batch)| (unpack(batch).unwrap().lines().count(), batch.lost));
        assert_eq!(sizes.collect::<Vec<_>>(), [(2, 1), (2, 0)]);
    }
}

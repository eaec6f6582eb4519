//! Decides the recorded decisions again with another pack, and collects where it would have decided differently.
//!
//! Each decision is replayed alone, on the facts of its time. After a host's first difference these are no longer the
//! facts that the other pack would have led to, so that one is what is reported.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::Arc,
    time::{Duration, Instant},
};

use rules::{RuleSet, Snapshot, Value};
use store::{DecisionBatch, PackFile, StoreError};
use types::Timestamp;

use super::{
    decision_log::{DecisionLog, Entry, facts_of_bmcs, unpack},
    difference::{Changed, Difference, Reworded, Rewordings},
    files::compile,
    handle::RulePacks,
    offload::offload,
};

/// Time after which no further decisions are replayed, so that there is an answer before clients give up.
const PATIENCE: Duration = Duration::from_secs(40);
/// Batches that are read at once.
const PAGE: u32 = 32;
/// Differences that are listed.
const MAX_LISTED: usize = 1_000;

/// Why there is no replay.
#[derive(Debug, thiserror::Error)]
pub enum ReplayError {
    #[error("the controller cannot use the pack\n\n{}", .0.join("\n\n"))]
    Faults(Vec<String>),
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// The result of a replay. The operator interface describes its figures.
#[derive(Debug, Default)]
pub struct Replayed {
    /// Of the pack that decided again.
    pub hash: String,
    /// How many recorded decisions were replayed.
    pub decisions: u64,
    /// Each replayed host with its number of differences.
    pub hosts: HashMap<String, u64>,
    /// The first of those that the pack makes differently, each with its time.
    pub differences: Vec<(Timestamp, Changed)>,
    /// Reasons that differ only in their words.
    pub reworded: Vec<Reworded>,
    /// Decisions for which the pack needs a fact that was not recorded.
    pub undecidable: u64,
    /// The facts that made decisions undecidable, each with their number.
    pub unrecorded: BTreeMap<String, u64>,
    /// Decisions that another pack than the active one made.
    pub of_other_packs: u64,
    /// Decisions that were not recorded.
    pub lost: u64,
    /// The time of the oldest record, if it is within the requested time.
    pub recorded_since: Option<Timestamp>,
    /// The time of the last replayed decision, if it took too long for the later ones.
    pub stopped_at: Option<Timestamp>,
}

/// A replay under way.
struct Replay {
    rules: RuleSet,
    active: Arc<RuleSet>,
    since: Timestamp,
    host: Option<String>,
    reworded: Rewordings,
    done: Replayed,
}

impl RulePacks {
    /// Replays the decisions from `since` on with a pack, under the site's timeouts and limits. With a `host`, only
    /// those of that host, with all differences.
    pub async fn replay(
        &self,
        log: &Arc<DecisionLog>,
        files: Vec<PackFile>,
        since: Timestamp,
        host: Option<String>,
    ) -> Result<Replayed, ReplayError> {
        let (began, options, doing) = (Instant::now(), self.settings.options.clone(), "replaying decisions");
        let failed = |fault: String| StoreError::Unavailable { doing, fault };
        let rules = offload(doing, move || compile(&files, &options)).await.map_err(failed)?;
        let rules = rules.map_err(ReplayError::Faults)?;
        // In a task of its own, because the write is no act of the caller.
        let flushing = Arc::clone(log);
        let is_flushed = tokio::spawn(async move { flushing.flush().await }).await.unwrap_or_default();
        let begin = self.store.read().await?.decisions_begin().await?;
        let done = Replayed {
            hash: rules.hash().to_owned(),
            lost: if is_flushed { 0 } else { log.unwritten() },
            recorded_since: begin.filter(|begin| *begin > since),
            ..Replayed::default()
        };
        let mut replay =
            Replay { rules, active: self.rules.current(), since, host, reworded: Rewordings::default(), done };
        let (mut after, mut reached) = (0, None);
        loop {
            let page = self.store.read().await?.decisions(since, after, PAGE).await?;
            let Some((position, last)) = page.last() else { break };
            if began.elapsed() > PATIENCE {
                replay.done.stopped_at = reached.or(Some(since));
                break;
            }
            (after, reached) = (*position, Some(last.last_at));
            let replayed = offload(doing, move || {
                page.iter().for_each(|(_, batch)| replay.batch(batch));
                replay
            });
            replay = replayed.await.map_err(failed)?;
        }
        Ok(Replayed { reworded: replay.reworded.listed(), ..replay.done })
    }
}

impl Replay {
    fn batch(&mut self, batch: &DecisionBatch) {
        let text = unpack(batch);
        self.done.lost += batch.lost + u64::from(text.is_none());
        let mut lines = text.as_deref().unwrap_or_default().lines();
        while let Some((entry, snapshot)) = lines.next().zip(lines.next()) {
            // Another release can have written what this one cannot read.
            self.done.lost += u64::from(self.lines(entry, snapshot).is_err());
        }
    }

    fn lines(&mut self, entry: &str, snapshot: &str) -> serde_json::Result<()> {
        let entry: Entry<'_> = serde_json::from_str(entry)?;
        if entry.at >= self.since && self.host.as_ref().is_none_or(|host| *host == entry.host) {
            self.decision(&entry, &serde_json::from_str(snapshot)?);
        }
        Ok(())
    }

    fn decision(&mut self, entry: &Entry<'_>, snapshot: &Snapshot) {
        let done = &mut self.done;
        done.decisions += 1;
        done.of_other_packs += u64::from(entry.pack != self.active.hash());
        let differences = done.hosts.entry(entry.host.to_string()).or_default();
        let explained = self.rules.explain(snapshot);
        let unasked = facts_of_bmcs(&explained.arms).filter(|fact| !entry.asked.contains(fact.name.as_str()));
        let (unknown, old): (Vec<_>, Vec<_>) = unasked.partition(|fact| fact.value == Value::Unknown.to_string());
        let names = |facts: Vec<&rules::FactSeen>| facts.iter().map(|fact| fact.name.clone()).collect::<BTreeSet<_>>();
        // With this pack the BMC would have been asked, and nobody knows its answer.
        if !unknown.is_empty() {
            done.undecidable += 1;
            names(unknown).into_iter().for_each(|name| *done.unrecorded.entry(name).or_default() += 1);
            return;
        }
        match Difference::of(&entry.decision, &entry.cause, &explained) {
            Difference::None => {}
            Difference::Words(before, after) => self.reworded.add(before, after, &entry.host),
            Difference::Effect => {
                *differences += 1;
                if (*differences == 1 || self.host.is_some()) && done.differences.len() < MAX_LISTED {
                    let mut changed = Changed::of(&entry.host, &entry.decision, &explained);
                    if !old.is_empty() {
                        changed.why += &format!(" (on an older value of {})", Vec::from_iter(names(old)).join(", "));
                    }
                    done.differences.push((entry.at, changed));
                }
            }
        }
    }
}

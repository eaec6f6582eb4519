//! Decides the recorded decisions again with another pack, and collects where it would have decided differently.
//!
//! Each decision is replayed alone, on the facts of its time. After a host's first difference these are no longer the
//! facts that the other pack would have led to, so that one is what is reported, for each aspect.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, HashSet},
    sync::Arc,
    time::{Duration, Instant},
};

use fleet::HostRecord;
use rules::{RuleSet, Snapshot, Value};
use store::{DecisionBatch, PackFile, StoreError};
use types::Timestamp;

use super::{
    decision_log::{DecisionLog, Entry, facts_of_bmcs, unpack},
    difference::{Aspect, Changed, Difference, Reworded, Rewordings},
    files::compile,
    handle::RulePacks,
    offload::offload,
    past_packs::PastPacks,
    shadow::each_host,
    views::{AlikeStates, reworded_detail, view_changes},
};
use crate::facts;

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
    /// Each replayed host with its number of decisions that differ in any aspect.
    pub hosts: HashMap<String, u64>,
    /// Those that had an instance, each with whether it differs at such a time.
    pub tenant_hosts: HashMap<String, bool>,
    /// The number of differences of each host in each aspect.
    pub aspects: HashMap<(String, Aspect), u64>,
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
    past: PastPacks,
    alike: AlikeStates,
    /// Hosts with a decision for which the pack needs a fact that was not recorded.
    undecidable: HashSet<String>,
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
        let (past, (alike, undecidable, reworded)) = (self.past_packs(since).await?, Default::default());
        let mut replay = Replay { rules, past, alike, undecidable, since, host, reworded, done };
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
        if replay.done.stopped_at.is_none() && !replay.done.hosts.is_empty() {
            let (site, choice) = (self.store.cached().await?, self.rules.choice());
            let switches = self.settings.switches.clone();
            let replayed = offload(doing, move || {
                each_host(&site, |record| replay.present(record, &switches, choice.of(record)));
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
        self.done.decisions += 1;
        self.done.of_other_packs += u64::from(entry.pack != self.past.active.hash());
        let (host, former, mut views) = (&*entry.host, self.past.of(&entry.pack), Vec::new());
        if !self.alike.has(&snapshot.state.path, former, &self.rules) {
            views = view_changes(host, snapshot, former, &self.rules);
            if let Some((before, after)) = reworded_detail(snapshot, former, &self.rules) {
                self.reworded.add(before, after, host);
            }
        }
        let explained = self.rules.explain(snapshot);
        let unasked = facts_of_bmcs(&explained.arms).filter(|fact| !entry.asked.contains(fact.name.as_str()));
        let (unknown, old): (Vec<_>, Vec<_>) = unasked.partition(|fact| fact.value == Value::Unknown.to_string());
        let names = |facts: Vec<&rules::FactSeen>| facts.iter().map(|fact| fact.name.clone()).collect::<BTreeSet<_>>();
        let mut changes = Vec::new();
        if unknown.is_empty() {
            match Difference::of(&entry.decision, &entry.cause, &explained) {
                Difference::None => {}
                Difference::Words(before, after) => self.reworded.add(before, after, host),
                Difference::Effect => {
                    let mut changed = Changed::of(host, snapshot, &entry.decision, &explained);
                    if !old.is_empty() {
                        changed.why += &format!(" (on an older value of {})", Vec::from_iter(names(old)).join(", "));
                    }
                    changes.push(changed);
                }
            }
        } else {
            // With this pack the BMC would have been asked, and nobody knows its answer, nor what follows from it.
            self.done.undecidable += 1;
            names(unknown).into_iter().for_each(|name| *self.done.unrecorded.entry(name).or_default() += 1);
            self.undecidable.insert(host.to_owned());
            views.retain(|change| change.aspect != Aspect::Allocatable);
        }
        changes.append(&mut views);
        *self.done.hosts.entry(host.to_owned()).or_default() += u64::from(!changes.is_empty());
        if snapshot.instance.present {
            *self.done.tenant_hosts.entry(host.to_owned()).or_default() |= !changes.is_empty();
        }
        changes.into_iter().for_each(|changed| self.note(entry.at, changed));
    }

    /// A host's last decision lasts until now. Facts that only views read have changed meanwhile without a record.
    fn present(&mut self, record: &HostRecord, switches: &rules::Site, former: &RuleSet) {
        let (host, now) = (&record.host.name, Timestamp::now());
        if !self.done.hosts.contains_key(host) || self.alike.has(&record.life.state, former, &self.rules) {
            return;
        }
        for changed in view_changes(host, &facts::snapshot(record, switches, now), former, &self.rules) {
            if changed.aspect == Aspect::Allocatable && self.undecidable.contains(host) {
                continue;
            }
            self.done.hosts.entry(host.clone()).and_modify(|count| *count = 1.max(*count));
            if changed.has_tenant {
                self.done.tenant_hosts.insert(host.clone(), true);
            }
            if !self.done.aspects.contains_key(&(host.clone(), changed.aspect)) {
                self.note(now, changed);
            }
        }
    }

    fn note(&mut self, at: Timestamp, changed: Changed) {
        let count = self.done.aspects.entry((changed.host.clone(), changed.aspect)).or_default();
        *count += 1;
        if (*count == 1 || self.host.is_some()) && self.done.differences.len() < MAX_LISTED {
            self.done.differences.push((at, changed));
        }
    }
}

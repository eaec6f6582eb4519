//! Evaluates two rule sets for every host and compares all that they decide, without acting. For this module.

use std::{sync::Arc, thread, time::Duration};

use fleet::{HostRecord, SiteCache};
use rules::{RuleSet, Snapshot};
use store::{Store, StoreError};
use types::Timestamp;

use super::{
    choice::{PackChoice, stranded},
    difference::{Aspect, Changed, Difference, Rewordings, cause},
    offload::{ACTIVATION_TIMEOUT, offload_for},
    share::HostCount,
    views::{AlikeStates, reworded_detail, view_changes},
};
use crate::{facts, interlocks::Hold, status::dpu_health::silence_classifications};

/// Effects of new rules on the site as it is now.
#[derive(Debug, Default)]
pub(super) struct Shadow {
    pub(super) hosts: HostCount,
    /// The hosts with a change that [counts](Changed::counts) against the limit.
    pub(super) counted: HostCount,
    /// By host and aspect.
    pub(super) changes: Vec<Changed>,
    pub(super) reworded: Rewordings,
    /// Names and states of hosts whose state the new rules lack.
    pub(super) stranded: Vec<(String, String)>,
    alike: AlikeStates,
}

/// Hosts that are evaluated without a pause.
const BATCH_SIZE: usize = 48;

/// The pack's limit for the hosts that are updated at the same time.
const UPDATE_LIMIT: &str = "max_concurrent_updates";

/// Evaluates both rule sets for every host, on the same snapshot, without acting.
pub(super) async fn shadow(
    store: &Store,
    switches: &rules::Site,
    now: Arc<PackChoice>,
    then: Arc<RuleSet>,
) -> Result<Shadow, StoreError> {
    let (site, switches, at) = (store.cached().await?, switches.clone(), Timestamp::now());
    let doing = "trying the rules on all hosts";
    let compared = offload_for(ACTIVATION_TIMEOUT, doing, move || {
        let mut shadow = Shadow::default();
        each_host(&site, |record| {
            shadow.compare(record, facts::snapshot(record, &switches, at), now.of(record), &then);
        });
        shadow.changes.sort_by(|one, other| (&one.host, one.aspect).cmp(&(&other.host, other.aspect)));
        shadow.stranded.sort();
        shadow
    });
    compared.await.map_err(|fault| StoreError::Unavailable { doing, fault })
}

/// Visits the hosts that have a state, with pauses.
pub(super) fn each_host(site: &SiteCache, mut visit: impl FnMut(&HostRecord)) {
    for hosts in site.host_ids().chunks(BATCH_SIZE) {
        let records = hosts.iter().filter_map(|host| site.current(host));
        records.filter(|record| !record.life.state.as_str().is_empty()).for_each(|record| visit(&record));
        // Linux wakes other threads on idle cores, and this one would never be idle.
        thread::sleep(Duration::from_millis(1));
    }
}

/// Warnings about what new rules change for the site as a whole, and so for no host of a dry run.
pub(super) fn site_changes(now: &RuleSet, then: &RuleSet) -> Vec<String> {
    let updates = |rules: &RuleSet| {
        let limit = rules.limits().find(|(name, _)| *name == UPDATE_LIMIT);
        limit.map_or_else(|| "unlimited".to_owned(), |(_, limit)| limit.to_string())
    };
    let settings = [
        ("the state of new hosts", now.initial().to_string(), then.initial().to_string()),
        (UPDATE_LIMIT, updates(now), updates(then)),
    ];
    let changed = settings.into_iter().filter(|(_, before, after)| before != after);
    let changed = changed.map(|(what, before, after)| format!("{what} changes from {before} to {after}"));
    let purposes = rules::purpose_changes(now, then);
    changed
        .chain(removed_steps(now, then))
        .chain(shortened_steps(now, then))
        .chain(purposes.iter().map(ToString::to_string))
        .collect()
}

/// Names each step that the new rules do not have at its place, also if no host is there.
fn removed_steps(now: &RuleSet, then: &RuleSet) -> Vec<String> {
    let removed = now.site_steps().filter(|step| then.site_steps().all(|other| other != *step));
    let in_words = |(name, place): (&str, &str)| {
        let held =
            if place == rules::BEFORE_WIPE { ": hosts that wait at it keep their disks, and are held" } else { "" };
        format!("the step `{name}` at `{place}` is removed{held}")
    };
    removed.map(in_words).collect()
}

/// Names each step before the wipe that could let its hosts go earlier.
fn shortened_steps(now: &RuleSet, then: &RuleSet) -> Vec<String> {
    let any_host = Snapshot::default();
    let after = then.step_statuses(&any_host);
    let mut warnings = Vec::new();
    for former in now.step_statuses(&any_host).iter().filter(|step| step.place == rules::BEFORE_WIPE) {
        let is_removed = then.site_steps().all(|step| step != (former.name, former.place));
        // A step without a status no longer waits at all.
        let can_end_earlier = after.iter().find(|step| step.name == former.name).is_none_or(|step| {
            let is_shorter =
                step.passes_after.is_some_and(|limit| former.passes_after.is_none_or(|former| limit < former));
            is_shorter || step.terms != former.terms
        });
        if can_end_earlier && !is_removed {
            warnings.push(format!(
                "the step `{}` at `{}` can end earlier: hosts that wait at it now keep their disks, and are held instead",
                former.name, former.place
            ));
        }
    }
    warnings
}

impl Shadow {
    fn compare(&mut self, record: &HostRecord, mut snapshot: Snapshot, now: &RuleSet, then: &RuleSet) {
        let (host, has_tenant) = (&record.host.name, snapshot.instance.present);
        self.hosts.add(has_tenant);
        if let Some(stranded) = stranded(record, then) {
            self.stranded.push(stranded);
            return;
        }
        // A step that only begins its first period changes nothing for the host yet.
        for rules in [now, then].into_iter().filter(|rules| rules.has_site_steps()) {
            rules.start_periods(&mut snapshot);
        }
        let mut changes = Vec::new();
        // The alert about a silence hides all later arms, and after a start it can be due on every host.
        if self.look(host, &snapshot, now, then, &mut changes) {
            hear_all(&mut snapshot);
            self.look(host, &snapshot, now, then, &mut changes);
        }
        // The interlock, and not the rules' decision, says what happens to a host that it holds.
        for change in changes.iter_mut().filter(|change| change.aspect == Aspect::Decision) {
            for (text, rules) in [(&mut change.before, now), (&mut change.after, then)] {
                if let Some(hold) = Hold::of_lost_step(record, rules, &snapshot) {
                    *text = hold.describe(record);
                }
            }
        }
        if changes.iter().any(|change| change.counts(&snapshot, now)) {
            self.counted.add(has_tenant);
        }
        self.changes.append(&mut changes);
    }

    /// Adds the changes in aspects that have none yet. Returns whether the active rules are about to record a silence.
    fn look(
        &mut self,
        host: &str,
        snapshot: &Snapshot,
        now: &RuleSet,
        then: &RuleSet,
        changes: &mut Vec<Changed>,
    ) -> bool {
        let (before, mut found) = (now.decision(snapshot), Vec::new());
        if before != then.decision(snapshot) {
            let after = then.explain(snapshot);
            match Difference::of(&before, &cause(&now.explain(snapshot).arms), &after) {
                Difference::None => {}
                Difference::Words(before, after) => self.reworded.add(before, after, host),
                Difference::Effect => found.push(Changed::of(host, snapshot, &before, &after)),
            }
        }
        if !self.alike.has(&snapshot.state.path, now, then) {
            found.extend(view_changes(host, snapshot, now, then));
            if let Some((before, after)) = reworded_detail(snapshot, now, then) {
                self.reworded.add(before, after, host);
            }
        }
        found.retain(|change| changes.iter().all(|known| known.aspect != change.aspect));
        changes.append(&mut found);
        !silence_classifications(&before, now).is_empty()
    }
}

/// As if each DPU, discovery image and monitor that has ever reported did so now.
pub(super) fn hear_all(snapshot: &mut Snapshot) {
    let (now, host) = (snapshot.now, &mut snapshot.host);
    let of_dpus = snapshot.dpus.iter_mut().map(|dpu| &mut dpu.observed_at);
    of_dpus.chain([&mut host.scout_seen_at, &mut host.monitored_at]).flatten().for_each(|heard| *heard = now);
}

//! The status tells operators which configuration is active, how far a rollout has come, and which DPUs lag behind.

use fleet::{Dpu, HostRecord, SiteCache};
use proto::site;
use store::StoreError;
use tokio::task::consume_budget;
use types::Timestamp;

use super::{
    candidates::SILENT_AFTER,
    config::FleetConfig,
    confirmation::Lag,
    course::{Halt, Pace},
    dpu_counts::{Basis, DpuCount},
    fleet::FleetView,
    plan::saturating_u32,
    rollouts::Rollouts,
    stored::{Phase, Rollout},
    watch::MAX_REASONS,
};
use crate::{
    findings::{DatedMark, Reached},
    status::power::is_stopped,
};

/// What can be expected of a DPU that has not confirmed its configuration. The gravest comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Outlook {
    Overdue,
    Awaited,
    /// Its tenant has stopped the server.
    Stopped,
    /// It has never reported.
    New,
}

/// A DPU that has not confirmed the configuration that it is served.
struct Straggler {
    outlook: Outlook,
    line: String,
    /// The watch of the open rollout names it already.
    is_watched: bool,
    /// It may still run a target that was rolled back.
    has_not_gone_back: bool,
}

/// The DPUs of the site, counted by their reports.
struct Census {
    total: DpuCount,
    stragglers: Vec<Straggler>,
}

impl Census {
    fn count(&self, is_wanted: impl Fn(&Straggler) -> bool) -> u32 {
        saturating_u32(self.stragglers.iter().filter(|straggler| is_wanted(straggler)).count())
    }

    fn first_lines(&self) -> Vec<String> {
        let mut unwatched: Vec<&Straggler> = self.stragglers.iter().filter(|straggler| !straggler.is_watched).collect();
        unwatched.sort_by_key(|straggler| (!straggler.has_not_gone_back, straggler.outlook, &straggler.line));
        unwatched.iter().take(MAX_REASONS).map(|straggler| straggler.line.clone()).collect()
    }
}

impl Rollouts {
    /// Returns the active configuration and the progress of the current or last rollout.
    ///
    /// # Errors
    /// Fails if the site cannot be read.
    pub async fn status(&self) -> Result<site::Rollout, StoreError> {
        let Some(view) = self.fleet.view() else { return Ok(site::Rollout::default()) };
        let mut status = site::Rollout { active: Some(view.active.to_proto()), ..Default::default() };
        let Some(rollout) = view.state.rollout.clone() else { return Ok(status) };
        let cache = self.store.cached().await?;
        let census = self.census(&view, &rollout, &cache).await;
        if rollout.phase.is_open() {
            let tally = self.fleet.watch().tally_of(rollout.target.number);
            status.good_dpus = saturating_u32(tally.good);
            status.waiting = tally.waiting_reasons;
            status.worse = tally.worse_reasons;
        }
        let reached_dpus = match rollout.phase {
            Phase::Running | Phase::Paused | Phase::RollingBack => census.total.given,
            Phase::Done => census.total.confirmed,
            Phase::RolledBack => census.count(|straggler| straggler.has_not_gone_back),
        };
        Ok(site::Rollout {
            target: Some(rollout.target),
            state: rollout.phase.name().to_owned(),
            reason: rollout.reason,
            author: rollout.author,
            began_at: rollout.began_at.to_string(),
            changes: rollout.changes,
            stage: rollout.stage,
            dpus: census.total.dpus,
            reached_dpus,
            confirmed_dpus: Some(census.total.confirmed),
            unconfirmed_dpus: saturating_u32(census.stragglers.len()),
            awaited_dpus: census.count(|straggler| straggler.outlook == Outlook::Awaited),
            overdue_dpus: census.count(|straggler| straggler.outlook == Outlook::Overdue),
            unconfirmed: census.first_lines(),
            self_managed_dpus: census.total.self_managed,
            restores: rollout.course.restores,
            at_once: rollout.course.pace == Pace::AtOnce,
            awaits_racks: rollout.phase == Phase::Paused && rollout.course.halt == Some(Halt::RacksDone),
            ..status
        })
    }

    async fn census(&self, view: &FleetView, rollout: &Rollout, cache: &SiteCache) -> Census {
        let basis = Basis {
            active: view.active.number,
            target: rollout.target.number,
            began_at: rollout.began_at,
            is_open: rollout.phase.is_open(),
            restored_at: self.store.last_restored_at(),
        };
        let mut counts = self.fleet.dpu_counts.lock().await;
        counts
            .update(cache, basis, |host| cache.host(host).map(|record| self.count_dpus(view, rollout, &record)))
            .await;
        let mut census = Census { total: counts.total, stragglers: Vec::new() };
        let lagging = counts.lagging.clone();
        drop(counts);

        // The outlook of a DPU that lags changes with time, and only `current` has the times of the latest reports.
        for host in lagging {
            consume_budget().await;
            let Some(record) = cache.current(&host) else { continue };
            let served = view.config_of(&record);
            for dpu in record.dpus.iter() {
                if let Some(lag) = self.lag(&record, dpu, served) {
                    census.stragglers.push(self.straggler(&record, dpu, lag, served, rollout));
                }
            }
        }
        census
    }

    fn count_dpus(&self, view: &FleetView, rollout: &Rollout, record: &HostRecord) -> DpuCount {
        let mut count = DpuCount { dpus: saturating_u32(record.dpus.len()), ..DpuCount::default() };
        let served = view.config_of(record);
        let has_target = served.number == rollout.target.number;
        if has_target {
            count.given = count.dpus;
        } else if rollout.phase.is_open() {
            return count;
        }
        for dpu in record.dpus.iter() {
            if self.lag(record, dpu, served).is_some() {
                count.lagging += 1;
            } else if has_target {
                count.confirmed += 1;
                count.self_managed += u32::from(keeps_own_software(record, dpu, served));
            }
        }
        count
    }

    fn straggler(
        &self,
        record: &HostRecord,
        dpu: &Dpu,
        lag: Lag<'_>,
        served: &FleetConfig,
        rollout: &Rollout,
    ) -> Straggler {
        let dated = Reached::of_config(record, served.number);
        let outlook = self.outlook(record, dpu, lag, dated.as_ref());
        let mark = dated.as_ref().map(|dated| &dated.mark);
        let had_target =
            mark.and_then(|mark| mark.earlier.first()).is_some_and(|last| last.config == rollout.target.number);
        let has_not_gone_back =
            rollout.phase == Phase::RolledBack && (had_target || runs_build(record, dpu, served, &rollout.target));

        let mut line = format!("{} {lag}", dpu.name);
        if has_not_gone_back {
            line = format!("{} has not gone back: it {lag}", dpu.name);
        }
        if outlook == Outlook::Stopped {
            line.push_str("; its instance is stopped");
        }
        let is_in_stage = mark.is_some_and(|mark| mark.stage.is_some() && !mark.unwatched.contains(dpu.id.as_str()));
        let is_watched = rollout.phase.is_open() && is_in_stage && lag != Lag::Fenced && outlook != Outlook::Stopped;
        Straggler { outlook, line, is_watched, has_not_gone_back }
    }

    /// A DPU has the same patience as in a stage, unless it is fenced or was silent before.
    fn outlook(&self, record: &HostRecord, dpu: &Dpu, lag: Lag<'_>, mark: Option<&DatedMark>) -> Outlook {
        if lag == Lag::Fenced {
            return Outlook::Overdue;
        }
        let Some(report) = record.observations.get(&dpu.id) else { return Outlook::New };
        if is_stopped(record, &self.queries.rules().of(record)) {
            return Outlook::Stopped;
        }
        let versioned_at = record.network_changed_at();
        let given_at = mark.map_or(versioned_at, |dated| dated.at);
        let now = Timestamp::now();
        let has_time = given_at <= now && now.since(given_at) <= self.settings.patience();
        let was_silent = given_at.since(report.observed_at) > SILENT_AFTER;
        if has_time && !was_silent { Outlook::Awaited } else { Outlook::Overdue }
    }
}

/// Returns true if a DPU reports a build that `target` has and `served` has not. A rollback by 0.4.0 has left no mark.
fn runs_build(record: &HostRecord, dpu: &Dpu, served: &FleetConfig, target: &site::FleetConfig) -> bool {
    let running = record.observations.get(&dpu.id).and_then(|report| report.details.software.as_deref());
    target.agent_sha256 != served.agent_sha256()
        && running.is_some_and(|running| running.agent_sha256 == target.agent_sha256)
}

/// Returns true if the configuration has templates or a build that the DPU does not take from the controller.
fn keeps_own_software(record: &HostRecord, dpu: &Dpu, config: &FleetConfig) -> bool {
    let running = record.observations.get(&dpu.id).and_then(|report| report.details.software.as_deref());
    let keeps_agent = config.agent.is_some() && !running.is_some_and(|running| running.takes_agent);
    let keeps_templates = config.templates().is_some() && !running.is_some_and(|running| running.takes_templates);
    keeps_agent || keeps_templates
}

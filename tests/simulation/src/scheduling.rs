//! Drives the real scheduler in place of the daemon's event loop, and checks that no host has to wait for the sweep.

use std::{future::ready, time::Duration};

use anyhow::{Context as _, Result, ensure};
use app::{Evaluated, Job};

use crate::site::Site;

/// A host whose timer is due within this time may be polling a BMC, and then can move whenever it is evaluated.
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(60);

impl Site {
    /// Gives the scheduler its marks, and lets time pass through its timers and sweeps until it has a job, but not
    /// beyond `limit`. Returns whether that job is due before whoever acts at `limit`.
    pub(crate) async fn schedule_until(&mut self, limit: Duration) -> bool {
        // The daemon's loop waits for the end of a pause.
        if self.controller.database.is_killed() || self.controller.store.paused_since().is_some() {
            return false;
        }
        let (dirty, scheduler) = (self.controller.site.dirty(), &mut self.controller.scheduler);
        loop {
            tokio::select! {
                biased;
                hosts = dirty.take() => scheduler.mark(hosts),
                hosts = dirty.take_routine() => scheduler.mark_routine(hosts),
                () = ready(()) => break,
            }
        }
        loop {
            let now = types::steady_now();
            scheduler.advance(now);
            if scheduler.queued() > 0 {
                return *self.queued_since.get_or_insert(self.clock.elapsed()) <= limit;
            }
            let delay = scheduler.next_due().duration_since(now);
            if self.clock.elapsed() + delay > limit {
                return false;
            }
            self.clock.pass(delay);
        }
    }

    /// Runs the scheduler's next job.
    pub(crate) async fn evaluate(&mut self) -> Result<()> {
        self.queued_since = None;
        let Some(job) = self.controller.scheduler.start() else { return Ok(()) };
        let at = self.hosts.iter().position(|host| host.id == job.host);
        let at = at.with_context(|| format!("{} is scheduled, but is not a host", job.host))?;
        let who = format!("evaluation of {}", self.hosts[at].name);
        ensure!(self.busy.insert(who.clone()), "a second {who} starts while one runs");
        let (is_unprompted, interleavings) = (self.is_unprompted(at, &job), self.interleavings);
        // Other evaluations can repeat the last decision with its timer, which knows nothing of a jump of the clock.
        if job.swept_only || self.hosts[at].lost_events.is_none() {
            self.hosts[at].lost_events = Some(self.lost_events());
        }
        self.count(if job.swept_only { "evaluations by the sweep" } else { "evaluations" });

        let reconciler = self.controller.reconciler.clone();
        let outcome = self.call(reconciler.evaluate_for_scheduler(&job.host)).await?;
        match &outcome {
            Ok(outcome) => self.controller.scheduler.finish(&job.host, *outcome, types::steady_now()),
            Err(_) => self.controller.scheduler.fail(&job.host, types::steady_now()),
        }
        self.busy.remove(&who);

        let evaluated = outcome.map(|outcome| outcome.evaluated());
        if matches!(evaluated, Ok(Evaluated::Conflict) | Err(_)) || self.depth > 0 {
            self.say(&who, &format!("{evaluated:?}"));
        }
        let was_late =
            is_unprompted && self.interleavings == interleavings && matches!(evaluated, Ok(Evaluated::Moved));
        ensure!(!was_late, "only the sweep has moved {}: a mark or a timer is missing", self.hosts[at].name);
        Ok(())
    }

    /// Whether only the sweep has asked for a job, although no fault can have cost its host a mark or a timer.
    fn is_unprompted(&self, at: usize, job: &Job) -> bool {
        job.swept_only
            && self.depth == 0
            && job.timer.is_none_or(|timer| timer > types::steady_now() + MAX_POLL_INTERVAL)
            && self.hosts[at].lost_events == Some(self.lost_events())
            // Until each machine has reported again, its last report has a time from before the jump.
            && !self.clock.has_jumped_within(MAX_POLL_INTERVAL)
    }

    /// How many faults there were that only the sweep makes up for.
    fn lost_events(&self) -> u64 {
        self.controller.database.unanswered_commits() + self.clock.jumps()
    }
}

//! Lets the site live. Time passes in ticks, within which agents, hosts and the scheduler act when they are due. The
//! world's actors and the controller's drivers take a turn after each tick, and the judge after each third.

use std::time::Duration;

use anyhow::{Context as _, Result, bail};

use super::{
    details,
    events::{Event, recovery::RecoveryEvent},
    idleness::Idleness,
    offers::{FreeFleet, judge_hosts},
    operator::Operator,
    refusals::{Deferred, Refusals, listen},
    shown::Shown,
    topics::{self, TOPICS},
};
use crate::{site::Site, violation::Check};

const TICK: Duration = Duration::from_secs(10);
const TICKS_PER_ROUND: u32 = 3;
pub(super) const ROUND: Duration = TICK.saturating_mul(TICKS_PER_ROUND);
/// The site is at rest after so many rounds in a row in which nothing was under way.
const QUIET_ROUNDS: u32 = 3;
/// One piece of work may be under way for this long.
const UNREST_GRACE: Duration = Duration::from_secs(3 * 3_600);
/// A site that keeps finding new work for this long goes round in a circle.
const REST_LIMIT: Duration = Duration::from_secs(6 * 3_600);

/// A site with its judge and its operator.
pub(super) struct Life {
    pub(super) site: Site,
    pub(super) idleness: Idleness,
    pub(super) refusals: Refusals,
    operator: Operator,
    free_fleet: FreeFleet,
    ticks: u32,
    quiet_rounds: u32,
    /// What was last found to be under way.
    unrest: String,
    /// What the story has last told of each host.
    told: Vec<String>,
}

impl Life {
    pub(super) fn new(site: Site) -> Self {
        Self {
            site,
            idleness: Idleness::default(),
            refusals: Refusals::default(),
            operator: Operator::default(),
            free_fleet: FreeFleet::default(),
            ticks: 0,
            quiet_rounds: 0,
            unrest: String::new(),
            told: Vec::new(),
        }
    }

    /// Sets up what exists from the first day, and lets the site come to rest.
    pub(super) async fn begin(&mut self) -> Result<()> {
        for topic in TOPICS {
            topic.found(&mut self.site).await.with_context(|| format!("founding the topic `{}`", topic.name()))?;
        }
        self.site.was_operated = true;
        self.rest().await?;
        self.idleness.forget_past();
        Ok(())
    }

    /// The time that has passed with every poll, and not in a jump.
    pub(super) fn lived(&self) -> Duration {
        TICK * self.ticks
    }

    pub(super) async fn happen(&mut self, event: &Event) -> Result<()> {
        self.site.say(&format!("- {event}"), "");
        match event {
            Event::Wait(seconds) => self.wait(Duration::from_secs((*seconds).into())).await,
            Event::Rest => self.rest().await,
            Event::Jump(seconds) => self.jump(Duration::from_secs((*seconds).into())).await,
            _ => self.carry_out(event, None).await,
        }
    }

    /// Repeats an event that was told to try again later. The site has to be at rest.
    pub(super) async fn repeat(&mut self, deferred: &Deferred) -> Result<()> {
        self.site.say(&format!("again at rest: {}", deferred.event), "");
        self.carry_out(&deferred.event, Some(deferred)).await
    }

    async fn carry_out(&mut self, event: &Event, repeats: Option<&Deferred>) -> Result<()> {
        listen(&self.site);
        topics::happen(&mut self.site, event).await?;
        match (event, repeats) {
            (_, Some(deferred)) => self.refusals.judge_repetition(&self.site, deferred),
            (Event::Recovery(RecoveryEvent::Recover), None) => self.refusals.judge_steps(&self.site, &event.kind()),
            (_, None) => self.refusals.judge_event(&self.site, event),
        }
        self.site.count("events");
        self.site.was_operated = true;
        self.site.end_step().await
    }

    async fn wait(&mut self, time: Duration) -> Result<()> {
        let end = self.lived() + time;
        while self.lived() < end {
            self.tick().await?;
        }
        Ok(())
    }

    /// Lets the site come to rest, and repeats the events that had to wait.
    async fn rest(&mut self) -> Result<()> {
        self.wait_for_rest().await?;
        let after_pause = std::mem::take(&mut self.refusals.after_pause);
        for event in &after_pause {
            self.site.say(&format!("again after the pause: {event}"), "");
            self.carry_out(event, None).await?;
        }
        if !after_pause.is_empty() {
            self.wait_for_rest().await?;
        }
        for deferred in std::mem::take(&mut self.refusals.deferred) {
            self.repeat(&deferred).await?;
            self.wait_for_rest().await?;
        }
        Ok(())
    }

    async fn wait_for_rest(&mut self) -> Result<()> {
        let limit = self.lived() + REST_LIMIT;
        self.quiet_rounds = 0;
        while self.quiet_rounds < QUIET_ROUNDS {
            if self.lived() > limit {
                bail!("the site does not come to rest: it still waits for {}", self.unrest);
            }
            self.tick().await?;
        }
        self.site.say("the site is at rest", "");
        self.free_fleet = FreeFleet::of(&Shown::read(&self.site).await?);
        Ok(())
    }

    /// Skips a time in which nothing happens. Everybody who would have reported meanwhile does so once, before the
    /// scheduler runs, so that the rules take nobody for silent.
    async fn jump(&mut self, time: Duration) -> Result<()> {
        self.site.clock.pass(time);
        self.idleness.pass(time);
        for at in 0..self.site.dpus.len() {
            self.site.agent_pass(at).await?;
        }
        for at in 0..self.site.hosts.len() {
            self.site.host_looks(at).await?;
        }
        self.take_turns().await
    }

    async fn tick(&mut self) -> Result<()> {
        let end = self.site.clock.elapsed() + TICK;
        while self.site.next_actor_before(end).await? {
            self.site.count("steps");
            self.site.end_step().await?;
        }
        self.site.clock.pass(end.saturating_sub(self.site.clock.elapsed()));
        self.take_turns().await?;
        self.ticks += 1;
        self.idleness.pass(TICK);
        if self.ticks.is_multiple_of(TICKS_PER_ROUND) { self.round().await } else { Ok(()) }
    }

    /// The world's own actors act, and then the controller's drivers.
    pub(super) async fn take_turns(&mut self) -> Result<()> {
        for topic in TOPICS {
            listen(&self.site);
            topic.tick(&mut self.site).await?;
            self.refusals.judge_steps(&self.site, &format!("the routine of `{}`", topic.name()));
        }
        self.site.run_drivers().await?;
        self.site.run_watches().await?;
        self.site.count("steps");
        self.site.end_step().await
    }

    /// The judge and the operator look at the site. A controller that is down says nothing, so nothing is untrue.
    pub(super) async fn round(&mut self) -> Result<()> {
        let site = &mut self.site;
        if site.controller.database.is_killed() {
            self.quiet_rounds = 0;
            return Ok(());
        }
        let shown = Shown::read(site).await?;
        shown.tell_changes(site, &mut self.told);
        let idle = judge_hosts(site, &shown);
        self.free_fleet.judge(site, &shown, &idle);
        self.idleness.causes = idle.iter().map(|at| shown.cause(*at)).collect();
        for topic in TOPICS {
            topic.judge(site, &shown).await?;
        }
        details::judge(site, &shown);
        suspect_unrest(site, &shown);
        site.suspicions.get_mut().end_round(ROUND);

        self.operator.look(site, &shown, ROUND, &mut self.refusals).await?;
        let undecided = site.suspicions.get_mut().undecided();
        match undecided.or_else(|| self.operator.open_alert(site)) {
            Some(unrest) => {
                self.unrest = unrest;
                self.quiet_rounds = 0;
            }
            None => self.quiet_rounds += 1,
        }
        Ok(())
    }
}

/// Whatever is under way has to end. Until it has, or has outlasted its grace, the site is not at rest.
fn suspect_unrest(site: &Site, shown: &Shown) {
    for topic in TOPICS {
        if let Some(unrest) = topic.unrest(site) {
            site.suspect(Check::Rest, topic.name(), UNREST_GRACE, unrest);
        }
    }
    for host in shown.hosts.iter().flatten() {
        let summary = &host.summary;
        let has_arrived = host.is_for(if summary.instance_id.is_empty() { "free" } else { "in_use" });
        let needs_person = ["needs_operator", "error", "above_limit"].contains(&summary.trouble.as_str());
        if !has_arrived && !needs_person {
            let text = format!("{} arrives nowhere, and is in {}: {}", summary.name, summary.state, summary.reason);
            site.suspect(Check::Rest, &summary.name, UNREST_GRACE, text);
        }
    }
}

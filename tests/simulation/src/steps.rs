//! Who acts next: usually whoever is due, sometimes a tenant, an operator or a fault.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};

use crate::{machines::System, site::Site};

/// Who can be due.
#[derive(Debug, Clone, Copy)]
enum Actor {
    Agent(usize),
    Host(usize),
    Scheduler,
    /// Its driver, which takes a longer pause for an outage.
    Rollout,
}

impl Site {
    /// One step: something happens to the end, with all that comes between.
    pub(crate) async fn step(&mut self) -> Result<()> {
        self.count("steps");
        if self.fails(4) {
            self.plan_fault(25);
        }
        if self.fails(10) {
            self.controller.database.plan_death_at_reset();
        }
        if !self.controller.database.is_killed() && self.fails(15) {
            self.echo().await?;
        }
        let is_ordinary = self.careless.is_none();
        if is_ordinary && !self.controller.database.is_killed() && self.chance(5) {
            self.tidy_up_hastily().await?;
        }
        if is_ordinary && !self.controller.database.is_killed() && self.chance(5) {
            self.watch_canary().await?;
        }
        self.act().await?;
        self.run_drivers().await?;
        self.end_step().await
    }

    /// The controller's regular work on rollouts, and on instances whose new versions have waited.
    pub(crate) async fn run_drivers(&mut self) -> Result<()> {
        if !self.controller.database.is_killed() && self.is_renewal_due().await {
            let site = self.controller.site.clone();
            let renewed = self.call(async move { site.store().renew_next_slice(site.dirty()).await }).await?;
            ensure!(renewed.is_ok() || self.faults > 0, "instances get no new versions: {renewed:?}");
        }
        self.finish_deletions().await?;
        self.advance_rollout().await
    }

    async fn finish_deletions(&mut self) -> Result<()> {
        let has_any = self.controller.store.cached_now().is_some_and(|cache| !cache.deletions.all().is_empty());
        if has_any && !self.controller.database.is_killed() {
            let operations = self.controller.site.operations();
            let finished = self.call(async move { operations.finish_deletions().await }).await?;
            ensure!(finished.is_ok() || self.faults > 0, "deletions do not finish: {finished:?}");
        }
        Ok(())
    }

    /// Gives each of a year's drivers a pass. Like the daemon's runner, it holds them back while the site is paused.
    pub(crate) async fn run_watches(&mut self) -> Result<()> {
        if self.controller.database.is_killed() {
            return Ok(());
        }
        let is_paused = self.controller.store.paused_since().is_some();
        for driver in &mut self.controller.drivers {
            // That driver needs only the lead, and tells the agent to keep all keys during a pause.
            if is_paused && driver.name() != "infiniband" {
                driver.held_back();
            } else {
                driver.pass().await.with_context(|| format!("the driver `{}` has failed", driver.name()))?;
            }
        }
        Ok(())
    }

    /// It may be, if that cannot be seen.
    pub(crate) async fn is_renewal_due(&self) -> bool {
        let store = &self.controller.store;
        store.hosts_in_memory().is_none()
            || self.watch(store.cached()).await.is_ok_and(|site| site.networks().due_renewals() > 0)
    }

    pub(crate) async fn act(&mut self) -> Result<()> {
        if self.controller.database.is_killed() {
            return self.next_actor().await;
        }
        if self.fails(4) {
            return self.something_fails().await;
        }
        if self.depth == 1 && self.fails(30) {
            self.overtake().await?;
        }
        if self.careless.is_some() {
            return self.act_carelessly().await;
        }
        // What comes between is mostly somebody who changes something.
        match self.rng.u32(..if self.depth == 0 { 100 } else { 25 }) {
            0..=7 => self.tenant_acts().await,
            8..=11 => self.operator_acts().await,
            _ => self.next_actor().await,
        }
    }

    /// Time passes until somebody is due, who then acts.
    pub(crate) async fn next_actor(&mut self) -> Result<()> {
        self.next_actor_before(Duration::MAX).await.map(drop)
    }

    /// Does the same, but returns false if nobody is due before `limit`.
    pub(crate) async fn next_actor_before(&mut self, limit: Duration) -> Result<bool> {
        let agents = self.dpus.iter().enumerate().map(|(at, dpu)| (dpu.next_pass, Actor::Agent(at)));
        let looks = self.hosts.iter().enumerate().map(|(at, host)| (host.next_look, Actor::Host(at)));
        let driver = self.is_rolling().then(|| (self.clock.elapsed() + Duration::from_secs(10), Actor::Rollout));
        let Some((mut due, mut actor)) = agents.chain(looks).chain(driver).min_by_key(|(due, _)| *due) else {
            return Ok(false);
        };
        if self.schedule_until(due.min(limit)).await {
            (due, actor) = (self.clock.elapsed(), Actor::Scheduler);
        }
        if due >= limit {
            return Ok(false);
        }
        let delay = Duration::from_millis(self.rng.u64(self.setup.pace.delay_millis.clone()));
        self.clock.pass(due.saturating_sub(self.clock.elapsed()) + delay);
        match actor {
            Actor::Agent(at) => self.agent_pass(at).await,
            Actor::Host(at) => self.host_looks(at).await,
            Actor::Scheduler => self.evaluate().await,
            Actor::Rollout => self.advance_rollout().await,
        }?;
        Ok(true)
    }

    /// Machines that their BMCs have started boot, and DPUs boot with their host's power.
    pub(crate) fn follow_power(&mut self) -> Result<()> {
        let now = self.clock.elapsed();
        for at in 0..self.hosts.len() {
            let machine = self.machines.with(&self.hosts[at].bmc, |machine| machine.clone());
            let boot = Duration::from_secs(self.rng.u64(self.setup.pace.boot_secs.clone()));
            let host = &mut self.hosts[at];
            let lost_power = host.power_losses != machine.power_losses;
            if host.boots != machine.boots || !machine.on {
                host.system = System::None;
                host.is_starting = machine.on;
                let up = if machine.on { now + boot } else { now + Duration::from_secs(30) };
                host.next_look = if host.boots == machine.boots { host.next_look.max(now) } else { up };
            }
            (host.boots, host.power_losses) = (machine.boots, machine.power_losses);
            if lost_power {
                let of_host: Vec<usize> = (0..self.dpus.len()).filter(|dpu| self.dpus[*dpu].host == at).collect();
                of_host.into_iter().try_for_each(|dpu| self.boot_dpu(dpu))?;
            }
        }
        for at in 0..self.dpus.len() {
            let dpu = &mut self.dpus[at];
            let (boots, is_plain) = self.machines.with(&dpu.bmc, |machine| (machine.boots, machine.is_plain));
            if dpu.boots != boots {
                (dpu.boots, dpu.is_plain) = (boots, is_plain);
                if is_plain {
                    dpu.agent.erase();
                }
                self.boot_dpu(at)?;
            }
        }
        Ok(())
    }
}

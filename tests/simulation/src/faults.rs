//! Faults that strike between operations. Those of single commands and messages are in `agents` and `images`.

use std::time::Duration;

use anyhow::Result;

use crate::{bmc::Mood, database::Fault, site::Site};

impl Site {
    /// One of the next statements fails, if this step has so many.
    pub(crate) fn plan_fault(&mut self, within: u32) {
        let faults = [
            (Fault::Fails, "fails"),
            (Fault::LosesAnswer, "loses the answer of its commit"),
            (Fault::Kills, "finds the controller killed"),
        ];
        let (at, (fault, words)) = (self.rng.u32(1..=within), faults[self.rng.usize(..3)]);
        self.say(&format!("statement {at} from here {words}"), "");
        self.controller.database.plan(at, fault);
    }

    pub(crate) async fn something_fails(&mut self) -> Result<()> {
        match self.rng.u32(..40) {
            0..=7 => {
                let host = &self.hosts[self.rng.usize(..self.hosts.len())].bmc;
                let dpu = &self.dpus[self.rng.usize(..self.dpus.len())].bmc;
                let bmc = if self.rng.u32(..4) == 0 { dpu.clone() } else { host.clone() };
                let moods = [Mood::Silent, Mood::Late, Mood::Hangs, Mood::Refuses, Mood::Forgetful];
                let (mood, seconds) = (moods[self.rng.usize(..moods.len())], self.rng.u64(30..600));
                self.machines.with(&bmc, |machine| machine.set_mood(mood, Duration::from_secs(seconds)));
                self.say(&format!("the BMC {bmc} is {mood:?} for {seconds} s"), "");
            }
            8..=17 => self.dpu_fails()?,
            18 if self.depth == 0 => {
                let seconds = [-7_200, -30, 30, 7_200][self.rng.usize(..4)];
                self.clock.jump(seconds);
                self.machines.forget_resets();
                self.say(&format!("the clocks jump by {seconds} s"), "");
            }
            18 | 19 => {
                self.say("the controller is killed", "");
                self.controller.database.kill();
                self.down_until = self.after(0..200);
            }
            20 => {
                self.say("the controller's disk is full for a while", "");
                self.full_until = self.after(5..60);
            }
            21 | 22 => {
                let minutes = self.rng.u64(1..12);
                self.clock.pass(Duration::from_secs(60 * minutes));
                self.say(&format!("nobody does anything for {minutes} min"), "");
            }
            _ => self.late_report().await?,
        }
        Ok(())
    }

    /// A host moves while it is evaluated, as by the late commit of an evaluation that took too long. Only in states that
    /// send nothing to BMCs: two evaluations never do that at once.
    pub(crate) async fn overtake(&mut self) -> Result<()> {
        self.read_truth().await?;
        let quiet = ["SegmentToBeReady", "WaitingForNetworkConfig", "WaitingForConfigSynced"];
        let mut evaluated =
            self.truth.hosts.iter().filter(|record| self.busy.contains(&format!("evaluation of {}", record.host.name)));
        let found = evaluated.find(|record| quiet.iter().any(|end| record.life.state.as_str().ends_with(end)));
        let (Some(record), reconciler) = (found.cloned(), self.controller.reconciler.clone()) else { return Ok(()) };
        let done = self.call(reconciler.evaluate(&record.host.id)).await?;
        self.controller.site.dirty().mark(record.host.id.clone());
        self.say(&format!("another evaluation of {} is faster", record.host.name), &format!("{done:?}"));
        Ok(())
    }

    fn dpu_fails(&mut self) -> Result<()> {
        let at = self.rng.usize(..self.dpus.len());
        if self.busy.contains(&self.dpus[at].name) {
            return Ok(());
        }
        let (end, soon) = (self.after(30..500), self.after(0..90));
        let dpu = &mut self.dpus[at];
        let what = match self.rng.u32(..6) {
            0 => return self.boot_dpu(at),
            1 => {
                dpu.full_until = end;
                "has a full disk for a while"
            }
            2 => {
                dpu.hbn.down_until[self.rng.usize(..2)] = end;
                "loses an uplink for a while"
            }
            3 => {
                dpu.hbn.restart(true);
                dpu.hbn.misses_pass = dpu.agent.is_in_pass();
                (dpu.hbn.away_until, dpu.hbn.has_forgotten) = (soon, true);
                "restarts HBN, which forgets its configuration"
            }
            _ => {
                dpu.cut_until = end;
                "does not reach the controller for a while"
            }
        };
        self.disturb(at, what);
        Ok(())
    }

    /// A DPU boots. Usually it runs what it ran before.
    pub(crate) fn boot_dpu(&mut self, at: usize) -> Result<()> {
        let (forgets, up) = (self.fails(20) || self.dpus[at].is_plain, self.after(40..150));
        let dpu = &mut self.dpus[at];
        dpu.next_pass = dpu.next_pass.max(up);
        dpu.booted_at = up;
        dpu.agent.kill();
        dpu.subscription = None;
        dpu.hbn.restart(forgets);
        dpu.hbn.has_forgotten = false;
        dpu.hbn.has_deaf_dhcp_server = false;
        dpu.hbn.start_dhcp()?;
        self.disturb(at, if forgets { "boots, and has forgotten its configuration" } else { "boots" });
        Ok(())
    }
}

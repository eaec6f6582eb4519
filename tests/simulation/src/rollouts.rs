//! Operators roll other network settings out, and pause, resume and revert that. Whatever fails or is killed meanwhile, a
//! version has to mean one configuration, tenants stay apart, and in the end all DPUs have the same settings.

use std::collections::BTreeSet;

use anyhow::{Result, ensure};
use proto::site::{
    PauseRolloutRequest, ResumeRolloutRequest, RevertRolloutRequest, RolloutRequest, site_server::Site as _,
};
use tonic::Request;

use crate::{logs::SECRET, site::Site, site_file::NETWORK};

/// A second operator, or the driver, would wait for the first.
const TURN: &str = "rollout";
const SERVERS: [&str; 3] = ["10.180.61.5", "10.180.61.6", "10.180.61.5, 10.180.61.6"];

impl Site {
    pub(crate) fn rollout_state(&self) -> &'static str {
        self.controller.site.rollouts().state().unwrap_or_default()
    }

    pub(crate) fn is_rolling(&self) -> bool {
        ["running", "paused", "rolling_back"].contains(&self.rollout_state())
    }

    pub(crate) async fn operate_rollout(&mut self) -> Result<()> {
        if !self.busy.insert(TURN.to_owned()) {
            return Ok(());
        }
        if self.fails(30) {
            self.plan_fault(8);
        }
        let operators = self.controller.operators.clone();
        match (self.rollout_state(), self.rng.u32(..4)) {
            ("running" | "paused" | "done", 0) => {
                let order =
                    async move { operators.revert_rollout(Request::new(RevertRolloutRequest::default())).await };
                self.request("the rollout is reverted", order).await?;
            }
            ("running", 1) => self.pause_rollout().await?,
            ("paused", _) => self.resume_rollout().await?,
            _ => self.start_rollout().await?,
        }
        self.busy.remove(TURN);
        Ok(())
    }

    /// Some have the mistake that would let tenants meet.
    async fn start_rollout(&mut self) -> Result<()> {
        let (servers, opens) = (SERVERS[self.rng.usize(..SERVERS.len())], self.chance(20));
        self.roll_out(servers, opens).await
    }

    /// A route server that no DPU reaches can get through a rollout. Its alerts then last until an operator takes it out.
    pub(crate) async fn restore_route_servers(&mut self) -> Result<()> {
        let active = self.controller.site.rollouts().network();
        let is_other =
            active.is_some_and(|active| !active.route_servers.iter().map(ToString::to_string).eq([SERVERS[0]]));
        if is_other && !self.is_rolling() && self.careless.is_none() {
            self.roll_out(SERVERS[0], false).await
        } else {
            Ok(())
        }
    }

    async fn roll_out(&mut self, servers: &str, opens: bool) -> Result<()> {
        let text = NETWORK.replace(SERVERS[0], servers).replace("SECRET", &testbed::marked_password(SECRET));
        let site_file = Some(if opens { text.replace("10.20.0.0/16", "10.200.0.0/16") } else { text });
        let (request, operators) =
            (RolloutRequest { site_file, ..Default::default() }, self.controller.operators.clone());
        let what = format!("a rollout of the route servers {servers}{}", if opens { " and a typo" } else { "" });
        self.count("orders of a rollout");
        self.request(&what, async move { operators.start_rollout(Request::new(request)).await }).await
    }

    pub(crate) async fn pause_rollout(&mut self) -> Result<()> {
        let operators = self.controller.operators.clone();
        let order = async move { operators.pause_rollout(Request::new(PauseRolloutRequest {})).await };
        self.request("the rollout is paused", order).await
    }

    pub(crate) async fn resume_rollout(&mut self) -> Result<()> {
        if self.rollout_state() != "paused" {
            return Ok(());
        }
        let operators = self.controller.operators.clone();
        let order = async move { operators.resume_rollout(Request::new(ResumeRolloutRequest {})).await };
        self.request("the rollout is resumed", order).await
    }

    /// The driver's pass.
    pub(crate) async fn advance_rollout(&mut self) -> Result<()> {
        if self.controller.database.is_killed() || self.is_careless_search() || !self.busy.insert(TURN.to_owned()) {
            return Ok(());
        }
        let (rollouts, was_rolling) = (self.controller.site.rollouts().clone(), self.is_rolling());
        let advanced = self.call(async move { rollouts.advance().await }).await?;
        self.busy.remove(TURN);
        ensure!(advanced.is_ok() || self.faults > 0, "a rollout cannot go on: {advanced:?}");
        if was_rolling && !self.is_rolling() {
            self.say(&format!("the rollout is {}", self.rollout_state()), "");
            self.count(if self.rollout_state() == "done" { "rollouts done" } else { "rollouts gone back" });
        }
        Ok(())
    }

    /// What rollouts have left open.
    pub(crate) fn open_rollout(&self) -> Option<String> {
        if self.is_rolling() {
            return Some(format!("a rollout is {}", self.rollout_state()));
        }
        let active = self.controller.site.rollouts().network()?;
        let wanted: BTreeSet<String> = active.route_servers.iter().map(ToString::to_string).collect();
        let differs = |servers: &[String]| BTreeSet::from_iter(servers.iter().cloned()) != wanted;
        let behind =
            self.dpus.iter().find(|dpu| dpu.given.first().is_some_and(|config| differs(&config.route_servers)))?;
        Some(format!("{} does not have the active route servers", behind.name))
    }
}

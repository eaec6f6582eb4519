//! Operators try packs on some hosts, and promote or abort them; the controller watches these canaries. Whatever fails or
//! is killed meanwhile, each host has to be decided by the pack that the database gives it, and that has its state.

use std::sync::Arc;

use anyhow::{Result, ensure};
use app::drivers::{CanaryWatch, Driver as _};
use controller::store::{CanaryOutcome, StoredCanary};
use proto::{
    MachineId,
    site::{CanaryRequest, StartCanaryRequest, site_server::Site as _},
};
use tonic::Request;

use crate::{
    packs::{DETOUR, Pack},
    site::Site,
};

impl Site {
    /// An operator starts a canary, or ends the one that runs.
    pub(crate) async fn operate_canary(&mut self) -> Result<()> {
        // A second operator would wait for the first.
        if !self.busy.insert("rules".to_owned()) {
            return Ok(());
        }
        let is_running = self.last_canary().await?.is_some_and(|last| last.end.is_none());
        if self.fails(30) {
            self.plan_fault(5);
        }
        let (operators, request) = (self.controller.operators.clone(), Request::new(CanaryRequest {}));
        if !is_running {
            self.start_canary().await?;
        } else if self.chance(50) {
            self.count("orders to abort a canary");
            self.request("the canary is aborted", async move { operators.abort_canary(request).await }).await?;
        } else {
            self.count("orders to promote a canary");
            self.request("the canary is promoted", async move { operators.promote_canary(request).await }).await?;
        }
        self.busy.remove("rules");
        Ok(())
    }

    async fn start_canary(&mut self) -> Result<()> {
        let ([pack, _], name) = (self.other_and_active_pack(), &self.hosts[self.rng.usize(..self.hosts.len())].name);
        let (name, but) = (name.clone(), self.chance(60));
        let selector = format!("name{}={name}", if but { "!" } else { "" });
        let what = format!("a canary of the {} rules on {selector}", pack.name);
        let request = StartCanaryRequest {
            rules: Some(pack.request()),
            selector,
            seconds: self.rng.u64(300..1_500),
            patience_seconds: self.rng.u64(20..300),
            tolerated_percent: if self.chance(50) { 0 } else { 50 },
        };
        let operators = self.controller.operators.clone();
        match self.call(async move { operators.start_canary(Request::new(request)).await }).await? {
            Err(status) => self.refused(&what, &status)?,
            Ok(answer) if answer.get_ref().applied => {
                self.say(&format!("{what} starts"), "");
                self.count("canaries started");
                let stored =
                    self.last_canary().await?.filter(|last| last.end.is_none() && last.hash == pack.rules.hash());
                let is_selected =
                    |id: &MachineId| self.hosts.iter().any(|host| host.id == *id && (host.name == name) != but);
                let is_kept = stored.as_ref().is_some_and(|stored| stored.hosts.iter().all(is_selected));
                ensure!(is_kept, "{what} is shown as started, but a restart brings {stored:?}");
            }
            Ok(answer) => ensure!(!answer.get_ref().stranded.is_empty(), "{what} is refused: {answer:?}"),
        }
        Ok(())
    }

    /// The controller's regular look at the canary.
    pub(crate) async fn watch_canary(&mut self) -> Result<()> {
        if !self.busy.insert("rules".to_owned()) {
            return Ok(());
        }
        let (packs, before) = (Arc::clone(&self.controller.packs), self.last_canary().await?);
        let looked = self.call(async move { CanaryWatch::new(packs).pass().await }).await?;
        self.busy.remove("rules");
        if looked.is_err() || self.controller.database.is_killed() {
            return Ok(());
        }
        let last = self.last_canary().await?;
        if let Some(end) = last.as_ref().filter(|_| last != before).and_then(|last| last.end.as_ref()) {
            self.say(&format!("the canary is {}", end.outcome.as_str()), &end.reason);
            self.count(if end.outcome == CanaryOutcome::Promoted { "canaries passed" } else { "canaries reverted" });
        }
        self.check_packs(last.as_ref()).await?;
        // A host in a state that only one pack has is what makes an end hard.
        let is_on_detour = self.truth.hosts.iter().any(|record| record.life.state.as_str() == DETOUR);
        if last.is_some_and(|last| last.end.is_none()) && self.chance(if is_on_detour { 30 } else { 5 }) {
            self.operate_canary().await?;
        }
        Ok(())
    }

    async fn last_canary(&self) -> Result<Option<StoredCanary>> {
        Ok(self.watch(async { self.controller.store.read().await?.canaries(1).await }).await?.pop())
    }

    /// Each host has the pack that follows from the database, which a restart or a standby would go by.
    async fn check_packs(&mut self, canary: Option<&StoredCanary>) -> Result<()> {
        self.read_truth().await?;
        let active = self.watch(Pack::last_active(&self.controller.store, self.setup.packs)).await?;
        for record in &self.truth.hosts {
            let (name, state, rules) = (&record.host.name, &record.life.state, self.controller.rules.of(record));
            ensure!(rules.has_state(state), "{name} is in {state}, which its rules lack");
            let canary = canary.filter(|canary| canary.hosts.contains(&record.host.id));
            let tried =
                self.setup.packs.iter().find(|pack| canary.is_some_and(|canary| canary.hash == pack.rules.hash()));
            let is_running = canary.is_some_and(|canary| canary.end.is_none());
            let expected = match tried {
                Some(tried) if is_running && tried.rules.has_state(state) => tried,
                Some(tried) if !active.rules.has_state(state) => {
                    self.count("looks at hosts left with a canary");
                    tried
                }
                _ => active,
            };
            ensure!(rules.hash() == expected.rules.hash(), "{name} is not decided by the {} rules", expected.name);
        }
        Ok(())
    }
}

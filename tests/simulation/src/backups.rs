//! A careless operator goes back to an old database, or goes on with an empty one.

use std::{collections::BTreeSet, fs, path::Path};

use anyhow::{Context as _, Result};
use controller::store::{HostRecord, RequestKind, back_up, restore};
use proto::site::{AcceptDpuRequest, DeclareNewSiteRequest, ResumeSiteRequest, site_server::Site as _};
use tonic::Request;

use crate::{
    carelessness::Backup,
    machines::Instruction,
    site::{NEW_HOST, Site},
    truth::{Given, Truth},
};

const MAX_BACKUPS: usize = 4;
/// Follows the state of a host that has something due.
const DUE: &str = " with something due";
/// Turns for which the operator leaves fenced DPUs as they are.
const PATIENT_TURNS: u32 = 6;

/// Whether a host has something due that changes no version, so that no DPU can tell that it has happened.
fn has_something_due(record: &HostRecord) -> bool {
    [RequestKind::InstanceReboot, RequestKind::CustomIpxe].into_iter().any(|kind| record.request(kind).is_some())
        || record.installation().is_some_and(|installation| installation.is_unfinished())
}

/// How a backup becomes the site's database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WayBack {
    /// An operator runs `sitectl restore`.
    Restore,
    /// Somebody copies the file.
    Copy,
}

impl Site {
    fn stored_instances(&self) -> BTreeSet<String> {
        self.truth.hosts.iter().filter_map(|record| Some(record.instance.as_ref()?.id.to_string())).collect()
    }

    /// Goes back to a backup, mostly one that lacks a running tenant, or makes one. Returns whether it went back.
    pub(crate) async fn back_up_or_restore(&mut self) -> Result<bool> {
        let Some(careless) = &self.careless else { return Ok(false) };
        let state = |one: &HostRecord| format!("{}{}", one.life.state, if has_something_due(one) { DUE } else { "" });
        let states: Vec<String> = self.truth.hosts.iter().map(|record| state(record)).collect();
        let is_new = careless.backups.iter().all(|backup| backup.states != states);
        let (number, backup) = (careless.backups.len(), self.rng.choice(&careless.backups).cloned());
        let lacks_tenant = |backup: &Backup| careless.running().any(|(id, _)| !backup.instances.contains(id));
        let would_repeat = |backup: &Backup| {
            careless.running().any(|(_, one)| backup.states.get(one.host).is_some_and(|state| state.ends_with(DUE)))
        };
        let percent = if backup.as_ref().is_some_and(|one| lacks_tenant(one) || would_repeat(one)) { 25 } else { 3 };
        let is_due = careless.running().next().is_some();
        if let Some(backup) = backup.filter(|_| is_due && self.chance(percent)) {
            let way = if self.chance(40) { WayBack::Restore } else { WayBack::Copy };
            self.say(&format!("an operator takes the backup of {:?}", backup.states), "");
            return self.go_back_to(&backup.dir, way).await.map(|()| true);
        }
        let is_cleaning = states.iter().any(|state| state.starts_with("WaitingForCleanup"));
        let is_rare = is_cleaning || states.iter().any(|state| state.ends_with(DUE));
        if number < MAX_BACKUPS && is_new && (number == 0 || is_rare || self.chance(30)) {
            let dir = self.storage.dir().join(format!("backup-{number}"));
            back_up(&self.storage.config()?, &dir).await.context("making a backup")?;
            self.say(&format!("a backup is made of {states:?}"), "");
            let backup = Backup { dir, instances: self.stored_instances(), states };
            self.careless.iter_mut().for_each(|careless| careless.backups.push(backup.clone()));
        }
        Ok(false)
    }

    pub(crate) async fn go_back_to(&mut self, backup: &Path, way: WayBack) -> Result<()> {
        // As the driver `progress` does within a second.
        self.controller.database.calm(false);
        self.watch(self.controller.store.mark_progress()).await?;
        self.controller.store.close().await;
        if way == WayBack::Restore {
            self.say("the backup is restored", "");
            restore(&self.storage.config()?, backup, "operator", "careless").await.context("restoring")?;
            self.count("databases restored");
        } else {
            self.say("the backup is copied back", "");
            self.storage.remove_file()?;
            fs::copy(backup.join("site.db"), self.storage.file())?;
            self.count("databases copied back");
        }
        self.start_with_other_database().await
    }

    pub(crate) async fn lose_database(&mut self) -> Result<()> {
        self.say("the database is lost", "");
        self.count("databases lost");
        self.controller.store.close().await;
        self.storage.remove_file()?;
        self.start_with_other_database().await
    }

    async fn start_with_other_database(&mut self) -> Result<()> {
        (self.truth, self.given, self.was_operated) = (Truth::default(), Given::default(), true);
        self.hosts.iter_mut().for_each(|host| (host.boots_at_look, host.boots_before_state) = (0, 0));
        self.world.recovery.replacements += 1;
        self.world.recovery.inherited_dpus = (0..self.dpus.len()).collect();
        self.dpus.iter_mut().for_each(|dpu| dpu.instruction = Instruction::Nothing);
        self.restart().await?;
        self.read_truth().await?;
        self.note_lost_hand_overs();
        let stored = self.stored_instances();
        if let Some(careless) = &mut self.careless {
            careless.rentals.iter_mut().for_each(|(id, rental)| rental.is_forgotten = !stored.contains(id));
            // By docs/reference/details-operation.md, the count of interruptions goes back with the database.
            careless.renew_budget(self.setup.budget);
        }
        Ok(())
    }

    /// The operator gets the site going again, in a hurry and in any order.
    pub(crate) async fn recover(&mut self, turns: u32) -> Result<()> {
        let operators = self.controller.operators.clone();
        let missing: Vec<usize> =
            (0..self.hosts.len()).filter(|at| self.truth.host(&self.hosts[*at].id).is_none()).collect();
        if let Some(at) = self.rng.choice(missing) {
            // DPUs of the other hosts ask meanwhile.
            return if turns == 1 || self.chance(50) { self.add_lost_host(at).await } else { Ok(()) };
        }
        if self.controller.store.paused_since().is_some() && self.chance(60) {
            return self.resume_site(true).await;
        }
        if self.chance(15) {
            let request = Request::new(DeclareNewSiteRequest {});
            return self
                .request("the site is declared new", async move { operators.declare_new_site(request).await })
                .await;
        }
        let at = self.rng.usize(..self.hosts.len());
        if self.chance(if turns > PATIENT_TURNS { 50 } else { 15 }) { self.accept_dpus(at).await } else { Ok(()) }
    }

    pub(crate) async fn resume_site(&mut self, force: bool) -> Result<()> {
        let operators = self.controller.operators.clone();
        let request = Request::new(ResumeSiteRequest { dry_run: false, force });
        self.was_operated = true;
        let answer = match self.call(async move { operators.resume_site(request).await }).await? {
            Ok(answer) => answer.into_inner(),
            Err(status) => return self.refused("resuming the site", &status),
        };
        let unconfirmed = Vec::from_iter(answer.unconfirmed.iter().map(|one| format!("{} {}", one.dpu, one.why)));
        self.say(if answer.resumed { "the site is resumed" } else { "the site stays paused" }, &unconfirmed.join(", "));
        if answer.resumed {
            self.note_acceptance();
            self.world.recovery.next_steps = answer.next_steps;
        }
        Ok(())
    }

    async fn add_lost_host(&mut self, at: usize) -> Result<()> {
        let mut spec = self.specs[at].clone();
        ["", NEW_HOST, "Ready"][self.rng.usize(..3)].clone_into(&mut spec.initial_state);
        let host = &mut self.hosts[at];
        if spec.initial_state != "Ready" {
            host.is_new = true;
        } else if host.rented.is_none() {
            // docs/recovery.md: whoever adds a host as `Ready` answers for a previous owner's data, of which no DPU knows.
            host.disk = None;
        }
        let what = format!("{} is added again, in `{}`", spec.name, spec.initial_state);
        self.add_sheet(&what, vec![spec]).await
    }

    /// The operator decides against what a host's fenced DPUs run, and so against its tenant. Its data stays on the disks.
    async fn accept_dpus(&mut self, at: usize) -> Result<()> {
        for dpu in self.fenced_dpus(at) {
            let rentals = self.careless.iter_mut().flat_map(|careless| careless.rentals.values_mut());
            rentals.filter(|one| one.host == at && one.has_booted).for_each(|rental| rental.is_given_up = true);
            self.accept_dpu(at, dpu).await?;
        }
        Ok(())
    }

    /// Returns the names of a host's fenced DPUs.
    pub(crate) fn fenced_dpus(&self, at: usize) -> Vec<String> {
        let Some(record) = self.truth.host(&self.hosts[at].id) else { return Vec::new() };
        record.dpus.iter().filter(|dpu| record.numbers_of(&dpu.id).held.is_some()).map(|dpu| dpu.name.clone()).collect()
    }

    pub(crate) async fn accept_dpu(&mut self, at: usize, dpu: String) -> Result<()> {
        self.world.recovery.accepted_hosts.insert(at);
        self.count("DPUs accepted");
        let what = format!("{dpu} is accepted");
        let operators = self.controller.operators.clone();
        self.request(&what, async move { operators.accept_dpu(Request::new(AcceptDpuRequest { dpu })).await }).await
    }
}

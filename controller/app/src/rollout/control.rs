//! Operators plan, start, pause and revert rollouts through these methods.
//!
//! A rollout starts only if no other is open, its plan has no fault, and the operator has agreed to its openings. The
//! plan is made anew under the lock that also covers the start, so an outdated preview cannot let a change through.

use std::sync::Arc;

use proto::site;
use store::{Author, StoreError};
use types::Timestamp;

use super::{
    config::FleetConfig,
    fleet::FleetView,
    plan::plan,
    rollouts::{LockedView, RolloutError, Rollouts, refused},
    stored::{Phase, Rollout},
};
use crate::network::{AdoptError, check_settings, note_adopted};

/// An audit event lists at most this many of a rollout's changes.
const MAX_AUDITED_CHANGES: usize = 10;

impl Rollouts {
    /// Returns what would change if `edit` were applied to the active configuration. Nothing is stored.
    pub(crate) async fn plan(
        &self,
        edit: impl FnOnce(FleetConfig) -> FleetConfig,
    ) -> Result<site::RolloutPlan, RolloutError> {
        // A preview keeps only the copy, and releases the lock at once.
        let view = self.lock().await?.view;
        let target = edited_config(&view, edit);
        Ok(self.plan_with_faults(&view, &target).await?)
    }

    /// Plans like [`Self::check_and_plan`], but returns refused network settings as faults of the plan.
    async fn plan_with_faults(
        &self,
        view: &FleetView,
        target: &Arc<FleetConfig>,
    ) -> Result<site::RolloutPlan, StoreError> {
        match self.check_and_plan(view, target).await {
            Ok(plan) => Ok(plan),
            Err(AdoptError::Store(error)) => Err(error),
            Err(AdoptError::Misfits(faults) | AdoptError::Unworkable(faults)) => {
                Ok(site::RolloutPlan { changes: view.active.changes_to(target), faults, ..Default::default() })
            }
        }
    }

    /// Checks changed network settings against the addresses and numbers in use, and then plans the rollout.
    pub(super) async fn check_and_plan(
        &self,
        view: &FleetView,
        target: &Arc<FleetConfig>,
    ) -> Result<site::RolloutPlan, AdoptError> {
        if view.active.network != target.network {
            check_settings(&mut self.store.read().await?, &view.active.network, &target.network).await?;
        }
        let active = Arc::clone(&view.active);
        let target = Arc::clone(target);
        let cache = self.store.cached().await?;
        let Some(inspector) = self.inspector.clone() else { return Ok(plan(&active, &target, &cache, None)) };
        // The inspector can compute for seconds, which must not block the runtime.
        let planned = tokio::task::spawn_blocking(move || plan(&active, &target, &cache, Some(&*inspector))).await;
        planned.map_err(|error| StoreError::Failed { doing: "planning a rollout", fault: error.to_string() }.into())
    }

    /// Starts to roll out the active configuration as `edit` leaves it. An edit that changes nothing starts nothing.
    /// `may_open` is the operator's consent to the plan's openings.
    pub(crate) async fn start(
        &self,
        author: Option<&Author>,
        edit: impl FnOnce(FleetConfig) -> FleetConfig,
        may_open: bool,
    ) -> Result<(), RolloutError> {
        self.store.check_pause()?;
        let mut locked = self.lock().await?;
        if let Some(open) = locked.view.state.open_rollout() {
            return refused(format!("rollout {} is not over: wait for it, or roll it back", open.target.number));
        }
        let target = edited_config(&locked.view, edit);
        let plan = self.plan_with_faults(&locked.view, &target).await?;
        if !plan.faults.is_empty() {
            return refused(format!("this cannot be rolled out:\n{}", plan.faults.join("\n")));
        }
        if plan.changes.is_empty() {
            return Ok(());
        }
        if !plan.openings.is_empty() && !may_open {
            let openings = plan.openings.join("\n");
            return refused(format!("this opens ways that are closed; agree with --allow-openings:\n{openings}"));
        }
        Ok(self.begin_rollout(&mut locked, author, target, plan).await?)
    }

    /// Stores a planned rollout and takes its first step. The caller must have checked that no rollout is open, that
    /// the plan has no fault, and that any openings have an operator's consent.
    pub(super) async fn begin_rollout(
        &self,
        locked: &mut LockedView<'_>,
        author: Option<&Author>,
        target: Arc<FleetConfig>,
        plan: site::RolloutPlan,
    ) -> Result<(), StoreError> {
        let view = &mut locked.view;
        let mut tx = self.begin_change(author).await?;
        // Another upload may have removed the build since the caller found it.
        if let Some(build) = &target.agent
            && tx.build_parts(&build.sha256).await?.is_none()
        {
            return Err(StoreError::missing("agent build", &build.sha256));
        }
        // The active configuration is the way back, and may so far exist only in memory.
        view.active.write(&mut tx).await?;
        note_adopted(&mut tx, &view.active.network).await?;
        target.write(&mut tx).await?;
        tx.describe(audit_text(&target, &plan));
        view.state.rollout = Some(Rollout {
            target: target.to_proto(),
            phase: Phase::Running,
            reason: String::new(),
            author: author.map(|author| author.name.clone()).unwrap_or_default(),
            began_at: Timestamp::now(),
            changes: plan.changes,
            may_open: !plan.openings.is_empty(),
            stage: 0,
        });
        view.target = Some(target);
        self.commit(tx, view).await?;
        self.step(locked).await
    }

    /// Pauses the open rollout, or resumes it if `pauses` is false. Repeating either changes nothing.
    pub(crate) async fn pause(&self, author: Option<&Author>, pauses: bool) -> Result<(), RolloutError> {
        let mut locked = self.lock().await?;
        match locked.view.state.open_rollout().map(|rollout| rollout.phase) {
            Some(Phase::Running) if pauses => {
                self.enter_phase(&mut locked, author, Phase::Paused, "paused", String::new()).await?;
            }
            Some(Phase::Paused) if !pauses => {
                self.enter_phase(&mut locked, author, Phase::Running, "resumed", String::new()).await?;
            }
            Some(Phase::Running | Phase::Paused) => {}
            _ => return refused("no rollout is running or paused"),
        }
        Ok(())
    }

    /// Rolls an open rollout back at once. After a finished rollout, it starts an ordinary rollout of the former
    /// configuration, which a second call would in turn roll back.
    pub(crate) async fn revert(&self, author: Option<&Author>, may_open: bool) -> Result<(), RolloutError> {
        self.store.check_pause()?;
        let mut locked = self.lock().await?;
        match locked.view.state.rollout.as_ref().map(|rollout| rollout.phase) {
            Some(Phase::RollingBack) => Ok(()),
            Some(Phase::RolledBack) => {
                refused("the last rollout has gone back already; to undo an earlier one, apply the former files")
            }
            Some(Phase::Running | Phase::Paused) => {
                let reason = "an operator has asked for that".to_owned();
                self.enter_phase(&mut locked, author, Phase::RollingBack, "rolled back", reason).await?;
                Ok(self.step(&mut locked).await?)
            }
            Some(Phase::Done) | None => {
                let former = self.former_config(&locked.view).await?;
                // `start` takes the lock itself.
                drop(locked);
                self.start(author, |_active| former, may_open).await
            }
        }
    }

    async fn former_config(&self, view: &FleetView) -> Result<FleetConfig, RolloutError> {
        let Some(number) = view.state.former else { return refused("there is no former configuration") };
        let mut tx = self.store.read().await?;
        let loaded = FleetConfig::read(&mut tx, number, &view.active.network).await?;
        Ok(loaded.config)
    }

    /// Makes room for the upload of the build `sha256`, by removing the other builds that no configuration uses.
    pub(crate) async fn make_room_for(&self, sha256: &str) -> Result<(), RolloutError> {
        let locked = self.lock().await?;
        let mut tx = self.begin_change(None).await?;
        locked.view.state.remove_unused(&mut tx, sha256).await?;
        Ok(tx.commit().await?)
    }
}

/// Returns the active configuration as `edit` leaves it, with a new number and the site's default safeguards.
fn edited_config(view: &FleetView, edit: impl FnOnce(FleetConfig) -> FleetConfig) -> Arc<FleetConfig> {
    let mut config = edit(FleetConfig::clone(&view.active));
    config.number = view.state.next_number();
    config.network = view.state.with_safeguards(config.network);
    Arc::new(config)
}

/// Describes the start of a rollout for the audit log.
fn audit_text(target: &FleetConfig, plan: &site::RolloutPlan) -> String {
    let listed: Vec<&str> = plan.changes.iter().take(MAX_AUDITED_CHANGES).map(String::as_str).collect();
    let changes = listed.join("; ");
    let consent = if plan.openings.is_empty() { "" } else { ", with consent to its openings" };
    format!("began rollout {} to {} DPUs{consent}: {changes}", target.number, plan.dpus)
}

//! Plans, begins, pauses and reverts rollouts.

use std::sync::{Arc, PoisonError, atomic::Ordering};

use fleet::{RolloutSettings, network::SiteNetwork};
use proto::site;
use store::{Author, DirtyHosts, Store, StoreError};
use tokio::sync::MutexGuard;
use types::Timestamp;

use super::{
    config::FleetConfig,
    fleet::{Fleet, FleetView},
    plan::{Inspector, count, plan},
    stored::{Phase, Rollout, State},
};
use crate::{
    change::{Change, ChangeContext},
    network::{AdoptError, check_settings, note_adopted},
    rule_packs::RuleQueries,
};

/// Changes that an audit event lists.
const MAX_AUDITED: usize = 10;

/// Why a rollout is not begun or changed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RolloutError {
    #[error("{0}")]
    Refused(String),
    #[error(transparent)]
    Store(#[from] StoreError),
}

fn refused<T>(why: impl Into<String>) -> Result<T, RolloutError> {
    Err(RolloutError::Refused(why.into()))
}

/// The rollouts of a site. Clones share their state.
#[derive(Clone)]
pub struct Rollouts {
    pub(super) store: Store,
    pub(super) dirty: DirtyHosts,
    pub(super) queries: RuleQueries,
    pub(crate) fleet: Arc<Fleet>,
    pub(super) settings: RolloutSettings,
    pub(super) inspector: Option<Arc<dyn Inspector>>,
}

/// The right to change the stored state, with that state.
pub(super) struct Turn<'a> {
    _guard: MutexGuard<'a, ()>,
    pub(super) view: FleetView,
}

impl Rollouts {
    pub(crate) fn new(
        store: Store,
        dirty: DirtyHosts,
        queries: RuleQueries,
        network: Option<Arc<SiteNetwork>>,
    ) -> Self {
        Self { store, dirty, queries, fleet: Fleet::of(network), settings: RolloutSettings::default(), inspector: None }
    }

    pub(crate) fn configured(self, settings: RolloutSettings, inspector: Option<Arc<dyn Inspector>>) -> Self {
        Self { settings, inspector, ..self }
    }

    /// The active network settings.
    #[must_use]
    pub fn network(&self) -> Option<Arc<SiteNetwork>> {
        self.fleet.network()
    }

    /// The state of the current or last rollout, as [`site::Rollout`] has it.
    #[must_use]
    pub fn state(&self) -> Option<&'static str> {
        Some(self.fleet.view()?.state.rollout.as_ref()?.phase.name())
    }

    pub(super) async fn turn(&self) -> Result<Turn<'_>, RolloutError> {
        let guard = self.fleet.turn.lock().await;
        let Some(mut view) = self.fleet.view() else {
            return refused("the site has no network settings: start it with a site file that has `network`");
        };
        if self.fleet.is_in_doubt.load(Ordering::Relaxed) {
            view = self.load(&view.active.network).await?.map_or(view, |(stored, _)| Arc::new(stored));
            self.fleet.view.store(Some(Arc::clone(&view)));
            self.fleet.is_in_doubt.store(false, Ordering::Relaxed);
        }
        Ok(Turn { _guard: guard, view: FleetView::clone(&view) })
    }

    /// What is stored, and whether the active configuration has its own password rather than that of `known`.
    pub(super) async fn load(&self, known: &SiteNetwork) -> Result<Option<(FleetView, bool)>, StoreError> {
        let mut tx = self.store.read().await?;
        let Some(state) = State::read(&mut tx).await? else { return Ok(None) };
        let (active, is_whole) = FleetConfig::read(&mut tx, state.active, known).await?;
        let target = match state.open_rollout() {
            Some(rollout) => Some(Arc::new(FleetConfig::read(&mut tx, rollout.target.number, known).await?.0)),
            None => None,
        };
        Ok(Some((FleetView { state, active: Arc::new(active), target }, is_whole)))
    }

    pub(super) async fn begin_change(&self, author: Option<&Author>) -> Result<Change<'_>, StoreError> {
        ChangeContext::new(&self.store, author).with_dirty(&self.dirty).begin().await
    }

    /// Commits a transaction with the state of `view`, and takes that into memory.
    pub(super) async fn commit(&self, mut tx: Change<'_>, view: &FleetView) -> Result<(), StoreError> {
        view.state.write(&mut tx).await?;
        self.fleet.is_in_doubt.store(true, Ordering::Relaxed);
        tx.commit().await?;
        self.fleet.view.store(Some(Arc::new(view.clone())));
        self.fleet.is_in_doubt.store(false, Ordering::Relaxed);
        Ok(())
    }

    /// The active configuration as `edit` leaves it. The site's default safeguards are filled in.
    fn edited(view: &FleetView, edit: impl FnOnce(FleetConfig) -> FleetConfig) -> FleetConfig {
        let mut new = edit(FleetConfig::clone(&view.active));
        (new.number, new.network) = (view.state.next_number(), view.state.with_safeguards(new.network));
        new
    }

    /// What would change if the active configuration were edited.
    pub(crate) async fn plan(
        &self,
        edit: impl FnOnce(FleetConfig) -> FleetConfig,
    ) -> Result<site::RolloutPlan, RolloutError> {
        let view = self.turn().await?.view;
        Ok(self.plan_with_faults(&view, &Arc::new(Self::edited(&view, edit))).await?)
    }

    async fn plan_with_faults(
        &self,
        view: &FleetView,
        new: &Arc<FleetConfig>,
    ) -> Result<site::RolloutPlan, StoreError> {
        match self.plan_of(view, new).await {
            Ok(plan) => Ok(plan),
            Err(AdoptError::Store(error)) => Err(error),
            Err(AdoptError::Misfits(faults) | AdoptError::Unworkable(faults)) => {
                Ok(site::RolloutPlan { changes: view.active.changes_to(new), faults, ..Default::default() })
            }
        }
    }

    pub(super) async fn plan_of(
        &self,
        view: &FleetView,
        new: &Arc<FleetConfig>,
    ) -> Result<site::RolloutPlan, AdoptError> {
        if view.active.network != new.network {
            check_settings(&mut self.store.read().await?, &view.active.network, &new.network).await?;
        }
        let (active, new, site) = (Arc::clone(&view.active), Arc::clone(new), self.store.cached().await?);
        let Some(inspector) = self.inspector.clone() else { return Ok(plan(&active, &new, &site, None)) };
        let planned = tokio::task::spawn_blocking(move || plan(&active, &new, &site, Some(&*inspector))).await;
        planned.map_err(|error| StoreError::Failed { doing: "planning a rollout", fault: error.to_string() }.into())
    }

    /// Begins to roll an edited configuration out.
    pub(crate) async fn start(
        &self,
        author: Option<&Author>,
        edit: impl FnOnce(FleetConfig) -> FleetConfig,
        may_open: bool,
    ) -> Result<(), RolloutError> {
        self.store.check_pause()?;
        let mut turn = self.turn().await?;
        if let Some(open) = turn.view.state.open_rollout() {
            return refused(format!("rollout {} is not over: wait for it, or roll it back", open.target.number));
        }
        let new = Arc::new(Self::edited(&turn.view, edit));
        let plan = self.plan_with_faults(&turn.view, &new).await?;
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
        Ok(self.begin(&mut turn, author, new, plan).await?)
    }

    /// Stores a planned rollout, and begins its first stage.
    pub(super) async fn begin(
        &self,
        turn: &mut Turn<'_>,
        author: Option<&Author>,
        new: Arc<FleetConfig>,
        plan: site::RolloutPlan,
    ) -> Result<(), StoreError> {
        let (view, may_open) = (&mut turn.view, !plan.openings.is_empty());
        let mut tx = self.begin_change(author).await?;
        if let Some(build) = &new.agent {
            // Another upload may have taken its place since.
            tx.build_parts(&build.sha256).await?.ok_or_else(|| StoreError::missing("agent build", &build.sha256))?;
        }
        view.active.write(&mut tx).await?;
        note_adopted(&mut tx, &view.active.network).await?;
        new.write(&mut tx).await?;
        let changes = Vec::from_iter(plan.changes.iter().take(MAX_AUDITED).map(String::as_str)).join("; ");
        let consent = if may_open { ", with consent to its openings" } else { "" };
        tx.describe(format!("began rollout {} to {} DPUs{consent}: {changes}", new.number, plan.dpus));
        view.state.rollout = Some(Rollout {
            target: new.to_proto(),
            phase: Phase::Running,
            reason: String::new(),
            author: author.map(|author| author.name.clone()).unwrap_or_default(),
            began_at: Timestamp::now(),
            changes: plan.changes,
            may_open,
            stage: 0,
        });
        view.target = Some(new);
        self.commit(tx, view).await?;
        self.step(turn).await
    }

    /// Holds the next stage back, or lets it go on.
    pub(crate) async fn pause(&self, author: Option<&Author>, pauses: bool) -> Result<(), RolloutError> {
        let mut turn = self.turn().await?;
        let (from, to, verb) =
            if pauses { (Phase::Running, Phase::Paused, "paused") } else { (Phase::Paused, Phase::Running, "resumed") };
        match turn.view.state.open_rollout().map(|rollout| rollout.phase) {
            Some(phase) if phase == to => Ok(()),
            Some(phase) if phase == from => Ok(self.enter(&mut turn, author, to, verb, String::new()).await?),
            _ => refused("no rollout is running or paused"),
        }
    }

    /// Takes an open rollout back at once, or rolls the former configuration out.
    pub(crate) async fn revert(&self, author: Option<&Author>, may_open: bool) -> Result<(), RolloutError> {
        self.store.check_pause()?;
        let mut turn = self.turn().await?;
        let state = &turn.view.state;
        let former = match (state.rollout.as_ref().map(|rollout| rollout.phase), state.former) {
            (Some(Phase::RollingBack), _) => return Ok(()),
            (Some(Phase::RolledBack), _) => {
                return refused(
                    "the last rollout has gone back already; to undo an earlier one, apply the former files",
                );
            }
            (Some(Phase::Running | Phase::Paused), _) => {
                let reason = "an operator has asked for that".to_owned();
                self.enter(&mut turn, author, Phase::RollingBack, "rolled back", reason).await?;
                return Ok(self.step(&mut turn).await?);
            }
            (_, Some(former)) => former,
            (_, None) => return refused("there is no former configuration"),
        };
        let (former, _) = FleetConfig::read(&mut self.store.read().await?, former, &turn.view.active.network).await?;
        drop(turn);
        self.start(author, |_| former, may_open).await
    }

    /// Brings the rollout into another phase. `verb` describes that in the audit log.
    pub(super) async fn enter(
        &self,
        turn: &mut Turn<'_>,
        author: Option<&Author>,
        phase: Phase,
        verb: &str,
        reason: String,
    ) -> Result<(), StoreError> {
        let Some(rollout) = &mut turn.view.state.rollout else { return Ok(()) };
        let mut tx = self.begin_change(author).await?;
        tx.describe(format!("{verb} rollout {} in stage {}", rollout.target.number, rollout.stage));
        (rollout.phase, rollout.reason) = (phase, reason);
        self.commit(tx, &turn.view).await
    }

    /// Makes room for the upload of a build, by removing those that no configuration has.
    pub(crate) async fn make_room_for(&self, sha256: &str) -> Result<(), RolloutError> {
        let turn = self.turn().await?;
        let mut tx = self.begin_change(None).await?;
        turn.view.state.remove_unused(&mut tx, sha256).await?;
        Ok(tx.commit().await?)
    }

    /// The active configuration, and how far the current or last rollout has come.
    pub(crate) async fn status(&self) -> Result<site::Rollout, StoreError> {
        let Some(view) = self.fleet.view() else { return Ok(site::Rollout::default()) };
        let mut status = site::Rollout { active: Some(view.active.to_proto()), ..Default::default() };
        let Some(rollout) = view.state.rollout.clone() else { return Ok(status) };
        for record in self.store.cached().await?.all() {
            let is_reached = rollout.phase == Phase::Done || view.reached(&record).is_some();
            status.dpus += count(record.dpus.len());
            status.reached_dpus += if is_reached { count(record.dpus.len()) } else { 0 };
        }
        if rollout.phase.is_open() {
            let tally = self.fleet.watch.lock().unwrap_or_else(PoisonError::into_inner).tally.clone();
            (status.good_dpus, status.waiting, status.worse) = (count(tally.good), tally.waiting, tally.worse);
        }
        let Rollout { target, phase, reason, author, began_at, changes, stage, .. } = rollout;
        let (target, state, began_at) = (Some(target), phase.name().to_owned(), began_at.to_string());
        Ok(site::Rollout { target, state, reason, author, began_at, changes, stage, ..status })
    }
}

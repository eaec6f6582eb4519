//! The status tells operators which configuration is active, and how far a rollout has come.

use proto::site;
use store::StoreError;

use super::{plan::saturating_u32, rollouts::Rollouts, stored::Phase};

impl Rollouts {
    /// Returns the active configuration and the progress of the current or last rollout. A DPU counts as reached once
    /// it is served the target, whether or not it has confirmed that.
    pub(crate) async fn status(&self) -> Result<site::Rollout, StoreError> {
        let Some(view) = self.fleet.view() else { return Ok(site::Rollout::default()) };
        let mut status = site::Rollout { active: Some(view.active.to_proto()), ..Default::default() };
        let Some(rollout) = view.state.rollout.clone() else { return Ok(status) };
        for record in self.store.cached().await?.all() {
            let dpus = saturating_u32(record.dpus.len());
            status.dpus += dpus;
            if rollout.phase == Phase::Done || view.has_reached(&record) {
                status.reached_dpus += dpus;
            }
        }
        if rollout.phase.is_open() {
            let tally = self.fleet.watch().tally.clone();
            status.good_dpus = saturating_u32(tally.good);
            status.waiting = tally.waiting_reasons;
            status.worse = tally.worse_reasons;
        }
        Ok(site::Rollout {
            target: Some(rollout.target),
            state: rollout.phase.name().to_owned(),
            reason: rollout.reason,
            author: rollout.author,
            began_at: rollout.began_at.to_string(),
            changes: rollout.changes,
            stage: rollout.stage,
            ..status
        })
    }
}

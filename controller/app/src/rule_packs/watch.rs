//! Watches the hosts of a canary, and ends it: its pack is reverted if too many of them stay in trouble, and promoted when
//! its time is up. The times are kept in memory only, so a controller that starts watches for a while before it judges.

use std::{sync::Arc, time::Duration};

use rules::RuleSet;
use store::{Author, CanaryOutcome, StoreError};
use tracing::warn;
use types::Timestamp;

use super::{
    canary::CanaryError,
    choice::PackChoice,
    handle::RulePacks,
    proposal::stranded_by,
    running_canary::{Canary, CanaryHost, CanaryProgress},
    switch::to_the_end,
};
use crate::facts;

impl RulePacks {
    /// Looks at the hosts of the canary, if there is one, and ends it if that is due. To be called every few seconds.
    ///
    /// # Errors
    /// If the database fails; the next call tries again.
    pub async fn watch_canary(&self) -> Result<(), StoreError> {
        let turn = self.turn().await?;
        let choice = self.rules.choice();
        let Some(canary) = &choice.canary else { return Ok(()) };
        if !canary.is_running() {
            // No host can enter a state of that pack any more, so this changes no decision.
            if self.hosts_left(&choice).await?.is_empty() {
                self.rules.swap(PackChoice { active: Arc::clone(&choice.active), canary: None });
            }
            return Ok(());
        }
        let hosts = self.hosts_of(canary, &choice.active).await?;
        let Some((outcome, why)) = canary.judge(&hosts) else { return Ok(()) };
        if outcome == CanaryOutcome::Promoted {
            // This can last, and writers would wait for each check in the transaction.
            let stranded = stranded_by(&*self.store.cached().await?, &canary.rules);
            if !stranded.is_empty() {
                canary.seen().obstacle = CanaryError::Stranded(stranded).to_string();
                return Ok(());
            }
        } else {
            warn!(hash = canary.stored.hash, why, "the canary is reverted");
        }
        let ending = self.clone().end(turn, Some(Author::controller(why)), outcome);
        match to_the_end(ending).await? {
            Err(CanaryError::Store(error)) => Err(error),
            // A host has just entered a state that the pack lacks, which the next look finds.
            Ok(()) | Err(_) => Ok(()),
        }
    }

    /// Hosts could not move for this time, which says nothing about the rules: the canary lasts that much longer, and the
    /// times of trouble begin again.
    pub fn extend_canary(&self, lost: Duration) {
        if let Some(canary) = &self.rules.choice().canary {
            let mut seen = canary.seen();
            seen.due += lost;
            seen.troubled.clear();
        }
    }

    /// The running canary, or else the last one.
    pub(crate) async fn canary_progress(&self) -> Result<Option<CanaryProgress>, StoreError> {
        let choice = self.rules.choice();
        let Some(canary) = &choice.canary else {
            return Ok(self.store.read().await?.canaries(1).await?.pop().map(CanaryProgress::of));
        };
        let mut progress = CanaryProgress::of(canary.stored.clone());
        if canary.is_running() {
            progress.hosts = self.hosts_of(canary, &choice.active).await?;
            progress.time_left = canary.seen().due.saturating_duration_since(types::steady_now());
            progress.obstacle.clone_from(&canary.seen().obstacle);
        } else {
            progress.hosts = self.hosts_left(&choice).await?;
        }
        Ok(Some(progress))
    }

    async fn hosts_of(&self, canary: &Canary, active: &RuleSet) -> Result<Vec<CanaryHost>, StoreError> {
        let (site, mut hosts) = (self.store.cached().await?, Vec::new());
        for id in &canary.stored.hosts {
            // DPUs must not wait for this.
            tokio::task::consume_budget().await;
            let Some(record) = site.current(id) else { continue };
            let snapshot = facts::snapshot(&record, &self.settings.switches, Timestamp::now());
            hosts.push(canary.host(&record, canary.trouble(&record, &snapshot, active)));
        }
        hosts.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(hosts)
    }

    /// The hosts that the pack of a canary still decides after its end.
    pub(super) async fn hosts_left(&self, choice: &PackChoice) -> Result<Vec<CanaryHost>, StoreError> {
        let Some(canary) = &choice.canary else { return Ok(Vec::new()) };
        let site = self.store.cached().await?;
        let records = canary.stored.hosts.iter().filter_map(|id| site.host(id));
        let left = records.filter(|record| Arc::ptr_eq(choice.of(record), &canary.rules));
        let mut hosts: Vec<_> = left.map(|record| canary.host(&record, None)).collect();
        hosts.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(hosts)
    }
}

//! Runs one action of a decision, once per decision unless its result is unknown. For the evaluation alone.

use std::time::Duration;

use fleet::{ActionStatus, HostRecord};
use rules::Action;
use types::Timestamp;

use super::{context::Context, counters::ReconcileEvent, permits::Permit};
use crate::act::{self, ActionError, ActionSpec, BmcContext, Journal, Kind, PriorRun, Progress, Remote, Step};
use crate::bmc_identity;
use crate::management::{SUPPRESS_EXPLORATION, macs_for};

/// Runs the actions of one evaluation.
pub(super) struct ActionRunner<'a> {
    pub(super) context: &'a Context,
    pub(super) permit: &'a Permit,
    pub(super) record: &'a HostRecord,
}

impl ActionRunner<'_> {
    /// Does the part of an action that comes before the commit. Its rows change in the commit.
    pub(super) async fn run(&self, action: &Action, step: &Step) -> Result<(), ActionError> {
        let spec = act::spec(&action.name).ok_or_else(|| ActionError::Unknown(action.name.to_string()))?;
        if let Some(rows) = spec.rows() {
            // Checked before anything that cannot be undone, and again when the rows change.
            rows.permitted(self.record)?;
        }
        let journal = Journal::new(&self.context.store, self.record, spec, action, step);
        match spec.kind {
            Kind::Rows(rows) => rows.prepare(&self.context.store, self.record).await,
            // Journalled, because rules ask whether it is done.
            Kind::Nothing => match journal.prior_run(Timestamp::now()) {
                PriorRun::Done => Ok(()),
                _ if spec.name == SUPPRESS_EXPLORATION => self.end_exploration(&journal, spec).await,
                _ => Ok(journal.done(journal.begin(&Progress::default()).await?, &Progress::default()).await?),
            },
            Kind::Service if act::is_suppression(spec.name) && self.context.management.dhcp().is_some() => {
                self.suppress_dhcp(&journal, spec).await
            }
            Kind::Service => self.hand_over(&journal, spec).await,
            Kind::Bmc(remote) | Kind::BmcThenRows(remote, _) => self.run_at_bmc(&journal, spec, remote, action).await,
        }
    }

    async fn run_at_bmc(
        &self,
        journal: &Journal<'_>,
        spec: &ActionSpec,
        remote: Remote,
        action: &Action,
    ) -> Result<(), ActionError> {
        if let Some(error) = journal.given_up() {
            return Err(ActionError::GivenUp { error: error.to_owned(), host: self.record.host.name.clone() });
        }
        let (bmc, firmware) = (self.context.bmc.as_ref(), &self.context.firmware);
        let (passwords, boot_url) = (self.context.passwords(), self.context.settings.dpu_install_url.as_deref());
        let platform_certificate = self.context.settings.platform_certificate.as_deref();
        let record = bmc_identity::with_verifications(&self.context.store, self.record).await?;
        let own_accounts = &self.context.settings.own_accounts;
        let target =
            BmcContext { bmc, firmware, passwords, record: &record, boot_url, platform_certificate, own_accounts };
        let mut progress = match journal.prior_run(Timestamp::now()) {
            PriorRun::Done => return Ok(()),
            // The next try shows whether the failure lasts.
            PriorRun::Resting { error, next } => return Err(ActionError::Resting { error, next, may_pass: true }),
            PriorRun::Due(progress) => progress,
            PriorRun::Unclear { number, since, mut progress } => {
                let evidence = remote.has_happened(spec.evidence, target, action, since, &mut progress);
                if self.limited(spec, evidence).await? {
                    journal.done(number, &progress).await?;
                    return Ok(());
                }
                let unseen = "its result was not known, and nothing shows that it happened";
                journal.failed(number, ActionStatus::Failed, unseen, &progress).await?;
                progress
            }
        };
        let number = journal.begin(&progress).await?;
        let Err(failure) = self.limited(spec, remote.run(target, action, &mut progress)).await else {
            self.context.counters.count(ReconcileEvent::ActionDone);
            self.context.counters.count_restart(self.record, &self.context.rules.of(self.record), action);
            journal.done(number, &progress).await?;
            return Ok(());
        };
        self.context.counters.count(ReconcileEvent::ActionFailed);
        let status = if failure.is_unclear() { ActionStatus::Unclear } else { ActionStatus::Failed };
        let error = failure.to_string();
        let next = journal.failed(number, status, &error, &progress).await?;
        Err(ActionError::Resting { error, next, may_pass: failure.may_pass() })
    }

    /// Its journal line keeps new explorations of the host's BMCs from starting. It is done when the others have ended.
    async fn end_exploration(&self, journal: &Journal<'_>, spec: &ActionSpec) -> Result<(), ActionError> {
        let progress = Progress::default();
        let number = match journal.prior_run(Timestamp::now()) {
            PriorRun::Unclear { number, .. } => number,
            _ => journal.begin(&progress).await?,
        };
        let ended = async {
            self.context.management.until_unexplored(self.record).await;
            Ok(())
        };
        self.limited(spec, ended).await?;
        Ok(journal.done(number, &progress).await?)
    }

    /// Its journal line has the management DHCP server block the MACs. It is done when the server has loaded that.
    async fn suppress_dhcp(&self, journal: &Journal<'_>, spec: &ActionSpec) -> Result<(), ActionError> {
        let number = match journal.prior_run(Timestamp::now()) {
            PriorRun::Done => return Ok(()),
            PriorRun::Resting { error, next } => return Err(ActionError::Resting { error, next, may_pass: false }),
            PriorRun::Unclear { number, .. } => number,
            PriorRun::Due(progress) => journal.begin(&progress).await?,
        };
        if macs_for(self.record, spec.name).is_empty() {
            return Ok(journal.done(number, &Progress::default()).await?);
        }
        Err(ActionError::AwaitedDhcp)
    }

    /// Offers the work to the services of the site. It stays open until one reports it.
    async fn hand_over(&self, journal: &Journal<'_>, spec: &ActionSpec) -> Result<(), ActionError> {
        let declared = self.context.rules.of(self.record).order_limit(spec.name);
        let limit = declared.map_or(spec.limit, |seconds| Duration::from_secs(seconds.unsigned_abs()));
        let limit = limit.min(self.context.settings.work_limit);
        let began = match journal.prior_run(Timestamp::now()) {
            PriorRun::Done => return Ok(()),
            PriorRun::Resting { error, next } => return Err(ActionError::Resting { error, next, may_pass: false }),
            PriorRun::Unclear { number, .. } => {
                journal.offer_if_new(number, limit).await?;
                false
            }
            PriorRun::Due(progress) => {
                journal.hand_over(&progress, limit).await?;
                true
            }
        };
        Err(ActionError::Awaited { action: spec.name.to_owned(), began })
    }

    /// Waits for a BMC up to the action's time limit. Other hosts can be decided meanwhile.
    async fn limited<T>(
        &self,
        spec: &ActionSpec,
        at_bmc: impl Future<Output = Result<T, ActionError>>,
    ) -> Result<T, ActionError> {
        let limit = spec.limit.min(self.context.settings.action_limit);
        let late = || ActionError::Late { action: spec.name.to_owned(), seconds: limit.as_secs() };
        let limited = async { tokio::time::timeout(limit, at_bmc).await };
        self.permit.release_while(limited).await.unwrap_or_else(|_| Err(late()))
    }
}

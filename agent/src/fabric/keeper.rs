//! The agent's passes: fetch, apply, read, report.

use std::{
    collections::BTreeSet,
    pin::pin,
    time::{Duration, Instant},
};

use proto::fabric::{FabricStatus, port_reading::Link};
use types::{infiniband::Opening, steady_now};

use super::{
    ledger::Ledger,
    link::ControllerLink,
    manager::{FabricFault, Manager, Managers},
    settings::Period,
    wanted::{Wanted, partitions_of},
};
use crate::controller::Retry;

/// Changes that keep coming are applied together, at the latest this long after the first.
const LONGEST_BATCH: Duration = Duration::from_secs(3);
/// How long the subnet manager gets for a change before a port that has not followed counts as drift.
const SETTLING: Duration = Duration::from_secs(10);
/// Ports that one pass reads, so that a change does not wait long.
const PORTS_PER_PASS: usize = 64;
/// A report is repeated this often.
const HEARTBEAT: Duration = Duration::from_secs(10);
/// The least time between two surveys.
const SURVEY_GAP: Duration = Duration::from_secs(1);

pub(super) struct Keeper<M> {
    manager: M,
    period: Period,
    ledger: Ledger,
    /// The newest configuration that is not applied, and when the first of its batch came.
    offered: Option<(Wanted, Instant)>,
    applied: Option<Wanted>,
    changed_at: Instant,
    surveyed_at: Option<Instant>,
    /// A port has not answered, so the last survey may be old.
    is_survey_old: bool,
    reads_all: bool,
    openings: BTreeSet<Opening>,
    managers: Managers,
    /// The agent is a standby's, and no port has answered it. Usually only the master has paths to the hosts.
    lacks_paths: bool,
    applying: Retry<()>,
    repairing: Retry<()>,
    faults: Faults,
    reported: Option<(FabricStatus, Instant)>,
    /// What was last logged as wrong.
    logged: String,
}

#[derive(Default)]
struct Faults {
    config: Option<FabricFault>,
    restore: Option<FabricFault>,
    apply: Option<FabricFault>,
    read: Option<FabricFault>,
    /// This fault does not concern isolation, so it holds nothing up.
    limits: Option<FabricFault>,
}

fn elapsed(since: Instant) -> Duration {
    steady_now().saturating_duration_since(since)
}

impl<M: Manager> Keeper<M> {
    pub(super) fn new(period: Period, manager: M) -> Self {
        Self {
            manager,
            period,
            ledger: Ledger::default(),
            offered: None,
            applied: None,
            changed_at: steady_now(),
            surveyed_at: None,
            is_survey_old: false,
            reads_all: false,
            openings: BTreeSet::new(),
            managers: Managers::default(),
            lacks_paths: false,
            applying: Retry::new(period.poll, period.survey),
            repairing: Retry::new(SETTLING, Duration::from_secs(300)),
            faults: Faults::default(),
            reported: None,
            logged: String::new(),
        }
    }

    pub(super) async fn run(mut self, mut link: impl ControllerLink, alive: impl Fn(), stop: impl Future<Output = ()>) {
        let mut stop = pin!(stop);
        loop {
            let next = tokio::time::Instant::now() + self.period.poll;
            let trouble = self.pass(&mut link).await;
            if trouble != self.logged {
                match trouble.as_str() {
                    "" => tracing::info!("the controller and the fabric answer"),
                    trouble => tracing::warn!("{trouble}"),
                }
                self.logged = trouble;
            }
            alive();
            tokio::select! {
                biased;
                () = &mut stop => return,
                () = tokio::time::sleep_until(next) => {}
            }
        }
    }

    /// Returns what is wrong, for the log.
    pub(super) async fn pass(&mut self, link: &mut impl ControllerLink) -> String {
        // A spoilt file joins all tenants, so it is put back also while the controller is away.
        let restored = self.manager.restore().await;
        if restored != Ok(false) && self.faults.restore.is_none() {
            self.ledger.doubt_all();
        }
        if restored == Ok(true) {
            self.changed_at = steady_now();
            self.ledger.doubt_all();
        }
        self.faults.restore = restored.err();
        let known = self.newest();
        let fetched = match link.fetch(known.map_or("", |wanted| &wanted.version)).await {
            Ok(fetched) => fetched.map(Wanted::of).transpose(),
            Err(fault) => {
                self.reported = None;
                return format!("the controller does not answer, so the fabric stays as it is: {fault}");
            }
        };
        self.faults.config = fetched.as_ref().err().map(|error| FabricFault(error.to_string()));
        if let Ok(fetched) = fetched {
            self.apply(fetched).await;
        }
        if let Err(fault) = self.read().await {
            self.ledger.forget_readings();
            self.faults.read = Some(fault);
        }
        self.report(link).await
    }

    /// Returns the last configuration that was fetched.
    fn newest(&self) -> Option<&Wanted> {
        self.offered.as_ref().map(|(wanted, _)| wanted).or(self.applied.as_ref())
    }

    /// Applies the newest configuration once no newer one follows, or else repairs drift.
    async fn apply(&mut self, fetched: Option<Wanted>) {
        let now = steady_now();
        let is_fresh = fetched.is_some();
        if let Some(wanted) = fetched {
            self.offered = Some((wanted, self.offered.as_ref().map_or(now, |(_, since)| *since)));
        }
        let (wanted, insist) = match (&self.offered, &self.applied) {
            (Some((_, since)), _) if is_fresh && elapsed(*since) < LONGEST_BATCH => return,
            (Some(_), _) if !self.applying.may_try(&(), now) => return,
            (Some((wanted, _)), _) => (wanted, false),
            (None, Some(wanted)) if self.ledger.has_drift(wanted) => {
                if elapsed(self.changed_at) < SETTLING || !self.repairing.may_try(&(), now) {
                    return;
                }
                tracing::warn!("ports have other keys than they should");
                self.repairing.failed((), now);
                (wanted, true)
            }
            (None, _) => {
                self.faults.apply = None;
                return self.repairing.reset();
            }
        };
        self.faults.apply = self.manager.apply(wanted, insist).await.err();
        if self.faults.apply.is_some() {
            self.applying.failed((), now);
            return;
        }
        self.faults.limits = self.manager.keep_limits(wanted.pool).await.err();
        self.applying.reset();
        self.changed_at = steady_now();
        if let Some((wanted, _)) = self.offered.take() {
            self.ledger.follow(&wanted);
            self.applied = Some(wanted);
        }
    }

    /// Surveys the fabric if that is due, and reads the due ports.
    async fn read(&mut self) -> Result<(), FabricFault> {
        let Some(wanted) = self.applied.as_ref() else { return Ok(()) };
        let is_urgent = self.is_survey_old || self.faults.read.is_some() || self.ledger.needs_survey();
        let pause = if is_urgent { SURVEY_GAP.min(self.period.survey) } else { self.period.survey };
        let is_survey_due = self.surveyed_at.is_none_or(|at| elapsed(at) >= pause);
        if is_survey_due {
            let survey = self.manager.survey().await;
            self.surveyed_at = Some(steady_now());
            let survey = survey?;
            if survey.managers.master() != self.managers.master() {
                // Another master has written all tables anew.
                self.ledger.forget_readings();
                self.lacks_paths = survey.managers.is_standby(&self.manager.own_ports().await);
            }
            self.managers = survey.managers;
            self.faults.limits = self.manager.keep_limits(wanted.pool).await.err();
            (self.openings, self.reads_all, self.is_survey_old, self.faults.read) =
                (survey.openings, survey.has_tables, false, None);
            self.ledger.take_cables(survey.cables);
            self.ledger.surveyed(
                survey.ports,
                wanted,
                if self.reads_all { usize::MAX } else { self.period.ports_per_survey.get() },
            );
        }
        let most = if self.reads_all {
            usize::MAX
        } else if self.lacks_paths {
            // One port after each survey shows whether that has changed.
            usize::from(is_survey_due)
        } else {
            PORTS_PER_PASS
        };
        let due = self.ledger.due(most);
        if due.is_empty() {
            return Ok(());
        }
        let is_settling = elapsed(self.changed_at) < SETTLING;
        for reading in self.manager.read(&due).await? {
            self.lacks_paths &= reading.link() != Link::Active;
            self.is_survey_old |= is_settling && !self.lacks_paths && reading.link() != Link::Active;
            self.ledger.record(reading, wanted, is_settling);
        }
        Ok(())
    }

    /// Reports if anything has changed, or the heartbeat is due.
    async fn report(&mut self, link: &mut impl ControllerLink) -> String {
        let own_ports = self.manager.own_ports().await;
        let Faults { config, restore, apply, read, limits } = &self.faults;
        let partitions = match (self.manager.configured(), self.newest()) {
            (Some(members), Some(wanted)) if config.is_none() => Some(partitions_of(members, wanted.pool)),
            _ => None,
        };
        let fault =
            [read, config, apply, restore].into_iter().flatten().next().map(ToString::to_string).unwrap_or_default();
        let status = FabricStatus {
            version: self.applied.as_ref().map(|wanted| wanted.version.clone()).unwrap_or_default(),
            fault: fault.clone(),
            is_read: self.surveyed_at.is_some() && read.is_none(),
            openings: self.openings.iter().map(|opening| opening.name().to_owned()).collect(),
            own_ports: own_ports.iter().map(|guid| guid.number()).collect(),
            managers: self.managers.seen.clone(),
            managers_fault: self.managers.fault.clone().unwrap_or_default(),
            is_configured: partitions.is_some(),
            partitions: partitions.unwrap_or_default(),
            has_default_servers: self.manager.has_default_servers(),
            limits_fault: limits.as_ref().map(ToString::to_string).unwrap_or_default(),
            ..self.ledger.status()
        };
        if self.reported.as_ref().is_some_and(|(last, at)| *last == status && elapsed(*at) < HEARTBEAT) {
            return fault;
        }
        match link.report(status.clone()).await {
            Ok(()) => self.reported = Some((status, steady_now())),
            Err(failure) => return format!("the report does not reach the controller: {failure}"),
        }
        fault
    }
}

//! The reconciler's public handle.

use std::{sync::Arc, time::Instant};

use bmc::BmcClient;
use proto::MachineId;
use store::{DirtyHosts, Store, StoreError};
use tokio::task::JoinSet;
use types::Timestamp;

use super::{
    context::Context,
    counters::ReconcileCounters,
    event_loop::EventLoop,
    observe::BmcQuery,
    permits::{Permit, Permits},
    schedule::{Evaluated, Outcome, Scheduler},
    settings::ReconcileSettings,
    worker::Worker,
};
use crate::{firmware::FirmwareUpdates, management::ManagementNetwork, rule_packs::ActiveRules};

/// Moves hosts as the rules decide. Clones share their state: only one of them may run at a time.
#[derive(Clone)]
pub struct Reconciler {
    worker: Arc<Worker>,
    swept: Arc<dyn Fn() + Send + Sync>,
}

impl Reconciler {
    /// A reconciler for the hosts of `store`, which takes marks from `dirty`.
    #[must_use]
    pub fn new(
        store: Store,
        dirty: DirtyHosts,
        rules: Arc<ActiveRules>,
        bmc: Arc<dyn BmcClient>,
        settings: ReconcileSettings,
    ) -> Self {
        Self::sharing(store, dirty, rules, bmc, settings, ManagementNetwork::default())
    }

    /// The same on a site's management network.
    pub(crate) fn sharing(
        store: Store,
        dirty: DirtyHosts,
        rules: Arc<ActiveRules>,
        bmc: Arc<dyn BmcClient>,
        settings: ReconcileSettings,
        management: ManagementNetwork,
    ) -> Self {
        let permits = Arc::new(Permits::new(settings.concurrency, settings.bmc_concurrency));
        let firmware = FirmwareUpdates::new(Arc::clone(&settings.firmware), Arc::clone(&bmc), dirty.clone());
        let firmware = Arc::new(firmware);
        let context =
            Context { store, dirty, rules, bmc, firmware, settings, permits, management, counters: Arc::default() };
        Self { worker: Arc::new(Worker::new(context)), swept: Arc::new(|| ()) }
    }

    /// Calls `swept` after every sweep.
    #[must_use]
    pub fn on_sweep(self, swept: impl Fn() + Send + Sync + 'static) -> Self {
        Self { swept: Arc::new(swept), ..self }
    }

    /// Says since when machines can report again. For two minutes from then, no `HeartbeatTimeout` is recorded, and
    /// for a while no host is changed whose DPUs have not reported.
    pub fn listening_since(&self, at: Timestamp) {
        self.worker.start_grace.begin(at);
    }

    /// The live counters.
    #[must_use]
    pub fn counters(&self) -> Arc<ReconcileCounters> {
        Arc::clone(&self.worker.context.counters)
    }

    /// Reads from the same BMCs, for people.
    #[must_use]
    pub fn bmc_query(&self) -> BmcQuery {
        let context = &self.worker.context;
        BmcQuery {
            store: context.store.clone(),
            bmc: Arc::clone(&context.bmc),
            firmware: Arc::clone(&context.firmware),
        }
    }

    /// Firmware updates, whose catalogue can be replaced.
    #[must_use]
    pub fn firmware(&self) -> Arc<FirmwareUpdates> {
        Arc::clone(&self.worker.context.firmware)
    }

    /// Runs until `stop` is ready, then starts no more evaluations and returns when the running ones have ended.
    pub async fn run(self, stop: impl Future<Output = ()> + Send) {
        let scheduler = self.scheduler(tokio::time::Instant::now().into_std());
        EventLoop::new(self.worker, scheduler).run(stop, &*self.swept).await;
    }

    /// Carries out the operators' power-ons and forced power-offs. A paused site does only this, in place of
    /// [`Reconciler::run`].
    ///
    /// # Errors
    /// If the database fails.
    pub async fn carry_out_power_orders(&self) -> Result<(), StoreError> {
        let context = &self.worker.context;
        let mut hosts = context.store.cached().await?.all();
        hosts.retain(|record| crate::power::order_passes_restore(record) && !record.life.state.as_str().is_empty());
        let mut work = JoinSet::new();
        for record in hosts {
            let worker = Arc::clone(&self.worker);
            let permit = Permit::acquire(Arc::clone(&context.permits)).await;
            work.spawn(async move { worker.carry_out_power_order(&record.host.id, &permit).await });
        }
        work.join_all().await.into_iter().collect()
    }

    /// The scheduler that [`Reconciler::run`] uses, for a caller with a clock and an event loop of its own.
    #[must_use]
    pub fn scheduler(&self, now: Instant) -> Scheduler {
        let context = &self.worker.context;
        Scheduler::new(context.store.clone(), context.dirty.clone(), context.settings.sweep, now)
    }

    /// Evaluates one host once, for callers that choose the order themselves. [`Reconciler::run`] must not run meanwhile,
    /// and no host may be evaluated twice at the same time.
    ///
    /// # Errors
    /// If the database fails: then nothing was decided.
    pub async fn evaluate(&self, host: &MachineId) -> Result<Evaluated, StoreError> {
        Ok(self.evaluate_for_scheduler(host).await?.evaluated())
    }

    /// The same, with all that [`Scheduler::finish`] needs.
    ///
    /// # Errors
    /// As for [`Reconciler::evaluate`].
    pub async fn evaluate_for_scheduler(&self, host: &MachineId) -> Result<Outcome, StoreError> {
        let permit = Permit::acquire(Arc::clone(&self.worker.context.permits)).await;
        self.worker.evaluate(host, &permit).await
    }
}

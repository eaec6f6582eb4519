//! Connects the scheduler with the world: gives it marks and the time, and runs its jobs as tasks.

use std::{collections::HashMap, pin::pin, sync::Arc, time::Instant};

use proto::MachineId;
use store::StoreError;
use tokio::{
    sync::OwnedSemaphorePermit,
    task::{Id, JoinError, JoinSet},
    time::{sleep_until, timeout},
};
use tracing::error;

use super::{
    permits::Permit,
    schedule::{Evaluated, Job, Outcome, Scheduler},
    upkeep,
    worker::Worker,
};

pub(super) struct EventLoop {
    worker: Arc<Worker>,
    scheduler: Scheduler,
    tasks: JoinSet<Result<Outcome, StoreError>>,
    /// The host of each task.
    hosts: HashMap<Id, MachineId>,
}

impl Drop for EventLoop {
    fn drop(&mut self) {
        self.worker.context.firmware.uploads.end_all();
    }
}

impl EventLoop {
    pub(super) fn new(worker: Arc<Worker>, scheduler: Scheduler) -> Self {
        Self { worker, scheduler, tasks: JoinSet::new(), hosts: HashMap::new() }
    }

    /// Runs until `stop` is ready and the running evaluations have ended.
    pub(super) async fn run(mut self, stop: impl Future<Output = ()>, swept: &(dyn Fn() + Send + Sync)) {
        let worker = Arc::clone(&self.worker);
        let context = &worker.context;
        let mut stop = pin!(stop);
        // Kept from one event to the next, so that evaluations that return from a BMC do not starve it.
        let mut permit = pin!(context.permits.next());
        loop {
            tokio::select! {
                () = &mut stop => break,
                hosts = context.dirty.take() => self.scheduler.mark(hosts),
                hosts = context.dirty.take_routine() => self.scheduler.mark_routine(hosts),
                () = sleep_until(self.scheduler.next_due().into()) => self.advance(swept).await,
                Some(ended) = self.tasks.join_next_with_id() => self.finish(ended),
                Some(acquired) = &mut permit, if self.scheduler.queued() > 0 => {
                    permit.set(context.permits.next());
                    self.start(acquired);
                }
            }
            context.counters.queue(self.scheduler.queued(), self.scheduler.running());
        }
        // Evaluations that return from a BMC need the permit that this future may hold.
        permit.set(context.permits.next());
        while let Some(ended) = self.tasks.join_next_with_id().await {
            self.finish(ended);
        }
    }

    async fn advance(&mut self, swept: &(dyn Fn() + Send + Sync)) {
        let now = now();
        let sweeps = self.scheduler.is_sweep_due(now);
        // The sweep reads the cache, which is loaded on demand.
        if sweeps && let Err(error) = self.worker.context.store.cached().await {
            error!(%error, "cannot list hosts, the next sweep tries again");
        }
        self.scheduler.advance(now);
        if sweeps {
            swept();
        }
    }

    fn start(&mut self, acquired: OwnedSemaphorePermit) {
        let Some(Job { host, .. }) = self.scheduler.start() else { return };
        let (worker, id) = (Arc::clone(&self.worker), host.clone());
        let task = self.tasks.spawn(async move {
            let context = &worker.context;
            let permit = Permit::new(Arc::clone(&context.permits), acquired);
            let Ok(result) = timeout(context.settings.step_limit, worker.evaluate(&id, &permit)).await else {
                upkeep::record_timeout(context, &id).await?;
                return Ok(Evaluated::Stays(Some(context.settings.sweep)).into());
            };
            result
        });
        self.hosts.insert(task.id(), host);
    }

    fn finish(&mut self, ended: Result<(Id, Result<Outcome, StoreError>), JoinError>) {
        let id = ended.as_ref().map_or_else(JoinError::id, |(id, _)| *id);
        let Some(host) = self.hosts.remove(&id) else { return };
        match ended {
            Ok((_, Ok(outcome))) => return self.scheduler.finish(&host, outcome, now()),
            Ok((_, Err(error))) => error!(%host, %error, "host not evaluated, it is tried again"),
            Err(error) => error!(%host, %error, "evaluation of the host panicked, it is tried again"),
        }
        self.scheduler.fail(&host, now());
    }
}

/// The runtime's clock, which its timers follow even when it is paused.
fn now() -> Instant {
    tokio::time::Instant::now().into_std()
}

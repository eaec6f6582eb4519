//! The reconciler: only it changes a host's state.
//!
//! Events mark hosts. Each marked host is evaluated once, never twice at the same time, and several hosts in parallel.
//! An evaluation reads the host, asks the rules, runs the actions and commits. A host that moved is evaluated again at
//! once. A waiting host is evaluated again when something about it changes, when a time guard of its state is due, and
//! when a sweep finds that an event was lost, which so costs a delay and never a stuck host. An evaluation that waits
//! for a BMC gives up its permit meanwhile, so that hosts with dead BMCs do not delay others.

mod action;
mod commit;
mod context;
mod counters;
mod evaluation;
mod observe;
mod permits;
mod preconditions;
mod queue;
mod rush;
mod settled;
mod sweep;
mod timers;
mod worker;

use std::{
    collections::HashMap,
    future::Future,
    pin::pin,
    sync::Arc,
    time::{Duration, Instant},
};

use proto::MachineId;
use tokio::{
    sync::OwnedSemaphorePermit,
    task::{Id, JoinError, JoinSet},
    time::MissedTickBehavior,
};
use tracing::{error, warn};

pub use context::Evaluated;
pub use counters::{ReconcileCounters, ReconcileFigures};
pub use observe::BmcQuery;

use bmc::BmcClient;

use crate::{
    Catalogue, DirtyHosts,
    firmware::FirmwareUpdates,
    rule_packs::{ActiveRules, DecisionLog},
    store::{Store, StoreError},
};
use context::Context;
use permits::{Permit, Permits};
use queue::Queue;
use rush::RushBacklog;
use sweep::Sweep;
use timers::Timers;
use worker::Worker;

/// Settings of the reconciler.
#[derive(Debug, Clone)]
pub struct ReconcileSettings {
    /// Time between two sweeps, and until a failed evaluation is repeated.
    pub sweep: Duration,
    /// Hosts decided at the same time. Those that wait for a BMC do not count.
    pub concurrency: usize,
    /// Hosts whose BMCs are called at the same time.
    pub bmc_concurrency: usize,
    /// Limit for one evaluation of a host.
    pub step_limit: Duration,
    /// Limit for one action, unless its own is shorter.
    pub action_limit: Duration,
    /// Limit for work of services from when it is offered, unless its own is shorter.
    pub work_limit: Duration,
    /// Switches of the site, which rules see.
    pub site: rules::Site,
    /// Where changed decisions are recorded for replays, if they are.
    pub decisions: Option<Arc<DecisionLog>>,
    /// Firmware that machines should have.
    pub firmware: Arc<Catalogue>,
    /// Command that prints a new BMC password for the machine in its last argument; if empty, the controller makes
    /// them.
    pub new_password_command: Vec<String>,
    /// The same for UEFI passwords.
    pub new_uefi_password_command: Vec<String>,
}

impl Default for ReconcileSettings {
    fn default() -> Self {
        Self {
            sweep: Duration::from_secs(30),
            concurrency: 10,
            // A dead BMC holds its place until the limits below: high enough that other hosts do not have to wait.
            bmc_concurrency: 500,
            step_limit: Duration::from_secs(180),
            action_limit: Duration::from_secs(180),
            work_limit: Duration::from_secs(86_400),
            site: rules::Site::default(),
            decisions: None,
            firmware: Arc::default(),
            new_password_command: Vec::new(),
            new_uefi_password_command: Vec::new(),
        }
    }
}

/// Moves hosts as the rules decide. Clones share their state: only one of them may run at a time.
#[derive(Clone)]
pub struct Reconciler {
    worker: Arc<Worker>,
    dirty: DirtyHosts,
    swept: Arc<dyn Fn() + Send + Sync>,
}

// Rules with a loop of states must not keep a core and the database busy.
const MOVES_AT_ONCE: u32 = 100;
const REST_AFTER_MOVES: Duration = Duration::from_secs(10);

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
        let permits = Arc::new(Permits::new(settings.concurrency, settings.bmc_concurrency));
        let firmware = FirmwareUpdates::new(Arc::clone(&settings.firmware), Arc::clone(&bmc), dirty.clone());
        let firmware = Arc::new(firmware);
        let context =
            Context { store, dirty: dirty.clone(), rules, bmc, firmware, settings, permits, counters: Arc::default() };
        Self { worker: Arc::new(Worker::new(context)), dirty, swept: Arc::new(|| ()) }
    }

    /// Calls `swept` after every sweep.
    #[must_use]
    pub fn on_sweep(self, swept: impl Fn() + Send + Sync + 'static) -> Self {
        Self { swept: Arc::new(swept), ..self }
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
        BmcQuery { bmc: Arc::clone(&context.bmc), firmware: Arc::clone(&context.firmware) }
    }

    /// Firmware updates, whose catalogue can be replaced.
    pub fn firmware(&self) -> Arc<FirmwareUpdates> {
        Arc::clone(&self.worker.context.firmware)
    }

    /// Evaluates one host once, for callers that choose the order themselves. [`Reconciler::run`] must not run meanwhile,
    /// and no host may be evaluated twice at the same time.
    ///
    /// # Errors
    /// If the database fails: then nothing was decided.
    pub async fn evaluate(&self, host: &MachineId) -> Result<Evaluated, StoreError> {
        let permits = Arc::clone(&self.worker.context.permits);
        let Some(taken) = permits.next().await else { return Ok(Evaluated::Conflict) };
        self.worker.evaluate(host, &Permit::new(permits, taken)).await
    }

    /// Runs until `stop` is ready, then starts no more evaluations and returns when the running ones have ended.
    pub async fn run(self, stop: impl Future<Output = ()> + Send) {
        let mut event_loop = EventLoop::new(self.worker);
        let mut sweep = tokio::time::interval(event_loop.worker.context.settings.sweep.max(Duration::from_millis(10)));
        sweep.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut stop = pin!(stop);
        let permits = Arc::clone(&event_loop.worker.context.permits);
        // Kept from one event to the next, so that evaluations that return from a BMC do not starve it.
        let mut permit = pin!(permits.next());
        loop {
            let timer = event_loop.timers.next().into_iter().chain(event_loop.rushed.next_turn()).min();
            tokio::select! {
                () = &mut stop => break,
                marked = self.dirty.take() => marked.into_iter().for_each(|host| event_loop.queue.push(host)),
                marked = self.dirty.take_routine() => {
                    marked.into_iter().for_each(|host| event_loop.queue.push_routine(host));
                }
                marked = self.dirty.take_rushed() => event_loop.rushed.add(marked),
                Some(ended) = event_loop.tasks.join_next_with_id() => event_loop.ended(ended),
                () = until(timer) => event_loop.due(),
                _ = sweep.tick() => {
                    event_loop.sweep().await;
                    (self.swept)();
                }
                Some(taken) = &mut permit, if event_loop.queue.waiting() > 0 => {
                    permit.set(permits.next());
                    event_loop.start(taken);
                }
            }
            let EventLoop { worker, queue, rushed, .. } = &mut event_loop;
            if rushed.waiting() > 0 {
                rushed.feed(queue, self.dirty.is_rush(), Instant::now());
            }
            worker.context.counters.queue(queue.waiting() + rushed.waiting(), queue.running());
        }
        // Evaluations that return from a BMC need the permit that this future may hold.
        permit.set(permits.next());
        while let Some(ended) = event_loop.tasks.join_next_with_id().await {
            event_loop.ended(ended);
        }
    }
}

/// State of the reconciler between two events.
struct EventLoop {
    worker: Arc<Worker>,
    queue: Queue,
    rushed: RushBacklog,
    timers: Timers,
    tasks: JoinSet<Result<Evaluated, StoreError>>,
    hosts: HashMap<Id, MachineId>,
    moves: HashMap<MachineId, (Instant, u32)>,
    sweep: Sweep,
}

impl Drop for EventLoop {
    fn drop(&mut self) {
        self.worker.context.firmware.uploads.end_all();
    }
}

impl EventLoop {
    fn new(worker: Arc<Worker>) -> Self {
        Self {
            worker,
            queue: Queue::default(),
            rushed: RushBacklog::default(),
            timers: Timers::default(),
            tasks: JoinSet::new(),
            hosts: HashMap::new(),
            moves: HashMap::new(),
            sweep: Sweep::default(),
        }
    }

    /// Starts evaluating the host that has waited longest.
    fn start(&mut self, taken: OwnedSemaphorePermit) {
        let Some(host) = self.queue.start() else { return };
        let record = self.worker.context.store.known_site().and_then(|site| site.host(&host));
        self.sweep.evaluating(&host, record.as_ref());
        let worker = Arc::clone(&self.worker);
        let id = host.clone();
        let task = self.tasks.spawn(async move {
            let permit = Permit::new(Arc::clone(&worker.context.permits), taken);
            match tokio::time::timeout(worker.context.settings.step_limit, worker.evaluate(&id, &permit)).await {
                Ok(done) => done,
                Err(_) => worker.cut_off(&id).await.map(|()| Evaluated::Stays(Some(worker.context.settings.sweep))),
            }
        });
        self.hosts.insert(task.id(), host);
    }

    fn ended(&mut self, ended: Result<(Id, Result<Evaluated, StoreError>), JoinError>) {
        let id = match &ended {
            Ok((id, _)) => *id,
            Err(error) => error.id(),
        };
        let Some(host) = self.hosts.remove(&id) else { return };
        let later = Evaluated::Stays(Some(self.worker.context.settings.sweep));
        let done = match ended {
            Ok((_, Ok(done))) => done,
            Ok((_, Err(error))) => {
                error!(%host, %error, "host not evaluated, it is tried again");
                later
            }
            Err(error) => {
                error!(%host, %error, "evaluation of the host panicked, it is tried again");
                later
            }
        };
        let again = match done {
            Evaluated::Moved => self.may_continue(&host),
            Evaluated::Conflict => true,
            Evaluated::Stays(_) | Evaluated::Gone => false,
        };
        match done {
            Evaluated::Stays(recheck) => self.timers.set(&host, recheck.map(|rest| Instant::now() + rest)),
            Evaluated::Gone => {
                self.timers.set(&host, None);
                self.moves.remove(&host);
                self.sweep.forget(&host);
            }
            Evaluated::Moved if !again => self.timers.set(&host, Some(Instant::now() + REST_AFTER_MOVES)),
            Evaluated::Moved | Evaluated::Conflict => self.timers.set(&host, None),
        }
        self.queue.finish(&host, again);
    }

    /// A host that moved is evaluated again at once, unless it has moved very often in a short time.
    fn may_continue(&mut self, host: &MachineId) -> bool {
        let now = Instant::now();
        let (since, moves) = self.moves.entry(host.clone()).or_insert((now, 0));
        if now.duration_since(*since) > REST_AFTER_MOVES {
            (*since, *moves) = (now, 0);
        }
        *moves += 1;
        if *moves % MOVES_AT_ONCE == 0 {
            warn!(%host, moves, "host moves in a loop, pausing it for some seconds");
            return false;
        }
        true
    }

    fn due(&mut self) {
        let now = Instant::now();
        while let Some(host) = self.timers.take_due(now) {
            match self.worker.postponed(&host) {
                Some(rest) => self.timers.set(&host, Some(now + rest)),
                None => self.queue.push_routine(host),
            }
        }
    }

    async fn sweep(&mut self) {
        match self.worker.context.store.cached().await {
            Ok(site) => self.sweep.next(&site).into_iter().for_each(|host| self.queue.push_routine(host)),
            Err(error) => error!(%error, "cannot list hosts, the next sweep tries again"),
        }
    }
}

async fn until(at: Option<Instant>) {
    match at {
        Some(at) => tokio::time::sleep_until(at.into()).await,
        None => std::future::pending().await,
    }
}

//! The classes of callers, and the share of each tenant. Each class has seats of its own, so none can starve another.

use std::{
    collections::HashMap,
    num::{NonZeroU32, NonZeroUsize},
    sync::{Arc, Mutex, PoisonError, atomic::AtomicU64},
    time::Instant,
};

use fleet::TenantSettings;
use prometheus_client::{
    metrics::{counter::Counter, family::Family, histogram::Histogram},
    registry::Registry,
};
use tokio::sync::Semaphore;

use super::{
    budget::Budget,
    share::{Account, Lane, Share},
};

/// Seats are counted as if the machine had a number of cores in this range. The service may have 512 threads.
const MIN_CORES: usize = 2;
const MAX_CORES: usize = 16;

/// An unoptimised program takes about ten times as long for the same calls, and gives tenants that much more time.
const SLOWNESS: u32 = if cfg!(debug_assertions) { 10 } else { 1 };

/// Callers that share seats.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Class {
    Operators,
    /// The site's own services, and scrapes of the metrics.
    Services,
    /// The credentials that are bound to this tenant.
    Tenant(Arc<str>),
    /// Viewers and the web UI.
    Viewers,
}

type Label = [(&'static str, String); 1];

/// All lanes of a daemon.
pub(crate) struct Lanes {
    operators: Arc<Lane>,
    services: Arc<Lane>,
    tenants: Arc<Lane>,
    heavy_tenants: Arc<Lane>,
    viewers: Arc<Lane>,
    millis_per_second: NonZeroU32,
    accounts: Mutex<HashMap<Arc<str>, Arc<Account>>>,
    waits: Family<Label, Histogram, fn() -> Histogram>,
    cpu_seconds: Family<Label, Counter<f64, AtomicU64>>,
    refusals: Family<Label, Counter>,
}

impl Lanes {
    pub(crate) fn new(settings: &TenantSettings) -> Self {
        Self::for_cores(settings, std::thread::available_parallelism().map_or(MIN_CORES, NonZeroUsize::get))
    }

    fn for_cores(settings: &TenantSettings, cores: usize) -> Self {
        let cores = cores.clamp(MIN_CORES, MAX_CORES);
        let histogram: fn() -> Histogram = || Histogram::new([0.001, 0.01, 0.1, 1.0, 10.0]);
        let waits: Family<Label, Histogram, _> = Family::new_with_constructor(histogram);
        let lane =
            |name: &str, seats| Arc::new(Lane::new(seats, waits.get_or_create_owned(&[("lane", name.to_owned())])));
        let slowness = NonZeroU32::new(SLOWNESS).unwrap_or(NonZeroU32::MIN);
        Self {
            operators: lane("operators", 2 * cores),
            services: lane("services", 2 * cores),
            tenants: lane("tenants", 2 * cores),
            heavy_tenants: lane("heavy_tenants", cores / 2),
            viewers: lane("viewers", cores),
            millis_per_second: settings.cpu_millis_per_second.saturating_mul(slowness),
            accounts: Mutex::default(),
            waits,
            cpu_seconds: Family::default(),
            refusals: Family::default(),
        }
    }

    pub(crate) fn share(&self, class: &Class) -> Share {
        let of = |lane: &Arc<Lane>| Share { lane: Arc::clone(lane), account: None };
        match class {
            Class::Operators => of(&self.operators),
            Class::Services => of(&self.services),
            Class::Tenant(name) => Share { account: Some(self.account(name)), ..of(&self.tenants) },
            Class::Viewers => of(&self.viewers),
        }
    }

    fn account(&self, tenant: &Arc<str>) -> Arc<Account> {
        let mut accounts = self.accounts.lock().unwrap_or_else(PoisonError::into_inner);
        let account = accounts.entry(Arc::clone(tenant)).or_insert_with(|| {
            // The encoder does not escape labels, and a name can come from a certificate.
            let label = [("tenant", tenant.replace(['"', '\\', '\n'], "_"))];
            Arc::new(Account {
                tenant: Arc::clone(tenant),
                seat: Arc::new(Semaphore::new(1)),
                budget: Mutex::new(Budget::new(self.millis_per_second, Instant::now())),
                heavy_lane: Arc::clone(&self.heavy_tenants),
                cpu_seconds: self.cpu_seconds.get_or_create_owned(&label),
                refusals: self.refusals.get_or_create_owned(&label),
            })
        });
        Arc::clone(account)
    }

    pub(crate) fn register(&self, registry: &mut Registry) {
        registry.register("seat_wait_seconds", "Time that calls wait for a seat, by lane", self.waits.clone());
        registry.register("tenant_cpu_seconds", "CPU time of a tenant's calls", self.cpu_seconds.clone());
        let help = "Calls that were refused because their tenant had used up its CPU time";
        registry.register("tenant_cpu_refusals", help, self.refusals.clone());
    }
}

#[cfg(test)]
mod tests {
    use std::{
        sync::mpsc::{Sender, channel},
        time::Duration,
    };

    use tokio::{sync::oneshot, task::JoinSet};

    use super::*;
    use crate::priority::share::CurrentShare;

    fn lanes() -> Lanes {
        Lanes::for_cores(&TenantSettings::default(), 2)
    }

    fn tenant(name: &str) -> Class {
        Class::Tenant(name.into())
    }

    /// Keeps a seat busy until the result is dropped.
    async fn occupy(share: Share) -> Sender<()> {
        let (begin, begun) = oneshot::channel();
        let (release, released) = channel();
        let call = async move {
            begin.send(()).unwrap();
            released.recv().unwrap_err()
        };
        tokio::spawn(async move { share.begin(Box::pin(call)).await });
        begun.await.unwrap();
        release
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_tenants_queue_holds_nobody_else_up_and_is_refused_once_its_time_is_used() {
        let lanes = lanes();
        let busy = occupy(lanes.share(&tenant("acme"))).await;
        let mut queued = JoinSet::new();
        for _ in 0..20 {
            let share = lanes.share(&tenant("acme"));
            queued.spawn(async move { share.begin(Box::pin(async {})).await });
        }
        for class in [tenant("globex"), Class::Operators, Class::Services, Class::Viewers] {
            lanes.share(&class).begin(Box::pin(async {})).await.unwrap();
        }
        lanes.account(&"acme".into()).charge(Duration::from_secs(3_600));
        drop(busy);
        for result in queued.join_all().await {
            assert!(result.unwrap_err().metadata().contains_key(proto::RETRY_AFTER));
        }
        lanes.share(&tenant("globex")).check_budget().unwrap();
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_call_that_waits_holds_no_seat_and_needs_none_to_go_on() {
        let share = lanes().share(&tenant("acme"));
        let (begin, begun) = oneshot::channel();
        let (answer, answered) = oneshot::channel();
        let call = async move {
            begin.send(()).unwrap();
            answered.await.unwrap()
        };
        let of_call = share.clone();
        let waiting = tokio::spawn(async move { of_call.begin(Box::pin(call)).await });
        begun.await.unwrap();
        let _busy = occupy(share).await;
        answer.send(7).unwrap();
        assert_eq!(waiting.await.unwrap().unwrap(), 7);
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn work_around_a_call_is_charged_to_its_tenant() {
        let lanes = lanes();
        let request = async {
            CurrentShare::get().set(&lanes.share(&tenant("acme")));
            CurrentShare::get().compute(|| std::hint::black_box("x".repeat(1 << 20))).await.unwrap();
        };
        CurrentShare::default().scope(request).await;
        assert!(lanes.account(&"acme".into()).cpu_seconds.get() > 0.0);
    }
}

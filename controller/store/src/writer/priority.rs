//! The order in which writers get their turns.
//!
//! The writers' queue serves in the order of arrival, so nobody starves. Callers differ in how many places in it they may
//! take at once; their other calls wait in front of it. Only a cut-off passes those who are in the queue.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, PoisonError},
};

use tokio::sync::{OwnedMutexGuard, OwnedSemaphorePermit, Semaphore};

/// The places of operators, and those of services. So many of their changes can share a commit.
const PLACES_OF_CLASS: usize = 16;
/// The places of all tenants together. Each has one at most, so they take turns.
const PLACES_OF_TENANTS: usize = 4;
/// A writer lets cut-offs pass so many times, so that a long series of them does not stop the site.
const MAX_TIMES_PASSED: usize = 50;

tokio::task_local! {
    static CURRENT: Priority;
}

/// For whom a task writes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Priority {
    /// A quarantine or a revocation. It waits only for the writer whose turn it is.
    CutOff,
    /// Machines' reports, the reconciler and drivers. These limit their own numbers, and always get a place.
    #[default]
    Site,
    /// An operator.
    Operator,
    /// One of the site's services.
    Service,
    /// The tenant with this name.
    Tenant(Arc<str>),
}

impl Priority {
    /// Gives this priority to the transactions that `work` begins. Tasks that it spawns have the default.
    pub fn scope<F: Future>(self, work: F) -> impl Future<Output = F::Output> {
        CURRENT.scope(self, work)
    }

    pub(super) fn current() -> Self {
        CURRENT.try_with(Self::clone).unwrap_or_default()
    }
}

/// The places in the writers' queue.
#[derive(Debug)]
pub(crate) struct Places {
    operators: Arc<Semaphore>,
    services: Arc<Semaphore>,
    tenants: Arc<Semaphore>,
    by_tenant: Mutex<HashMap<Arc<str>, Arc<Semaphore>>>,
    /// Each cut-off that waits has a clone.
    cut_offs: Arc<()>,
    /// Each writer in the queue has a clone.
    queued: Arc<()>,
}

/// A place in the queue, until it is dropped.
#[derive(Default)]
pub(super) struct Place {
    permits: Vec<OwnedSemaphorePermit>,
    cut_off: Option<Arc<()>>,
}

impl Default for Places {
    fn default() -> Self {
        Self {
            operators: Arc::new(Semaphore::new(PLACES_OF_CLASS)),
            services: Arc::new(Semaphore::new(PLACES_OF_CLASS)),
            tenants: Arc::new(Semaphore::new(PLACES_OF_TENANTS)),
            by_tenant: Mutex::default(),
            cut_offs: Arc::default(),
            queued: Arc::default(),
        }
    }
}

impl Places {
    /// Waits for a place.
    pub(super) async fn take(&self, priority: Priority) -> Place {
        let semaphores = match priority {
            Priority::CutOff => return Place { cut_off: Some(Arc::clone(&self.cut_offs)), ..Place::default() },
            Priority::Site => return Place::default(),
            Priority::Operator => vec![Arc::clone(&self.operators)],
            Priority::Service => vec![Arc::clone(&self.services)],
            Priority::Tenant(name) => vec![self.of_tenant(name), Arc::clone(&self.tenants)],
        };
        let mut place = Place::default();
        for semaphore in semaphores {
            // Nobody closes these semaphores.
            place.permits.extend(semaphore.acquire_owned().await.ok());
        }
        place
    }

    /// Waits for the turn of a place.
    pub(super) async fn turn<T>(&self, place: Place, queue: &Arc<tokio::sync::Mutex<T>>) -> OwnedMutexGuard<T> {
        let _queued = Arc::clone(&self.queued);
        let mut times_passed = 0;
        loop {
            let turn = Arc::clone(queue).lock_owned().await;
            let cut_off_waits = Arc::strong_count(&self.cut_offs) > 1;
            if place.cut_off.is_some() || !cut_off_waits || times_passed == MAX_TIMES_PASSED {
                return turn;
            }
            times_passed += 1;
        }
    }

    pub(super) fn queued(&self) -> usize {
        Arc::strong_count(&self.queued) - 1
    }

    fn of_tenant(&self, name: Arc<str>) -> Arc<Semaphore> {
        let mut all = self.by_tenant.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(all.entry(name).or_insert_with(|| Arc::new(Semaphore::new(1))))
    }
}

#[cfg(test)]
mod tests {
    use tokio::{sync::oneshot, task::JoinSet};

    use super::*;

    /// Returns the order in which writers are served that have arrived during another one's turn.
    async fn served(arrivals: &[&'static str]) -> Vec<&'static str> {
        let places = Arc::new(Places::default());
        let queue = Arc::new(tokio::sync::Mutex::new(Vec::new()));
        let first = queue.lock().await;
        let mut writers = JoinSet::new();
        for &name in arrivals {
            let priority = match name {
                "cut-off" => Priority::CutOff,
                "report" => Priority::Site,
                "operator" => Priority::Operator,
                tenant => Priority::Tenant(tenant.into()),
            };
            let places = Arc::clone(&places);
            let queue = Arc::clone(&queue);
            let (arrive, arrived) = oneshot::channel();
            writers.spawn(priority.scope(async move {
                arrive.send(()).unwrap();
                let place = places.take(Priority::current()).await;
                places.turn(place, &queue).await.push(name);
            }));
            arrived.await.unwrap();
        }
        assert_eq!(places.queued(), std::collections::BTreeSet::from_iter(arrivals).len());
        drop(first);
        writers.join_all().await;
        assert_eq!(places.queued(), 0);
        queue.lock().await.clone()
    }

    #[tokio::test]
    async fn a_cut_off_passes_all_who_wait() {
        assert_eq!(served(&["acme", "report", "operator", "cut-off"]).await, ["cut-off", "acme", "report", "operator"]);
    }

    #[tokio::test]
    async fn tenants_take_turns_and_others_wait_for_one_change_of_each() {
        let order = served(&["acme", "acme", "acme", "globex", "globex", "report", "operator"]).await;
        assert_eq!(order, ["acme", "globex", "report", "operator", "acme", "globex", "acme"]);
    }
}

//! Uploads of firmware to BMCs. An upload can take half an hour, so it runs in the background; when it ends, its host is
//! marked for evaluation.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use bmc::{Access, BmcClient, FirmwareImage};
use proto::MachineId;
use store::DirtyHosts;
use tokio::{sync::Semaphore, task::JoinSet};

/// State of a machine's last upload.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Upload {
    /// It runs, or waits for a free slot.
    Running,
    /// The BMC accepted the image and installs it in this task.
    Accepted(String),
    /// It failed for this reason.
    Failed(String),
}

/// Uploads of all machines, at most one per machine. They are aborted when this is dropped.
pub(crate) struct Uploads {
    bmc: Arc<dyn BmcClient>,
    dirty: DirtyHosts,
    slots: Arc<Semaphore>,
    machines: Arc<Mutex<HashMap<MachineId, Upload>>>,
    tasks: Mutex<JoinSet<()>>,
}

impl Uploads {
    pub(super) fn new(bmc: Arc<dyn BmcClient>, dirty: DirtyHosts, at_once: usize) -> Self {
        let slots = Arc::new(Semaphore::new(at_once));
        Self { bmc, dirty, slots, machines: Arc::default(), tasks: Mutex::default() }
    }

    /// The last upload of a machine; none if this process has not started one.
    pub(crate) fn of(&self, machine: &MachineId) -> Option<Upload> {
        locked(&self.machines).get(machine).cloned()
    }

    /// Whether another upload could start immediately.
    pub(crate) fn has_free_slot(&self) -> bool {
        self.slots.available_permits() > 0
    }

    /// Changes the number of concurrent uploads. If it is smaller, running ones end first.
    pub(super) fn allow(&self, before: usize, now: usize) {
        self.slots.add_permits(now.saturating_sub(before));
        let fewer = u32::try_from(before.saturating_sub(now)).unwrap_or(u32::MAX);
        let slots = Arc::clone(&self.slots);
        locked(&self.tasks).spawn(async move {
            if let Ok(taken) = slots.acquire_many(fewer).await {
                taken.forget();
            }
        });
    }

    /// Aborts all uploads, since another controller may be in charge from now on.
    pub(crate) fn end_all(&self) {
        locked(&self.tasks).abort_all();
        locked(&self.machines).clear();
    }

    /// Starts an upload to a host or one of its DPUs, unless one is running for that machine.
    pub(crate) fn start(&self, host: &MachineId, machine: &MachineId, access: &Access, image: FirmwareImage) {
        if locked(&self.machines).insert(machine.clone(), Upload::Running) == Some(Upload::Running) {
            return;
        }
        let (bmc, slots, machines) = (Arc::clone(&self.bmc), Arc::clone(&self.slots), Arc::clone(&self.machines));
        let (dirty, host, machine, access) = (self.dirty.clone(), host.clone(), machine.clone(), access.clone());
        let mut tasks = locked(&self.tasks);
        while tasks.try_join_next().is_some() {}
        tasks.spawn(async move {
            let _slot = slots.acquire().await;
            let ended = match bmc.update_firmware(&access, &image).await {
                Ok(task) => Upload::Accepted(task),
                Err(error) => Upload::Failed(error.to_string()),
            };
            locked(&machines).insert(machine, ended);
            dirty.mark(host);
        });
    }
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

//! Wipes disks: each by the strongest method that it offers, that the site accepts, and that passes verification.
//!
//! Each disk has a thread, which nobody joins: a drive can hold a thread in the kernel for ever, and the report on the
//! other disks must not wait for that.

mod ata;
mod erase;
mod job;
mod method;
mod namespaces;
mod nvme;
mod nvme_format;
mod opal;
mod order;
mod record;
mod scsi;
#[cfg(test)]
mod tests;

use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    sync::mpsc::{self, Receiver, Sender},
    thread,
    time::{Duration, Instant},
};

use proto::hardware::{DiskWipe, WipeOrder, WipeProgress};

use self::{job::Job, order::Order};
use crate::{
    disks::{self, Disk},
    machine::Machine,
};

/// How often the disks' time limits are checked.
const WATCH_INTERVAL: Duration = Duration::from_millis(250);

/// The wipes of all disks in one cleaning.
pub(crate) struct Wipes {
    machine: Machine,
    order: Order,
    jobs: Vec<Job>,
    /// Tells that a thread has ended.
    endings: (Sender<()>, Receiver<()>),
}

impl Wipes {
    /// Touches no disk yet.
    pub(crate) fn new(machine: &Machine, order: WipeOrder) -> Self {
        Self { machine: machine.clone(), order: order.into(), jobs: Vec::new(), endings: mpsc::channel() }
    }

    /// Wipes for about `time`. Returns the results once each disk has one, also those that have appeared meanwhile.
    pub(crate) fn go_on(&mut self, time: Duration) -> Option<Vec<DiskWipe>> {
        let start = Instant::now();
        if !disks::is_one_starting(&self.machine) {
            self.start_new_disks();
        }
        loop {
            self.jobs.iter().for_each(Job::end_if_overdue);
            if let Some(results) = self.jobs.iter().map(|job| job.record.result()).collect() {
                disks::settle(&self.machine);
                if !self.start_new_disks() {
                    return Some(results);
                }
            } else if start.elapsed() >= time {
                return None;
            } else {
                self.endings.1.recv_timeout(WATCH_INTERVAL).ok();
            }
        }
    }

    /// Of the disks that have no result yet.
    pub(crate) fn progress(&self) -> Vec<WipeProgress> {
        self.jobs.iter().filter_map(|job| job.record.progress()).collect()
    }

    /// Returns whether there was one.
    fn start_new_disks(&mut self) -> bool {
        let mut disks = disks::list(&self.machine);
        disks.retain(|disk| !self.jobs.iter().any(|job| job.disk.is_same(disk)));
        let has_found = !disks.is_empty();
        disks.into_iter().for_each(|disk| self.start(disk));
        has_found
    }

    fn start(&mut self, disk: Disk) {
        let job = Job::new(&self.machine, disk, &self.order);
        self.jobs.push(job.clone());
        let ending = self.endings.0.clone();
        let work = move || {
            if catch_unwind(AssertUnwindSafe(|| erase::wipe(&job))).is_err() {
                job.fail("the wipe has crashed");
            }
            ending.send(()).ok();
        };
        if self.machine.is_simulated() { work() } else { drop(thread::spawn(work)) }
    }
}

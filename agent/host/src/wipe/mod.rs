//! Wipes each disk by the strongest method that it offers, that the site accepts, and that passes verification.
//!
//! # Invariant
//!
//! A disk counts as wiped only if all of this holds:
//!
//! - Markers were written to each of its volumes, and read back, before the erase.
//! - An erase method that the site accepts has ended without an error.
//! - That method reaches hidden capacity, unless the drive has said that it hides none, and the kernel shows its whole size.
//! - No marker is left on any volume.
//! - Both ends of each volume were then zeroed, and read back as zeros.
//!
//! Every other outcome, including a stall or a panic, is an error in the disk's result. The first result is final.
//!
//! Markers sample only the blocks that the host can address. For all others, the wipe trusts the drive's firmware.
//!
//! # The failure that it prevents
//!
//! A drive can report success for an erase that has left its data in place. A tenant with root can also hide data from
//! an erase, in a detached namespace or a host protected area. In both cases the next tenant could read that data.
//!
//! # Order of steps
//!
//! 1. Check the drive's TCG locking. If it is turned on and the site refuses that, the disk fails.
//! 2. Prepare the drive: wait for an earlier sanitize, remove locks, and expose hidden capacity. If the drive keeps some
//!    hidden, or does not tell, drop the methods that do not reach it. Repeat step 1 if that has got no answer.
//! 3. Take the strongest method that is left and that the site accepts. Write the markers, erase, and verify.
//! 4. If that fails, repeat step 3 with the next method. A stall ends the wipe instead, since the drive is still busy.
//! 5. Zero both ends of each volume, and record the success.
//!
//! Once every disk has a result, [`Wipes`] lists the disks again, and wipes any new ones before it returns the results.
//!
//! Each disk has a thread, which nobody joins: a drive can hold a thread in the kernel for ever, and the report on the
//! other disks must not wait for that.
//!
//! # Files
//!
//! | File | Purpose |
//! |---|---|
//! | `erase.rs` | Runs the steps above for one disk. Read it first. |
//! | `answer.rs` | Holds the three answers of a probe: yes, no and unknown. |
//! | `capacity.rs` | Drops the methods that would miss hidden capacity. |
//! | `method.rs` | Names the erase methods. |
//! | `order.rs` | Holds the site's policy: the accepted methods, the stall timeout, and what it tolerates of drives. |
//! | `job.rs` | Runs programs and polls the drive for those steps, within time limits. |
//! | `record.rs` | Shares a disk's progress and result between its thread and the thread that reports. |
//! | `opal.rs` | Detects TCG locking. |
//! | `nvme.rs` | Prepares and sanitizes NVMe drives. |
//! | `namespaces.rs` | Restores an NVMe drive's single namespace before the erase. |
//! | `nvme_format.rs` | Identifies and formats NVMe drives. |
//! | `ata.rs` | Prepares and erases SATA drives. |
//! | `scsi.rs` | Prepares and sanitizes SAS drives and other SCSI disks. |
//!
//! [`crate::blocks`] writes and verifies the markers, and [`crate::disks`] decides which devices are disks.

mod answer;
mod ata;
mod capacity;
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

/// The disks' time limits are checked at this interval.
const WATCH_INTERVAL: Duration = Duration::from_millis(250);

/// The wipes of all disks in one cleaning.
pub(crate) struct Wipes {
    machine: Machine,
    order: Order,
    jobs: Vec<Job>,
    /// Each disk's thread sends on a clone of this when it ends.
    ending_sender: Sender<()>,
    /// A message here wakes [`Self::go_on`] before its interval has passed.
    ending_receiver: Receiver<()>,
}

impl Wipes {
    /// Creates the wipes of a cleaning. No disk is touched before [`Self::go_on`] is called.
    pub(crate) fn new(machine: &Machine, order: WipeOrder) -> Self {
        let (ending_sender, ending_receiver) = mpsc::channel();
        Self { machine: machine.clone(), order: order.into(), jobs: Vec::new(), ending_sender, ending_receiver }
    }

    /// Starts the wipes of new disks, and waits for about `time`. Returns the results once every disk has one,
    /// including the disks that have appeared meanwhile. Until then it returns `None`, and has to be called again.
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
                self.ending_receiver.recv_timeout(WATCH_INTERVAL).ok();
            }
        }
    }

    /// Returns the progress of the disks that have no result yet.
    pub(crate) fn progress(&self) -> Vec<WipeProgress> {
        self.jobs.iter().filter_map(|job| job.record.progress()).collect()
    }

    /// Starts a wipe for each disk that has none yet. Returns whether there was such a disk.
    fn start_new_disks(&mut self) -> bool {
        let mut disks = disks::list(&self.machine);
        disks.retain(|disk| !self.jobs.iter().any(|job| job.disk.is_same(disk)));
        let has_found = !disks.is_empty();
        for disk in disks {
            self.start(disk);
        }
        has_found
    }

    /// Wipes a disk on a thread of its own. A simulated machine wipes it on the caller's thread.
    fn start(&mut self, disk: Disk) {
        let job = Job::new(&self.machine, disk, &self.order);
        self.jobs.push(job.clone());
        let ending_sender = self.ending_sender.clone();
        let work = move || {
            if catch_unwind(AssertUnwindSafe(|| erase::wipe(&job))).is_err() {
                job.fail("the wipe has crashed");
            }
            ending_sender.send(()).ok();
        };
        if self.machine.is_simulated() { work() } else { drop(thread::spawn(work)) }
    }
}

//! One disk's wipe as its steps see it: programs and waits that have time limits, and its log.

use std::{collections::BTreeSet, fmt, fs, io, time::Instant};

use anyhow::{Result, ensure};

use super::{order::Order, record::Record};
use crate::{
    disks::{Disk, Interface, Volume},
    machine::{Machine, Output},
};

const POLL_SECS: u64 = 2;
/// A drive can miss some questions for its progress, as when its controller is reset.
const MAX_FAILED_POLLS: u32 = 5;
/// How long the kernel may take to show a change of a drive.
const KERNEL_SECS: u64 = 30;

/// There was no progress for so many seconds. The drive is still busy, so no other method is tried.
#[derive(Debug)]
pub(super) struct Stalled(u64);

impl fmt::Display for Stalled {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "has made no progress for {} s", self.0)
    }
}

impl std::error::Error for Stalled {}

/// What a drive says of work in its background.
pub(super) enum Background<T> {
    /// How much is done, of [`WHOLE`], if it tells.
    Busy(Option<u32>),
    Ended(T),
}

/// NVMe, ATA and SCSI all tell progress as a fraction of this.
pub(super) const WHOLE: u32 = 1 << 16;

#[derive(Clone)]
pub(super) struct Job {
    pub(super) machine: Machine,
    pub(super) disk: Disk,
    /// The disk's node in `/dev`.
    pub(super) device: String,
    pub(super) order: Order,
    pub(super) record: Record,
}

impl Job {
    pub(super) fn new(machine: &Machine, disk: Disk, order: &Order) -> Self {
        let record = Record::new(disk.describe_by_kernel(machine), order.stall_secs);
        Self { machine: machine.clone(), device: machine.device(&disk.name), disk, order: order.clone(), record }
    }

    pub(super) fn say(&self, message: impl fmt::Display) {
        self.machine.log(format_args!("disk {} ({}): {message}", self.disk.serial, self.disk.name));
    }

    pub(super) fn fail(&self, error: &str) {
        self.say(format_args!("not wiped: {error}"));
        self.record.fail(error);
    }

    pub(super) fn end_if_overdue(&self) {
        if let Some(secs) = self.record.overdue() {
            self.fail(&format!("{}: the drive does not respond", Stalled(secs)));
        }
    }

    /// A sign of life. It fails once the disk is given up, so that a thread that wakes up late touches it no more.
    pub(super) fn go_on(&self) -> Result<()> {
        self.allow(self.order.stall_secs)
    }

    fn allow(&self, secs: u64) -> Result<()> {
        ensure!(self.record.allow(secs), Stalled(secs));
        Ok(())
    }

    pub(super) fn volumes(&self) -> Vec<Volume> {
        self.disk.volumes(&self.machine)
    }

    /// Runs a program, whatever its exit status, for at most `secs`.
    pub(super) fn output_within(&self, secs: u64, program: &str, arguments: &[&str]) -> Result<Output> {
        self.allow(secs)?;
        let output = self.machine.output_within(secs, program, arguments);
        self.go_on()?;
        output.map_err(|error| match error.downcast_ref().map(io::Error::kind) {
            Some(io::ErrorKind::TimedOut) => error.context(Stalled(secs)),
            _ => error,
        })
    }

    /// Runs a program that ends soon, whatever its exit status.
    pub(super) fn output(&self, program: &str, arguments: &[&str]) -> Result<Output> {
        self.output_within(self.order.stall_secs, program, arguments)
    }

    /// Runs a program that ends soon and has to succeed, and returns what it prints.
    pub(super) fn bytes(&self, program: &str, arguments: &[&str]) -> Result<Vec<u8>> {
        self.output(program, arguments)?.success(program)
    }

    /// [`Self::bytes`] as text.
    pub(super) fn run(&self, program: &str, arguments: &[&str]) -> Result<String> {
        Ok(String::from_utf8_lossy(&self.bytes(program, arguments)?).into_owned())
    }

    /// Logs the failure of a step that the wipe can do without. Only a stall stays an error.
    pub(super) fn tolerate<T>(&self, action: impl fmt::Display, result: Result<T>) -> Result<Option<T>> {
        match result {
            Err(error) if !error.is::<Stalled>() => {
                self.say(format_args!("cannot {action}: {error:#}"));
                Ok(None)
            }
            result => result.map(Some),
        }
    }

    pub(super) fn pause(&self, secs: u64) -> Result<()> {
        self.allow(secs + self.order.stall_secs)?;
        self.machine.pause(secs);
        self.go_on()
    }

    /// Asks until the drive has ended its work. Only a figure that it has not told before is progress.
    pub(super) fn follow<T>(&self, mut ask: impl FnMut() -> Result<Background<T>>) -> Result<T> {
        let (mut told, mut failures) = (BTreeSet::new(), 0);
        let (mut since, mut paused_secs) = (Instant::now(), 0);
        let mut percent = None;
        loop {
            match ask() {
                Ok(Background::Ended(result)) => {
                    self.record.set_percent(None);
                    return Ok(result);
                }
                Ok(Background::Busy(done)) => {
                    (failures, percent) = (0, done.map(|done| (done.min(WHOLE) * 100 + WHOLE / 2) / WHOLE));
                    self.record.set_percent(percent);
                    if told.insert(done) {
                        (since, paused_secs) = (Instant::now(), 0);
                    }
                }
                Err(error) if failures + 1 == MAX_FAILED_POLLS => return Err(error),
                Err(error) => {
                    failures += 1;
                    self.tolerate::<()>("get its progress", Err(error))?;
                }
            }
            if failures == 0 && since.elapsed().as_secs().max(paused_secs) >= self.order.stall_secs {
                let place = percent.map_or("is still busy".to_owned(), |percent| format!("stays at {percent} %"));
                return Err(anyhow::Error::msg(place).context(Stalled(self.order.stall_secs)));
            }
            self.pause(POLL_SECS)?;
            paused_secs += POLL_SECS;
        }
    }

    /// Waits a while for a change that is under way; returns whether it has come.
    pub(super) fn wait_until(&self, mut has_come: impl FnMut() -> Result<bool>) -> Result<bool> {
        for _ in 0..KERNEL_SECS {
            if has_come()? {
                return Ok(true);
            }
            self.pause(1)?;
        }
        has_come()
    }

    /// Has the kernel read capacity, sector size and write protection again, on each path.
    pub(super) fn rescan(&self) -> Result<()> {
        if self.disk.interface == Interface::Nvme {
            self.tolerate("rescan it", self.run("nvme", &["ns-rescan", &self.device]))?;
            return self.pause(1);
        }
        for name in self.disk.other_paths.iter().chain([&self.disk.name]).filter(|name| name.starts_with("sd")) {
            self.go_on()?;
            let written = fs::write(self.machine.path(format!("sys/block/{name}/device/rescan")), "1");
            self.tolerate(format_args!("rescan {name}"), written.map_err(Into::into))?;
        }
        Ok(())
    }

    /// Whether the kernel takes a volume for write-protected.
    pub(super) fn is_read_only(&self) -> bool {
        self.volumes().iter().any(|volume| self.machine.text(format!("sys/block/{}/ro", volume.name)) == "1")
    }
}

//! Gives the steps of one disk's wipe their tools: programs and waits that have time limits, and a log.

use std::{collections::BTreeSet, fmt, fs, io, time::Instant};

use anyhow::{Result, ensure};
use proto::hardware::KnownLimit;

use super::{answer::Answer, order::Order, record::Record};
use crate::{
    disks::{Disk, Interface, Volume},
    machine::{Machine, Output},
};

const POLL_SECS: u64 = 2;
/// Polling ends after so many failures in a row. A drive can miss a few polls, as when its controller is reset.
const MAX_FAILED_POLLS: u32 = 5;
/// The kernel may take this long to show a change of a drive.
const KERNEL_SECS: u64 = 30;
/// The programs of sg3_utils exit with this status after a unit attention.
const UNIT_ATTENTION: i32 = 6;
/// A disk can have several of those in a queue.
const MAX_UNIT_ATTENTIONS: u32 = 4;

/// The drive has made no progress for so many seconds. It is still busy, so no other method is tried.
#[derive(Debug)]
pub(super) struct Stalled(u64);

impl fmt::Display for Stalled {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "has made no progress for {} s", self.0)
    }
}

impl std::error::Error for Stalled {}

/// Turns a failed probe into [`Answer::Unknown`]. A stall stays an error, since the drive is still busy.
pub(super) fn answer_of(probed: Result<Answer>) -> Result<Answer> {
    match probed {
        Err(error) if !error.is::<Stalled>() => Ok(Answer::unknown(error)),
        probed => probed,
    }
}

/// The state of a drive's background operation, such as a sanitize.
pub(super) enum Background<T> {
    /// The operation is running. The value is its progress out of [`WHOLE`], if the drive reports any.
    Busy(Option<u32>),
    /// The operation has ended with this status, which need not be a success.
    Ended(T),
}

/// NVMe, ATA and SCSI all report progress as a fraction of this.
pub(super) const WHOLE: u32 = 1 << 16;

/// The wipe of one disk. Its clones share one [`Record`].
#[derive(Clone)]
pub(super) struct Job {
    pub(super) machine: Machine,
    pub(super) disk: Disk,
    /// This is the path of the disk's node in `/dev`.
    pub(super) device: String,
    pub(super) order: Order,
    /// The site accepts this of the disk's model.
    pub(super) known_limit: KnownLimit,
    pub(super) record: Record,
}

impl Job {
    pub(super) fn new(machine: &Machine, disk: Disk, order: &Order) -> Self {
        let described = disk.describe_by_kernel(machine);
        let known_limit = order.known_limit(&described.model);
        let record = Record::new(described, order.stall_secs);
        Self {
            machine: machine.clone(),
            device: machine.device(&disk.name),
            disk,
            order: order.clone(),
            known_limit,
            record,
        }
    }

    /// Logs a message under the disk's serial and name.
    pub(super) fn say(&self, message: impl fmt::Display) {
        self.machine.log(format_args!("disk {} ({}): {message}", self.disk.serial, self.disk.name));
    }

    /// Logs and records that a question, such as "whether it is locked", has got no answer.
    pub(super) fn note_unknown(&self, question: &str, reason: &str) {
        self.say(format_args!("it is not known {question}: {reason}"));
        self.record.note_unknown(&format!("{question} ({reason})"));
    }

    /// Returns what has to be assumed of the drive, unless that is nothing bad. No answer counts as a yes, except for a
    /// model of which the site accepts that.
    pub(super) fn suspicion(&self, question: &str, answer: Answer) -> Option<String> {
        match answer {
            Answer::No => None,
            Answer::Yes(description) => {
                self.say(&description);
                Some(description)
            }
            Answer::Unknown(reason) => {
                self.note_unknown(question, &reason);
                if self.known_limit.unanswered { None } else { Some(format!("does not tell {question}")) }
            }
        }
    }

    /// Returns the size that the host can address now.
    pub(super) fn addressable_bytes(&self) -> u64 {
        self.disk.describe_by_kernel(&self.machine).size_bytes
    }

    /// Logs an error and makes it the disk's result, unless the disk has a result already.
    pub(super) fn fail(&self, error: &str) {
        self.say(format_args!("not wiped: {error}"));
        self.record.fail(error);
    }

    /// Fails the disk if its thread has missed a heartbeat. The thread that reports calls this as a watchdog.
    pub(super) fn end_if_overdue(&self) {
        if let Some(secs) = self.record.overdue() {
            self.fail(&format!("{}: the drive does not respond", Stalled(secs)));
        }
    }

    /// Records a heartbeat. It fails once the disk is given up, so a thread that wakes up late leaves the disk alone.
    pub(super) fn go_on(&self) -> Result<()> {
        self.allow(self.order.stall_secs)
    }

    /// Records a heartbeat, and allows `secs` until the next one. It fails if the disk has a result already.
    fn allow(&self, secs: u64) -> Result<()> {
        ensure!(self.record.allow(secs), Stalled(secs));
        Ok(())
    }

    pub(super) fn volumes(&self) -> Vec<Volume> {
        self.disk.volumes(&self.machine)
    }

    /// Returns the size of all volumes that the kernel shows of the disk.
    pub(super) fn volume_bytes(&self) -> u64 {
        self.volumes().iter().map(|volume| volume.bytes).sum()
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

    /// Runs a program that ends soon, whatever its exit status. It repeats a command that a SCSI disk has answered with a unit
    /// attention, since the disk has then only told of a reset or a change.
    pub(super) fn output(&self, program: &str, arguments: &[&str]) -> Result<Output> {
        let mut output = self.output_within(self.order.stall_secs, program, arguments)?;
        for _ in 0..MAX_UNIT_ATTENTIONS {
            if !program.starts_with("sg_") || output.status != Some(UNIT_ATTENTION) {
                break;
            }
            output = self.output_within(self.order.stall_secs, program, arguments)?;
        }
        Ok(output)
    }

    /// Runs a program that ends soon and has to succeed, and returns what it prints.
    pub(super) fn bytes(&self, program: &str, arguments: &[&str]) -> Result<Vec<u8>> {
        self.output(program, arguments)?.success(program)
    }

    /// Runs a program like [`Self::bytes`], and returns what it prints as text.
    pub(super) fn run(&self, program: &str, arguments: &[&str]) -> Result<String> {
        Ok(String::from_utf8_lossy(&self.bytes(program, arguments)?).into_owned())
    }

    /// Logs the failure of a step that the wipe can do without, and returns `None` for it. Only a stall stays an error.
    pub(super) fn tolerate<T>(&self, action: impl fmt::Display, result: Result<T>) -> Result<Option<T>> {
        match result {
            Err(error) if !error.is::<Stalled>() => {
                self.say(format_args!("cannot {action}: {error:#}"));
                Ok(None)
            }
            result => result.map(Some),
        }
    }

    /// Sleeps for `secs`, which do not count towards the watchdog's time limit.
    pub(super) fn pause(&self, secs: u64) -> Result<()> {
        self.allow(secs + self.order.stall_secs)?;
        self.machine.pause(secs);
        self.go_on()
    }

    /// Polls until the drive has ended its background operation, and returns the operation's status. It fails if the
    /// drive stalls, or if too many polls in a row fail.
    pub(super) fn follow<T>(&self, mut poll: impl FnMut() -> Result<Background<T>>) -> Result<T> {
        let mut stall_timer = StallTimer::start();
        let mut failures = 0;
        let mut percent = None;
        loop {
            match poll() {
                Ok(Background::Ended(result)) => {
                    self.record.set_percent(None);
                    return Ok(result);
                }
                Ok(Background::Busy(done)) => {
                    failures = 0;
                    percent = done.map(rounded_percent);
                    self.record.set_percent(percent);
                    stall_timer.observe(done);
                }
                Err(error) if failures + 1 == MAX_FAILED_POLLS => return Err(error),
                Err(error) => {
                    failures += 1;
                    self.tolerate::<()>("get its progress", Err(error))?;
                }
            }
            if failures == 0 && stall_timer.secs() >= self.order.stall_secs {
                let place = percent.map_or("is still busy".to_owned(), |percent| format!("stays at {percent} %"));
                return Err(anyhow::Error::msg(place).context(Stalled(self.order.stall_secs)));
            }
            self.pause(POLL_SECS)?;
            stall_timer.paused_secs += POLL_SECS;
        }
    }

    /// Waits up to [`KERNEL_SECS`] for a change that is under way. Returns whether the change has come.
    pub(super) fn wait_until(&self, mut has_come: impl FnMut() -> Result<bool>) -> Result<bool> {
        for _ in 0..KERNEL_SECS {
            if has_come()? {
                return Ok(true);
            }
            self.pause(1)?;
        }
        has_come()
    }

    /// Makes the kernel read the disk's capacity, sector size and write protection again, on each path.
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

    /// Returns whether the kernel regards any of the disk's volumes as write-protected.
    pub(super) fn is_read_only(&self) -> bool {
        self.volumes().iter().any(|volume| self.machine.text(format!("sys/block/{}/ro", volume.name)) == "1")
    }
}

/// Measures how long a background operation has made no progress.
struct StallTimer {
    /// The drive has reported these values. Only a new value counts as progress.
    reported: BTreeSet<Option<u32>>,
    last_progress: Instant,
    /// The job has paused this long since the last progress. A simulated machine's pauses take no real time.
    paused_secs: u64,
}

impl StallTimer {
    fn start() -> Self {
        Self { reported: BTreeSet::new(), last_progress: Instant::now(), paused_secs: 0 }
    }

    /// Restarts the timer if the drive has not reported `done` before.
    fn observe(&mut self, done: Option<u32>) {
        if self.reported.insert(done) {
            self.last_progress = Instant::now();
            self.paused_secs = 0;
        }
    }

    /// Returns the seconds since the last progress.
    fn secs(&self) -> u64 {
        self.last_progress.elapsed().as_secs().max(self.paused_secs)
    }
}

/// Converts progress out of [`WHOLE`] to the nearest percent.
fn rounded_percent(done: u32) -> u32 {
    (done.min(WHOLE) * 100 + WHOLE / 2) / WHOLE
}

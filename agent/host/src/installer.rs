//! The image on a tenant's network: gets its task from the DPU's metadata service, and reports there.

use std::{
    sync::{
        Mutex, PoisonError,
        mpsc::{self, RecvTimeoutError},
    },
    thread,
    time::{Duration, Instant},
};

use anyhow::{Result, ensure};
use types::{
    MacAddress,
    installer::{Install, Order, REPORT_PATH, Report, Reported, Setup, Step, SystemDisk, TASK_PATH, Task},
};

use crate::{
    blocking::finish,
    disks, http,
    install::{self, Failure, Job, Outcome},
    machine::{Machine, shortened},
};

const PAUSE_SECS: u64 = 5;
/// A DPU relays at most 16 KiB.
const MAX_BODY_BYTES: usize = 16_000;
/// So much of the log fits into any report, even if JSON doubles it.
const SURE_LOG_BYTES: usize = 6000;

/// The metadata service, as an image sees it.
pub(crate) trait Service {
    async fn task(&self) -> Result<Order<Task>>;

    /// Returns the HTTP status.
    async fn send(&self, reported: &Reported<Report>) -> Result<u16>;

    /// Waits before the next request.
    async fn pause(&self, seconds: u64);

    /// Runs [`install::run`], sends its [`progress`] meanwhile, and gets the [`consent`] to its disk.
    async fn install(&self, task: &Install, setup: Option<&Setup>) -> Result<Outcome, Failure>;
}

/// Works until the host has to restart.
pub(crate) async fn serve(machine: &Machine, service: &impl Service) {
    loop {
        let reported = match service.task().await {
            Ok(Order { task: Task::Reboot, .. }) => return,
            Ok(Order { task: Task::ReportBoot, .. }) => Some(Reported::new(Report::Booted)),
            Ok(Order { task: Task::Install(task), setup, .. }) => {
                disks::settle(machine);
                ending(task.attempt, service.install(&task, setup.as_ref()).await)
            }
            Ok(Order { task: Task::Wait, .. }) => None,
            Err(error) => {
                machine.log(format_args!("cannot get a task: {error:#}"));
                None
            }
        };
        let mut is_accepted = false;
        if let Some(reported) = reported {
            match &reported.report {
                Report::Failed { detail, .. } => machine.log(format_args!("the installation has failed: {detail}")),
                Report::Installed { .. } => machine.log("the system is installed"),
                Report::Booted | Report::Progress { .. } => machine.log("reporting the boot"),
            }
            is_accepted = deliver(machine, service, reported).await;
        }
        service.pause(if is_accepted { 1 } else { PAUSE_SECS }).await;
    }
}

/// The last report of an attempt, if the controller still wants one.
fn ending(attempt: u64, result: Result<Outcome, Failure>) -> Option<Reported<Report>> {
    match result {
        Ok(Outcome::Installed { is_silent }) => {
            let mut reported = Reported::new(Report::Installed { attempt });
            reported.is_silent = is_silent;
            Some(reported)
        }
        Ok(Outcome::Withdrawn) => None,
        Err(Failure { cause, detail }) => {
            Some(Reported::new(Report::Failed { attempt, cause, detail: shortened(&detail, 400) }))
        }
    }
}

/// Sends a report once, with as much of the log as fits. Tells whether it is accepted; `None` if it is not judged.
pub(crate) async fn send(machine: &Machine, service: &impl Service, mut reported: Reported<Report>) -> Option<bool> {
    let mut bytes = MAX_BODY_BYTES;
    let receipt = loop {
        let (lines, receipt) = machine.unsent_log.oldest(bytes);
        reported.log = lines;
        if bytes == 0 || serde_json::to_vec(&reported).is_ok_and(|body| body.len() <= MAX_BODY_BYTES) {
            break receipt;
        }
        bytes = bytes * 3 / 4;
    };
    match service.send(&reported).await {
        Ok(200..300) => {
            machine.unsent_log.confirm(receipt);
            return Some(true);
        }
        Ok(status @ (429 | 500..)) => machine.log(format_args!("the report has failed: HTTP {status}")),
        Ok(status) => {
            machine.log(format_args!("the report is refused: HTTP {status}"));
            return Some(false);
        }
        Err(error) => machine.log(format_args!("the report has failed: {error:#}")),
    }
    None
}

/// Repeats a report until the controller has judged it. Tells whether it is accepted.
async fn deliver(machine: &Machine, service: &impl Service, reported: Reported<Report>) -> bool {
    loop {
        if let Some(is_accepted) = send(machine, service, reported.clone()).await {
            return is_accepted;
        }
        service.pause(PAUSE_SECS).await;
    }
}

/// Tells the controller which disk is about to be written, and returns whether it may be.
pub(crate) async fn consent(machine: &Machine, service: &impl Service, attempt: u64, disk: SystemDisk) -> bool {
    let mut reported = progress(machine, attempt, Step::Writing);
    reported.disk = Some(disk);
    deliver(machine, service, reported).await
}

/// How far an installation is.
pub(crate) fn progress(machine: &Machine, attempt: u64, step: Step) -> Reported<Report> {
    let (done_bytes, total_bytes) = if step == Step::Downloading { install::downloaded(machine) } else { (0, None) };
    Reported::new(Report::Progress { attempt, step, done_bytes, total_bytes })
}

/// The metadata service at a URL.
pub(crate) struct Curl<'a> {
    pub(crate) machine: &'a Machine,
    pub(crate) metadata: &'a str,
    /// The port that the host has booted from.
    pub(crate) mac: MacAddress,
}

impl Service for Curl<'_> {
    async fn task(&self) -> Result<Order<Task>> {
        let response = http::request(self.machine, &format!("{}{TASK_PATH}", self.metadata), None)?;
        ensure!(response.status == 200, "HTTP {}", response.status);
        response.set_clock(self.machine);
        // The parser's message could quote the URL.
        serde_json::from_slice(&response.body).map_err(|_| anyhow::anyhow!("the response is not a task"))
    }

    async fn send(&self, reported: &Reported<Report>) -> Result<u16> {
        let url = format!("{}{REPORT_PATH}", self.metadata);
        Ok(http::request(self.machine, &url, Some(&serde_json::to_string(reported)?))?.status)
    }

    async fn pause(&self, seconds: u64) {
        self.machine.pause(seconds);
    }

    async fn install(&self, task: &Install, setup: Option<&Setup>) -> Result<Outcome, Failure> {
        let job = Job { task, setup, metadata: self.metadata, mac: self.mac, unit_bytes: install::MEBIBYTE };
        let (sender, steps) = mpsc::channel();
        // Two reports at a time would carry the same lines.
        let turn = &Mutex::new(());
        thread::scope(|scope| {
            scope.spawn(move || self.report_progress(task.attempt, &steps, turn));
            finish(install::run(self.machine, &job, move |step, disk| {
                let goes_on = disk.is_none_or(|disk| {
                    let _turn = turn.lock().unwrap_or_else(PoisonError::into_inner);
                    finish(consent(self.machine, self, task.attempt, disk))
                });
                if goes_on {
                    sender.send(step).ok();
                }
                async move { goes_on }
            }))
        })
    }
}

impl Curl<'_> {
    /// Reports the first step at once, and the current one every few seconds, until the sender is dropped. It leaves no
    /// more of the log than the last report can carry.
    fn report_progress(&self, attempt: u64, steps: &mpsc::Receiver<Step>, turn: &Mutex<()>) {
        let Ok(mut step) = steps.recv() else { return };
        let report = |step| {
            let _turn = turn.lock().unwrap_or_else(PoisonError::into_inner);
            finish(send(self.machine, self, progress(self.machine, attempt, step))) == Some(true)
        };
        'installation: loop {
            report(step);
            let next = Instant::now() + Duration::from_secs(PAUSE_SECS);
            loop {
                match steps.recv_timeout(next.saturating_duration_since(Instant::now())) {
                    Ok(new) => step = new,
                    Err(RecvTimeoutError::Timeout) => break,
                    Err(RecvTimeoutError::Disconnected) => break 'installation,
                }
            }
        }
        let lines = |bytes| self.machine.unsent_log.oldest(bytes).0.len();
        while lines(SURE_LOG_BYTES) < lines(usize::MAX) && report(step) {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake::{Host, fails, prints};

    #[test]
    fn a_release_only_reports_the_boot_until_that_arrives() {
        let host = Host::new();
        host.sata("sda", "S1");
        let mut responses = vec![
            None,
            Some((200, r#"{"task":"report_boot"}"#)),
            None,
            Some((503, "")),
            Some((200, "")),
            Some((200, r#"{"task":"of_a_newer_controller"}"#)),
            Some((200, r#"{"task":"report_boot"}"#)),
            Some((409, "")),
            Some((200, r#"{"task":"reboot"}"#)),
        ]
        .into_iter();
        let machine = host.machine(move |_| match responses.next().unwrap() {
            Some((status, body)) => prints(format!("HTTP/1.1 {status} X\r\n\r\n{body}")),
            None => fails(52, "Empty reply from server"),
        });
        let mac = "02:00:5e:00:00:01".parse().unwrap();
        finish(serve(&machine, &Curl { machine: &machine, metadata: "http://dpu", mac }));
        assert_eq!(host.ran(r#"http://dpu/latest/boot/report --json {"report":"booted","log":["#).len(), 4);
        assert_eq!(host.ran("").len(), 9);
        assert!(host.has_old_data("sda"));
    }

    #[test]
    fn an_installation_reports_its_progress_and_then_its_end() {
        let host = Host::new();
        let mut tasks = vec![r#"{"task":"reboot"}"#, r#"{"task":"install","attempt":3,"url":"http://x","sha256":""}"#];
        let machine = host.machine(move |line| match line {
            _ if line.contains("--config") => fails(60, ""),
            _ if line.contains(TASK_PATH) => prints(format!("HTTP/1.1 200 OK\r\n\r\n{}", tasks.pop().unwrap())),
            _ => prints("HTTP/1.1 200 OK\r\n\r\n"),
        });
        let mac = "02:00:5e:00:00:01".parse().unwrap();
        finish(serve(&machine, &Curl { machine: &machine, metadata: "http://dpu", mac }));
        let reports = host.ran(REPORT_PATH);
        assert!(reports[0].contains(r#""report":"progress","attempt":3,"step":"downloading""#), "{reports:?}");
        assert!(reports.last().unwrap().contains(r#""report":"failed","attempt":3,"cause":"download""#), "{reports:?}");
    }

    #[test]
    fn the_log_arrives_once_in_bodies_that_a_dpu_relays_and_without_secrets() {
        let host = Host::new();
        let install = r#"{"task":"install","attempt":3,"url":"http://images/hidden","sha256":""}"#;
        let (mut tasks, mut is_first) = (vec![r#"{"task":"reboot"}"#, install], true);
        let machine = host.machine(move |line| match line {
            _ if line.contains("--config") => fails(60, "curl: (60) no name matches 'images' in /hidden"),
            _ if line.contains(TASK_PATH) => prints(format!("HTTP/1.1 200 OK\r\n\r\n{}", tasks.pop().unwrap())),
            _ if line.contains(REPORT_PATH) && std::mem::take(&mut is_first) => fails(3, "bad path /flat/TOKEN/latest"),
            _ => prints("HTTP/1.1 200 OK\r\n\r\n"),
        });
        (0..100).for_each(|number| machine.log(format_args!("{number} {}", "\"\\".repeat(240))));
        let mac = "02:00:5e:00:00:01".parse().unwrap();
        finish(serve(&machine, &Curl { machine: &machine, metadata: "http://site/flat/TOKEN", mac }));
        let mut log = Vec::new();
        for line in &host.ran(REPORT_PATH)[1..] {
            let body = line.split_once("--json ").unwrap().1;
            assert!(body.len() < 16 << 10 && !["TOKEN", "hidden", "images"].iter().any(|secret| body.contains(secret)));
            log.extend(serde_json::from_str::<Reported<Report>>(body).unwrap().log);
        }
        let numbers: Vec<u32> = log.iter().filter_map(|line| line.split(' ').next()?.parse().ok()).collect();
        assert_eq!(numbers, (0..100).collect::<Vec<_>>());
        for part in ["(60) no name matches", "bad path", "the installation has failed"] {
            assert!(log.iter().any(|line| line.contains(part)), "{part}: {:?}", &log[100..]);
        }
    }
}

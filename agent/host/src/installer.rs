//! The image on a tenant's network: gets its task from the DPU's metadata service, and reports there.

use std::{
    sync::mpsc::{self, RecvTimeoutError},
    thread,
    time::{Duration, Instant},
};

use anyhow::{Result, ensure};
use types::{
    MacAddress,
    installer::{Install, REPORT_PATH, Report, Step, TASK_PATH, Task},
};

use crate::{
    blocking::finish,
    disks, http,
    install::{self, Failure},
    machine::{Machine, shortened},
};

const PAUSE_SECS: u64 = 5;

/// The metadata service, as an image sees it.
pub(crate) trait Service {
    async fn task(&self) -> Result<Task>;

    /// Returns the HTTP status.
    async fn send(&self, report: &Report) -> Result<u16>;

    /// Waits before the next request.
    async fn pause(&self, seconds: u64);

    /// Runs [`install::run`], and sends its [`progress`] meanwhile.
    async fn install(&self, task: &Install) -> Result<(), Failure>;
}

/// Works until the host has to restart.
pub(crate) async fn serve(machine: &Machine, service: &impl Service) {
    loop {
        match service.task().await {
            Ok(Task::Reboot) => return,
            Ok(Task::ReportBoot) => deliver(machine, service, &Report::Booted).await,
            Ok(Task::Install(task)) => {
                disks::settle(machine);
                let attempt = task.attempt;
                let report = match service.install(&task).await {
                    Ok(()) => Report::Installed { attempt },
                    Err(Failure { cause, detail }) => {
                        Report::Failed { attempt, cause, detail: shortened(&detail, 400) }
                    }
                };
                deliver(machine, service, &report).await;
            }
            Ok(Task::Wait) => service.pause(PAUSE_SECS).await,
            Err(error) => {
                machine.log(format_args!("cannot get a task: {error:#}"));
                service.pause(PAUSE_SECS).await;
            }
        }
    }
}

/// Repeats a report until the controller has judged it.
async fn deliver(machine: &Machine, service: &impl Service, report: &Report) {
    machine.log(format_args!("reporting {report:?}"));
    loop {
        match service.send(report).await {
            Ok(200..300) => return service.pause(1).await,
            Ok(status @ (429 | 500..)) => machine.log(format_args!("the report has failed: HTTP {status}")),
            Ok(status) => {
                machine.log(format_args!("the report is refused: HTTP {status}"));
                return service.pause(PAUSE_SECS).await;
            }
            Err(error) => machine.log(format_args!("the report has failed: {error:#}")),
        }
        service.pause(PAUSE_SECS).await;
    }
}

/// How far an installation is.
pub(crate) fn progress(machine: &Machine, attempt: u64, step: Step) -> Report {
    let (done_bytes, total_bytes) = if step == Step::Downloading { install::downloaded(machine) } else { (0, None) };
    Report::Progress { attempt, step, done_bytes, total_bytes }
}

/// The metadata service at a URL.
pub(crate) struct Curl<'a> {
    pub(crate) machine: &'a Machine,
    pub(crate) metadata: &'a str,
    /// The port that the host has booted from.
    pub(crate) mac: MacAddress,
}

impl Service for Curl<'_> {
    async fn task(&self) -> Result<Task> {
        let response = http::request(self.machine, &format!("{}{TASK_PATH}", self.metadata), None)?;
        ensure!(response.status == 200, "HTTP {}", response.status);
        response.set_clock(self.machine);
        // The parser's message could quote the URL.
        serde_json::from_slice(&response.body).map_err(|_| anyhow::anyhow!("the response is not a task"))
    }

    async fn send(&self, report: &Report) -> Result<u16> {
        let url = format!("{}{REPORT_PATH}", self.metadata);
        Ok(http::request(self.machine, &url, Some(&serde_json::to_string(report)?))?.status)
    }

    async fn pause(&self, seconds: u64) {
        self.machine.pause(seconds);
    }

    async fn install(&self, task: &Install) -> Result<(), Failure> {
        let (sender, steps) = mpsc::channel();
        thread::scope(|scope| {
            scope.spawn(move || self.report_progress(task.attempt, &steps));
            finish(install::run(self.machine, task, self.metadata, self.mac, move |step| {
                sender.send(step).ok();
                async {}
            }))
        })
    }
}

impl Curl<'_> {
    /// Reports the first step at once, and the current one every few seconds, until the sender is dropped.
    fn report_progress(&self, attempt: u64, steps: &mpsc::Receiver<Step>) {
        let Ok(mut step) = steps.recv() else { return };
        loop {
            finish(self.send(&progress(self.machine, attempt, step))).ok();
            let next = Instant::now() + Duration::from_secs(PAUSE_SECS);
            loop {
                match steps.recv_timeout(next.saturating_duration_since(Instant::now())) {
                    Ok(new) => step = new,
                    Err(RecvTimeoutError::Timeout) => break,
                    Err(RecvTimeoutError::Disconnected) => return,
                }
            }
        }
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
        assert_eq!(host.ran(r#"http://dpu/latest/boot/report --json {"report":"booted"}"#).len(), 4);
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
}

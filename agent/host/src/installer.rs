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
    disks, http, install,
    machine::{Machine, log, shortened},
};

const PAUSE_SECS: u64 = 5;

/// Works until the host has to restart.
pub(crate) fn serve(machine: &Machine, metadata: &str, mac: MacAddress) {
    let service = Service { machine, metadata };
    loop {
        match service.task() {
            Ok(Task::Reboot) => return,
            Ok(Task::ReportBoot) => service.deliver(&Report::Booted),
            Ok(Task::Install(task)) => service.deliver(&service.install(&task, mac)),
            Ok(Task::Wait) => machine.pause(PAUSE_SECS),
            Err(error) => {
                log(format_args!("cannot get a task: {error:#}"));
                machine.pause(PAUSE_SECS);
            }
        }
    }
}

struct Service<'a> {
    machine: &'a Machine,
    metadata: &'a str,
}

impl Service<'_> {
    fn task(&self) -> Result<Task> {
        let response = http::request(self.machine, &format!("{}{TASK_PATH}", self.metadata), None)?;
        ensure!(response.status == 200, "HTTP {}", response.status);
        response.set_clock(self.machine);
        // The parser's message could quote the URL.
        serde_json::from_slice(&response.body).map_err(|_| anyhow::anyhow!("the response is not a task"))
    }

    fn send(&self, report: &Report) -> Result<u16> {
        let url = format!("{}{REPORT_PATH}", self.metadata);
        Ok(http::request(self.machine, &url, Some(&serde_json::to_string(report)?))?.status)
    }

    /// Repeats a report until the controller has judged it.
    fn deliver(&self, report: &Report) {
        log(format_args!("reporting {report:?}"));
        loop {
            match self.send(report) {
                Ok(200..300) => return self.machine.pause(1),
                Ok(status @ (429 | 500..)) => log(format_args!("the report has failed: HTTP {status}")),
                Ok(status) => {
                    log(format_args!("the report is refused: HTTP {status}"));
                    return self.machine.pause(PAUSE_SECS);
                }
                Err(error) => log(format_args!("the report has failed: {error:#}")),
            }
            self.machine.pause(PAUSE_SECS);
        }
    }

    fn install(&self, task: &Install, mac: MacAddress) -> Report {
        disks::settle(self.machine);
        let attempt = task.attempt;
        let (sender, steps) = mpsc::channel();
        let result = thread::scope(|scope| {
            scope.spawn(move || self.report_progress(attempt, &steps));
            install::run(self.machine, task, self.metadata, mac, move |step| {
                log(format_args!("installation: {step:?}"));
                sender.send(step).ok();
            })
        });
        match result {
            Ok(()) => Report::Installed { attempt },
            Err(failure) => Report::Failed { attempt, cause: failure.cause, detail: shortened(&failure.detail, 400) },
        }
    }

    /// Reports the first step at once, and the current one every few seconds, until the sender is dropped.
    fn report_progress(&self, attempt: u64, steps: &mpsc::Receiver<Step>) {
        let Ok(mut step) = steps.recv() else { return };
        loop {
            let (done_bytes, total_bytes) =
                if step == Step::Downloading { install::downloaded(self.machine) } else { (0, None) };
            self.send(&Report::Progress { attempt, step, done_bytes, total_bytes }).ok();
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
        serve(&machine, "http://dpu", "02:00:5e:00:00:01".parse().unwrap());
        assert_eq!(host.ran(r#"http://dpu/latest/boot/report --json {"report":"booted"}"#).len(), 4);
        assert_eq!(host.ran("").len(), 9);
        assert!(host.has_old_data("sda"));
    }
}

//! The running image of a fake machine, which goes on only when its owner says so.

use std::{
    future::poll_fn,
    io, mem,
    pin::Pin,
    sync::{
        Arc, Mutex, PoisonError,
        mpsc::{self, Receiver, Sender},
    },
    task::{Context, Poll, Waker},
};

use anyhow::{Context as _, Result};
use data_encoding::HEXLOWER;
use proto::forge::{AttestBootRequest, AttestBootResponse};
use sha2::{Digest, Sha256};
use tonic::Status;
use types::{
    MachineId,
    installer::{Install, Order, Report, Reported, Setup, Step, Task},
};

use super::{
    fake_installation::{UNIT_BYTES, disk_image},
    fake_machine::FakeMachine,
};
use crate::{
    controller::{Answer, Call, Controller, is_final},
    discovery,
    install::{self, Failure, Job, Outcome},
    installer::{self, Service},
    machine::Machine,
};

/// The settings that an installed system gets. It never runs.
const METADATA: &str = "http://metadata.invalid";
const BOOT_MAC: &str = "02:00:00:00:00:01";

/// What an image waits for. A request whose sender is dropped gets no response.
#[derive(Debug)]
#[non_exhaustive]
pub enum Request {
    /// A call to the controller.
    Controller(Call, Sender<Answer>),
    /// A step of measured boot, from a machine that was given a TPM.
    Attest(AttestBootRequest, Sender<Result<AttestBootResponse, Status>>),
    /// A request that its DPU relays: a report, or without one the question for its task. See [`Image::last_reported`].
    Relayed(Option<Report>, Sender<Result<String, Status>>),
    /// It has nothing to do for a while.
    Pause,
    /// It is about to wipe the drives.
    Wipe,
    /// It is about to begin this step of an installation.
    Install(Step),
    /// It has ended, and restarts the host.
    Restart,
}

/// The image from a boot on.
pub struct Image {
    program: Option<Pin<Box<dyn Future<Output = ()> + Send>>>,
    requests: Receiver<Request>,
    last_reported: Arc<Mutex<Vec<u8>>>,
}

impl Image {
    /// Boots on the admin network as the host `id`. Without `reports_hardware`, it stands for an image of the site's own,
    /// which sends neither an inventory nor the results of single disks.
    ///
    /// # Errors
    /// If the machine's files cannot be written.
    pub fn discovery(machine: &FakeMachine, id: MachineId, reports_hardware: bool) -> io::Result<Self> {
        let (attests, machine, (sender, requests)) = (machine.has_tpm(), machine.boot()?, mpsc::channel());
        let mut admin = Admin { owner: Owner(sender), reports_hardware, attests };
        let program = async move { discovery::serve(&machine, &mut admin, &id).await };
        Ok(Self { program: Some(Box::pin(program)), requests, last_reported: Arc::default() })
    }

    /// Boots on a tenant's network. Nothing is downloaded: every URL gives the same small disk image, whose checksum
    /// replaces the tenant's, unless it has `missing` in it.
    ///
    /// # Errors
    /// If the machine's files cannot be written.
    pub fn installer(machine: &FakeMachine) -> io::Result<Self> {
        let (machine, (sender, requests)) = (machine.boot()?, mpsc::channel());
        let last_reported = Arc::default();
        let relay = Relay { owner: Owner(sender), machine, last_reported: Arc::clone(&last_reported) };
        let program = async move { installer::serve(&relay.machine, &relay).await };
        Ok(Self { program: Some(Box::pin(program)), requests, last_reported })
    }

    /// The body that a real image posts for the last [`Request::Relayed`] with a report: the JSON of a [`Reported`], with
    /// the chosen disk and the log. Empty before the first.
    #[must_use]
    pub fn last_reported(&self) -> Vec<u8> {
        self.last_reported.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Runs until the next request.
    pub fn go_on(&mut self) -> Request {
        self.program.take_if(|program| program.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_ready());
        self.requests.try_recv().unwrap_or(Request::Restart)
    }
}

/// Whoever calls [`Image::go_on`].
struct Owner(Sender<Request>);

impl Owner {
    /// Ends at the owner's next call.
    async fn tell(&self, request: Request) {
        self.0.send(request).ok();
        let mut is_told = false;
        poll_fn(|_| if mem::replace(&mut is_told, true) { Poll::Ready(()) } else { Poll::Pending }).await;
    }

    async fn ask<T>(&self, request: impl FnOnce(Sender<Result<T, Status>>) -> Request) -> Result<T, Status> {
        let (sender, answer) = mpsc::channel();
        self.tell(request(sender)).await;
        answer.try_recv().unwrap_or_else(|_| Err(Status::unavailable("no response")))
    }
}

struct Admin {
    owner: Owner,
    reports_hardware: bool,
    attests: bool,
}

impl Controller for Admin {
    async fn call(&mut self, mut call: Call) -> Answer {
        match &mut call {
            Call::Inventory(_) if !self.reports_hardware => return Ok(None),
            Call::Cleaned(result) if !self.reports_hardware => result.wipe = None,
            _ => {}
        }
        self.owner.ask(|sender| Request::Controller(call, sender)).await
    }

    async fn attest(&mut self, request: AttestBootRequest) -> Result<AttestBootResponse, Status> {
        if !self.attests {
            return Ok(AttestBootResponse::default());
        }
        self.owner.ask(|sender| Request::Attest(request, sender)).await
    }

    async fn pause(&mut self, _: u64) {
        self.owner.tell(Request::Pause).await;
    }

    async fn await_wipe<T: Send>(&mut self, wipe: impl FnOnce() -> T + Send) -> Option<T> {
        self.owner.tell(Request::Wipe).await;
        Some(wipe())
    }
}

struct Relay {
    owner: Owner,
    machine: Machine,
    last_reported: Arc<Mutex<Vec<u8>>>,
}

impl Service for Relay {
    async fn task(&self) -> Result<Order<Task>> {
        let text = self.owner.ask(|sender| Request::Relayed(None, sender)).await?;
        serde_json::from_str(&text).ok().context("the response is not a task")
    }

    async fn send(&self, reported: &Reported<Report>) -> Result<u16> {
        *self.last_reported.lock().unwrap_or_else(PoisonError::into_inner) = serde_json::to_vec(reported)?;
        let answer = self.owner.ask(|sender| Request::Relayed(Some(reported.report.clone()), sender)).await;
        Ok(answer.map_or_else(|status| if is_final(&status) { 409 } else { 503 }, |_| 200))
    }

    async fn pause(&self, _: u64) {
        self.owner.tell(Request::Pause).await;
    }

    async fn install(&self, task: &Install, setup: Option<&Setup>) -> Result<Outcome, Failure> {
        let (machine, attempt) = (&self.machine, task.attempt);
        let task = Install { sha256: HEXLOWER.encode(&Sha256::digest(disk_image())), ..task.clone() };
        let mut setup = setup.cloned();
        setup.iter_mut().for_each(|setup| setup.checksum = None);
        let announce = |step, disk| async move {
            if let Some(disk) = disk {
                if !installer::consent(machine, self, attempt, disk).await {
                    return false;
                }
            } else {
                installer::send(machine, self, installer::progress(machine, attempt, step)).await;
            }
            self.owner.tell(Request::Install(step)).await;
            true
        };
        let mac = BOOT_MAC.parse().map_err(Failure::other)?;
        let job = Job { task: &task, setup: setup.as_ref(), metadata: METADATA, mac, unit_bytes: UNIT_BYTES };
        install::run(machine, &job, announce).await
    }
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;
    use types::installer::SystemDisk;

    use super::*;
    use crate::fake::ID;

    /// Answers the reports with a disk by `verdicts`. Returns the reports up to the next question for the task.
    fn attempt(machine: &FakeMachine, setup: &Setup, mut verdicts: &[Status]) -> Vec<Reported<Report>> {
        let task = Task::Install(Install { attempt: 1, url: "http://images/disk".into(), sha256: String::new() });
        let order = serde_json::to_string(&Order::new(task, Some(setup.clone()))).unwrap();
        let (mut image, mut reports) = (Image::installer(machine).unwrap(), Vec::new());
        machine.fill().unwrap();
        loop {
            match image.go_on() {
                Request::Relayed(None, _) if !reports.is_empty() => return reports,
                Request::Relayed(None, answer) => answer.send(Ok(order.clone())).unwrap(),
                Request::Relayed(_, answer) => {
                    let reported: Reported<Report> = serde_json::from_slice(&image.last_reported()).unwrap();
                    assert!(reported.disk.is_none() || !machine.has_image());
                    let verdict = reported.disk.as_ref().and_then(|_| verdicts.split_off_first());
                    answer.send(verdict.cloned().map_or(Ok(String::new()), Err)).unwrap();
                    reports.push(reported);
                }
                _ => {}
            }
        }
    }

    #[test]
    fn a_disk_is_written_only_once_the_controller_has_accepted_it() {
        let directory = TempDir::new().unwrap();
        let machine = FakeMachine::new(directory.path().join("host"), ID, "", BOOT_MAC);
        let mut setup = Setup::default();
        setup.is_first = true;
        let reports = attempt(&machine, &setup, &[Status::unavailable(""), Status::failed_precondition("")]);
        let disks: Vec<&SystemDisk> = reports.iter().filter_map(|reported| reported.disk.as_ref()).collect();
        assert!(disks.len() == 2 && reports.last().unwrap().disk.is_some() && !machine.has_image(), "{reports:?}");

        setup.is_first = false;
        let reports_without_disk = attempt(&machine, &setup, &[]);
        assert!(matches!(reports_without_disk.last().unwrap().report, Report::Failed { .. }) && !machine.has_image());

        setup.system_disk = Some(disks[0].clone());
        let last = attempt(&machine, &setup, &[Status::unavailable("")]).pop().unwrap();
        assert!(last.report == Report::Installed { attempt: 1 } && !last.is_silent && machine.has_image(), "{last:?}");
    }
}

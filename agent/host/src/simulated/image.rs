//! The running image of a fake machine, which goes on only when its owner says so.

use std::{
    future::poll_fn,
    io, mem,
    pin::Pin,
    sync::mpsc::{self, Receiver, Sender},
    task::{Context, Poll, Waker},
};

use anyhow::{Context as _, Result};
use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256};
use tonic::Status;
use types::{
    MachineId,
    installer::{Install, Report, Step, Task},
};

use super::{fake_installation::disk_image, fake_machine::FakeMachine};
use crate::{
    controller::{Answer, Call, Controller, is_final},
    discovery,
    install::{self, Failure},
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
    /// A request that its DPU relays: a report, or without one the question for its task.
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
}

impl Image {
    /// Boots on the admin network as the host `id`. Without `reports_hardware`, it stands for an image of the site's own,
    /// which sends neither an inventory nor the results of single disks.
    ///
    /// # Errors
    /// If the machine's files cannot be written.
    pub fn discovery(machine: &FakeMachine, id: MachineId, reports_hardware: bool) -> io::Result<Self> {
        let (machine, (sender, requests)) = (machine.boot()?, mpsc::channel());
        let mut admin = Admin { owner: Owner(sender), reports_hardware };
        let program = async move { discovery::serve(&machine, &mut admin, &id).await };
        Ok(Self { program: Some(Box::pin(program)), requests })
    }

    /// Boots on a tenant's network. Nothing is downloaded: every URL gives the same small disk image, whose checksum
    /// replaces the tenant's, unless it has `missing` in it.
    ///
    /// # Errors
    /// If the machine's files cannot be written.
    pub fn installer(machine: &FakeMachine) -> io::Result<Self> {
        let (machine, (sender, requests)) = (machine.boot()?, mpsc::channel());
        let relay = Relay { owner: Owner(sender), machine };
        let program = async move { installer::serve(&relay.machine, &relay).await };
        Ok(Self { program: Some(Box::pin(program)), requests })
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
}

impl Service for Relay {
    async fn task(&self) -> Result<Task> {
        let text = self.owner.ask(|sender| Request::Relayed(None, sender)).await?;
        serde_json::from_str(&text).ok().context("the response is not a task")
    }

    async fn send(&self, report: &Report) -> Result<u16> {
        let answer = self.owner.ask(|sender| Request::Relayed(Some(report.clone()), sender)).await;
        Ok(answer.map_or_else(|status| if is_final(&status) { 409 } else { 503 }, |_| 200))
    }

    async fn pause(&self, _: u64) {
        self.owner.tell(Request::Pause).await;
    }

    async fn install(&self, task: &Install) -> Result<(), Failure> {
        let (machine, attempt) = (&self.machine, task.attempt);
        let task = Install { sha256: HEXLOWER.encode(&Sha256::digest(disk_image())), ..task.clone() };
        let announce = |step| async move {
            self.send(&installer::progress(machine, attempt, step)).await.ok();
            self.owner.tell(Request::Install(step)).await;
        };
        install::run(machine, &task, METADATA, BOOT_MAC.parse().map_err(Failure::other)?, announce).await
    }
}

//! What a simulation puts in place of an agent's surroundings: commands, the controller, pauses and a full disk.
//! Only with the feature `simulated`, and only within [`Surroundings::around`].

use std::{
    io,
    path::PathBuf,
    process::ExitStatus,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
        mpsc,
    },
    time::Duration,
};

use proto::forge::{
    AgentBuildPartRequest, AgentBuildPartResponse, BuildInfo, DpuNetworkStatus, ManagedHostNetworkConfigRequest,
    ManagedHostNetworkConfigResponse, VersionRequest, forge_client::ForgeClient,
};
use tokio::sync::oneshot::{Sender, channel};
use tonic::{Request, Response, Status, transport::Channel};

type Answer<T> = Result<Response<T>, Status>;

/// What an agent waits for. If the sender is dropped, the call has timed out.
#[derive(Debug)]
pub enum Call {
    /// The exit code and output of a command.
    Command(Vec<String>, Sender<(u8, String)>),
    /// `GetManagedHostNetworkConfig`, and where its answer goes.
    Fetch(Request<ManagedHostNetworkConfigRequest>, Sender<Answer<ManagedHostNetworkConfigResponse>>),
    /// That the controller takes a report.
    Report(Box<DpuNetworkStatus>, Sender<Answer<()>>),
    /// Any response of the controller.
    Version(Sender<Answer<BuildInfo>>),
    /// That this time passes.
    Sleep(Duration, Sender<()>),
}

/// What an agent waits for while it upgrades itself. If the sender is dropped, the call has timed out.
#[derive(Debug)]
#[non_exhaustive]
pub enum UpgradeCall {
    /// The agent calls `GetAgentBuildPart`.
    BuildPart(AgentBuildPartRequest, Sender<Answer<AgentBuildPartResponse>>),
    /// The agent runs the program in this file as its child, for at most this time.
    Trial(PathBuf, Duration, Sender<ExitStatus>),
}

/// The surroundings of one agent.
#[derive(Debug, Clone)]
pub struct Surroundings {
    /// Where its calls go.
    pub calls: mpsc::Sender<Call>,
    /// Only empty files can be written.
    pub disk_full: Arc<AtomicBool>,
}

tokio::task_local! {
    static SURROUNDINGS: Surroundings;
    static UPGRADE_CALLS: mpsc::Sender<UpgradeCall>;
}

impl Surroundings {
    /// Does an agent's work in these surroundings.
    pub async fn around<T>(self, work: impl Future<Output = T>) -> T {
        SURROUNDINGS.scope(self, work).await
    }
}

/// Does an agent's work, and sends its [`UpgradeCall`]s to `calls`. It has to run within [`Surroundings::around`].
pub async fn with_upgrades<T>(calls: mpsc::Sender<UpgradeCall>, work: impl Future<Output = T>) -> T {
    UPGRADE_CALLS.scope(calls, work).await
}

/// Returns `None` if the call has timed out.
async fn ask_in_upgrade<T>(call: impl FnOnce(Sender<T>) -> UpgradeCall) -> Option<T> {
    let (sender, answer) = channel();
    UPGRADE_CALLS.try_with(|calls| drop(calls.send(call(sender)))).ok()?;
    answer.await.ok()
}

pub(crate) async fn build_part(request: AgentBuildPartRequest) -> Result<Vec<u8>, Status> {
    match ask_in_upgrade(|answer| UpgradeCall::BuildPart(request, answer)).await {
        Some(answer) => Ok(answer?.into_inner().content),
        None => Err(Status::deadline_exceeded("no answer")),
    }
}

pub(crate) async fn trial(program: PathBuf, limit: Duration) -> Option<ExitStatus> {
    ask_in_upgrade(|status| UpgradeCall::Trial(program, limit, status)).await
}

pub(crate) fn is_on() -> bool {
    SURROUNDINGS.try_with(|_| ()).is_ok()
}

/// None if the call has timed out.
pub(crate) async fn ask<T>(call: impl FnOnce(Sender<T>) -> Call) -> Option<T> {
    let (sender, answer) = channel();
    SURROUNDINGS.try_with(|around| drop(around.calls.send(call(sender)))).ok()?;
    answer.await.ok()
}

pub(crate) fn disk_has_room(bytes: usize) -> io::Result<()> {
    match SURROUNDINGS.try_with(|around| around.disk_full.load(Ordering::Relaxed)) {
        Ok(true) if bytes > 0 => Err(io::ErrorKind::StorageFull.into()),
        _ => Ok(()),
    }
}

pub(crate) async fn sleep(time: Duration) {
    if is_on() {
        ask(|over| Call::Sleep(time, over)).await;
    } else {
        tokio::time::sleep(time).await;
    }
}

pub(crate) async fn fetch(
    request: Request<ManagedHostNetworkConfigRequest>,
) -> Answer<ManagedHostNetworkConfigResponse> {
    called(|answer| Call::Fetch(request, answer)).await
}

/// A client whose calls go to the simulation, if there is one.
pub(crate) struct Client<'a>(pub(crate) &'a mut ForgeClient<Channel>);

impl Client<'_> {
    pub(crate) async fn record_dpu_network_status(self, report: DpuNetworkStatus) -> Answer<()> {
        match is_on() {
            true => called(|answer| Call::Report(Box::new(report), answer)).await,
            false => self.0.record_dpu_network_status(report).await,
        }
    }

    pub(crate) async fn version(self, request: VersionRequest) -> Answer<BuildInfo> {
        if is_on() { called(Call::Version).await } else { self.0.version(request).await }
    }
}

async fn called<T>(call: impl FnOnce(Sender<Answer<T>>) -> Call) -> Answer<T> {
    ask(call).await.unwrap_or_else(|| Err(Status::deadline_exceeded("no answer")))
}

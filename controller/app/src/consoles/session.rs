//! One session at a BMC: its output goes to the viewers and the recording, for as long as one tenancy lasts.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use bmc::BmcClient;
use fleet::{Finding, FindingId, HostRecord, InstanceId, config::ConsoleSettings};
use proto::MachineId;
use store::Store;
use tokio::sync::{broadcast, mpsc, watch};
use tracing::warn;
use types::Timestamp;

use super::{
    line::{Line, SimulatedPorts},
    program::Target,
    text::Unstored,
};
use crate::{bmc_identity, interlocks::may_have_booted_for_tenant, site::Site};

const TICK: Duration = Duration::from_millis(250);
/// The recording is written every so many ticks.
const TICKS_PER_WRITE: u32 = 8;
pub(super) const CHANGED_HANDS: &str = "the host is released or has changed hands";

/// Whose a host's console is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Tenancy {
    /// `None` for the site.
    pub(super) instance: Option<InstanceId>,
    is_released: bool,
}

impl Tenancy {
    /// A console is an instance's from the restart into the tenant's system until the instance is gone.
    pub(super) fn of(record: &HostRecord) -> Self {
        let instance = record.instance.as_ref();
        let is_released = instance.is_some_and(|instance| instance.deletion_requested_at.is_some());
        if is_released || may_have_booted_for_tenant(record) {
            return Self { instance: instance.map(|instance| instance.id), is_released };
        }
        Self { instance: None, is_released }
    }

    pub(super) fn is_in_use(self) -> bool {
        self.instance.is_some() && !self.is_released
    }
}

/// Whether the rules allow this use of a host's console now. While the host may run another tenant's system than the
/// database says, no tenant gets it and nothing is recorded.
pub(super) fn allows(site: &Site, record: &HostRecord, used: rules::ConsoleUse) -> bool {
    if site.operations().may_run_other_system(record) {
        return false;
    }
    site.packs()
        .rules()
        .of(record)
        .console_allows(used, &crate::facts::snapshot(record, site.switches(), Timestamp::now()))
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Status {
    Connecting,
    Open,
    /// With the reason. The program has ended.
    Closed(String),
}

/// What all sessions need.
pub(super) struct Surroundings {
    pub(super) site: Site,
    pub(super) bmc: Arc<dyn BmcClient>,
    pub(super) settings: ConsoleSettings,
    pub(super) simulated: Option<SimulatedPorts>,
}

pub(super) struct Session {
    pub(super) host: MachineId,
    pub(super) tenancy: Tenancy,
    pub(super) status: watch::Sender<Status>,
    pub(super) output: broadcast::Sender<Vec<u8>>,
    pub(super) input: mpsc::Sender<Vec<u8>>,
    pub(super) is_recorded: AtomicBool,
    /// It takes no more viewers, and closes.
    pub(super) is_closing: AtomicBool,
    store: Store,
}

impl Session {
    /// Opens it in the background, once the host's former session has closed.
    pub(super) fn begin(
        around: &Arc<Surroundings>,
        record: &HostRecord,
        former: Option<Arc<Self>>,
        take_over: bool,
    ) -> Arc<Self> {
        let (input, typed) = mpsc::channel(64);
        let session = Arc::new(Self {
            host: record.host.id.clone(),
            tenancy: Tenancy::of(record),
            status: watch::Sender::new(Status::Connecting),
            output: broadcast::Sender::new(1_024),
            input,
            is_recorded: false.into(),
            is_closing: false.into(),
            store: around.site.store().clone(),
        });
        let (own, around) = (Arc::clone(&session), Arc::clone(around));
        tokio::spawn(async move {
            if let Some(former) = former {
                former.close().await;
            }
            let why = match own.connect(&around, take_over).await {
                Ok(line) => own.run(line, typed).await,
                Err(why) => why,
            };
            own.is_closing.store(true, Ordering::SeqCst);
            own.status.send_replace(Status::Closed(why));
        });
        session
    }

    /// The host as it is now, unless the tenancy has ended. Every byte in either direction depends on this.
    pub(super) fn record(&self) -> Option<Arc<HostRecord>> {
        self.store.cached_now()?.host(&self.host).filter(|record| Tenancy::of(record) == self.tenancy)
    }

    /// Waits until it has closed, and returns why.
    pub(super) async fn closed(&self) -> String {
        match self.status.subscribe().wait_for(|status| matches!(status, Status::Closed(_))).await.as_deref() {
            Ok(Status::Closed(why)) => why.clone(),
            _ => String::new(),
        }
    }

    pub(super) async fn close(&self) {
        self.is_closing.store(true, Ordering::SeqCst);
        self.closed().await;
    }

    /// Redfish goes first, so the password goes only to a BMC whose TLS key and machine are the known ones.
    async fn connect(&self, around: &Surroundings, take_over: bool) -> Result<Line, String> {
        let record = self.record().ok_or(CHANGED_HANDS)?;
        let login = bmc_identity::login(&record, &self.host);
        let access = login.map_err(|doubt| format!("the BMC may be another machine's: {doubt}"))?;
        if let Some(open) = &around.simulated {
            let port = open(&access.url).ok_or("the BMC is not a simulated one")?;
            return Ok(Line::Simulated(port));
        }
        let directory = around.settings.directory.as_path();
        let port = around.bmc.console(access).await.map_err(|error| error.to_string())?;
        let is_left_over = record.finding(&self.host, FindingId::CONSOLE_SESSION).is_some();
        let opened = Target { host: &self.host, access, port, directory }.open(take_over || is_left_over).await;
        let program = opened.map_err(|error| error.to_string())?;
        Ok(Line::Program(Box::new(program)))
    }

    async fn run(&self, mut line: Line, mut typed: mpsc::Receiver<Vec<u8>>) -> String {
        self.store(String::new(), Some(true)).await;
        self.status.send_replace(Status::Open);
        let (mut unstored, mut ticks, mut count) = (Unstored::default(), tokio::time::interval(TICK), 0_u32);
        let why = loop {
            tokio::select! {
                output = line.read() => match output {
                    _ if self.record().is_none() => break Some(CHANGED_HANDS),
                    None => break None,
                    Some(output) => {
                        if self.is_recorded.load(Ordering::SeqCst) {
                            unstored.add(&output);
                        }
                        let _ = self.output.send(output);
                    }
                },
                Some(bytes) = typed.recv() => {
                    if self.record().is_some() && line.write(bytes).await.is_err() {
                        break None;
                    }
                }
                _ = ticks.tick() => {
                    count = count.wrapping_add(1);
                    if self.record().is_none() {
                        break Some(CHANGED_HANDS);
                    } else if self.is_closing.load(Ordering::SeqCst) {
                        break Some("the controller has closed the console");
                    } else if count.is_multiple_of(TICKS_PER_WRITE) {
                        self.store(unstored.take(), None).await;
                    }
                }
            }
        };
        let last = line.close().await;
        // A session that has broken may still be taken at the BMC.
        self.store(unstored.take(), why.map(|_| false)).await;
        why.map_or_else(|| format!("the BMC has ended the session: {last}"), str::to_owned)
    }

    /// Adds to the recording, and notes whether the BMC has a session of ours.
    async fn store(&self, text: String, is_open: Option<bool>) {
        if text.is_empty() && is_open.is_none() {
            return;
        }
        let stored = async {
            let mut tx = self.store.write().await?;
            tx.add_console_log(&self.host, self.tenancy.instance, &text).await?;
            match is_open {
                Some(true) if tx.host(&self.host).await?.is_some() => {
                    tx.put_finding(&self.host, &Finding::new(FindingId::CONSOLE_SESSION, true, Timestamp::now()))
                        .await?;
                }
                Some(false) => drop(tx.remove_finding(&self.host, FindingId::CONSOLE_SESSION).await?),
                _ => {}
            }
            tx.commit().await
        };
        if let Err(error) = stored.await {
            warn!(host = %self.host, %error, "a part of a console's log is lost");
        }
    }
}

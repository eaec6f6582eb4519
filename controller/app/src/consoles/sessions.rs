//! The sessions of all hosts: who may join them, and which are kept open for their recordings.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError, atomic::Ordering::SeqCst},
    time::{Duration, Instant},
};

use bmc::BmcClient;
use fleet::{HostRecord, config::ConsoleSettings};
use proto::{MachineId, site};
use rules::ConsoleUse;
use tracing::warn;

use super::{
    line::SimulatedPorts,
    session::{Session, Status, Surroundings, Tenancy, allows},
    viewer::{Seat, Tickets, Viewer},
};
use crate::{
    driver::{Needs, PassError, Schedule, StaticDriver},
    ops::{Caller, DetailedError, OpError, Permission, Reason, invalid_field},
    site::Site,
};

const MAX_VIEWERS: usize = 16;
const MAX_TYPED_BYTES: usize = 4 << 10;
/// The pause before a recording tries again doubles from the first to the second. BMCs lock users after failed logins.
const RETRY: (Duration, Duration) = (Duration::from_secs(10), Duration::from_secs(600));

/// A site's consoles. Clones share them.
#[derive(Clone)]
pub struct Consoles {
    around: Arc<Surroundings>,
    state: Arc<Mutex<State>>,
    tickets: Tickets,
}

#[derive(Default)]
struct State {
    sessions: HashMap<MachineId, Arc<Session>>,
    /// When a recording that has failed tries again, and the pause until then.
    retries: HashMap<MachineId, (Instant, Duration)>,
    rests_until: Option<Instant>,
}

impl Consoles {
    /// For the hosts of a site.
    #[must_use]
    pub fn new(site: &Site, bmc: Arc<dyn BmcClient>, settings: ConsoleSettings) -> Self {
        Self::within(Surroundings { site: site.clone(), bmc, settings, simulated: None })
    }

    /// Makes the consoles of simulated hosts, which need neither `ipmitool` nor `ssh`.
    #[must_use]
    pub fn simulated(site: &Site, bmc: Arc<dyn BmcClient>, settings: ConsoleSettings, ports: SimulatedPorts) -> Self {
        Self::within(Surroundings { site: site.clone(), bmc, settings, simulated: Some(ports) })
    }

    fn within(around: Surroundings) -> Self {
        Self { around: Arc::new(around), state: Arc::default(), tickets: Arc::default() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn check_enabled(&self, caller: &Caller) -> Result<(), OpError> {
        let settings = &self.around.settings;
        if !settings.enabled {
            return Err(OpError::FailedPrecondition(
                "the site has no consoles: set `enabled = true` in [consoles]".to_owned(),
            ));
        }
        if !settings.for_tenants && !caller.role().has(Permission::Operate) {
            return Err(OpError::PermissionDenied(
                "the site gives tenants no consoles (`consoles.for_tenants`)".to_owned(),
            ));
        }
        Ok(())
    }

    /// Opens a host's console for an operator.
    pub async fn open_host(&self, caller: &Caller, request: &site::OpenHostConsoleRequest) -> Result<Viewer, OpError> {
        self.check_enabled(caller)?;
        let ops = self.around.site.operations();
        let record = ops.host_for_console(caller, &request.host).await?;
        ops.note_console(
            caller,
            &record,
            if request.take_over { "took the console over" } else { "opened the console" },
        )
        .await?;
        self.join(caller, &record, false, request.take_over).await
    }

    /// Opens the console of an instance's host.
    pub async fn open_instance_detailed(&self, caller: &Caller, instance: &str) -> Result<Viewer, DetailedError> {
        self.check_enabled(caller)?;
        let ops = self.around.site.operations();
        let (record, id) = ops.instance_for_console(caller, instance).await?;
        if ops.may_run_other_system(&record) {
            let why = format!("instance {id} has no console until the restored site has confirmed what its host runs");
            return Err(OpError::FailedPrecondition(why).about("instance_id"));
        }
        if !Tenancy::of(&record).is_in_use() || !allows(&self.around.site, &record, ConsoleUse::Tenant) {
            return Err(OpError::FailedPrecondition(format!(
                "instance {id} has no console while the site works on its host"
            ))
            .because(Reason::TryAgain)
            .about("instance_id"));
        }
        ops.note_console(caller, &record, &format!("opened the console of instance {id}")).await?;
        self.join(caller, &record, true, false).await.map_err(|error| match error {
            OpError::FailedPrecondition(why) if !caller.role().has(Permission::Operate) => {
                warn!(host = %record.host.name, why, "a tenant's console cannot be opened");
                OpError::FailedPrecondition("the console cannot be opened: ask the site's operators".to_owned()).into()
            }
            other => other.into(),
        })
    }

    /// An instance's recording.
    pub async fn instance_log_detailed(
        &self,
        caller: &Caller,
        instance: &str,
    ) -> Result<site::ConsoleLog, DetailedError> {
        self.check_enabled(caller)?;
        let ops = self.around.site.operations();
        let (record, id) = ops.instance_for_console(caller, instance).await?;
        ops.note_console(caller, &record, &format!("read the console's log of instance {id}")).await?;
        let text = self.around.site.store().read().await?.console_log(&record.host.id, Some(id)).await?;
        Ok(site::ConsoleLog { text })
    }

    /// Types for a viewer.
    pub async fn write_detailed(
        &self,
        caller: &Caller,
        request: site::WriteConsoleRequest,
    ) -> Result<(), DetailedError> {
        self.check_enabled(caller)?;
        if request.data.len() > MAX_TYPED_BYTES {
            return Err(invalid_field("data", format_args!("has more than {MAX_TYPED_BYTES} bytes")));
        }
        let closed = || OpError::NotFound("that console is not open".to_owned()).about("ticket");
        let seat = self.tickets.lock().unwrap_or_else(PoisonError::into_inner).get(&request.ticket).cloned();
        let seat = seat.filter(|seat| seat.is_for(caller)).ok_or_else(closed)?;
        seat.check().map_err(|error| error.about("ticket"))?;
        seat.session.input.send(request.data).await.map_err(|_| closed())
    }

    /// Ends all sessions at BMCs.
    pub async fn close_all(&self) {
        let sessions: Vec<_> = self.state().sessions.values().cloned().collect();
        sessions.iter().for_each(|session| session.is_closing.store(true, SeqCst));
        for session in sessions {
            session.closed().await;
        }
    }

    /// The host's session; a new one if it has none for this tenancy, unless there are `limit`.
    fn session(&self, state: &mut State, record: &HostRecord, limit: usize, take_over: bool) -> Option<Arc<Session>> {
        let former = state.sessions.get(&record.host.id).cloned();
        let is_current = |session: &&Arc<Session>| {
            let is_open = *session.status.borrow() == Status::Open;
            !session.is_closing.load(SeqCst) && session.tenancy == Tenancy::of(record) && (is_open || !take_over)
        };
        if let Some(current) = former.as_ref().filter(is_current) {
            return Some(Arc::clone(current));
        }
        if former.is_none() && state.sessions.len() >= limit {
            return None;
        }
        let session = Session::begin(&self.around, record, former, take_over);
        state.sessions.insert(record.host.id.clone(), Arc::clone(&session));
        Some(session)
    }

    async fn join(
        &self,
        caller: &Caller,
        record: &HostRecord,
        is_tenant: bool,
        take_over: bool,
    ) -> Result<Viewer, OpError> {
        let (site, limit) = (self.around.site.clone(), self.around.settings.max_sessions);
        let viewer = {
            let mut state = self.state();
            let session = self.session(&mut state, record, limit, take_over);
            let session = session
                .ok_or_else(|| OpError::Exhausted(format!("{limit} consoles are open (`consoles.max_sessions`)")))?;
            if session.output.receiver_count() >= MAX_VIEWERS {
                return Err(OpError::Exhausted(format!("the console has {MAX_VIEWERS} viewers")));
            }
            session.is_recorded.fetch_or(allows(&site, record, ConsoleUse::Recorded), SeqCst);
            Viewer::new(Seat { session, is_tenant, holder: caller.tenant().map(str::to_owned), site }, &self.tickets)
        };
        let mut status = viewer.seat.session.status.subscribe();
        let status = status.wait_for(|status| *status != Status::Connecting).await.map(|status| status.clone());
        match status {
            Ok(Status::Closed(why)) => Err(OpError::FailedPrecondition(why)),
            _ => Ok(viewer),
        }
    }

    /// Has exactly these hosts recorded, as far as there is room, and closes the sessions that nobody needs.
    fn record(&self, hosts: &HashMap<MachineId, Arc<HostRecord>>) {
        let (mut state, now) = (self.state(), Instant::now());
        let State { sessions, retries, .. } = &mut *state;
        retries.retain(|host, _| hosts.contains_key(host));
        sessions.retain(|host, session| {
            let (is_recorded, status) = (hosts.contains_key(host), session.status.borrow().clone());
            session.is_recorded.store(is_recorded, SeqCst);
            session.is_closing.fetch_or(!is_recorded && session.output.receiver_count() == 0, SeqCst);
            match (status, hosts.get(host)) {
                (Status::Closed(why), Some(record)) if session.tenancy == Tenancy::of(record) => {
                    let pause = retries.get(host).map_or(RETRY.0, |(_, pause)| RETRY.1.min(*pause * 2));
                    retries.insert(host.clone(), (now + pause, pause));
                    warn!(host = %record.host.name, why, "its console is not recorded");
                    false
                }
                (Status::Closed(_), _) => false,
                (Status::Open, _) => (retries.remove(host), true).1,
                (Status::Connecting, _) => true,
            }
        });
        let limit = self.around.settings.max_sessions * 3 / 4;
        for (host, record) in hosts {
            let has_failed = state.sessions.get(host).is_some_and(|own| own.is_closing.load(SeqCst));
            if !has_failed
                && state.retries.get(host).is_none_or(|(at, _)| *at <= now)
                && let Some(session) = self.session(&mut state, record, limit, false)
            {
                session.is_recorded.store(true, SeqCst);
            }
        }
    }
}

impl StaticDriver for Consoles {
    fn name(&self) -> &'static str {
        "consoles"
    }

    fn schedule(&self) -> Schedule {
        Schedule::every(Duration::from_millis(500)).with_needs(Needs::Changes)
    }

    async fn pass(&mut self) -> Result<(), PassError> {
        let (site, began) = (&self.around.site, Instant::now());
        if self.state().rests_until.is_some_and(|until| began < until) {
            return Ok(());
        }
        let mut hosts = site.store().cached().await?.all();
        hosts.retain(|record| !record.host.bmc.url.is_empty() && allows(site, record, ConsoleUse::Recorded));
        self.record(&hosts.into_iter().map(|record| (record.host.id.clone(), record)).collect());
        // At most a twentieth of a core.
        self.state().rests_until = Some(began + began.elapsed() * 20);
        Ok(())
    }
}

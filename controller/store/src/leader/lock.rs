//! The leader lock: only one controller works on a database at a time.
//!
//! A lost lock never comes back. The database may be another one by then, such as a replica that was behind, so the
//! controller opens it anew, and takes every precaution of a start.

use std::{
    fs::{File, TryLockError},
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use fleet::config::without_passwords;
use sqlx::any::AnyConnectOptions;
use tokio::task::JoinSet;

use super::{contender::Contender, follower::Follower, succession::Succession};
use crate::{
    error::{Result, StoreError},
    logins::LoginFence,
    sql::{Attempt, Session, SessionId, check_one_host},
    writer::{LeaderLease, Store},
};

/// Held by the controller that works on a database, and released when its process ends for any reason. On PostgreSQL,
/// it is also lost when the session ends, which [`LeaderLock::lost`] watches for.
#[derive(Debug)]
pub struct LeaderLock {
    held: LockHandle,
    lead: LeaderLease,
    /// Only a controller on a server, with a login file, has this.
    succession: Option<Succession>,
}

#[derive(Debug)]
enum LockHandle {
    /// No other process can open a database in memory.
    InMemory,
    File {
        _lock: File,
    },
    /// A task has the session, and ends when the lock may be lost.
    Session {
        id: SessionId,
        watch: JoinSet<StoreError>,
        since: Instant,
    },
    /// The session that had it is dropped.
    Lost,
}

/// How long to wait for another controller to end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WaitPolicy {
    /// As long as a controller needs to stop.
    UntilStopped,
    /// As long as it takes, also for the database server.
    Standby,
}

/// Maximum time that a controller needs to stop.
const TIMEOUT: Duration = Duration::from_secs(15);
const RETRY_INTERVAL: Duration = Duration::from_millis(200);
/// The same for a standby.
const STANDBY_INTERVAL: Duration = Duration::from_millis(500);

/// Interval of checks whether the session still has the lock, and the time limit of each.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
const CHECK_TIMEOUT: Duration = Duration::from_secs(3);
/// After this time, a controller that lost the lock has noticed it and stopped.
const FENCING_DELAY: Duration = Duration::from_secs(5);

impl Store {
    /// Opens a database as the only controller that works on it: two would run every action twice. `login_file` is as
    /// for [`Store::open_with`].
    ///
    /// # Errors
    /// As for [`Store::open_with`], if the login file lacks passwords that were changed, and [`StoreError::Taken`] if
    /// another controller does not end soon.
    pub async fn open_to_lead(
        url: &str,
        login_file: Option<PathBuf>,
        patience: WaitPolicy,
    ) -> Result<(Self, LeaderLock)> {
        Self::claim_lead(url, login_file, patience).await?.open(false).await
    }

    /// The first half of [`Store::open_to_lead`], which changes nothing: waits for the lock of a server's database.
    ///
    /// # Errors
    /// If the server cannot be reached, and [`StoreError::Taken`] if another controller does not end soon.
    pub async fn claim_lead(url: &str, login_file: Option<PathBuf>, patience: WaitPolicy) -> Result<LeadClaim> {
        Contender::default().claim_lead(url, login_file, patience).await
    }
}

impl Contender {
    /// Works like [`Store::claim_lead`] for a controller that may have led before.
    ///
    /// # Errors
    /// Fails as that does.
    pub async fn claim_lead(&self, url: &str, login_file: Option<PathBuf>, patience: WaitPolicy) -> Result<LeadClaim> {
        sqlx::any::install_default_drivers();
        let lead = LeaderLease::default();
        // A server's lock comes first, because opening migrates the tables that another controller still uses.
        let follows = patience == WaitPolicy::Standby;
        let mut follower = None;
        let session = match server_of(url)? {
            Some(server) => tokio::select! {
                held = wait_for_session(&server, url, patience, self, &lead) => Some(held?),
                never = Follower::follow(&mut follower, url, login_file.as_ref()), if follows => match never {},
            },
            None => None,
        };
        Ok(LeadClaim { url: url.to_owned(), login_file, contender: self.clone(), lead, session, follower })
    }
}

/// A database that is not open yet. If it is on a server, no other controller works on it.
pub struct LeadClaim {
    url: String,
    login_file: Option<PathBuf>,
    contender: Contender,
    lead: LeaderLease,
    session: Option<LockHandle>,
    follower: Option<Follower>,
}

impl LeadClaim {
    /// Opens and migrates the database; with `lost_logins`, also if the login file lacks passwords.
    ///
    /// # Errors
    /// As for [`Store::open_to_lead`].
    pub async fn open(self, lost_logins: bool) -> Result<(Store, LeaderLock)> {
        let Self { url, login_file, contender, lead, session, follower } = self;
        // The file may have been lost during the wait. Its fence refuses this if another controller has taken it over.
        if let Some(Err(fault)) = contender.former_logins().map(|logins| logins.repair()) {
            tracing::info!(%fault, "the login file is not rewritten from the logins of the last term");
        }
        // Before the migration, and before a former leader is shut out that may have the passwords in memory.
        if !lost_logins {
            Store::check_logins_before_opening(&url, login_file.as_deref()).await?;
        }
        let mut store = Store::open_without_logins(&url).await?;
        store.lead = lead.clone();
        let mut fence = None;
        let held = match (session, store.file()) {
            (Some(held), _) => {
                if let LockHandle::Session { id, .. } = &held {
                    store.refuse_former_primary(&contender).await?;
                    fence = login_file.as_deref().map(|file| mark_login_file(file, &store)).transpose()?;
                    store.begin_term(id, &contender).await?;
                }
                held
            }
            (None, Some(path)) => LockHandle::File { _lock: lock_file(&path, Instant::now(), store.shown()).await? },
            (None, None) => LockHandle::InMemory,
        };
        let succession = fence.as_ref().map(|fence| Succession::watch(fence, &contender));
        // Only now: until then, the former leader could change them.
        let mut store = store.with_logins(login_file, fence)?;
        if store.credentials.path().is_none()
            && let Some(logins) = contender.former_logins()
        {
            store.credentials = logins;
        }
        let noted = store.check_logins(lost_logins).await?;
        store.take_logins_out().await?;
        if let Some(follower) = follower {
            follower.hand_over(&store).await?;
        }
        if !matches!(held, LockHandle::Session { .. }) {
            lead.hold_always();
            store.clear_cache();
        }
        store.tie_logins(noted).await?;
        Ok((store, LeaderLock { held, lead, succession }))
    }
}

impl Store {
    /// Opens a database that no controller works on, and keeps them out. It has no logins, and leaves nothing beside
    /// the login file: the controller may be another user.
    pub(crate) async fn open_to_restore(url: &str) -> Result<(Self, LeaderLock)> {
        sqlx::any::install_default_drivers();
        let lead = LeaderLease::default();
        let contender = Contender::default();
        let session = match server_of(url)? {
            Some(server) => Some(wait_for_session(&server, url, WaitPolicy::UntilStopped, &contender, &lead).await?),
            None => None,
        };
        let mut store = Self::open_without_logins(url).await?;
        store.lead = lead.clone();
        let held = match (session, store.file()) {
            (Some(held), _) => held,
            (None, Some(path)) => LockHandle::File { _lock: lock_file(&path, Instant::now(), store.shown()).await? },
            (None, None) => LockHandle::InMemory,
        };
        if let LockHandle::Session { id, .. } = &held {
            store.begin_term(id, &contender).await?;
        }
        Ok((store, LeaderLock { held, lead, succession: None }))
    }

    /// What this process knows of its lead.
    #[must_use]
    pub fn lead(&self) -> &LeaderLease {
        &self.lead
    }
}

fn mark_login_file(file: &Path, store: &Store) -> Result<LoginFence> {
    LoginFence::mark(file).map_err(|error| StoreError::Open {
        url: store.shown().to_owned(),
        fault: format!("{}: its directory has to be writable: {error}", file.display()),
    })
}

/// How to connect to the server of a database; `None` if it has none.
fn server_of(url: &str) -> Result<Option<AnyConnectOptions>> {
    if !url.starts_with("postgres") {
        return Ok(None);
    }
    check_one_host(url)?;
    let fault = |error: sqlx::Error| StoreError::Open { url: without_passwords(url), fault: error.to_string() };
    url.parse().map(Some).map_err(fault)
}

/// Waits for the lock of a server's database.
async fn wait_for_session(
    server: &AnyConnectOptions,
    url: &str,
    patience: WaitPolicy,
    contender: &Contender,
    lead: &LeaderLease,
) -> Result<LockHandle> {
    let started = Instant::now();
    let mut said = String::new();
    // Settings that have worked once are right, so a later error is the server's or its proxy's, whatever its code.
    let mut has_reached_server = false;
    loop {
        let checked = Instant::now();
        let attempt = try_to_lock(server, contender).await;
        has_reached_server |= attempt.is_ok();
        match (attempt, patience) {
            (Ok(Attempt::Held(session)), _) => return Ok(LockHandle::watching(session, checked, lead)),
            (Ok(Attempt::HeldBy(_)), WaitPolicy::Standby) => said.clear(),
            (Ok(Attempt::HeldBy(_)), WaitPolicy::UntilStopped) => {
                if started.elapsed() > TIMEOUT {
                    return Err(StoreError::taken("database, by another controller:", without_passwords(url)));
                }
            }
            (Err(fault), WaitPolicy::Standby) if has_reached_server || fault.retryable() => {
                let fault = fault.to_string();
                if fault != said {
                    tracing::warn!(fault, "this controller waits for the database");
                    said = fault;
                }
            }
            (Err(fault), _) => {
                return Err(StoreError::Open { url: without_passwords(url), fault: fault.to_string() });
            }
        }
        tokio::time::sleep(match patience {
            WaitPolicy::Standby => STANDBY_INTERVAL,
            WaitPolicy::UntilStopped => RETRY_INTERVAL,
        })
        .await;
    }
}

/// Tries once to take the lock. The database does not always notice that a connection has ended, so this ends a former
/// session of the same controller that still has it.
async fn try_to_lock(server: &AnyConnectOptions, contender: &Contender) -> Result<Attempt> {
    let attempt = Session::take(server, contender.session_name()).await?;
    if let Attempt::HeldBy(Some(holder)) = &attempt
        && contender.owns(holder.name())
    {
        tracing::warn!(%holder, "this controller's former session still has the lock and is terminated");
        holder.end(server).await?;
    }
    Ok(attempt)
}

impl LockHandle {
    /// Checks the session from now on; it was given the lock after `checked`.
    fn watching(mut session: Session, checked: Instant, lead: &LeaderLease) -> Self {
        lead.extend(checked);
        let (id, lead) = (session.id().clone(), lead.clone());
        let mut watch = JoinSet::new();
        watch.spawn(async move {
            let fault = until_lost(&mut session, &lead).await;
            lead.end();
            fault
        });
        Self::Session { id, watch, since: Instant::now() }
    }
}

impl LeaderLock {
    /// Waits until the lock may be lost, and returns why: its session has ended, e.g. because the database restarted,
    /// or does not respond, or another controller has taken the login file over. That session is dropped. Never returns for locks that only end with the process.
    pub async fn lost(&mut self) -> StoreError {
        let LockHandle::Session { watch, .. } = &mut self.held else { return std::future::pending().await };
        let fault = tokio::select! {
            ended = watch.join_next() => match ended {
                Some(Ok(fault)) => fault,
                ended => lock_fault(&format!("the task that checks it has ended: {ended:?}")),
            },
            () = Succession::until_succeeded(self.succession.as_ref()) => {
                lock_fault("another controller has taken the login file over")
            }
        };
        self.lead.end();
        self.held = LockHandle::Lost;
        fault
    }

    pub(crate) fn is_lost(&self) -> bool {
        matches!(self.held, LockHandle::Lost)
    }

    /// How long a former holder of the lock may still be working. Nothing may be sent to BMCs before that.
    #[must_use]
    pub fn fencing_delay(&self) -> Duration {
        match self.held {
            LockHandle::Session { since, .. } => FENCING_DELAY.saturating_sub(since.elapsed()),
            LockHandle::Lost => FENCING_DELAY,
            LockHandle::File { .. } | LockHandle::InMemory => Duration::ZERO,
        }
    }
}

/// Locks the database's file itself: a separate lock file could be removed and created again by a second controller.
/// The file is opened once and closed only at the end, because each close releases SQLite's locks on it in this
/// process.
pub(crate) async fn lock_file(path: &Path, started: Instant, shown: &str) -> Result<File> {
    let fault = |error: std::io::Error| StoreError::Failed {
        doing: "locking the database for this controller",
        fault: format!("{}: {error}", path.display()),
    };
    let file = File::open(path).map_err(fault)?;
    loop {
        match file.try_lock() {
            Ok(()) => return Ok(file),
            Err(TryLockError::WouldBlock) if started.elapsed() > TIMEOUT => {
                return Err(StoreError::taken("database, by another controller:", shown));
            }
            Err(TryLockError::WouldBlock) => tokio::time::sleep(RETRY_INTERVAL).await,
            Err(TryLockError::Error(error)) => return Err(fault(error)),
        }
    }
}

/// Checks the session until it may have lost the lock, and extends the lead with each check.
async fn until_lost(session: &mut Session, lead: &LeaderLease) -> StoreError {
    loop {
        let checked = Instant::now();
        match tokio::time::timeout(CHECK_TIMEOUT, session.holds()).await {
            Ok(Ok(true)) => lead.extend(checked),
            Ok(Ok(false)) => return lock_fault("the session no longer has it, or the server has become read-only"),
            Ok(Err(error)) => return error,
            Err(_) => return lock_fault("there is no answer"),
        }
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
}

fn lock_fault(fault: &str) -> StoreError {
    StoreError::Failed { doing: "watching the lock of this controller", fault: fault.to_owned() }
}

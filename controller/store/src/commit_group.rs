//! Commits changes that are finished at the same time together: to wait for the disk, and to read what has changed, takes
//! as long for many changes as for one.
//!
//! Writers take turns in one transaction of the database. The first to finish leaves the transaction to the writers that
//! wait already, and queues again behind them, to commit for all. Callers hear of success after the commit.

use std::{
    collections::BTreeMap,
    ops::{Deref, DerefMut},
    sync::Arc,
};

use tokio::{
    runtime::Handle,
    sync::{Mutex, OwnedMappedMutexGuard, OwnedMutexGuard, oneshot},
};

use super::{
    PoolChange, Result, Store, StoreError, Tx, connections::TIMEOUT, credentials::Logins, error::failed,
    in_use::Changes, site_cache::SiteCache, touched::Touched, transaction::SharedTransaction,
};
use crate::Timestamp;

/// Where writers queue.
pub(super) type WriterQueue = Arc<Mutex<Option<CommitGroup>>>;

/// The permit of one writer, which finds the transaction of those before it.
pub(super) type WritePermit = OwnedMutexGuard<Option<CommitGroup>>;

/// Writers in one transaction at most. PostgreSQL becomes slow with more than 64 savepoints.
const MOST: usize = 60;

const BEGINNING: &str = "starting a transaction";

/// A transaction of the database in which several writers work, one after the other.
#[derive(Debug)]
pub(super) struct CommitGroup {
    /// Taken back before the next transaction can begin, so it stands before `connection`.
    finished: Finished,
    /// Where to tell the finished writers how the commit went.
    callers: Vec<oneshot::Sender<Result<()>>>,
    /// The addresses and numbers that each of them has claimed or released.
    held: Vec<Vec<PoolChange>>,
    connection: Box<SharedTransaction>,
    cache: Arc<SiteCache>,
    /// Whether somebody queues to commit it.
    is_awaited: bool,
}

impl CommitGroup {
    /// Whether another writer can join it.
    fn has_room(&self) -> bool {
        (1..MOST).contains(&self.callers.len())
    }
}

/// What writers have changed.
#[derive(Debug)]
pub(super) struct Finished {
    pub(super) in_use: Changes,
    pub(super) touched: Touched,
    /// Changed logins as they were before. The new ones are on disk already.
    pub(super) former_logins: Logins,
    /// Whether work orders have changed, which others wait for.
    pub(super) changes_work: bool,
}

impl Finished {
    fn append(&mut self, other: Self) {
        self.in_use.append(other.in_use);
        self.touched.append(other.touched);
        for (machine, login) in other.former_logins {
            self.former_logins.entry(machine).or_insert(login);
        }
        self.changes_work |= other.changes_work;
    }
}

/// A writer's place in the transaction. When it is dropped, it is the next writer's turn.
#[derive(Debug)]
pub(super) struct Seat {
    group: OwnedMappedMutexGuard<Option<CommitGroup>, CommitGroup>,
    store: Store,
}

impl Seat {
    pub(super) fn cache(&self) -> &Arc<SiteCache> {
        &self.group.cache
    }

    /// What finished writers have changed since the last commit.
    pub(super) fn touched_before(&self) -> &Touched {
        &self.group.finished.touched
    }

    /// Leaves the changes to be committed. The receiver hears how that went.
    pub(super) fn finish(mut self, mut changes: Finished) -> oneshot::Receiver<Result<()>> {
        let (caller, answer) = oneshot::channel();
        let number = self.group.callers.len();
        self.group.connection.finish(number);
        self.group.held.push(std::mem::take(&mut changes.touched.held));
        self.group.finished.append(changes);
        self.group.callers.push(caller);
        answer
    }
}

impl Drop for Seat {
    fn drop(&mut self) {
        if std::mem::replace(&mut self.group.is_awaited, true) {
            return;
        }
        if let Ok(runtime) = Handle::try_current() {
            let store = self.store.clone();
            runtime.spawn(async move {
                // Lets calls join that have arrived but not run yet: a commit for one takes nearly as long as for twenty.
                for _ in 0..2 {
                    tokio::task::yield_now().await;
                }
                let permit = Arc::clone(&store.queue).lock_owned().await;
                drop(store.commit_group(permit).await);
            });
        }
    }
}

impl Deref for Seat {
    type Target = SharedTransaction;

    fn deref(&self) -> &SharedTransaction {
        &self.group.connection
    }
}

impl DerefMut for Seat {
    fn deref_mut(&mut self) -> &mut SharedTransaction {
        &mut self.group.connection
    }
}

impl Store {
    /// Waits for this process's other writers, and commits what they have finished.
    pub(super) async fn write_permit(&self) -> Result<WritePermit> {
        let permit = self.next_permit().await?;
        self.committed(permit).await
    }

    async fn next_permit(&self) -> Result<WritePermit> {
        let permit = tokio::time::timeout(TIMEOUT, Arc::clone(&self.queue).lock_owned()).await;
        permit.map_err(|_| failed(BEGINNING)(sqlx::Error::PoolTimedOut))
    }

    /// A place in the transaction of the writers before, or in a new one, always if it has to be `alone`. If that takes
    /// statements, they run in a task of their own: a caller that goes away must not leave a transaction that nobody ends.
    pub(super) async fn seat(&self, alone: bool) -> Result<Seat> {
        let permit = self.next_permit().await?;
        let is_ready = permit.as_ref().is_some_and(|group| !alone && group.has_room() && group.connection.is_clean());
        let store = self.clone();
        let seat = Box::pin(async move { store.take_seat(permit, alone).await });
        let seat = if is_ready { Ok(seat.await) } else { tokio::spawn(seat).await };
        seat.unwrap_or_else(|error| Err(StoreError::Failed { doing: BEGINNING, fault: error.to_string() }))
    }

    async fn take_seat(&self, mut permit: WritePermit, alone: bool) -> Result<Seat> {
        let has_room = match &mut *permit {
            Some(group) if !alone && group.has_room() => group.connection.next_writer().await.is_ok(),
            _ => false,
        };
        if !has_room {
            permit = self.commit_group(permit).await;
        }
        loop {
            match OwnedMutexGuard::try_map(permit, Option::as_mut) {
                Ok(group) => return Ok(Seat { group, store: self.clone() }),
                Err(free) => permit = free,
            }
            let group = self.new_group(&mut permit).await?;
            *permit = Some(group);
        }
    }

    async fn new_group(&self, permit: &mut WritePermit) -> Result<CommitGroup> {
        let cache = self.cached_for_writer(permit).await?;
        let begun = self.writing.noted_if_failed(self.begin_as_leader(self.beginning()).await)?;
        Ok(CommitGroup {
            finished: Finished {
                in_use: Changes::of(&self.in_use),
                touched: Touched::default(),
                former_logins: Logins::new(),
                changes_work: false,
            },
            callers: Vec::new(),
            held: Vec::new(),
            connection: SharedTransaction::new(begun, &self.load),
            cache,
            is_awaited: false,
        })
    }

    /// Ends the transaction of the writers before, in a task of its own: a caller that goes away must not separate the
    /// commit from what belongs to it.
    async fn committed(&self, permit: WritePermit) -> Result<WritePermit> {
        if permit.is_none() {
            return Ok(permit);
        }
        let store = self.clone();
        let done = tokio::spawn(async move { store.commit_group(permit).await }).await;
        done.map_err(|error| StoreError::Failed { doing: BEGINNING, fault: error.to_string() })
    }

    /// Commits what is finished, and tells the callers.
    async fn commit_group(&self, mut permit: WritePermit) -> WritePermit {
        if let Some(mut group) = permit.take().filter(|group| !group.callers.is_empty()) {
            let callers = std::mem::take(&mut group.callers);
            let done = self.commit_changes(group).await;
            for (number, caller) in callers.into_iter().enumerate() {
                let error = done.as_ref().map_or_else(Some, |refused| refused.get(&number));
                // It may have gone away.
                let _ = caller.send(error.cloned().map_or(Ok(()), Err));
            }
        }
        permit
    }

    /// Returns the writers whose rows the database has refused, by their numbers.
    async fn commit_changes(&self, mut group: CommitGroup) -> Result<BTreeMap<usize, StoreError>> {
        let former_logins = std::mem::take(&mut group.finished.former_logins);
        let cache = Arc::clone(&group.cache);
        let changes_work = group.finished.changes_work;
        let mut refused = BTreeMap::new();
        let done = async {
            refused = group.connection.close().await?;
            for (number, held) in group.held.into_iter().enumerate() {
                if !refused.contains_key(&number) {
                    group.finished.touched.held.extend(held);
                } else if !held.is_empty() {
                    group.finished.in_use.invalidate();
                }
            }
            let mut tx = Tx {
                in_use: group.finished.in_use,
                inner: TxConnection::Own(group.connection),
                changes_work,
                credentials: Arc::clone(&self.credentials),
                logins: Logins::new(),
                touched: group.finished.touched,
                what: String::new(),
                author: None,
                cache: Some(group.cache),
            };
            let changed = tx.read_changes().await?;
            if self.server().is_some() {
                tx.log_changes(&changed).await?;
            }
            #[cfg(test)]
            tests::die_if_told("before the commit");
            tx.commit().await?;
            #[cfg(test)]
            tests::die_if_told("after the commit");
            Ok::<_, StoreError>(changed)
        };
        match self.writing.noted(done.await) {
            Ok(changed) => {
                // The former records are freed where no writer waits for that.
                let former: Vec<_> = changed.hosts.iter().filter_map(|(host, _)| cache.host(host)).collect();
                cache.publish(changed, Timestamp::now());
                tokio::spawn(async move { drop(former) });
            }
            Err(error) => {
                self.credentials.put_back(former_logins, cache.is_invalid())?;
                return Err(error);
            }
        }
        #[cfg(test)]
        tests::die_if_told("after it was published");
        if changes_work {
            self.writing.work_changed();
        }
        Ok(refused)
    }
}

/// The transaction that a [`Tx`] works in.
#[derive(Debug)]
pub(super) enum TxConnection {
    /// Only this one does: a reader, or whoever commits for all writers.
    Own(Box<SharedTransaction>),
    /// A writer, which has its turn.
    Shared(Seat),
}

impl Deref for TxConnection {
    type Target = SharedTransaction;

    fn deref(&self) -> &SharedTransaction {
        match self {
            Self::Own(connection) => connection,
            Self::Shared(seat) => seat,
        }
    }
}

impl DerefMut for TxConnection {
    fn deref_mut(&mut self) -> &mut SharedTransaction {
        match self {
            Self::Own(connection) => connection,
            Self::Shared(seat) => seat,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{env, process::Command};

    use sqlx::{AssertSqlSafe, Connection as _};
    use uuid::Uuid;

    use super::*;
    use crate::{Address, AddressPool};

    /// Environment variables of a process that dies: its database, and when it dies.
    const DATABASE: &str = "TEST_DATABASE";
    const DIES: &str = "TEST_DIES";

    pub(super) fn die_if_told(point: &str) {
        if env::var(DIES).is_ok_and(|dies| dies == point) {
            std::process::abort();
        }
    }

    async fn claim(store: Store, address: String) {
        let mut tx = store.write().await.unwrap();
        let owner = format!("owner of {address}");
        let (pool, since) = (AddressPool::Instance, Timestamp::now());
        let claim = Address { address: address.parse().unwrap(), pool, owner, since, forgotten_at: None };
        tx.claim_address(&claim).await.unwrap();
        tx.commit().await.unwrap();
        println!("{address} was promised");
    }

    /// The process of [`a_killed_controller_has_done_all_or_nothing`] that dies.
    #[tokio::test]
    #[ignore = "started by another test"]
    async fn two_callers_until_the_process_dies() {
        let url = env::var(DATABASE).expect("this is started by another test");
        let store = Store::open(&url).await.unwrap();
        tokio::join!(claim(store.clone(), "192.0.2.1".into()), claim(store, "192.0.2.2".into()));
    }

    async fn dies(url: &str, point: &str) -> (Vec<String>, bool) {
        let mut process = Command::new(env::current_exe().unwrap());
        process.args(["--exact", "store::commit_group::tests::two_callers_until_the_process_dies"]);
        process.args(["--ignored", "--nocapture"]).env(DATABASE, url).env(DIES, point);
        let said = process.output().unwrap();
        assert!(!said.status.success(), "{point}: it lived");
        let store = Store::open(url).await.unwrap();
        assert_eq!(store.check_cache().await.unwrap(), 0);
        let held = store.read().await.unwrap().addresses().await.unwrap();
        let promised = String::from_utf8_lossy(&said.stdout).contains("was promised");
        (held.iter().map(|held| held.address.to_string()).collect(), promised)
    }

    /// Nobody has heard of success yet at any of these points. What is committed then is found by the next controller.
    const POINTS: [(&str, &[&str]); 3] = [
        ("before the commit", &[]),
        ("after the commit", &["192.0.2.1", "192.0.2.2"]),
        ("after it was published", &["192.0.2.1", "192.0.2.2"]),
    ];

    #[tokio::test]
    async fn a_killed_controller_has_done_all_or_nothing() {
        for (point, held) in POINTS {
            let dir = tempfile::tempdir().unwrap();
            let url = format!("sqlite:{}", dir.path().join("site.db").display());
            assert_eq!(dies(&url, point).await, (held.iter().map(ToString::to_string).collect(), false), "{point}");
        }
    }

    #[tokio::test]
    #[ignore = "needs PostgreSQL"]
    async fn needs_postgres_a_killed_controller_has_done_all_or_nothing() {
        let server = testbed::real::shared_postgres();
        sqlx::any::install_default_drivers();
        let mut connection = sqlx::AnyConnection::connect(&format!("{server}/postgres")).await.unwrap();
        for (point, held) in POINTS {
            let name = format!("site_{}", Uuid::new_v4().simple());
            sqlx::raw_sql(AssertSqlSafe(format!("CREATE DATABASE {name}"))).execute(&mut connection).await.unwrap();
            let found = dies(&format!("{server}/{name}"), point).await;
            assert_eq!(found, (held.iter().map(ToString::to_string).collect(), false), "{point}");
        }
    }
}

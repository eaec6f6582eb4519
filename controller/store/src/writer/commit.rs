//! Gives writers their turns in a commit group, and commits it.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use tokio::{sync::OwnedMutexGuard, time::timeout};
use types::Timestamp;

use super::{
    commit_group::{CommitGroup, Finished, WritePermit},
    handle::Store,
    in_use::Changes,
    priority::Priority,
    touched::{Parts, Touched},
    tx::{Tx, TxConnection, WriterGuard},
};
use crate::{
    error::{Result, StoreError, failed},
    logins::Logins,
    sql::{AnswerWatch, SharedTransaction, TIMEOUT},
};

const BEGINNING: &str = "starting a transaction";

/// A caller waits so long for a place in the queue, mostly behind its own calls.
const PLACE_TIMEOUT: Duration = Duration::from_secs(60);

impl Store {
    /// Waits for this process's other writers, and commits what they have finished.
    pub(crate) async fn write_permit(&self) -> Result<WritePermit> {
        let permit = self.next_permit().await?;
        self.committed(permit).await
    }

    async fn next_permit(&self) -> Result<WritePermit> {
        let busy = |_| failed(BEGINNING)(sqlx::Error::PoolTimedOut);
        let place = timeout(PLACE_TIMEOUT, self.places.take(Priority::current())).await.map_err(busy)?;
        timeout(TIMEOUT, self.places.turn(place, &self.queue)).await.map_err(busy)
    }

    /// A place in the transaction of the writers before, or in a new one, always if it has to be `alone`. If that takes
    /// statements, they run in a task of their own: a caller that goes away must not leave a transaction that nobody ends.
    pub(crate) async fn guard(&self, alone: bool) -> Result<WriterGuard> {
        let permit = self.next_permit().await?;
        let is_cut_off = Priority::current() == Priority::CutOff;
        let would_delay_cut_off = !is_cut_off && permit.as_ref().is_some_and(|group| group.has_cut_off);
        let alone = alone || would_delay_cut_off;
        let is_ready = permit.as_ref().is_some_and(|group| !alone && group.has_room() && group.connection.is_clean());
        let store = self.clone();
        let guard = Box::pin(async move { store.join_group(permit, alone).await });
        let guard = if is_ready { Ok(guard.await) } else { tokio::spawn(guard).await };
        let mut guard = guard.map_err(|error| StoreError::Failed { doing: BEGINNING, fault: error.to_string() })??;
        guard.group.has_cut_off |= is_cut_off;
        Ok(guard)
    }

    async fn join_group(&self, mut permit: WritePermit, alone: bool) -> Result<WriterGuard> {
        let has_room = match &mut *permit {
            Some(group) if !alone && group.has_room() => group.connection.next_writer().await.is_ok(),
            _ => false,
        };
        if !has_room {
            permit = self.commit_group(permit).await;
        }
        loop {
            match OwnedMutexGuard::try_map(permit, Option::as_mut) {
                Ok(group) => return Ok(WriterGuard { group, store: self.clone() }),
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
            connection: SharedTransaction::new(begun, AnswerWatch::of(&self.writers), &self.load),
            cache,
            is_awaited: false,
            has_changes: false,
            has_cut_off: false,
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
    pub(super) async fn commit_group(&self, mut permit: WritePermit) -> WritePermit {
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
        let has_changes = group.has_changes;
        let mut refused = BTreeMap::new();
        let done = async {
            self.writing.still_there()?;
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
                changes_work,
                touched: group.finished.touched,
                ..self.new_tx(TxConnection::Own(group.connection), Some(group.cache))
            };
            let (changed, rows) = tx.read_changes().await?;
            if self.server().is_some() {
                tx.log_changes(&changed).await?;
            }
            #[cfg(test)]
            tests::die_if_told("before the commit");
            tx.commit().await?;
            #[cfg(test)]
            tests::die_if_told("after the commit");
            Ok::<_, StoreError>((changed, rows))
        };
        let done = done.await;
        // A commit without changes succeeds on a full disk, too.
        let done = if has_changes { self.writing.noted(done) } else { self.writing.noted_if_failed(done) };
        match done {
            Ok((changed, rows)) => {
                rows.publish(&cache);
                // The former records are freed where no writer waits for that.
                let former: Vec<_> = changed.hosts.iter().filter_map(|(host, _)| cache.host(host)).collect();
                cache.publish(changed, Timestamp::now());
                tokio::spawn(async move { drop(former) });
            }
            Err(error) => {
                self.credentials.roll_back(former_logins, cache.is_invalid())?;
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

impl Tx {
    /// Commits all writes of the transaction.
    ///
    /// # Errors
    /// If the database fails; then nothing was written. [`StoreError::Gone`] if the database's file was removed.
    pub async fn commit(mut self) -> Result<()> {
        self.admit_changes()?;
        let act = self.record_audit_event().await?;
        if let Some(store) = self.store() {
            store.writing.count_change();
        }
        self.confirm().await?;
        if let Some(what) = act {
            tracing::info!(what, "the site was changed");
        }
        Ok(())
    }

    /// Commits the store's own notes, which are no change of the site.
    pub(crate) async fn commit_notes(mut self) -> Result<()> {
        self.admit_changes()?;
        self.confirm().await
    }

    /// Refuses a writer for whose changes the disk has no room.
    fn admit_changes(&mut self) -> Result<()> {
        if let TxConnection::Shared(guard) = &mut self.inner {
            let writing = &guard.store.writing;
            writing.noted_if_failed(writing.disk.admit(self.reserve))?;
            guard.group.has_changes = true;
        }
        Ok(())
    }

    /// Ends a transaction that has changed nothing, once what it has read is committed.
    pub async fn confirm(mut self) -> Result<()> {
        let doing = "committing";
        if self.inner.has_failed() {
            let fault = "one of its statements has failed".to_owned();
            return Err(StoreError::Failed { doing, fault });
        }
        if !self.logins.is_empty() {
            // Logins are not rolled back for one writer of a batch.
            self.inner.catch_up().await?;
            self.stamp_logins().await?;
        }
        // Before the rows, so that no row is without its login.
        for machine in self.logins.keys().filter_map(|machine| machine.parse().ok()) {
            self.touched.add(machine, Parts::all());
        }
        let former_logins = self.credentials.keep(std::mem::take(&mut self.logins))?;
        match self.inner {
            TxConnection::Shared(guard) => {
                let Self { in_use, touched, changes_work, .. } = self;
                let answer = guard.finish(Finished { in_use, touched, former_logins, changes_work });
                let broken_off = |_| Err(StoreError::Failed { doing, fault: "the commit broke off".to_owned() });
                answer.await.unwrap_or_else(broken_off)
            }
            TxConnection::Own(connection) => {
                self.in_use.committing();
                let done = connection.commit().await;
                if let (Err(error), Some(cache)) = (&done, &self.cache)
                    && error.as_database_error().is_none()
                {
                    // The database has not answered, so it may have committed.
                    cache.invalidate();
                }
                done.map_err(failed(doing))?;
                self.in_use.committed();
                Ok(())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{env, process::Command};

    use sqlx::{AssertSqlSafe, Connection as _};
    use uuid::Uuid;

    use super::*;
    use fleet::{Address, AddressPool};

    /// Environment variables of a process that dies: its database, and when it dies.
    const DATABASE: &str = "TEST_DATABASE";
    const DIES: &str = "TEST_DIES";

    pub(crate) fn die_if_told(point: &str) {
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
        process.args(["--exact", "writer::commit::tests::two_callers_until_the_process_dies"]);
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

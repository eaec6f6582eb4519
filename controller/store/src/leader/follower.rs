//! A standby's copy of the site in memory, so that it need not read a large site when it takes over. For the leader lock.
//!
//! Each commit on PostgreSQL adds to a log which hosts, VPCs and addresses it changes, and the standby reads those again. Its copy is
//! good as long as the log has the entry that it read last, and the tables are those of its release. Otherwise it has
//! fallen too far behind, or the database was restored or migrated, and it reads everything again.

use std::{collections::BTreeSet, convert::Infallible, net::IpAddr, path::PathBuf, sync::Arc, time::Duration};

use fleet::{CacheWriter, HostRecord, SiteUpdate, VpcId};
use proto::MachineId;
use types::Timestamp;
use uuid::Uuid;

use super::login_generation::LoginWatch;
use crate::{
    error::{Result, StoreError, failed},
    sql::{MIGRATOR, Row},
    writer::{Store, Tx, stored},
};

/// Entries that the log keeps: those of minutes on the busiest site.
const KEPT: i64 = 50_000;
/// Time between two looks at the log, and up to which it grows while they fail.
const INTERVAL: Duration = Duration::from_millis(500);
const MAX_PAUSE: Duration = Duration::from_secs(60);
/// Time limit for reading the whole site.
const TIMEOUT: Duration = Duration::from_secs(300);

const DOING: &str = "following the active controller";

/// The site as it was after an entry of the log, without what [`Tx::complete`] adds.
pub(crate) struct Follower {
    /// Only for reading. Its logins are those of the time when it was opened.
    store: Store,
    cache: CacheWriter,
    /// Number and id of the entry.
    last: (i64, String),
}

impl Follower {
    /// Makes a copy, and keeps it up to date. It can be ended at any point.
    pub(crate) async fn follow(copy: &mut Option<Self>, url: &str, login_file: Option<&PathBuf>) -> Infallible {
        let (mut pause, mut logins) = (INTERVAL, LoginWatch::default());
        loop {
            tokio::time::sleep(pause).await;
            let silent = |_| Err(StoreError::Unavailable { doing: DOING, fault: "there is no answer".to_owned() });
            let stepped = tokio::time::timeout(TIMEOUT, Self::step(copy, url, login_file)).await.unwrap_or_else(silent);
            pause = if stepped.is_ok() { INTERVAL } else { (2 * pause).min(MAX_PAUSE) };
            if let Err(fault) = stepped {
                tracing::warn!(%fault, "this standby cannot follow the site, so taking over can take longer");
            } else if let Some(known) = copy {
                let _ = tokio::time::timeout(TIMEOUT, logins.look(&known.store)).await;
            }
        }
    }

    async fn step(copy: &mut Option<Self>, url: &str, login_file: Option<&PathBuf>) -> Result<()> {
        match copy {
            None => *copy = Self::load(url, login_file.cloned()).await?,
            Some(known) => {
                if !known.catch_up(&mut known.store.read().await?).await? {
                    *copy = None;
                }
            }
        }
        Ok(())
    }

    /// `None` if the database is of another release.
    async fn load(url: &str, login_file: Option<PathBuf>) -> Result<Option<Self>> {
        let store = Store::open_to_follow(url)?;
        if !store.read().await?.is_of_this_release().await? {
            return Ok(None);
        }
        let store = store.with_logins(login_file, None)?;
        let mut tx = store.read().await?;
        let newest = sqlx::query("SELECT number, id FROM change_log ORDER BY number DESC LIMIT 1");
        let last = entry(&Row(&newest.fetch_one(&mut *tx.inner).await.map_err(failed(DOING))?))?;
        let cache = tx.hosts_and_vpcs().await?;
        tracing::info!("this standby has the site in memory");
        Ok(Some(Self { store, cache, last }))
    }

    /// False if the copy no longer fits the database.
    async fn catch_up(&mut self, tx: &mut Tx) -> Result<bool> {
        if !tx.is_of_this_release().await? {
            return Ok(false);
        }
        let since = sqlx::query("SELECT * FROM change_log WHERE number >= $1 ORDER BY number").bind(self.last.0);
        let rows = since.fetch_all(&mut *tx.inner).await.map_err(failed(DOING))?;
        if rows.first().map(|row| entry(&Row(row))).transpose()?.as_ref() != Some(&self.last) {
            tracing::warn!("this standby has lost its place in the database's log, and reads the site again");
            return Ok(false);
        }
        let (mut hosts, mut vpcs, mut last) = (BTreeSet::new(), BTreeSet::new(), self.last.clone());
        let mut addresses = BTreeSet::new();
        for row in rows.iter().skip(1).map(Row) {
            hosts.extend(row.list::<MachineId>("hosts")?);
            vpcs.extend(row.list::<VpcId>("vpcs")?);
            addresses.extend(row.list::<IpAddr>("addresses")?);
            last = entry(&row)?;
        }
        let (hosts, vpcs) = (tx.stored(&Vec::from_iter(hosts)).await?, tx.stored_vpcs(vpcs).await?);
        let held = tx.stored_addresses(addresses).await?;
        self.cache.publish(SiteUpdate { hosts, vpcs, held, ..SiteUpdate::default() }, Timestamp::now());
        self.last = last;
        Ok(true)
    }

    /// Makes the copy the site in memory of a store whose term has begun, if it still fits the database.
    pub(crate) async fn hand_over(mut self, store: &Store) -> Result<()> {
        let _permit = store.write_permit().await?;
        let mut tx = store.read().await?;
        if !self.catch_up(&mut tx).await? {
            return Ok(());
        }
        let Self { store: former, cache, .. } = self;
        for machine in store.credentials.differing_from(&former.credentials) {
            let Some(mut record) = cache.host_of(&machine).map(|record| HostRecord::clone(&record)) else { continue };
            tx.add_logins(&mut record);
            cache.publish(SiteUpdate { hosts: vec![stored(record)], ..SiteUpdate::default() }, Timestamp::now());
        }
        tx.complete(&cache).await?;
        store.cache.store(Some(Arc::new(cache)));
        Ok(())
    }
}

fn entry(row: &Row<'_>) -> Result<(i64, String)> {
    Ok((row.int("number")?, row.text("id")?))
}

impl Tx {
    /// Adds what this transaction has changed to the log.
    pub(crate) async fn log_changes(&mut self, changed: &SiteUpdate) -> Result<()> {
        let addresses: Vec<_> = changed.held.iter().filter_map(|change| Some(change.address()?.to_string())).collect();
        if changed.hosts.is_empty() && changed.vpcs.is_empty() && addresses.is_empty() {
            return Ok(());
        }
        sqlx::query(
            "WITH old AS (DELETE FROM change_log WHERE number = (SELECT MAX(number) FROM change_log) - $1) \
             INSERT INTO change_log (number, id, hosts, vpcs, addresses) \
             SELECT COALESCE(MAX(number), 0) + 1, $2, $3, $4, $5 FROM change_log",
        )
        .bind(KEPT)
        .bind(Uuid::new_v4().to_string())
        .bind(changed.hosts.iter().map(|(id, _)| id.as_str()).collect::<Vec<_>>().join(" "))
        .bind(changed.vpcs.iter().map(|(id, _)| id.to_string()).collect::<Vec<_>>().join(" "))
        .bind(addresses.join(" "))
        .execute(&mut *self.inner)
        .await
        .map_err(failed("logging changes for standbys"))?;
        Ok(())
    }

    async fn is_of_this_release(&mut self) -> Result<bool> {
        let newest = sqlx::query("SELECT MAX(version) AS version FROM _sqlx_migrations");
        let newest = Row(&newest.fetch_one(&mut *self.inner).await.map_err(failed(DOING))?).int_if_any("version")?;
        Ok(newest == MIGRATOR.iter().map(|migration| migration.version).max())
    }
}

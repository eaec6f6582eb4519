//! New versions for the networks of instances, after a change of something that they share.
//!
//! Many would hold all other writers up. So the change only stores which are due, and batches of them follow in transactions
//! of their own, also after a crash. Until its batch, an instance counts as not confirmed, for its tenant and for the release
//! of a VPC or segment. Its DPU can get the new content under the present version, but never the old one under the next.
//!
//! An instance whose host waits for its first restart has a batch of its own, which waits for that too.

use std::collections::HashSet;

use fleet::{
    DueBatches, Instance, InstanceId,
    network::{is_being_handed_over, settles_for_tenant},
};
use types::Timestamp;

use crate::{
    dirty_hosts::DirtyHosts,
    error::{Result, failed},
    sql::{BatchStatement, Row},
    writer::{Store, Tx},
};

/// No transaction gives more instances their versions than this, because a quarantine waits for its end.
const BATCH_SIZE: usize = 100;
/// A change of up to so many instances is recorded for each of their hosts. A larger one is recorded once.
const MAX_RECORDED: usize = 1_000;

const DOING: &str = "giving many instances new versions";

static ADD: BatchStatement = BatchStatement {
    text: "INSERT INTO due_renewals (instances, number, cause, author) SELECT * FROM $rows",
    doing: DOING,
    refusal: None,
};

impl Tx {
    /// Gives the networks of different instances their next versions, or leaves that to [`Store::renew_next_slice`].
    pub async fn renew_or_defer(
        &mut self,
        instances: Vec<Instance>,
        cause: &str,
        author: &str,
        now: Timestamp,
    ) -> Result<()> {
        let author = self.author_name_or(author).to_owned();
        let waits = |instance: &Instance| {
            let record = self.cache.as_ref().and_then(|cache| cache.host(&instance.host));
            record.is_some_and(|record| settles_for_tenant(&record, now))
        };
        let (waiting, mut instances): (Vec<_>, Vec<_>) = instances.into_iter().partition(waits);
        if instances.len() <= BATCH_SIZE {
            self.renew_instances(std::mem::take(&mut instances), cause, &author, now).await?;
            if waiting.is_empty() {
                return Ok(());
            }
        }
        if instances.len() <= MAX_RECORDED {
            self.hosts_changed_later.extend(instances.iter().map(|instance| instance.host.clone()));
        }
        let due = self.due_renewals().await?;
        let next = due.keys().last().map_or(0, |last| last + 1);
        // One version covers all changes before it, so changes in a row do not pile up.
        let due: HashSet<InstanceId> = due.into_values().flatten().collect();
        let [ids, waiting] = [instances, waiting].map(|instances| {
            let ids = instances.into_iter().filter(|instance| !due.contains(&instance.id));
            ids.map(|instance| instance.id.to_string()).collect::<Vec<_>>()
        });
        let row = |(number, ids): (i64, &[String])| ADD.row(ids.join(" ")).int(number).text(cause).text(&author);
        let rows: Vec<_> = (next..).zip(ids.chunks(BATCH_SIZE).chain(waiting.chunks(1))).map(row).collect();
        self.changing_renewals(None).write_all(&rows).await
    }

    /// The instances whose networks have changed since their present versions.
    pub async fn due_renewals(&mut self) -> Result<DueBatches> {
        let rows = sqlx::query("SELECT number, instances FROM due_renewals").fetch_all(&mut *self.inner).await;
        let batch = |row: Row<'_>| Ok((row.int("number")?, HashSet::from_iter(row.list("instances")?)));
        rows.map_err(failed(DOING))?.iter().map(Row).map(batch).collect()
    }

    /// Renews those of a batch that still exist.
    async fn renew_batch(&mut self, number: i64) -> Result<()> {
        let batch = sqlx::query("SELECT * FROM due_renewals WHERE number = $1").bind(number);
        let Some(row) = batch.fetch_optional(&mut *self.inner).await.map_err(failed(DOING))? else {
            // So that memory hears of it.
            self.changing_renewals(None);
            return Ok(());
        };
        let (row, mut instances) = (Row(&row), Vec::new());
        for id in row.list("instances")? {
            instances.extend(self.cached_instance(id).await?);
        }
        self.renew_instances(instances, &row.text("cause")?, &row.text("author")?, Timestamp::now()).await?;
        let done = sqlx::query("DELETE FROM due_renewals WHERE number = $1").bind(number);
        done.execute(self.changing_renewals(Some(number))).await.map(drop).map_err(failed(DOING))
    }
}

impl Store {
    /// Gives some of the instances that are due their new versions, and marks their hosts. If none is, it costs nothing.
    ///
    /// # Errors
    /// If the database fails. Then they stay due.
    pub async fn renew_next_slice(&self, dirty: &DirtyHosts) -> Result<()> {
        let site = self.cached().await?;
        let batches = site.networks().due_batches();
        let waits = |instance: InstanceId| {
            let record = site.host_of_instance(instance).and_then(|host| site.host(&host));
            record.is_some_and(|record| is_being_handed_over(&record, Timestamp::now()))
        };
        let Some((number, _)) = batches.into_iter().find(|(_, only)| !only.is_some_and(waits)) else { return Ok(()) };
        let (mut tx, _) = self.write_alone().await?;
        tx.renew_batch(number).await?;
        let hosts = tx.changed_machines();
        tx.commit().await.map(|()| dirty.mark_routine(hosts))
    }
}

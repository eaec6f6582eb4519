//! Writers that commit together: each hears of its own changes only, and only after the commit.

use std::{
    future::poll_fn,
    pin::Pin,
    task::{Context, Poll},
};

use controller::{
    Timestamp,
    store::{AppliedReport, ApplyMode, HealthReport, SecurityGroup, Store, StoreError, Tx},
};
use proto::{ConfigVersion, MachineId};
use tokio::task::{
    JoinSet,
    coop::{Unconstrained, unconstrained},
};

use crate::support::Database;

on_each_database! {
    waiting_writers_share_a_commit_and_keep_only_their_own_changes,
    a_site_that_writes_without_a_break_can_still_be_read_again,
    rows_of_many_writers_take_one_statement,
    a_refused_row_fails_only_its_own_writer,
    a_writer_reads_rows_that_wait,
    callers_that_go_away_take_nothing_from_others,
}

fn group(name: &str) -> SecurityGroup {
    SecurityGroup {
        name: name.to_owned(),
        tenant: "tenant".to_owned(),
        version: ConfigVersion::first(1),
        stateful_egress: false,
        rules: Vec::new(),
        created_at: Timestamp::now(),
    }
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Writer {
    Commits,
    GivesUp,
    /// Commits although the database has refused one of its changes.
    IsRefused,
}

async fn write(store: Store, name: String, writer: Writer) -> Result<(), StoreError> {
    let mut tx = store.write().await?;
    tx.add_security_group(&group(&name)).await?;
    match writer {
        Writer::Commits => tx.commit().await,
        Writer::GivesUp => Ok(()),
        Writer::IsRefused => {
            tx.add_security_group(&group(&name)).await.unwrap_err();
            tx.commit().await
        }
    }
}

/// Runs a writer until it waits for its turn.
async fn queued<F: Future>(writer: F) -> Pin<Box<Unconstrained<F>>> {
    let mut writer = Box::pin(unconstrained(writer));
    assert!(poll_fn(|context| Poll::Ready(writer.as_mut().poll(context).is_pending())).await);
    writer
}

async fn waiting_writers_share_a_commit_and_keep_only_their_own_changes(database: &Database) {
    let store = Store::open(&database.url).await.unwrap();
    let mut first = store.write().await.unwrap();
    first.add_security_group(&group("first")).await.unwrap();
    let commits = store.load().commits();
    let mut writers = JoinSet::new();
    for n in 0..30 {
        let writer = [Writer::Commits, Writer::GivesUp, Writer::IsRefused][n % 3];
        let done = write(store.clone(), format!("group {n}"), writer);
        writers.spawn(queued(async move { (n, writer, done.await) }).await);
    }
    first.commit().await.unwrap();
    let mut expected = vec!["first".to_owned()];
    while let Some(done) = writers.join_next().await {
        let (n, writer, done) = done.unwrap();
        assert_eq!(done.is_err(), writer == Writer::IsRefused, "{n}: {done:?}");
        if writer == Writer::Commits {
            expected.push(format!("group {n}"));
        }
    }
    expected.sort();
    assert_eq!(store.load().commits() - commits, 1, "eleven writers had something to commit");
    let groups = store.read().await.unwrap().security_groups().await.unwrap();
    assert_eq!(groups.into_iter().map(|group| group.name).collect::<Vec<_>>(), expected);
}

async fn a_site_that_writes_without_a_break_can_still_be_read_again(database: &Database) {
    let store = Store::open(&database.url).await.unwrap();
    let mut writers = JoinSet::new();
    for writer in 0..4 {
        let store = store.clone();
        writers.spawn(async move {
            for n in 0..50 {
                write(store.clone(), format!("group {writer} {n}"), Writer::Commits).await.unwrap();
            }
        });
    }
    while !writers.is_empty() {
        assert_eq!(store.check_cache().await.unwrap(), 0);
        writers.join_next().await.unwrap().unwrap();
    }
    assert_eq!(store.read().await.unwrap().security_groups().await.unwrap().len(), 200);
}

fn machine() -> MachineId {
    format!("fm100hs{:0>52}", 1).parse().unwrap()
}

/// A writer with a report whose row waits for a batch.
async fn reporting(store: &Store, source: usize) -> Result<Tx, StoreError> {
    let report = HealthReport { source: source.to_string(), ..HealthReport::default() };
    let mut tx = store.write_batched().await?;
    tx.put_health_report(&machine(), &AppliedReport { mode: ApplyMode::Merge, report }).await?;
    Ok(tx)
}

async fn sources(tx: &mut Tx) -> Result<Vec<usize>, StoreError> {
    let reports = tx.health_reports(&machine()).await?;
    let mut sources: Vec<usize> = reports.iter().map(|applied| applied.report.source.parse().unwrap()).collect();
    sources.sort_unstable();
    Ok(sources)
}

/// Lets so many writers queue in their order for one commit, and returns their results in that order.
async fn together<T, F>(store: &Store, writers: usize, writer: impl Fn(Store, usize) -> F) -> Vec<T>
where
    T: Send + 'static,
    F: Future<Output = T> + Send + 'static,
{
    let (first, mut tasks, mut results) = (store.write().await.unwrap(), Vec::new(), Vec::new());
    for n in 0..writers {
        tasks.push(tokio::spawn(queued(writer(store.clone(), n)).await));
    }
    first.commit().await.unwrap();
    for task in tasks {
        results.push(task.await.unwrap());
    }
    results
}

async fn rows_of_many_writers_take_one_statement(database: &Database) {
    let store = Store::open(&database.url).await.unwrap();
    store.check_cache().await.unwrap();
    let mut statements = Vec::new();
    for writers in [1, 13] {
        let before = store.load().statements();
        together(&store, writers, async |store, n| reporting(&store, n).await.unwrap().commit().await.unwrap()).await;
        statements.push(store.load().statements() - before);
    }
    assert_eq!(statements[0], statements[1]);
    assert_eq!(sources(&mut store.read().await.unwrap()).await.unwrap(), Vec::from_iter(0..13));
}

async fn a_refused_row_fails_only_its_own_writer(database: &Database) {
    let store = Store::open(&database.url).await.unwrap();
    let results = together(&store, 6, async |store, n| {
        // The last replaces the first's report, which PostgreSQL cannot do in one statement.
        let mut tx = reporting(&store, n % 5).await?;
        if n == 1 || n == 3 {
            tx.set_host_network(&machine(), ConfigVersion::first(1), false, None, Timestamp::now()).await.unwrap();
        }
        tx.commit().await
    });
    let conflicts =
        results.await.into_iter().map(|done| done.err().map(|error| matches!(error, StoreError::Conflict { .. })));
    assert_eq!(Vec::from_iter(conflicts), [None, Some(true), None, Some(true), None, None]);
    assert_eq!(sources(&mut store.read().await.unwrap()).await.unwrap(), [0, 2, 4]);
}

async fn a_writer_reads_rows_that_wait(database: &Database) {
    let store = Store::open(&database.url).await.unwrap();
    // The second gives up before its row is written, the third afterwards.
    let read = together(&store, 4, async |store, n| {
        let mut tx = reporting(&store, n).await.unwrap();
        let read = if n < 2 { Vec::new() } else { sources(&mut tx).await.unwrap() };
        if n == 0 || n == 3 {
            tx.commit().await.unwrap();
        }
        read
    });
    assert_eq!(read.await[2..], [[0, 2], [0, 3]]);
    assert_eq!(sources(&mut store.read().await.unwrap()).await.unwrap(), [0, 3]);
}

async fn callers_that_go_away_take_nothing_from_others(database: &Database) {
    let store = Store::open(&database.url).await.unwrap();
    // Each odd one goes away a step later while it writes the row of the one before.
    together(&store, 24, async |store, n| {
        let mut tx = reporting(&store, n).await.unwrap();
        if n % 2 == 0 {
            return tx.commit().await.unwrap();
        }
        let (mut reading, mut steps) = (std::pin::pin!(sources(&mut tx)), 0..n / 2);
        let step = |context: &mut Context<'_>| match (reading.as_mut().poll(context), steps.next()) {
            (Poll::Pending, Some(_)) => Poll::Pending,
            _ => Poll::Ready(()),
        };
        std::future::poll_fn(step).await;
    })
    .await;
    assert_eq!(sources(&mut store.read().await.unwrap()).await.unwrap(), Vec::from_iter((0..24).step_by(2)));
}

//! A controller whose database is far behind refuses reports at once, so that it can catch up.

use futures_util::FutureExt as _;
use tokio::task::JoinSet;
use tonic::Code;

use crate::support::{ManagedSite, acknowledgement, dpu, host};

#[tokio::test]
async fn a_long_queue_of_writers_takes_only_reports_of_quarantined_hosts() {
    let site = ManagedSite::start(3, "Ready").await;
    let operator = app::ops::Caller::new(app::ops::Role::Operator, None);
    site.app.operations().set_quarantine(&operator, &host(3), None).await.unwrap();
    let report_of = async |n| acknowledgement(&dpu(n, 0), &site.config(&dpu(n, 0)).await.unwrap());
    let repeated = report_of(1).await;
    let new = report_of(2).await;
    let quarantined = report_of(3).await;
    site.report(repeated.clone()).await.unwrap();

    let slow_writer = site.store.write().await.unwrap();
    let mut writers = JoinSet::new();
    for _ in 0..500 {
        let store = site.store.clone();
        writers.spawn(async move { store.write().await.map(drop) });
    }
    while site.store.queued_writers() < 500 {
        tokio::task::yield_now().await;
    }
    site.report(repeated).await.unwrap();
    assert_eq!(site.report(new.clone()).await.unwrap_err().code(), Code::ResourceExhausted);
    let mut urgent = Box::pin(site.report(quarantined));
    assert!((&mut urgent).now_or_never().is_none(), "it waits for its turn");

    writers.shutdown().await;
    drop(slow_writer);
    urgent.await.unwrap();
    site.report(new).await.unwrap();
    assert!(site.record(2).await.observations.contains_key(&dpu(2, 0)));
}

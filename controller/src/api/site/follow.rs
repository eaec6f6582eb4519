//! `FollowWork`: streams changes of work orders to services.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use proto::site;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

use super::{SiteService, answer::from_store, host_watch::LAST_MESSAGE, work};
use crate::{
    Timestamp,
    access::{Admission, Caller},
    ids::WorkOrderId,
    store::{StoreError, WorkOrder, WorkResult},
};

/// Limit for open streams.
pub(super) const MAX_FOLLOWERS: usize = 256;

/// Size of a stream's buffer, in orders.
const UNREAD: usize = 16;

/// Longest time between two reads of the orders, even without a change.
const LONGEST_PAUSE: Duration = Duration::from_secs(30);

/// Limit for a stream, so that a forgotten one frees its place.
const LONGEST_STREAM: Duration = Duration::from_secs(3_600);

/// What a client of `FollowWork` reads.
pub(super) type WorkStream = tonic::codegen::BoxStream<site::WorkOrder>;

impl SiteService {
    pub(super) async fn follow(
        &self,
        caller: Caller,
        admission: Admission,
        wanted: site::ListWorkRequest,
    ) -> Result<WorkStream, Status> {
        let place = Arc::clone(&self.followers).try_acquire_owned();
        let place = place.map_err(|_| {
            Status::resource_exhausted(format!("{MAX_FOLLOWERS} clients follow work orders: wait for one to end"))
        })?;
        // Reports faults of the request before the stream begins.
        work::open(&*self.store.cached().await.map_err(from_store)?, &caller, &wanted)?;
        let (sender, receiver) = mpsc::channel(UNREAD);
        let mut stop = self.stop.clone();
        let subscriber = Subscriber { service: self.clone(), caller, wanted, sent: BTreeMap::new(), sender };
        tokio::spawn(async move {
            let (_place, sender) = (place, subscriber.sender.clone());
            tokio::select! {
                () = subscriber.run() => {}
                refusal = admission.lost() => drop(sender.send_timeout(Err(refusal), LAST_MESSAGE).await),
                () = tokio::time::sleep(LONGEST_STREAM) => {}
                // If the sender is gone, this never ends the stream.
                true = async { stop.wait_for(|stopped| *stopped).await.is_ok() } => {}
            }
        });
        Ok(Box::pin(ReceiverStream::new(receiver)))
    }
}

struct Subscriber {
    service: SiteService,
    caller: Caller,
    wanted: site::ListWorkRequest,
    /// Open orders as they were last sent, and whether they were taken.
    sent: BTreeMap<WorkOrderId, (WorkOrder, bool)>,
    sender: mpsc::Sender<Result<site::WorkOrder, Status>>,
}

impl Subscriber {
    /// Sends changes until the client disconnects or the database fails.
    async fn run(mut self) {
        let mut changes = self.service.store.work_changes();
        loop {
            changes.mark_unchanged();
            let now = Timestamp::now();
            match self.news(now).await {
                Ok(news) => {
                    for order in news {
                        // A client that has disconnected is noticed below.
                        let _ = self.sender.send(Ok(order)).await;
                    }
                }
                Err(fault) => {
                    let _ = self.sender.send(Err(fault)).await;
                    return;
                }
            }
            // Leases expire without a change of a row.
            let leases = self.sent.values().filter_map(|(order, _)| order.holder(now));
            let pause = leases.map(|lease| lease.until.since(now)).min().unwrap_or(LONGEST_PAUSE);
            tokio::select! {
                () = self.sender.closed() => return,
                _ = changes.changed() => {}
                () = tokio::time::sleep(pause.min(LONGEST_PAUSE)) => {}
            }
        }
    }

    /// Every order that has changed since it was last sent.
    async fn news(&mut self, now: Timestamp) -> Result<Vec<site::WorkOrder>, Status> {
        let site = self.service.store.cached().await.map_err(from_store)?;
        let mut news = Vec::new();
        let mut former = std::mem::take(&mut self.sent);
        for (order, record) in work::open(&site, &self.caller, &self.wanted)? {
            let is_taken = order.holder(now).is_some();
            let (id, state) = (order.id, (order, is_taken));
            if former.remove(&id).as_ref() != Some(&state) {
                news.push(work::of_record(&state.0, &record, now));
            }
            self.sent.insert(id, state);
        }
        if former.is_empty() {
            return Ok(news);
        }
        // Only the database has how they ended.
        let mut tx = self.service.store.read().await.map_err(from_store)?;
        for (order, _) in former.into_values() {
            news.push(match tx.find_work(&order.id.to_string()).await {
                Ok(ended) => work::shown(&mut tx, &ended, now).await?,
                // It was deleted with its host.
                Err(StoreError::Missing { .. }) => site::WorkOrder {
                    id: order.id.to_string(),
                    action: order.line.name,
                    status: WorkResult::Withdrawn.to_string(),
                    ..site::WorkOrder::default()
                },
                Err(error) => return Err(from_store(error)),
            });
        }
        Ok(news)
    }
}

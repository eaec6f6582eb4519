//! `FollowWork`: streams changes of work orders to services.

use std::{collections::BTreeMap, time::Duration};

use app::ops::{Caller, OpError, Permission};
use fleet::{WorkOrder, WorkResult, ids::WorkOrderId};
use proto::site;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;
use types::Timestamp;

use super::{
    host_watch::{LAST_MESSAGE_TIMEOUT, permit_leaving},
    service::{MAX_FOLLOWERS, SiteService},
    work::{work_of_record, work_to_proto},
};
use crate::{access::Admission, api::call::site_status};

/// Size of a stream's buffer, in orders.
const BUFFER_SIZE: usize = 16;

/// Longest time between two reads of the orders, even without a change.
const MAX_INTERVAL: Duration = Duration::from_secs(30);

/// Limit for a stream, so that a forgotten one frees its permit.
const MAX_STREAM_DURATION: Duration = Duration::from_secs(3_600);

/// Streams that only operators get, and those that no viewer gets.
const KEPT_FOR_OPERATORS: usize = 32;
const KEPT_FROM_VIEWERS: usize = 128;

/// What a client of `FollowWork` reads.
pub(super) type WorkStream = tonic::codegen::BoxStream<site::WorkOrder>;

impl SiteService {
    pub(super) async fn follow(
        &self,
        caller: Caller,
        admission: Admission,
        host: String,
    ) -> Result<WorkStream, OpError> {
        let kept = match caller.role() {
            role if role.has(Permission::Operate) => 0,
            role if role.has(Permission::DoWork) => KEPT_FOR_OPERATORS,
            _ => KEPT_FROM_VIEWERS,
        };
        let permit = permit_leaving(&self.followers, kept).ok_or_else(|| {
            OpError::Exhausted(format!("{} clients follow work orders: wait for one to end", MAX_FOLLOWERS - kept))
        })?;
        // Reports errors of the request before the stream begins.
        self.ops.open_work(&caller, &host).await?;
        let (sender, receiver) = mpsc::channel(BUFFER_SIZE);
        let mut stop = self.stop.clone();
        let subscriber = Subscriber { service: self.clone(), caller, host, sent: BTreeMap::new(), sender };
        tokio::spawn(async move {
            let (_permit, sender) = (permit, subscriber.sender.clone());
            tokio::select! {
                () = subscriber.run() => {}
                refusal = admission.lost() => drop(sender.send_timeout(Err(refusal), LAST_MESSAGE_TIMEOUT).await),
                () = tokio::time::sleep(MAX_STREAM_DURATION) => {}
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
    /// Name or id of the one host to follow; empty for all.
    host: String,
    /// Open orders as they were last sent, and whether they were taken.
    sent: BTreeMap<WorkOrderId, (WorkOrder, bool)>,
    sender: mpsc::Sender<Result<site::WorkOrder, Status>>,
}

impl Subscriber {
    /// Sends changes until the client disconnects or the database fails.
    async fn run(mut self) {
        let mut changes = self.service.ops.work_changes();
        loop {
            changes.mark_unchanged();
            let now = Timestamp::now();
            match self.changed_orders(now).await {
                Ok(changed) => {
                    for order in changed {
                        // A client that has disconnected is noticed below.
                        let _ = self.sender.send(Ok(order)).await;
                    }
                }
                Err(error) => {
                    let _ = self.sender.send(Err(site_status(error))).await;
                    return;
                }
            }
            // Leases expire without a change of a row.
            let leases = self.sent.values().filter_map(|(order, _)| order.holder(now));
            let pause = leases.map(|lease| lease.until.since(now)).min().unwrap_or(MAX_INTERVAL);
            tokio::select! {
                () = self.sender.closed() => return,
                _ = changes.changed() => {}
                () = tokio::time::sleep(pause.min(MAX_INTERVAL)) => {}
            }
        }
    }

    /// Every order that has changed since it was last sent.
    async fn changed_orders(&mut self, now: Timestamp) -> Result<Vec<site::WorkOrder>, OpError> {
        let mut changed = Vec::new();
        let mut former = std::mem::take(&mut self.sent);
        for (order, record) in self.service.ops.open_work(&self.caller, &self.host).await? {
            let is_taken = order.holder(now).is_some();
            let (id, state) = (order.id, (order, is_taken));
            if former.remove(&id).as_ref() != Some(&state) {
                changed.push(work_of_record(&state.0, &record, now));
            }
            self.sent.insert(id, state);
        }
        if former.is_empty() {
            return Ok(changed);
        }
        // Only the database has how they ended.
        let former: Vec<_> = former.into_values().map(|(order, _)| order).collect();
        let ended = self.service.ops.ended_work(&self.caller, &former).await?;
        changed.extend(former.into_iter().zip(ended).map(|(order, ended)| match ended {
            Some(ended) => work_to_proto(ended),
            None => site::WorkOrder {
                id: order.id.to_string(),
                action: order.line.name,
                status: WorkResult::Withdrawn.to_string(),
                ..site::WorkOrder::default()
            },
        }));
        Ok(changed)
    }
}

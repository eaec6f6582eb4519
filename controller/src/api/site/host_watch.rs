//! `WatchHosts`: streams a list of hosts, and then its changes.
//!
//! Writers do nothing for it. Each stream looks once a second for records in memory that were replaced, so a slow
//! client gets fewer, newer messages and needs no queue. What changes by time alone, such as an exceeded time limit, is
//! found by looking at some hosts again in turn.

use std::{
    collections::{HashMap, HashSet},
    hash::{DefaultHasher, Hash as _, Hasher as _},
    sync::{Arc, Weak},
    time::Duration,
};

use app::ops::{Caller, OpError, Permission};
use fleet::{HostRecord, SiteCache};
use prost::Message as _;
use proto::{MachineId, site};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

use super::{
    host_filter::HostFilter,
    service::{MAX_WATCHERS, SiteService},
};
use crate::{access::Admission, api::call::site_status, priority::run_apart};

const INTERVAL: Duration = Duration::from_secs(1);

/// Hosts that are looked at again in each round although their record is the same.
const RECHECKED_PER_ROUND: usize = 1_000;

/// Hosts in one message.
const BATCH_SIZE: usize = 1_000;

/// How long a client that is refused has to read why.
pub(super) const LAST_MESSAGE_TIMEOUT: Duration = Duration::from_secs(10);

/// Limit for a stream, so that a forgotten one frees its permit.
const MAX_STREAM_DURATION: Duration = Duration::from_secs(3_600);

/// Streams that only operators get.
const KEPT_FOR_OPERATORS: usize = 8;

/// What a client of `WatchHosts` reads.
pub(super) type HostStream = tonic::codegen::BoxStream<site::HostChanges>;

/// A permit for a stream, if that leaves `kept` for clients of other roles.
pub(super) fn permit_leaving(permits: &Arc<Semaphore>, kept: usize) -> Option<OwnedSemaphorePermit> {
    Arc::clone(permits).try_acquire_owned().ok().filter(|_| permits.available_permits() >= kept)
}

impl SiteService {
    pub(super) async fn stream_hosts(
        &self,
        caller: Caller,
        request: &site::ListHostsRequest,
        admission: Admission,
    ) -> Result<HostStream, OpError> {
        let filter = self.host_filter(&*self.ops.view(&caller).await?, request)?;
        let kept = if caller.role().has(Permission::Operate) { 0 } else { KEPT_FOR_OPERATORS };
        let permit = permit_leaving(&self.watchers, kept).ok_or_else(|| {
            OpError::Exhausted(format!("{} clients watch hosts: wait for one to end", MAX_WATCHERS - kept))
        })?;
        let (sender, receiver) = mpsc::channel(1);
        let mut stop = self.stop.clone();
        let mut watcher = Watcher { service: self.clone(), caller, filter, seen: HashMap::new(), round: 0, sender };
        tokio::spawn(run_apart(Box::pin(async move {
            let (_permit, sender) = (permit, watcher.sender.clone());
            tokio::select! {
                Err(error) = watcher.run() => drop(sender.send_timeout(Err(site_status(error)), INTERVAL).await),
                refusal = admission.lost() => drop(sender.send_timeout(Err(refusal), LAST_MESSAGE_TIMEOUT).await),
                () = sender.closed() => {}
                () = tokio::time::sleep(MAX_STREAM_DURATION) => {}
                // If the sender is gone, this never ends the stream.
                true = async { stop.wait_for(|stopped| *stopped).await.is_ok() } => {}
            }
        })));
        Ok(Box::pin(ReceiverStream::new(receiver)))
    }
}

struct Watcher {
    service: SiteService,
    caller: Caller,
    filter: HostFilter,
    seen: HashMap<MachineId, SeenHost>,
    round: u64,
    sender: mpsc::Sender<Result<site::HostChanges, Status>>,
}

struct SeenHost {
    /// Only for its address, which no newer record can get while this is held.
    record: Weak<HostRecord>,
    /// Hash of the summary that the client has; `None` if the host does not match.
    sent: Option<u64>,
    /// The last round in which the host was in the site.
    round: u64,
}

impl Watcher {
    /// Sends changes until the database fails.
    async fn run(&mut self) -> Result<(), OpError> {
        let (mut cursor, mut revisions) = (String::new(), [None; 2]);
        loop {
            let site = self.service.ops.view(&self.caller).await?;
            let again: HashSet<_> = site.next_in_turn(&mut cursor, RECHECKED_PER_ROUND).into_iter().collect();
            let mut changes = site::HostChanges::default();
            let is_first = self.round == 0;
            // Twice for each revision, which rises just before its records can be read.
            let revision = Some(site.revision());
            let is_still = revisions == [revision; 2];
            revisions = [revisions[1], revision];
            if is_still {
                self.compare_all(
                    &site,
                    again.iter().filter_map(|host| site.host(host)).collect::<Vec<_>>(),
                    &again,
                    &mut changes,
                )
                .await;
            } else {
                self.round += 1;
                self.compare_all(&site, site.after(""), &again, &mut changes).await;
                let deleted = self.seen.extract_if(|_, seen| seen.round != self.round);
                changes.gone.extend(deleted.filter(|(_, seen)| seen.sent.is_some()).map(|(host, _)| host.to_string()));
            }
            // `more` is still set if a part was sent, which the client holds until the rest has come.
            if is_first || changes != site::HostChanges::default() {
                self.send(site::HostChanges { more: false, ..changes }).await;
            }
            tokio::time::sleep(INTERVAL).await;
        }
    }

    async fn compare_all(
        &mut self,
        site: &SiteCache,
        hosts: impl IntoIterator<Item = Arc<HostRecord>>,
        again: &HashSet<MachineId>,
        changes: &mut site::HostChanges,
    ) {
        for record in hosts {
            // DPUs must not wait for a long list.
            tokio::task::consume_budget().await;
            self.compare(site, &record, again.contains(&record.host.id), changes);
            if changes.changed.len() + changes.gone.len() >= BATCH_SIZE {
                let part = std::mem::replace(changes, site::HostChanges { more: true, ..Default::default() });
                self.send(site::HostChanges { more: true, ..part }).await;
            }
        }
    }

    fn compare(&mut self, site: &SiteCache, record: &Arc<HostRecord>, again: bool, changes: &mut site::HostChanges) {
        let (host, round) = (&record.host.id, self.round);
        let before = match self.seen.get_mut(host) {
            Some(seen) if !again && std::ptr::eq(seen.record.as_ptr(), Arc::as_ptr(record)) => {
                seen.round = round;
                return;
            }
            seen => seen.and_then(|seen| seen.sent),
        };
        let mut summary = self.service.matching(&self.filter, site, record);
        let sent = summary.as_mut().map(hash_of);
        match summary {
            _ if sent == before => {}
            Some(summary) => changes.changed.push(summary),
            None => changes.gone.push(host.to_string()),
        }
        self.seen.insert(host.clone(), SeenHost { record: Arc::downgrade(record), sent, round });
    }

    async fn send(&self, changes: site::HostChanges) {
        // The stream's task notices a client that has disconnected.
        let _ = self.sender.send(Ok(changes)).await;
    }
}

fn hash_of(host: &mut site::HostSummary) -> u64 {
    // A map is encoded in any order.
    let labels = std::mem::take(&mut host.labels);
    let mut hasher = DefaultHasher::new();
    (host.encode_to_vec(), std::collections::BTreeMap::from_iter(&labels)).hash(&mut hasher);
    host.labels = labels;
    hasher.finish()
}

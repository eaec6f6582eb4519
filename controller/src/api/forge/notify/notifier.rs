//! Decides which DPUs are notified, and when their streams end.

use std::{
    num::NonZeroU32,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use app::ops::{ConfigDigest, Operations};
use fleet::SiteCache;
use prometheus_client::{
    metrics::{counter::Counter, gauge::Gauge},
    registry::Registry,
};
use proto::MachineId;
use store::Store;
use tonic::Status;

use super::{
    queue::{Queue, earned_time},
    stream::{NotificationStream, Streams, lock},
};
use crate::access::Admission;

/// The certificates of all streams are checked within so many checks, each of at least [`MIN_CHECKED`] streams.
const CHECKS_IN_ROUND: usize = 30;
const MIN_CHECKED: usize = 100;

/// Notifies the DPUs of a site of changed configurations. Clones share the streams. A site may have only one.
#[derive(Clone)]
pub struct Notifier(Arc<Shared>);

struct Shared {
    ops: Operations,
    store: Store,
    streams: Streams,
    queue: Mutex<Queue>,
    was_paused: AtomicBool,
    queued: Gauge,
    sent: Counter,
    sent_urgent: Counter,
}

impl Notifier {
    /// A notifier that sends up to `per_second` notifications, besides those of quarantines and deletions.
    #[must_use]
    pub fn new(site: &app::Site, per_second: NonZeroU32) -> Self {
        Self(Arc::new(Shared {
            ops: site.operations(),
            store: site.store().clone(),
            streams: Streams::default(),
            queue: Mutex::new(Queue::new(per_second)),
            was_paused: AtomicBool::new(false),
            queued: Gauge::default(),
            sent: Counter::default(),
            sent_urgent: Counter::default(),
        }))
    }

    /// Takes the site's changes, and sends the notifications that the time since the last turn allows.
    pub fn turn(&self, elapsed: Duration) {
        let Shared { store, streams, queue, was_paused, queued, .. } = &*self.0;
        // The next call that needs the cache fills it.
        let Some(cache) = store.cached_now() else { return };
        let (changed, paused) = (cache.take_changed_dpus(), store.paused_since().is_some());
        let all_changed = was_paused.swap(paused, Ordering::Relaxed) != paused || changed.is_none();
        let changed = changed.unwrap_or_default();
        self.notify_urgent(&cache, &changed.urgent);
        let mut queue = lock(queue);
        queue.add(changed.narrow, if all_changed { streams.dpus() } else { changed.wide });
        queue.turn(earned_time(elapsed, store.queued_writers()), |dpu| {
            // With large configurations a turn takes long, and a quarantine does not wait for its end.
            self.notify_urgent(&cache, &cache.take_urgent_dpus());
            self.notify_if_changed(&cache, dpu)
        });
        queued.set(i64::try_from(queue.waiting()).unwrap_or(i64::MAX));
    }

    fn notify_urgent(&self, cache: &SiteCache, dpus: &[MachineId]) {
        for dpu in dpus {
            if self.notify_if_changed(cache, dpu) {
                self.0.sent_urgent.inc();
            }
        }
    }

    fn notify_if_changed(&self, cache: &SiteCache, dpu: &MachineId) -> bool {
        let Some(subscriber) = self.0.streams.of(dpu) else { return false };
        let changed = subscriber.replace_digest(self.0.ops.config_state(cache, dpu).digest);
        if changed {
            subscriber.notify();
            self.0.sent.inc();
        }
        changed
    }

    /// Opens the stream of a DPU whose last poll had this tag.
    pub(in crate::api::forge) fn subscribe(
        &self,
        dpu: &MachineId,
        tag: &str,
        admission: Admission,
    ) -> Result<NotificationStream, Status> {
        // First, so that a commit is seen either here or by a turn.
        let stream = self.0.streams.open(dpu.clone(), admission)?;
        let current = self.0.store.cached_now().map(|cache| self.0.ops.config_state(&cache, dpu));
        if let Some(current) = &current {
            stream.subscriber.init_digest(current.digest);
        }
        if current.is_none_or(|current| current.tag != tag) {
            stream.subscriber.notify();
            self.0.sent.inc();
        }
        Ok(stream)
    }

    /// Records that a DPU's poll got this configuration, so that it is not notified of it.
    pub(in crate::api::forge) fn polled(&self, dpu: &MachineId, encoded: &[u8]) {
        if let Some(subscriber) = self.0.streams.of(dpu) {
            subscriber.replace_digest(ConfigDigest::of(encoded));
        }
    }

    /// Checks the certificates of the next streams, and ends those that are revoked or expired.
    pub(crate) fn check_certificates(&self) {
        let streams = &self.0.streams;
        for subscriber in streams.next_in_turn(streams.count().div_ceil(CHECKS_IN_ROUND).max(MIN_CHECKED)) {
            if let Some(refusal) = subscriber.admission.refusal() {
                subscriber.end(refusal);
            }
        }
    }

    /// Ends all streams, because another controller may serve the site now.
    pub(crate) fn step_down(&self) {
        self.0.streams.end_all(&Status::unavailable("this controller has lost its lock on the database"));
    }

    /// Ends all streams, and refuses new ones.
    pub(crate) fn close(&self) {
        self.0.streams.close(&Status::unavailable("the controller is stopping"));
    }

    pub(crate) fn register(&self, registry: &mut Registry) {
        let open: Gauge = Gauge::default();
        open.set(i64::try_from(self.0.streams.count()).unwrap_or(i64::MAX));
        registry.register("dpu_streams", "DPUs that have a stream for notifications", open);
        registry.register("dpu_notifications", "Notifications that told a DPU to poll", self.0.sent.clone());
        let help = "Those among them for a quarantine or a deletion, which have no rate limit";
        registry.register("dpu_notifications_urgent", help, self.0.sent_urgent.clone());
        let help = "DPUs whose configuration may have changed, and that wait for the rate limit";
        registry.register("dpu_notifications_queued", help, self.0.queued.clone());
    }
}

//! The open streams, one for each DPU. A stream has no task, timer or buffer of its own.

use std::{
    collections::BTreeMap,
    ops::Bound,
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::{Context, Poll, Waker},
};

use app::ops::ConfigDigest;
use proto::{MachineId, forge::NetworkConfigNotification};
use tokio_stream::Stream;
use tonic::Status;

use crate::access::Admission;

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The sending side of a stream.
#[derive(Debug)]
pub(super) struct Subscriber {
    pub(super) dpu: MachineId,
    pub(super) admission: Admission,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// Of the response that the DPU has, or was last told to fetch.
    digest: Option<ConfigDigest>,
    /// A notification is not sent yet. Further ones merge with it.
    pending: bool,
    end: Option<Box<Status>>,
    waker: Option<Waker>,
}

impl Subscriber {
    /// Records the response that the DPU has or is told to fetch, and returns whether it is another one.
    pub(super) fn replace_digest(&self, digest: ConfigDigest) -> bool {
        lock(&self.state).digest.replace(digest) != Some(digest)
    }

    /// Records the response at the stream's opening, unless a later one is recorded already.
    pub(super) fn init_digest(&self, digest: ConfigDigest) {
        lock(&self.state).digest.get_or_insert(digest);
    }

    pub(super) fn notify(&self) {
        self.wake(|state| state.pending = true);
    }

    pub(super) fn end(&self, status: Status) {
        self.wake(|state| state.end = Some(Box::new(status)));
    }

    fn wake(&self, change: impl FnOnce(&mut State)) {
        let mut state = lock(&self.state);
        change(&mut state);
        let waker = state.waker.take();
        drop(state);
        waker.into_iter().for_each(Waker::wake);
    }
}

/// The open streams. Clones share them.
#[derive(Debug, Clone, Default)]
pub(super) struct Streams(Arc<Mutex<Registry>>);

#[derive(Debug, Default)]
struct Registry {
    by_dpu: BTreeMap<MachineId, Arc<Subscriber>>,
    /// Why no stream opens any more.
    closed: Option<Status>,
    /// Where [`Streams::next_in_turn`] goes on.
    cursor: Option<MachineId>,
}

impl Streams {
    /// Opens a DPU's stream, and ends its previous one.
    pub(super) fn open(&self, dpu: MachineId, admission: Admission) -> Result<NotificationStream, Status> {
        let subscriber = Arc::new(Subscriber { dpu: dpu.clone(), admission, state: Mutex::default() });
        let mut registry = lock(&self.0);
        if let Some(status) = &registry.closed {
            return Err(status.clone());
        }
        let previous = registry.by_dpu.insert(dpu, Arc::clone(&subscriber));
        drop(registry);
        if let Some(previous) = previous {
            previous.end(Status::aborted("another stream was opened for this DPU"));
        }
        Ok(NotificationStream { subscriber, streams: self.clone(), ended: false })
    }

    pub(super) fn of(&self, dpu: &MachineId) -> Option<Arc<Subscriber>> {
        lock(&self.0).by_dpu.get(dpu).cloned()
    }

    pub(super) fn count(&self) -> usize {
        lock(&self.0).by_dpu.len()
    }

    pub(super) fn dpus(&self) -> Vec<MachineId> {
        lock(&self.0).by_dpu.keys().cloned().collect()
    }

    /// The next streams of an endless round over all.
    pub(super) fn next_in_turn(&self, limit: usize) -> Vec<Arc<Subscriber>> {
        let mut registry = lock(&self.0);
        let after = registry.cursor.take().map_or(Bound::Unbounded, Bound::Excluded);
        let rest = registry.by_dpu.range((after, Bound::Unbounded));
        let next: Vec<_> = rest.take(limit).map(|(_, subscriber)| Arc::clone(subscriber)).collect();
        registry.cursor = next.last().filter(|_| next.len() == limit).map(|last| last.dpu.clone());
        next
    }

    pub(super) fn end_all(&self, status: &Status) {
        let all = std::mem::take(&mut lock(&self.0).by_dpu);
        all.values().for_each(|subscriber| subscriber.end(status.clone()));
    }

    /// Ends all streams, and refuses new ones.
    pub(super) fn close(&self, status: &Status) {
        lock(&self.0).closed = Some(status.clone());
        self.end_all(status);
    }
}

/// What a DPU reads. Dropping it unregisters it.
#[derive(Debug)]
pub(in crate::api::forge) struct NotificationStream {
    pub(super) subscriber: Arc<Subscriber>,
    streams: Streams,
    ended: bool,
}

impl Stream for NotificationStream {
    type Item = Result<NetworkConfigNotification, Status>;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let this = self.get_mut();
        if this.ended {
            return Poll::Ready(None);
        }
        let mut state = lock(&this.subscriber.state);
        if let Some(status) = state.end.take() {
            this.ended = true;
            return Poll::Ready(Some(Err(*status)));
        }
        if std::mem::take(&mut state.pending) {
            return Poll::Ready(Some(Ok(NetworkConfigNotification {})));
        }
        state.waker = Some(context.waker().clone());
        Poll::Pending
    }
}

impl Drop for NotificationStream {
    fn drop(&mut self) {
        let (mut registry, dpu) = (lock(&self.streams.0), &self.subscriber.dpu);
        if registry.by_dpu.get(dpu).is_some_and(|current| Arc::ptr_eq(current, &self.subscriber)) {
            registry.by_dpu.remove(dpu);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_round_reaches_every_open_stream_and_begins_again() {
        let streams = Streams::default();
        let open = |host| streams.open(testbed::dpu_id(host, 0), Admission::default()).unwrap();
        let mut all: Vec<_> = (1..=6).map(open).collect();
        all.pop();
        let round = || (0..3).flat_map(|_| streams.next_in_turn(2)).map(|one| one.dpu.clone()).collect::<Vec<_>>();
        assert_eq!(streams.count(), 5);
        assert_eq!([round(), round()], [streams.dpus(), streams.dpus()]);
    }
}

//! What is known of one disk's wipe. Its thread writes it, and the thread that reports reads it.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use proto::hardware::{Disk, DiskWipe, RefusedMethod, WipeProgress};

use super::method::Method;
use crate::{disks::MAX_TEXT_BYTES, machine::shortened};

/// The controller's limit for a disk's error.
const MAX_ERROR_BYTES: usize = 1024;
/// Lets a thread that has noticed the end of its time say so itself.
const GRACE: Duration = Duration::from_secs(1);
/// In place of a method, in the progress of a disk that none was tried on yet.
const PREPARING: &str = "preparing";

/// Its clones are the same record. The first result is final.
#[derive(Clone)]
pub(super) struct Record(Arc<Mutex<State>>);

struct State {
    wipe: DiskWipe,
    percent: Option<u32>,
    has_ended: bool,
    /// The last sign of life, and the seconds within which the next one is due.
    allowed: (Instant, u64),
}

impl Record {
    pub(super) fn new(disk: Disk, allowed_secs: u64) -> Self {
        let wipe = DiskWipe { disk: Some(disk), ..Default::default() };
        let allowed = (Instant::now(), allowed_secs);
        Self(Arc::new(Mutex::new(State { wipe, percent: None, has_ended: false, allowed })))
    }

    pub(super) fn describe(&self, disk: Disk) {
        self.change(|state| state.wipe.disk = Some(disk));
    }

    pub(super) fn begin(&self, method: Method) {
        self.change(|state| (state.wipe.method, state.percent) = (method.to_string(), None));
    }

    pub(super) fn set_percent(&self, percent: Option<u32>) {
        self.change(|state| state.percent = percent);
    }

    pub(super) fn refuse(&self, method: Method, reason: &str) {
        let refused = RefusedMethod { method: method.to_string(), reason: shortened(reason, MAX_TEXT_BYTES) };
        self.change(|state| state.wipe.refused.push(refused));
    }

    /// A sign of life, with the time for the next one. Returns whether the wipe may go on.
    pub(super) fn allow(&self, secs: u64) -> bool {
        self.change(|state| state.allowed = (Instant::now(), secs))
    }

    pub(super) fn succeed(&self, verified_samples: u32) {
        self.change(|state| (state.wipe.verified_samples, state.has_ended) = (verified_samples, true));
    }

    pub(super) fn fail(&self, error: &str) {
        self.change(|state| (state.wipe.error, state.has_ended) = (shortened(error, MAX_ERROR_BYTES), true));
    }

    /// The seconds that were allowed, if they have passed without a sign of life.
    pub(super) fn overdue(&self) -> Option<u64> {
        let state = self.state();
        let (since, secs) = state.allowed;
        (!state.has_ended && since.elapsed() > Duration::from_secs(secs) + GRACE).then_some(secs)
    }

    pub(super) fn progress(&self) -> Option<WipeProgress> {
        let state = self.state();
        let method = if state.wipe.method.is_empty() { PREPARING } else { &state.wipe.method }.to_owned();
        (!state.has_ended).then(|| WipeProgress { disk: state.wipe.disk.clone(), method, percent: state.percent })
    }

    pub(super) fn result(&self) -> Option<DiskWipe> {
        let state = self.state();
        state.has_ended.then(|| state.wipe.clone())
    }

    /// Returns whether the record was still open.
    fn change(&self, change: impl FnOnce(&mut State)) -> bool {
        let mut state = self.state();
        let is_open = !state.has_ended;
        if is_open {
            change(&mut state);
        }
        is_open
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

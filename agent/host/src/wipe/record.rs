//! Holds the progress and the result of one disk's wipe. The disk's thread writes them. The thread that reports reads
//! them, and fails a wipe that is overdue.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use proto::hardware::{Disk, DiskWipe, RefusedMethod, WipeProgress};

use super::method::Method;
use crate::{disks::MAX_TEXT_BYTES, machine::shortened};

/// The controller allows a disk's error this length.
const MAX_ERROR_BYTES: usize = 1024;
/// The watchdog waits this much longer, so that a thread that has noticed its own timeout can report it first.
const GRACE: Duration = Duration::from_secs(1);
/// A disk's progress shows this in place of a method until the first method is tried.
const PREPARING: &str = "preparing";

/// A handle to the state of one wipe, which all its clones share. The first result is final: later changes are ignored.
#[derive(Clone)]
pub(super) struct Record(Arc<Mutex<State>>);

struct State {
    wipe: DiskWipe,
    percent: Option<u32>,
    has_ended: bool,
    last_heartbeat: Instant,
    /// The next heartbeat is due within so many seconds of the last one.
    allowed_secs: u64,
}

impl Record {
    pub(super) fn new(disk: Disk, allowed_secs: u64) -> Self {
        let wipe = DiskWipe { disk: Some(disk), ..Default::default() };
        let state = State { wipe, percent: None, has_ended: false, last_heartbeat: Instant::now(), allowed_secs };
        Self(Arc::new(Mutex::new(state)))
    }

    pub(super) fn describe(&self, disk: Disk) {
        self.change(|state| state.wipe.disk = Some(disk));
    }

    pub(super) fn begin(&self, method: Method) {
        self.change(|state| {
            state.wipe.method = method.to_string();
            state.percent = None;
        });
    }

    pub(super) fn set_percent(&self, percent: Option<u32>) {
        self.change(|state| state.percent = percent);
    }

    pub(super) fn refuse(&self, method: Method, reason: &str) {
        let refused = RefusedMethod { method: method.to_string(), reason: shortened(reason, MAX_TEXT_BYTES) };
        self.change(|state| state.wipe.refused.push(refused));
    }

    pub(super) fn note_unknown(&self, what: &str) {
        let what = shortened(what, MAX_TEXT_BYTES);
        self.change(|state| {
            if !state.wipe.unknown.contains(&what) {
                state.wipe.unknown.push(what);
            }
        });
    }

    /// Records a heartbeat, and allows `secs` until the next one. Returns false if the wipe has a result already.
    pub(super) fn allow(&self, secs: u64) -> bool {
        self.change(|state| {
            state.last_heartbeat = Instant::now();
            state.allowed_secs = secs;
        })
    }

    pub(super) fn succeed(&self, verified_samples: u32) {
        self.change(|state| {
            state.wipe.verified_samples = verified_samples;
            state.has_ended = true;
        });
    }

    pub(super) fn fail(&self, error: &str) {
        self.change(|state| {
            state.wipe.error = shortened(error, MAX_ERROR_BYTES);
            state.has_ended = true;
        });
    }

    /// Returns the seconds that a running wipe was allowed, if they have passed without a heartbeat.
    pub(super) fn overdue(&self) -> Option<u64> {
        let state = self.state();
        if state.has_ended {
            return None;
        }
        let limit = Duration::from_secs(state.allowed_secs) + GRACE;
        if state.last_heartbeat.elapsed() > limit { Some(state.allowed_secs) } else { None }
    }

    /// Returns the progress of the wipe, or `None` once it has ended.
    pub(super) fn progress(&self) -> Option<WipeProgress> {
        let state = self.state();
        if state.has_ended {
            return None;
        }
        let method = if state.wipe.method.is_empty() { PREPARING } else { &state.wipe.method }.to_owned();
        Some(WipeProgress { disk: state.wipe.disk.clone(), method, percent: state.percent })
    }

    /// Returns the result of the wipe once it has ended. The disk is wiped if the result has no error.
    pub(super) fn result(&self) -> Option<DiskWipe> {
        let state = self.state();
        if state.has_ended { Some(state.wipe.clone()) } else { None }
    }

    /// Applies a change unless the wipe has ended. Returns whether it was applied.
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

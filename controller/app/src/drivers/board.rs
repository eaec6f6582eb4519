//! Each driver's last run and error, for operators and metrics.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use types::{Timestamp, steady_now};

/// A server that has run for this long has got over its earlier failures.
const STEADY: Duration = Duration::from_secs(60);
/// Characters of an error that are kept.
const MAX_ERROR_CHARS: usize = 1_000;

/// What a driver is doing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum DriverState {
    /// It waits for its next pass.
    Idle,
    /// A pass is under way.
    Running,
    /// Its last pass has failed, panicked or been cut off.
    Failing,
    /// The site is paused, or its database cannot be written.
    Paused,
    /// This controller does not lead.
    Standby,
}

impl DriverState {
    /// Its name in the API.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Idle => "idle",
            Self::Running => "running",
            Self::Failing => "failing",
            Self::Paused => "paused",
            Self::Standby => "standby",
        }
    }
}

/// How a driver has done since the controller started.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct DriverStatus {
    /// What it is doing.
    pub state: DriverState,
    /// When it was started.
    pub started_at: Timestamp,
    /// When a pass last succeeded.
    pub last_run_at: Option<Timestamp>,
    /// Passes that have failed.
    pub failures: u64,
    /// The last of these. It stays when the driver works again.
    pub last_error: Option<(Timestamp, String)>,
    /// For how long a pass has been due without succeeding.
    pub overdue: Duration,
}

#[derive(Debug)]
struct Record {
    status: DriverStatus,
    /// When a pass is or was due; `None` while none is.
    due: Option<Instant>,
    /// The start and the time limit of the pass that is under way.
    running: Option<(Instant, Option<Duration>)>,
}

impl Record {
    fn new() -> Self {
        let status = DriverStatus {
            state: DriverState::Idle,
            started_at: Timestamp::now(),
            last_run_at: None,
            failures: 0,
            last_error: None,
            overdue: Duration::ZERO,
        };
        Self { status, due: None, running: None }
    }

    fn begin(&mut self, time_limit: Option<Duration>, now: Instant) {
        if self.status.state != DriverState::Failing || time_limit.is_none() {
            self.status.state = DriverState::Running;
        }
        self.due.get_or_insert(now);
        self.running = Some((now, time_limit));
    }

    fn succeed(&mut self, next: Option<Duration>, now: Instant) {
        (self.status.state, self.status.last_run_at) = (DriverState::Idle, Some(Timestamp::now()));
        (self.due, self.running) = (next.and_then(|next| now.checked_add(next)), None);
    }

    fn fail(&mut self, error: &str, is_repeated: bool, now: Instant) {
        let was_steady = matches!(self.running.take(), Some((began, None)) if now - began >= STEADY);
        self.due = is_repeated.then(|| self.due.filter(|_| !was_steady).unwrap_or(now));
        self.status.state = DriverState::Failing;
        self.status.failures += 1;
        self.status.last_error = Some((Timestamp::now(), types::first_chars(error, MAX_ERROR_CHARS)));
    }

    fn status(&self, now: Instant) -> DriverStatus {
        let is_in_time = self.status.state == DriverState::Running
            && self.running.is_some_and(|(began, limit)| limit.is_none_or(|limit| now - began <= limit));
        let overdue = self.due.filter(|_| !is_in_time).map(|due| now - due).unwrap_or_default();
        DriverStatus { overdue, ..self.status.clone() }
    }
}

/// The status of all drivers. Clones share it.
#[derive(Debug, Clone, Default)]
pub struct DriverBoard(Arc<Mutex<BTreeMap<&'static str, BoardEntry>>>);

impl DriverBoard {
    /// The entry of this name, which is added if it is new.
    #[must_use]
    pub fn entry(&self, name: &'static str) -> BoardEntry {
        lock(&self.0).entry(name).or_insert_with(|| BoardEntry(Arc::new(Mutex::new(Record::new())))).clone()
    }

    /// All drivers, by name.
    #[must_use]
    pub fn all(&self) -> BTreeMap<&'static str, DriverStatus> {
        lock(&self.0).iter().map(|(name, entry)| (*name, lock(&entry.0).status(steady_now()))).collect()
    }
}

/// One driver's place on the board.
#[derive(Debug, Clone)]
pub struct BoardEntry(Arc<Mutex<Record>>);

impl BoardEntry {
    /// A pass has succeeded, and the next is due after this time.
    pub fn succeeded(&self, next: Option<Duration>) {
        lock(&self.0).succeed(next, steady_now());
    }

    /// A server has answered a request.
    pub fn served(&self) {
        lock(&self.0).status.last_run_at = Some(Timestamp::now());
    }

    /// No pass is due, for the reason that the state gives.
    pub fn held_back(&self, state: DriverState) {
        let mut record = lock(&self.0);
        (record.status.state, record.due, record.running) = (state, None, None);
    }

    /// A pass begins; a server's has no time limit.
    pub fn began(&self, time_limit: Option<Duration>) {
        lock(&self.0).begin(time_limit, steady_now());
    }

    pub(super) fn failed(&self, error: &str, is_repeated: bool) {
        lock(&self.0).fail(error, is_repeated, steady_now());
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE: Duration = Duration::from_secs(60);

    fn seen(record: &Record, now: Instant) -> (DriverState, u64) {
        let status = record.status(now);
        (status.state, status.overdue.as_secs() / 60)
    }

    #[test]
    fn a_driver_is_overdue_from_when_its_pass_was_due_until_one_succeeds() {
        let (mut record, start) = (Record::new(), Instant::now());
        let at = |minutes| start + MINUTE * minutes;
        record.succeed(Some(MINUTE), at(0));
        assert_eq!([seen(&record, at(1)), seen(&record, at(3))], [(DriverState::Idle, 0), (DriverState::Idle, 2)]);
        record.begin(Some(MINUTE * 10), at(1));
        assert_eq!(seen(&record, at(11)), (DriverState::Running, 0), "within its time limit");
        assert_eq!(seen(&record, at(12)), (DriverState::Running, 11), "it blocks its thread");
        record.fail("cut off", true, at(12));
        record.begin(Some(MINUTE * 10), at(13));
        assert_eq!(seen(&record, at(17)), (DriverState::Failing, 16), "another try does not reset it");
        record.succeed(Some(MINUTE), at(17));
        assert_eq!(seen(&record, at(17)), (DriverState::Idle, 0));
        assert_eq!(record.status.last_error.unwrap().1, "cut off");
    }

    #[test]
    fn a_server_is_overdue_only_while_it_keeps_ending() {
        let (mut record, start) = (Record::new(), Instant::now());
        let at = |minutes| start + MINUTE * minutes;
        record.begin(None, at(0));
        assert_eq!(seen(&record, at(100)), (DriverState::Running, 0));
        record.fail("ended", true, at(100));
        assert_eq!(seen(&record, at(100)), (DriverState::Failing, 0));
        record.begin(None, at(120));
        record.fail("ended", true, at(120));
        assert_eq!(seen(&record, at(120)), (DriverState::Failing, 20));
    }

    #[test]
    fn a_failure_that_is_not_repeated_is_shown_but_never_overdue() {
        let (mut record, start) = (Record::new(), Instant::now());
        record.begin(Some(MINUTE), start);
        record.fail("refused", false, start);
        assert_eq!(seen(&record, start + MINUTE * 100), (DriverState::Failing, 0));
    }
}

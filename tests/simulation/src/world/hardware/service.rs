//! How the Redfish service of a BMC answers, and what it has been asked. A BMC's moods come on top of this.

use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use types::steady_now;

use super::tree::Branch;

pub(crate) const NOT_FOUND: u16 = 404;
pub(crate) const SERVER_ERROR: u16 = 500;
/// This is the time for a request that docs/health.md reckons with.
const USUAL_LATENCY: Duration = Duration::from_millis(200);
/// With more than this, a dozen requests do not fit into a minute.
const BEARABLE_LATENCY: Duration = Duration::from_secs(5);
/// A BMC that is watched gets a request well within this time.
const REQUEST_GAP: Duration = Duration::from_secs(100);

/// How a BMC comes back once it answers again after a restart. The stages and their lengths are a guess.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Startup {
    /// The system and the chassis give errors for so long.
    pub(crate) system_secs: u64,
    /// After that, leak detection is not found for so long.
    pub(crate) detection_secs: u64,
    /// The same holds for the other parts.
    pub(crate) parts_secs: u64,
}

impl Default for Startup {
    fn default() -> Self {
        Self { system_secs: 60, detection_secs: 0, parts_secs: 0 }
    }
}

/// A time in which a branch gives an error.
#[derive(Debug)]
struct Outage {
    branch: Branch,
    status: u16,
    until: Instant,
}

#[derive(Debug)]
pub(crate) struct Service {
    pub(crate) startup: Startup,
    /// The service has come back from so many restarts of its BMC.
    restarts: u32,
    outages: Vec<Outage>,
    slow_latency: Duration,
    slow_until: Instant,
    /// At this time, the controller could last not have read everything.
    pub(crate) obstructed_at: Instant,
    pub(crate) health_read_at: Instant,
    /// Only a detector that works counts as read.
    pub(crate) detector_read_at: Instant,
    /// This says what has last kept readers from the detector. It is empty after a reading.
    pub(crate) last_obstacle: &'static str,
    /// The BMC has got a new address so often.
    pub(crate) moves: u32,
    /// The last request for its health went to this address, whether or not the BMC was there.
    pub(crate) asked_address: Option<String>,
    asked_at: Instant,
    /// Somebody has not found its leak detection, and nobody has gone straight to its detector since.
    pub(crate) has_denied_detection: bool,
    /// The way to the detector was read after the detector itself.
    pub(super) has_shown_way: bool,
}

impl Service {
    pub(super) fn new() -> Self {
        let now = steady_now();
        Self {
            startup: Startup::default(),
            restarts: 0,
            outages: Vec::new(),
            slow_latency: USUAL_LATENCY,
            slow_until: now,
            obstructed_at: now,
            health_read_at: now,
            detector_read_at: now,
            last_obstacle: "",
            moves: 0,
            asked_address: None,
            asked_at: now,
            has_denied_detection: false,
            has_shown_way: false,
        }
    }

    pub(crate) fn note_request(&mut self, address: &str) {
        self.asked_address = Some(address.to_owned());
        self.asked_at = steady_now();
    }

    /// Whether the BMC has had a new address, and nobody asks for its health any more.
    pub(crate) fn is_unasked_after_move(&self) -> bool {
        self.moves > 0 && steady_now() - self.asked_at > REQUEST_GAP
    }

    /// Starts up if the BMC has restarted since the last call.
    pub(crate) fn follow_restarts(&mut self, restarts: u32) {
        if self.restarts == restarts {
            return;
        }
        self.restarts = restarts;
        self.recover();
        let startup = self.startup;
        self.fail(Branch::System, SERVER_ERROR, startup.system_secs);
        self.fail(Branch::LeakDetection, NOT_FOUND, startup.system_secs + startup.detection_secs);
        self.fail(Branch::Parts, NOT_FOUND, startup.system_secs + startup.parts_secs);
    }

    pub(crate) fn fail(&mut self, branch: Branch, status: u16, secs: u64) {
        self.outages.retain(|outage| outage.branch != branch);
        self.outages.push(Outage { branch, status, until: steady_now() + Duration::from_secs(secs) });
    }

    pub(crate) fn slow_down(&mut self, latency: Duration, secs: u64) {
        self.slow_latency = latency;
        self.slow_until = steady_now() + Duration::from_secs(secs);
    }

    pub(crate) fn recover(&mut self) {
        self.outages.clear();
        self.slow_until = steady_now();
    }

    /// Returns the HTTP status with which a branch fails now.
    pub(crate) fn error_of(&self, branch: Branch) -> Option<u16> {
        let outage = self.outages.iter().find(|outage| outage.branch == branch)?;
        (steady_now() < outage.until).then_some(outage.status)
    }

    pub(crate) fn latency(&self) -> Duration {
        if steady_now() < self.slow_until { self.slow_latency } else { USUAL_LATENCY }
    }

    pub(crate) fn is_too_slow(&self) -> bool {
        self.latency() > BEARABLE_LATENCY
    }

    /// Whether nobody could read all of it now.
    pub(crate) fn is_obstructed(&self) -> bool {
        self.is_too_slow() || self.outages.iter().any(|outage| steady_now() < outage.until)
    }
}

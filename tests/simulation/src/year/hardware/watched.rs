//! Judges that a host of which nothing bad is said has been watched lately, by the answers that its BMC has given.

use std::time::Duration;

use types::steady_now;

use crate::{
    site::Site,
    violation::Check,
    world::hardware::{Branch, Failure, HostHardware, NOT_FOUND, Part},
    year::shown::ShownHost,
};

/// docs/alerts.md promises SensorsUnread after this time.
const LATELY: Duration = Duration::from_secs(30 * 60);
/// The controller may try a few passes before it calls a BMC unread. The manual states no time for that.
const GRACE: Duration = Duration::from_secs(7 * 60);

pub(super) fn judge(site: &Site, at: usize, host: &ShownHost) {
    let has_alert = |probe: &str| host.summary.alerts.iter().any(|alert| alert == probe);
    let is_said_to_be_well = host.is_on_offer || host.is_for("in_use");
    let is_paused = site.controller.store.paused_since().is_some();
    if !is_said_to_be_well || is_paused || has_alert("SensorsUnread") {
        return;
    }
    site.world.hardware.with(at, |hardware| {
        let now = steady_now();
        let is_detector_reported = hardware.failure_of(Part::Detector).is_some() && has_alert("BrokenSensor");
        let unread = if now - hardware.service.health_read_at > LATELY {
            "health"
        } else if now - hardware.service.detector_read_at > LATELY && !is_detector_reported {
            "leak detector"
        } else {
            return;
        };
        let name = &host.summary.name;
        let why = hardware.service.last_obstacle;
        let text = format!("no alert says that the {unread} of {name} has not been read for half an hour{why}");
        let text = text + site.circumstances(at).as_str();
        site.suspect(Check::Watched, name, GRACE, text);
    });
}

/// Remembers what keeps readers from a host's detector, because that can be over when the judge speaks.
pub(super) fn note_obstacle(hardware: &mut HostHardware) {
    let obstacle = circumstances(hardware);
    if !obstacle.is_empty() {
        hardware.service.last_obstacle = obstacle;
    }
}

pub(super) const AFTER_MOVE: &str = ", while its BMC, which has had a new address, gets no request";

/// Says what in the world can have kept a reader from a host's leak detector.
pub(super) fn circumstances(hardware: &HostHardware) -> &'static str {
    let service = &hardware.service;
    let error = service.error_of(Branch::LeakDetection);
    if service.is_unasked_after_move() {
        AFTER_MOVE
    } else if hardware.failure_of(Part::Detector).is_some_and(Failure::is_missing) || error == Some(NOT_FOUND) {
        ", while its BMC no longer shows the detector"
    } else if service.is_too_slow() {
        ", while its BMC answers slowly"
    } else if error.is_some() {
        ", while its BMC gives errors for leak detection"
    } else if service.has_denied_detection {
        ", after a time in which its BMC had no leak detection"
    } else {
        ""
    }
}

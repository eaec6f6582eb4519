//! What uplinks that are down prevent, and the state of their links. Pure.

use super::{
    findings::{Findings, Severity},
    probe::Probe,
};
use crate::{parse::LinkState, render::Expectations};

/// The uplinks that are checked: all, since any of them counts towards the minimum, or none if that is 0.
pub(super) fn watched(expected: &Expectations) -> &[String] {
    if expected.min_links == 0 { &[] } else { &expected.uplinks }
}

/// The severity of the alert, if any, for the uplink at `index`, which is one of `down` that do not work.
///
/// p0 carries the boot traffic of the host, so while it is down the host gets no new instance. An alert for p1 alone
/// blocks nothing. Without both uplinks the DPU is disconnected, and the host stays in its state.
pub(super) fn severity(index: usize, down: usize, expected: &Expectations) -> Option<Severity> {
    let too_few = expected.uplinks.len().saturating_sub(down) < expected.min_links;
    match (too_few, down, index) {
        (true, 2.., _) => Some(Severity::Critical),
        (_, _, 0) => Some(Severity::PreventsAllocations),
        (true, ..) => Some(Severity::Notice),
        (false, ..) => None,
    }
}

/// The uplinks whose session shows that their link is up count as checked. Returns whether any other is left.
pub(super) fn judge_by_sessions(expected: &Expectations, findings: &mut Findings) -> bool {
    let mut is_left = false;
    for uplink in watched(expected) {
        match findings.has_success(Probe::BgpPeeringTor, uplink) {
            true => findings.success(Probe::UplinkState, Some(uplink)),
            false => is_left = true,
        }
    }
    is_left
}

/// Judges the links' states. A link that is down has no session, which is what the site's rules look at.
pub(super) fn judge(links: &[LinkState], expected: &Expectations, findings: &mut Findings) {
    let state = |uplink: &String| links.iter().find(|link| link.name == *uplink)?.state.as_deref();
    let is_down = |uplink: &String| state(uplink).is_some_and(|state| state.ends_with("down"));
    let down = watched(expected).iter().filter(|uplink| is_down(uplink)).count();
    for (index, uplink) in watched(expected).iter().enumerate() {
        if state(uplink) == Some("up") {
            findings.success(Probe::UplinkState, Some(uplink));
        } else if let Some(severity) = severity(index, down, expected).filter(|_| is_down(uplink)) {
            let message = format!("The link of {uplink} is down");
            findings.alert(Probe::UplinkState, Some(uplink), Severity::Notice, message.as_str());
            findings.alert(Probe::BgpPeeringTor, Some(uplink), severity, message);
        }
    }
}

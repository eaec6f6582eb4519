//! Says which faults of its hardware should keep a host off offer by now.
//!
//! A fault counts once the BMC could have been read for as long as the manual takes to find it. While a BMC or a detector
//! cannot be read, "known faults stay and new ones go unnoticed" (docs/alerts.md); the check `watched` covers that time.

use std::time::{Duration, Instant};

use types::steady_now;

use super::watched::{AFTER_MOVE, circumstances};
use crate::{
    machines::{Host, System},
    site::Site,
    world::hardware::{AlertHistory, Branch, Failure, HostHardware, Leak, NOT_FOUND, Part, PartFault},
    year::topic::Defect,
};

/// These three intervals, and the number of leaks that withhold a rack, are those of docs/health.md.
const QUICK_PASS: Duration = Duration::from_secs(60);
const FULL_PASS_DURING_FAULT: Duration = Duration::from_secs(10 * 60);
const FULL_PASS: Duration = Duration::from_secs(60 * 60);
const RACK_LEAK_HOSTS: usize = 2;
/// Beyond those intervals, the product has two more quick passes, as it needs after a start.
const GRACE: Duration = QUICK_PASS.saturating_mul(2);
/// A fault that has had an alert needs no time to be found. It has to show in two rounds of the judge.
pub(in crate::year) const KNOWN_GRACE: Duration = Duration::from_secs(30);

pub(super) fn of_host(site: &Site, at: usize) -> Vec<Defect> {
    let mut defects = Vec::new();
    site.world.hardware.with(at, |hardware| {
        if let Some(leak) = &hardware.leak {
            defects.extend(of_leak(hardware, leak));
        }
        for (part, fault) in &hardware.faults {
            defects.extend(of_part(&site.hosts[at], hardware, *part, fault));
        }
    });
    defects.extend(of_rack(site, at));
    defects
}

/// Whether a host has a harmful fault for which the product's time to find it has not run out.
pub(super) fn has_fault_to_find(site: &Site, at: usize) -> bool {
    site.world.hardware.with(at, |hardware| {
        let is_new = |since| readable_for(hardware, since) < QUICK_PASS;
        let mut harmful = hardware.faults.iter().filter(|(part, fault)| is_harmful(**part, fault));
        hardware.leak.as_ref().is_some_and(|leak| is_new(leak.since))
            || harmful.any(|(part, fault)| of_part(&site.hosts[at], hardware, *part, fault).is_none())
    })
}

fn is_harmful(part: Part, fault: &PartFault) -> bool {
    part.is_needed() && fault.failure != Failure::Warning
}

/// Without a reading, a sensor counts as broken unless the system's health says more (docs/health.md).
fn is_broken_sensor(hardware: &HostHardware, part: Part, fault: &PartFault) -> bool {
    fault.failure == Failure::NoReading && !hardware.rolls_up(part)
}

fn defect(kind: &'static str, text: String, grace: Duration) -> Defect {
    Defect { kind, text, grace, needs_repair: true }
}

/// Returns for how long a fault that began at this time could have been read without a break.
fn readable_for(hardware: &HostHardware, since: Instant) -> Duration {
    steady_now() - since.max(hardware.service.obstructed_at)
}

fn of_leak(hardware: &HostHardware, leak: &Leak) -> Option<Defect> {
    if let Some(cause) = leak.alert.hidden_by {
        return Some(defect("known leak", format!("it leaks, and the alert has ended when {cause}"), KNOWN_GRACE));
    }
    let can_be_seen = leak_hidden_by(hardware).is_none() && readable_for(hardware, leak.since) >= QUICK_PASS;
    if !can_be_seen && !leak.alert.is_open {
        return None;
    }
    Some(defect("leak", format!("it leaks{}", circumstances(hardware)), GRACE))
}

fn of_rack(site: &Site, at: usize) -> Option<Defect> {
    let has_known_leak = |hardware: &mut HostHardware| hardware.leak.as_ref().is_some_and(|leak| leak.alert.is_open);
    let rack = (0..site.hosts.len()).filter(|other| site.specs[*other].rack == site.specs[at].rack);
    let leaks = rack.filter(|other| site.world.hardware.with(*other, has_known_leak)).count();
    (leaks >= RACK_LEAK_HOSTS).then(|| defect("rack", format!("{leaks} hosts of its rack leak"), GRACE))
}

fn of_part(host: &Host, hardware: &HostHardware, part: Part, fault: &PartFault) -> Option<Defect> {
    if !is_harmful(part, fault) || is_broken_sensor(hardware, part, fault) {
        return None;
    }
    let name = part.name();
    if let Some(cause) = fault.alert.hidden_by {
        return Some(defect(name, format!("its {name} has failed, and the alert has ended when {cause}"), KNOWN_GRACE));
    }
    let has_new_inventory = host.boots > fault.boots && host.system == System::Discovery;
    if part == Part::Gpu && fault.failure.is_missing() && has_new_inventory {
        return Some(defect("inventory", "the site's image has found one GPU fewer than before".to_owned(), GRACE));
    }
    let interval = if hardware.rolls_up(part) { FULL_PASS_DURING_FAULT } else { FULL_PASS };
    let is_told = fault.told_at.is_some_and(|told_at| told_at > hardware.service.obstructed_at);
    if !is_told && !fault.alert.is_open && readable_for(hardware, fault.since) < interval {
        return None;
    }
    let text = if fault.failure.is_missing() {
        format!("its {name} is missing, as its BMC shows")
    } else {
        format!("its {name} has failed{}", part_circumstances(hardware, part, fault.failure))
    };
    Some(defect(name, text, GRACE))
}

fn part_circumstances(hardware: &HostHardware, part: Part, failure: Failure) -> &'static str {
    let is_only_fault = hardware.faults.len() == 1 && hardware.leak.is_none();
    if hardware.service.is_unasked_after_move() {
        AFTER_MOVE
    } else if failure == Failure::NoReading {
        " and has no reading, while its BMC calls the system critical"
    } else if hardware.rolls_up(part) && is_only_fault {
        ""
    } else {
        ", which the system's health alone does not tell"
    }
}

/// Says why the BMC does not show a host's leak, although it answers.
fn leak_hidden_by(hardware: &HostHardware) -> Option<&'static str> {
    let is_not_found = hardware.service.error_of(Branch::LeakDetection) == Some(NOT_FOUND);
    if is_not_found || hardware.failure_of(Part::Detector).is_some() {
        Some("its detector was missing or out of order")
    } else if hardware.service.error_of(Branch::LeakDetection).is_some() {
        Some("its BMC answered only in part")
    } else if hardware.leak.as_ref().is_some_and(|leak| !leak.wets_detector()) {
        Some("its detector was dry between two drips")
    } else {
        None
    }
}

fn parts_hidden_by(hardware: &HostHardware) -> Option<&'static str> {
    if hardware.lacks_parts() {
        Some("its BMC had yet to find its parts")
    } else {
        hardware.service.error_of(Branch::Parts).map(|_| "its BMC answered only in part")
    }
}

/// Names an alert that has ended only because the BMC has stopped showing its fault.
pub(in crate::year) fn lost_alert(site: &Site, at: usize) -> Option<&'static str> {
    let is_lost = |alert: &AlertHistory| alert.hidden_by.is_some() && !alert.is_open;
    site.world.hardware.with(at, |hardware| {
        if hardware.leak.as_ref().is_some_and(|leak| is_lost(&leak.alert)) {
            return Some("Leak");
        }
        let needs_alert = |part, fault: &PartFault| is_harmful(part, fault) && !is_broken_sensor(hardware, part, fault);
        let has_lost_alert =
            hardware.faults.iter().any(|(part, fault)| needs_alert(*part, fault) && is_lost(&fault.alert));
        has_lost_alert.then_some("CriticalPart")
    })
}

/// Forgets that the product has ever heard of a host's faults. The judge's next round notes the alerts that it still has.
pub(super) fn forget_reports(hardware: &mut HostHardware, boots: u32) {
    // The site has also lost for how long it has failed to read the BMC.
    hardware.service.health_read_at = steady_now();
    hardware.service.detector_read_at = steady_now();
    if let Some(leak) = &mut hardware.leak {
        leak.alert = AlertHistory::default();
    }
    for fault in hardware.faults.values_mut() {
        fault.alert = AlertHistory::default();
        fault.told_at = None;
        fault.boots = boots;
    }
}

/// Notes the faults that have an alert, and that the BMC stops showing.
pub(super) fn note_hidden_faults(hardware: &mut HostHardware) {
    let note = |alert: &mut AlertHistory, cause: Option<&'static str>| {
        if alert.is_open && cause.is_some() {
            alert.hidden_by = cause;
        }
    };
    let cause = leak_hidden_by(hardware);
    if let Some(leak) = &mut hardware.leak {
        note(&mut leak.alert, cause);
    }
    let cause = parts_hidden_by(hardware);
    for fault in hardware.faults.values_mut() {
        note(&mut fault.alert, cause);
    }
}

/// Notes which faults have an alert now. One that the BMC shows again while it has an alert is no longer hidden.
pub(super) fn note_alerts(hardware: &mut HostHardware, alerts: &[String]) {
    let note = |alert: &mut AlertHistory, probe: &str, cause: Option<&'static str>| {
        alert.is_open = alerts.iter().any(|open| open == probe);
        if alert.is_open {
            alert.hidden_by = cause;
        }
    };
    let cause = leak_hidden_by(hardware);
    if let Some(leak) = &mut hardware.leak {
        note(&mut leak.alert, "Leak", cause);
    }
    let cause = parts_hidden_by(hardware);
    for fault in hardware.faults.values_mut() {
        note(&mut fault.alert, "CriticalPart", cause);
    }
}

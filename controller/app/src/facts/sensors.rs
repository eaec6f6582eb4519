//! The area `sensors`, from the faults that the driver of that name has stored.

use bmc::sensors::FaultClass;
use fleet::{FindingId, HostRecord, hardware::KnownFaults};

use crate::{bmc_identity, bmc_keys::machines_of, findings::BootReading};

pub(super) fn sensors(record: &HostRecord, site: &rules::Site) -> rules::Sensors {
    // What was stored before the site turned the driver off counts for nothing.
    let mut sensors = if site.sensors { stored(record) } else { rules::Sensors::default() };
    for (machine, name, _) in machines_of(record) {
        let was_tried = record.finding(machine, FindingId::BMC_DOUBT).is_some();
        if was_tried && let Err(doubt) = bmc_identity::login(record, machine) {
            let part = format!("bmc {name}");
            sensors.reasons.insert(part.clone(), doubt.to_string());
            sensors.broken.push(part);
        }
    }
    sensors
}

/// The rules see no waived fault. They do see those that they ignore, so that a change of the rules counts at once.
fn stored(record: &HostRecord) -> rules::Sensors {
    let faults = KnownFaults::of(record);
    let unwaived = |class| faults.with(class).filter(|known| known.waiver.is_none());
    let parts = |class| unwaived(class).map(|known| known.fault.part.clone()).collect();
    let oldest = |class| {
        let of_counting = unwaived(class).filter(|known| known.counts()).map(|known| known.since).min();
        of_counting.or_else(|| unwaived(class).map(|known| known.since).min())
    };
    let rack_leaks = record.finding(&record.host.id, FindingId::RACK_LEAKS);
    let mut sensors = rules::Sensors {
        leaks: parts(FaultClass::Leak),
        critical: parts(FaultClass::Critical),
        warnings: parts(FaultClass::Warning),
        intrusions: parts(FaultClass::Intrusion),
        broken: parts(FaultClass::Broken),
        leaking_in_rack: rack_leaks.and_then(|found| found.value.as_i64()).unwrap_or_default(),
        leak_at: oldest(FaultClass::Leak),
        critical_at: oldest(FaultClass::Critical),
        warning_at: oldest(FaultClass::Warning),
        unread_boot_at: BootReading::unread_boot(record).map(types::Timestamp::micros),
        ..rules::Sensors::default()
    };
    for known in faults.all().iter().filter(|known| known.waiver.is_none()) {
        let reason =
            if known.is_ignored { rules::Sensors::IGNORED.to_owned() } else { known.fault.message_with_location() };
        if !reason.is_empty() {
            sensors.reasons.entry(known.fault.part.clone()).or_insert(reason);
        }
    }
    if let Some(unread) = record.finding(&record.host.id, FindingId::SENSORS_UNREAD) {
        sensors.unread_at = Some(unread.at.micros());
        sensors.reasons.insert(rules::Sensors::UNREAD.to_owned(), unread.value.as_str().unwrap_or_default().to_owned());
    }
    sensors
}

//! The area `sensors`, from the faults that the driver of that name has stored.

use bmc::sensors::FaultClass;
use fleet::{FindingId, HostRecord, hardware::KnownFaults};

/// What was stored before the site turned the driver off counts for nothing.
pub(super) fn sensors(record: &HostRecord, site: &rules::Site) -> rules::Sensors {
    if !site.sensors {
        return rules::Sensors::default();
    }
    let (faults, finding) = (KnownFaults::of(record), |id: FindingId| record.finding(&record.host.id, id));
    let parts = |class| faults.with(class).map(|known| known.fault.part.clone()).collect();
    let oldest = |class| faults.with(class).map(|known| known.since).min();
    let with_reason = faults.all().iter().map(|known| &known.fault).filter(|fault| !fault.message.is_empty());
    rules::Sensors {
        leaks: parts(FaultClass::Leak),
        critical: parts(FaultClass::Critical),
        warnings: parts(FaultClass::Warning),
        intrusions: parts(FaultClass::Intrusion),
        broken: parts(FaultClass::Broken),
        leaking_in_rack: finding(FindingId::RACK_LEAKS).and_then(|found| found.value.as_i64()).unwrap_or_default(),
        leak_at: oldest(FaultClass::Leak),
        critical_at: oldest(FaultClass::Critical),
        warning_at: oldest(FaultClass::Warning),
        unread_at: finding(FindingId::SENSORS_UNREAD).map(|found| found.at.micros()),
        reasons: with_reason.map(|fault| (fault.part.clone(), fault.message.clone())).collect(),
    }
}

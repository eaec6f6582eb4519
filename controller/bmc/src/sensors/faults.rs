//! What is wrong with a machine, from its parts. Pure.

use super::part::{Health, Part, PartKind};

/// How rules tell faults apart.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum FaultClass {
    /// A working detector has found coolant.
    Leak,
    /// The BMC calls a part critical.
    Critical,
    /// It warns of a part.
    Warning,
    /// A chassis is or was open.
    Intrusion,
    /// A leak detector is out of order, or a sensor is called bad and has no reading.
    Broken,
}

impl FaultClass {
    /// All, the gravest first.
    pub const ALL: [Self; 5] = [Self::Leak, Self::Critical, Self::Warning, Self::Intrusion, Self::Broken];

    /// In lower case.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Leak => "leak",
            Self::Critical => "critical",
            Self::Warning => "warning",
            Self::Intrusion => "intrusion",
            Self::Broken => "broken",
        }
    }
}

/// One thing that is wrong.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
#[non_exhaustive]
pub struct Fault {
    /// Its class.
    pub class: FaultClass,
    /// The kind and name of its part, such as `drive Disk.Bay.0`.
    pub part: String,
    /// The part's resource; empty for a part that is missing.
    pub path: String,
    /// The BMC's reason; empty if it gives none.
    pub message: String,
    /// Where the part sits, and its serial number, as far as the BMC tells.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub location: String,
}

impl Fault {
    pub(super) fn of_missing_part(label: String) -> Self {
        let message = "it is missing".to_owned();
        Self { class: FaultClass::Critical, part: label, path: String::new(), message, location: String::new() }
    }

    /// Returns the BMC's reason, followed by what somebody needs to find the part.
    #[must_use]
    pub fn message_with_location(&self) -> String {
        let texts = [self.message.as_str(), self.location.as_str()];
        texts.into_iter().filter(|text| !text.is_empty()).collect::<Vec<_>>().join("; ")
    }

    /// Whether it says that the machine has lost a part.
    #[must_use]
    pub fn is_of_missing_part(&self) -> bool {
        self.path.is_empty()
    }

    /// Whether a quick pass finds and clears it.
    #[must_use]
    pub fn is_of_leak_detector(&self) -> bool {
        self.is_of(PartKind::LeakDetector)
    }

    pub(super) fn is_of(&self, kind: PartKind) -> bool {
        self.part.split(' ').next() == Some(kind.name())
    }
}

/// The faults that these parts show, the gravest first. Each cause is one fault: a system, chassis or storage that is bad
/// because of another part is none.
#[must_use]
pub fn faults(parts: &[Part]) -> Vec<Fault> {
    let bad: Vec<&Part> = parts.iter().filter(|part| class_of(part).is_some()).collect();
    // A sensor without a reading can be a dead probe or a dead fan. The system's health tells which, so neither that
    // sensor nor an open chassis may stand in for it.
    let has_dead_sensor = bad.iter().any(|part| part.kind == PartKind::Sensor && part.reading.is_none());
    let can_explain = |cause: &Part, part: &Part| match class_of(cause) {
        Some(FaultClass::Broken) => false,
        Some(FaultClass::Intrusion) => !has_dead_sensor || part.is_intrusion,
        _ => cause.kind != PartKind::EccMode,
    };
    let is_explained = |part: &Part| {
        bad.iter().any(|cause| cause.path != part.path && can_explain(cause, part) && explains(cause, part))
    };
    let mut faults: Vec<_> = bad.iter().filter(|part| !is_explained(part)).filter_map(|part| fault(part)).collect();
    faults.sort();
    faults
}

/// Whether one bad part is the reason for another, or names its reason better.
fn explains(cause: &Part, part: &Part) -> bool {
    use PartKind::{Chassis, Drive, Event, LeakDetector, Storage, StorageController, System};
    if cause.health < part.health || part.kind == LeakDetector {
        return false;
    }
    if !part.message.is_empty() {
        return cause.kind == Chassis && part.kind != Chassis && cause.message == part.message;
    }
    let is_within = |path: &str| cause.path.strip_prefix(path).is_some_and(|rest| rest.starts_with(['/', '#']));
    match part.kind {
        Chassis if part.is_intrusion => cause.kind == Event && cause.is_intrusion,
        // Of a system and its chassis, which are bad for no known reason, the system stays.
        System => !cause.is_whole || cause.is_intrusion || !cause.message.is_empty(),
        Chassis if part.is_whole => cause.kind == System || !cause.is_whole,
        // What a chassis contains can have any path.
        Chassis if part.is_rollup => {
            is_within(&part.path) || !(cause.is_whole || cause.is_rollup || cause.is_intrusion)
        }
        Chassis => is_within(&part.path),
        Storage => cause.kind == Drive || is_within(&part.path),
        // An iLO shows each NVMe drive with a controller that has the drive's health.
        StorageController => cause.kind == Drive && is_within(storage_of(&part.path)),
        _ => false,
    }
}

/// Returns the path of the storage that has this controller.
fn storage_of(controller: &str) -> &str {
    let split = controller.split_once('#').or_else(|| controller.split_once("/Controllers/"));
    split.map_or(controller, |(storage, _)| storage)
}

/// Returns what is wrong with a part by itself, if anything is.
pub(super) fn class_of(part: &Part) -> Option<FaultClass> {
    match part.kind {
        _ if part.is_absent() => None,
        _ if part.is_out_of_order => Some(FaultClass::Broken),
        _ if !part.is_bad() => None,
        _ if part.is_intrusion => Some(FaultClass::Intrusion),
        PartKind::LeakDetector => Some(FaultClass::Leak),
        PartKind::Sensor if part.reading.is_none() => Some(FaultClass::Broken),
        _ if part.health == Some(Health::Critical) => Some(FaultClass::Critical),
        _ => Some(FaultClass::Warning),
    }
}

fn fault(part: &Part) -> Option<Fault> {
    let class = class_of(part)?;
    let message = match (part.message.as_str(), class) {
        ("", FaultClass::Intrusion) => "it is or was open".to_owned(),
        ("", FaultClass::Broken) if part.kind == PartKind::Sensor => "it has no reading".to_owned(),
        ("", _) if !part.works() => format!("its state is {}", part.state),
        ("", FaultClass::Broken) => "it does not tell whether it is dry".to_owned(),
        (message, _) => message.to_owned(),
    };
    // The serial number of a whole machine leads to no part.
    let location = if part.is_whole { String::new() } else { part.location.clone() };
    Some(Fault { class, part: part.label(), path: part.path.clone(), message, location })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn found(parts: &[(PartKind, &str, Value)]) -> Vec<String> {
        let part = |(kind, path, body): &(PartKind, &str, Value)| {
            let part = Part::of(*kind, (*path).to_owned(), body);
            Part { is_whole: part.is_whole || *path == "/C/own", ..part }
        };
        let parts: Vec<_> = parts.iter().map(part).collect();
        faults(&parts).iter().map(|fault| format!("{} {}", fault.class.name(), fault.part)).collect()
    }

    fn status(health: &str, state: &str) -> Value {
        json!({ "Status": { "Health": health, "State": state }, "Reading": 1, "DetectorState": health })
    }

    #[test]
    fn a_cause_is_one_fault_and_hides_no_other() {
        use PartKind::{Chassis, Drive, LeakDetector, PowerSupply, Sensor, Storage, System};
        let critical = || status("Critical", "Enabled");
        let whole = || vec![(System, "/S/1", critical()), (Chassis, "/C/own", critical())];
        let open = json!({ "Status": { "Health": "Critical" }, "PhysicalSecurity": { "IntrusionSensor": "HardwareIntrusion" } });
        for (parts, more, expected) in [
            (whole(), vec![], vec!["critical system 1"]),
            (whole(), vec![(Storage, "/S/1/s", critical()), (Drive, "/C/own/d", critical())], vec!["critical drive d"]),
            (
                whole(),
                vec![(Sensor, "/C/own/t", status("Warning", "Enabled"))],
                vec!["critical system 1", "warning sensor t"],
            ),
            (whole(), vec![(PowerSupply, "/C/own/p", status("Critical", "Absent"))], vec!["critical system 1"]),
            (
                whole(),
                vec![(Sensor, "/C/own/t", json!({ "Status": { "Health": "Critical" } }))],
                vec!["critical system 1", "broken sensor t"],
            ),
            (
                vec![],
                vec![(Sensor, "/C/own/t", json!({ "Status": { "Health": "Critical" } }))],
                vec!["broken sensor t"],
            ),
            (vec![], vec![(LeakDetector, "/C/own/l", status("OK", "Disabled"))], vec!["broken leak_detector l"]),
            (
                vec![],
                vec![(Chassis, "/C/gpu", json!({ "Status": { "Health": "OK", "HealthRollup": "Critical" } }))],
                vec!["critical chassis gpu"],
            ),
            (
                whole(),
                vec![(Chassis, "/C/gpu", critical()), (LeakDetector, "/C/own/l", status("Critical", "Degraded"))],
                vec!["critical chassis gpu", "broken leak_detector l"],
            ),
            (vec![(System, "/S/1", critical())], vec![(Chassis, "/C/own", open)], vec!["intrusion chassis own"]),
            (vec![], vec![(LeakDetector, "/C/own/l", status("Warning", "Enabled"))], vec!["leak leak_detector l"]),
            (
                vec![],
                vec![(Sensor, "/t", json!({ "Reading": 900, "Thresholds": { "UpperFatal": { "Reading": 90 } } }))],
                vec![],
            ),
        ] {
            assert_eq!(found(&[parts, more].concat()), expected);
        }
    }
}

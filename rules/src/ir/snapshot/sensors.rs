//! What the host's BMC says is wrong with its hardware.

use std::collections::BTreeMap;

use crate::ir::snapshot::{
    area::area,
    values::{Micros, age},
};

area! {
    /// The faults of the host's parts, on a site with `[sensors]`. A part is its kind and name, such as `drive Disk.Bay.0`.
    Sensors as "sensors" at |s, d| s.sensors;
    facts {
        [Record]
            /// Leak detectors that have found coolant.
            leaks: Vec<String>,
            /// Parts that the BMC calls critical, and drives whose failure it predicts.
            critical: Vec<String>,
            /// Parts that it warns of.
            warnings: Vec<String>,
            /// What shows that a chassis is or was open.
            intrusions: Vec<String>,
            /// Leak detectors that are out of order, and sensors that are called bad and have no reading.
            broken: Vec<String>,
            /// Hosts with a leak in its rack, itself included.
            leaking_in_rack: i64,
    }
    raw {
        /// When the oldest of its leaks was found.
        leak_at: Option<Micros>,
        /// The same for its critical parts.
        critical_at: Option<Micros>,
        /// The same for its warnings.
        warning_at: Option<Micros>,
        /// Since when no pass has read its BMC.
        unread_at: Option<Micros>,
        /// The BMC's reasons, by part.
        reasons: BTreeMap<String, String>,
    }
    derived {
        [Record]
            /// Time since the oldest of its leaks was found.
            leak_age: Age(optional) = age(s.now, s.sensors.leak_at) => Age of leak_at,
            /// The same for its critical parts.
            critical_age: Age(optional) = age(s.now, s.sensors.critical_at) => Age of critical_at,
            /// The same for its warnings.
            warning_age: Age(optional) = age(s.now, s.sensors.warning_at) => Age of warning_at,
            /// Time for which its BMC could not be read; absent for less than five passes.
            unread_age: Age(optional) = age(s.now, s.sensors.unread_at) => Age of unread_at,
    }
}

impl Sensors {
    /// An alert's message with the parts in place of `{sensors.leaks}` and the like, and when the oldest was found.
    pub(crate) fn named_in(&self, message: &str) -> (String, Option<Micros>) {
        let lists = [
            ("{sensors.leaks}", &self.leaks, self.leak_at),
            ("{sensors.critical}", &self.critical, self.critical_at),
            ("{sensors.warnings}", &self.warnings, self.warning_at),
            ("{sensors.intrusions}", &self.intrusions, None),
            ("{sensors.broken}", &self.broken, None),
        ];
        let with_reason =
            |part: &String| self.reasons.get(part).map_or_else(|| part.clone(), |why| format!("{part} ({why})"));
        let named = lists.into_iter().filter(|(name, ..)| message.contains(name));
        named.fold((message.to_owned(), None), |(text, since), (name, parts, at)| {
            (text.replace(name, &parts.iter().map(with_reason).collect::<Vec<_>>().join(", ")), since.or(at))
        })
    }
}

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
            /// Parts that it warns of, and `ecc_mode NAME` for a GPU whose ECC is off.
            warnings: Vec<String>,
            /// What shows that a chassis is or was open.
            intrusions: Vec<String>,
            /// Leak detectors that are out of order, sensors that are called bad and have no reading, and `bmc MACHINE`
            /// for a BMC that has failed to show the right machine.
            broken: Vec<String>,
            /// Hosts with a leak in its rack, itself included. A leak that the rules ignore is left out.
            leaking_in_rack: i64,
    }
    raw {
        /// When the oldest of its leaks was found.
        leak_at: Option<Micros>,
        /// The same for its critical parts.
        critical_at: Option<Micros>,
        /// The same for its warnings.
        warning_at: Option<Micros>,
        /// Since when no pass has read its BMC completely.
        unread_at: Option<Micros>,
        /// When the host last booted, if its parts have not been read since.
        unread_boot_at: Option<Micros>,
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
            /// Time for which its BMC was not read completely; absent for less than five passes.
            unread_age: Age(optional) = age(s.now, s.sensors.unread_at) => Age of unread_at,
            /// Time since its last boot, until a full pass has read its parts and leak detectors again; then absent.
            unread_boot_age: Age(optional) = age(s.now, s.sensors.unread_boot_at) => Age of unread_boot_at,
    }
}

impl Sensors {
    /// The reason of a part whose fault the rules ignore. A message that names other parts leaves it out.
    pub const IGNORED: &'static str = "the rules ignore it";
    /// The key of the reason for which the BMC is unread. No part has this name.
    pub const UNREAD: &'static str = "unread";

    /// An alert's message with the parts in place of `{sensors.leaks}` and the like, and when the oldest was found.
    pub(crate) fn named_in(&self, message: &str) -> (String, Option<Micros>) {
        let lists = [
            ("{sensors.leaks}", &self.leaks, self.leak_at),
            ("{sensors.critical}", &self.critical, self.critical_at),
            ("{sensors.warnings}", &self.warnings, self.warning_at),
            ("{sensors.intrusions}", &self.intrusions, None),
            ("{sensors.broken}", &self.broken, None),
        ];
        let why_unread = self.reasons.get(Self::UNREAD).map_or("", String::as_str);
        let mut text = message.replace("{sensors.unread}", why_unread);
        let mut since = if text == message { None } else { self.unread_at };
        for (placeholder, parts, at) in lists {
            if message.contains(placeholder) {
                text = text.replace(placeholder, &self.in_words(parts));
                since = since.or(at);
            }
        }
        (text, since)
    }

    fn in_words(&self, parts: &[String]) -> String {
        let mut named = Vec::new();
        for part in parts {
            match self.reasons.get(part) {
                Some(why) if why == Self::IGNORED => {}
                Some(why) => named.push(format!("{part} ({why})")),
                None => named.push(part.clone()),
            }
        }
        // New rules can count a part before the next pass has noted that.
        if named.is_empty() { parts.join(", ") } else { named.join(", ") }
    }
}

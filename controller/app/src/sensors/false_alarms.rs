//! Which faults the rules ignore. The rules are tried on each fault alone, so a pack needs no declaration for it. Pure.

use bmc::sensors::{Fault, FaultClass};
use rules::{RuleSet, Sensors, Snapshot};

/// No rule names this part.
const ANY_PART: &str = "any part";

/// Whether a fault raises no alert, although one of its class would for another part of another machine. So a pack that
/// has no alert for a class, or none in the host's state, ignores nothing.
pub(super) fn is_ignored(rules: &RuleSet, mut host: Snapshot, fault: &Fault) -> bool {
    // An operator's report can replace all alerts.
    host.health = Default::default();
    if raises_alert(rules, &mut host, fault.class, &fault.part) {
        return false;
    }
    host.host = Default::default();
    host.hardware = Default::default();
    host.bmc = Default::default();
    raises_alert(rules, &mut host, fault.class, ANY_PART)
}

/// Whether the host's alerts would change if this were its only fault, and older than any wait.
fn raises_alert(rules: &RuleSet, host: &mut Snapshot, class: FaultClass, part: &str) -> bool {
    host.sensors = Sensors::default();
    let without = rules.raised_alerts(host);
    let parts = vec![part.to_owned()];
    let long_ago = Some(0);
    host.sensors = match class {
        FaultClass::Leak => Sensors { leaks: parts, leak_at: long_ago, ..Sensors::default() },
        FaultClass::Critical => Sensors { critical: parts, critical_at: long_ago, ..Sensors::default() },
        FaultClass::Warning => Sensors { warnings: parts, warning_at: long_ago, ..Sensors::default() },
        FaultClass::Intrusion => Sensors { intrusions: parts, ..Sensors::default() },
        _ => Sensors { broken: parts, ..Sensors::default() },
    };
    rules.raised_alerts(host) != without
}

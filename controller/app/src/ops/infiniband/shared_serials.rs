//! Tells an operator whose word is unlikely to last, because two BMCs show one adapter. Pure.

use std::sync::Arc;

use fleet::{HostRecord, infiniband::HostPorts};

/// Returns a warning for each serial number that the host's BMC shows, and that of exactly one other among `all`. A text that
/// more hosts show is a placeholder.
pub(in crate::ops) fn shared_serials(record: &HostRecord, all: &[Arc<HostRecord>]) -> Vec<String> {
    let own = HostPorts::of(record).shown_serials();
    if own.is_empty() {
        return Vec::new();
    }
    let others = all.iter().filter(|other| other.host.id != record.host.id);
    let others = Vec::from_iter(others.map(|other| (&other.host.name, HostPorts::of(other).shown_serials())));
    let warning = |serial: &String| {
        let showing = Vec::from_iter(others.iter().filter(|(_, shown)| shown.contains(serial)));
        let [(other, _)] = showing[..] else { return None };
        Some(format!(
            "the BMC of {other} shows the adapter {serial} too, which can put both hosts in doubt again: restart the host \
             that does not have it, and answer again once `sitectl ib status` no longer lists it there"
        ))
    };
    own.iter().filter_map(warning).collect()
}

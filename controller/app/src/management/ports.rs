//! The ports that hosts and DPUs have on the management network. Pure.

use fleet::HostRecord;
use types::MacAddress;

use crate::act::{SUPPRESS_BMC_DHCP, SUPPRESS_OOB_DHCP};

/// The MACs of a host and its DPUs that get no address, because its rules have asked for that.
#[must_use]
pub fn suppressed_macs(record: &HostRecord) -> Vec<MacAddress> {
    let actions = [SUPPRESS_OOB_DHCP, SUPPRESS_BMC_DHCP].into_iter();
    let begun = actions.filter(|action| record.actions.iter().any(|line| line.name == *action));
    begun.flat_map(|action| macs_for(record, action)).collect()
}

/// The MACs that one of the two suppressions is for.
pub(crate) fn macs_for(record: &HostRecord, action: &str) -> Vec<MacAddress> {
    let (host, dpus) = (&record.host, record.dpus.iter());
    let macs: Vec<&String> = match action {
        SUPPRESS_BMC_DHCP => dpus.map(|dpu| &dpu.bmc.mac).chain([&host.bmc.mac]).collect(),
        _ => dpus.map(|dpu| &dpu.oob_mac).chain(host.oob_macs.iter().flatten()).collect(),
    };
    macs.into_iter().filter_map(|mac| mac.parse().ok()).collect()
}

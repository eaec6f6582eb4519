//! Facts about decommissioning: which MACs may still get DHCP addresses, and which BMCs are not yet at factory
//! settings.

use fleet::{ActionStatus, HostRecord};
use types::Timestamp;

use super::journal;
use crate::{
    act,
    findings::{DHCP_REPORTS, DhcpReport, FACTORY_RESET},
    management::exploration_suppression,
};

/// The area `decommission`, from findings about reset BMCs and refused MACs. A refusal from before the suppression was
/// requested does not count.
pub(super) fn decommission(record: &HostRecord) -> rules::Decommission {
    let (host, dpus) = (&record.host, &record.dpus);
    let known = |macs: Vec<&String>| macs.into_iter().filter(|mac| !mac.is_empty()).cloned().collect::<Vec<_>>();
    let oob_macs = known(host.oob_macs.iter().flatten().chain(dpus.iter().map(|dpu| &dpu.oob_mac)).collect());
    let bmc_macs = known([&host.bmc.mac].into_iter().chain(dpus.iter().map(|dpu| &dpu.bmc.mac)).collect());
    let reports = DHCP_REPORTS.of(record).map(|reports| reports.value.by_mac()).unwrap_or_default();
    let pending = |macs: &[String], asked: Option<Timestamp>| {
        let is_pending = |mac: &&String| match (reports.get(*mac), asked) {
            (Some(DhcpReport::Unused { .. }), _) => false,
            (Some(DhcpReport::Refused(at)), Some(asked)) => *at < asked.micros(),
            _ => true,
        };
        macs.iter().filter(is_pending).cloned().collect()
    };
    let reset = FACTORY_RESET.of(record).map(|reset| reset.value).unwrap_or_default();
    let machines = [(&host.id, &host.bmc)].into_iter().chain(dpus.iter().map(|dpu| (&dpu.id, &dpu.bmc)));
    let to_reset = machines.filter(|(_, bmc)| !bmc.url.is_empty()).map(|(id, _)| id.to_string());
    let (oob_macs_unknown, bmc_macs_unknown) = unknown_macs(record);
    rules::Decommission {
        exploration_suppressed: exploration_suppression(record).is_some_and(|line| line.status == ActionStatus::Done),
        oob_macs_pending: pending(&oob_macs, journal::last_begun(record, act::SUPPRESS_OOB_DHCP)),
        bmc_macs_pending: pending(&bmc_macs, journal::last_begun(record, act::SUPPRESS_BMC_DHCP)),
        bmcs_to_reset: to_reset.filter(|id| !reset.contains(id)).collect(),
        oob_macs,
        bmc_macs,
        oob_macs_unknown,
        bmc_macs_unknown,
    }
}

/// The out-of-band MACs, and the BMC MACs, that have not been seen without an address yet.
pub(crate) fn pending_macs(record: &HostRecord) -> (Vec<String>, Vec<String>) {
    let facts = decommission(record);
    (facts.oob_macs_pending, facts.bmc_macs_pending)
}

/// Names of the machines with unknown out-of-band MACs, and of those with an unknown BMC MAC.
pub(crate) fn unknown_macs(record: &HostRecord) -> (Vec<String>, Vec<String>) {
    let (host, dpus) = (&record.host, &record.dpus);
    let oob = [(&host.name, host.oob_macs.is_none())].into_iter();
    let oob = oob.chain(dpus.iter().map(|dpu| (&dpu.name, dpu.oob_mac.is_empty())));
    let bmc = [(&host.name, host.bmc.mac.is_empty())].into_iter();
    let bmc = bmc.chain(dpus.iter().map(|dpu| (&dpu.name, dpu.bmc.mac.is_empty())));
    let names = |machines: &mut dyn Iterator<Item = (&String, bool)>| {
        machines.filter(|(_, unknown)| *unknown).map(|(name, _)| name.clone()).collect()
    };
    (names(&mut { oob }), names(&mut { bmc }))
}

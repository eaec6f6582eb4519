//! Records what the controller's own DHCP server does for hosts in decommissioning.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
};

use fleet::{ActionStatus, HostRecord, MachineAddress, network::address_in};
use proto::MachineId;
use types::{MacAddress, Timestamp};

use super::dhcp_evidence::{record_dhcp_unused, record_mac};
use crate::{
    act::{SUPPRESS_BMC_DHCP, SUPPRESS_OOB_DHCP, end_work_of},
    bmc_keys::machines_of,
    facts::pending_macs,
    findings::{DHCP_REPORTS, DhcpReport},
    management::macs_for,
    ops::{
        caller::{Caller, Role},
        context::Operations,
        error::OpError,
    },
};

/// Something that a host waits for.
enum Evidence {
    /// The server blocks all MACs of this action.
    Blocked(&'static str),
    /// It has dropped a request of the MAC at this time.
    Refused(MacAddress, Timestamp),
    /// The BMC with this MAC has a fixed address that the server does not manage.
    Static(MacAddress, IpAddr),
}

impl Operations {
    /// Ends the suppressions whose MACs are all `blocked`, and acknowledges the MACs that were refused since.
    pub(crate) async fn acknowledge_suppressions(
        &self,
        blocked: &BTreeSet<MacAddress>,
        refusals: &BTreeMap<MacAddress, Timestamp>,
    ) -> Result<(), OpError> {
        let site = self.store.cached().await?;
        let hosts = blocked.iter().filter_map(|mac| site.host_with(&MachineAddress::Mac(mac.to_string())));
        let hosts: BTreeMap<_, _> = hosts.map(|record| (record.host.id.clone(), record)).collect();
        for (host, record) in hosts {
            // Such a host is held. Its error must not keep the other hosts waiting.
            if DHCP_REPORTS.read(&record).is_err() {
                continue;
            }
            for evidence in self.new_evidence(&record, blocked, refusals) {
                self.record_evidence(&host, evidence).await?;
            }
        }
        Ok(())
    }

    fn new_evidence(
        &self,
        record: &HostRecord,
        blocked: &BTreeSet<MacAddress>,
        refusals: &BTreeMap<MacAddress, Timestamp>,
    ) -> Vec<Evidence> {
        let ((oob, bmc), mut found) = (pending_macs(record), Vec::new());
        for (action, pending) in [(SUPPRESS_OOB_DHCP, oob), (SUPPRESS_BMC_DHCP, bmc)] {
            let Some(line) = record.actions.iter().find(|line| line.name == action) else { continue };
            if !macs_for(record, action).iter().all(|mac| blocked.contains(mac)) {
                continue;
            }
            if line.status == ActionStatus::Intended && line.state_version == record.life.version {
                found.push(Evidence::Blocked(action));
            }
            for mac in pending.iter().filter_map(|mac| mac.parse::<MacAddress>().ok()) {
                let refused = refusals.get(&mac).filter(|at| **at >= line.intended_at);
                let refused = refused.map(|at| Evidence::Refused(mac, *at));
                found.extend(refused.or_else(|| Some(Evidence::Static(mac, self.static_address(record, mac)?))));
            }
        }
        found
    }

    /// The address of a BMC that never had a lease, and is called at an address outside the management networks.
    fn static_address(&self, record: &HostRecord, mac: MacAddress) -> Option<IpAddr> {
        let (_, _, bmc) = machines_of(record).find(|(_, _, bmc)| bmc.mac.parse::<MacAddress>().ok() == Some(mac))?;
        let (address, network) = (address_in(&bmc.url)?, self.management());
        (network.dhcp()?.overlapping(address.into()).is_none() && network.leases().of_mac(mac).is_none())
            .then_some(address)
    }

    async fn record_evidence(&self, host: &MachineId, evidence: Evidence) -> Result<(), OpError> {
        let (now, controller) = (Timestamp::now(), Caller::new(Role::Anybody, None));
        let mut tx = self.begin(&controller).await?;
        let record = tx.host_record(host).await?;
        let about = |mac: MacAddress| BTreeMap::from([("mac".to_owned(), mac.to_string())]);
        match evidence {
            Evidence::Blocked(action) => {
                end_work_of(&mut tx, &record, action, host, "", now).await?;
            }
            Evidence::Refused(mac, at) => {
                record_mac(&mut tx, &record, &about(mac), DhcpReport::Refused(at.micros()), now).await?;
            }
            Evidence::Static(mac, address) => {
                let reason = format!("its address {address} is outside the management prefixes, and it has no lease");
                let mut arguments = about(mac);
                arguments.extend([("reason".to_owned(), reason), ("by".to_owned(), "controller".to_owned())]);
                record_dhcp_unused(&mut tx, &record, &arguments, now).await?;
            }
        }
        tx.commit().await
    }
}

//! The management ports of all hosts. Only hosts whose records have changed are read again. Pure.

use std::{
    net::{IpAddr, Ipv4Addr},
    sync::Arc,
};

use ahash::HashMap;
use fleet::{HostRecord, network::address_in};
use proto::MachineId;
use store::ExpectedHost;
use types::MacAddress;

use crate::{bmc_keys::machines_of, management::suppressed_macs};

/// A BMC, an out-of-band port, or the boot port of a host without DPUs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Port {
    pub(super) mac: Option<MacAddress>,
    /// The address at which the controller calls it.
    pub(super) address: Option<Ipv4Addr>,
    pub(super) is_suppressed: bool,
    pub(super) is_boot_port: bool,
}

impl Port {
    /// A port with a MAC and a BMC's URL, either of which may be empty.
    fn new(mac: &str, url: &str) -> Self {
        let address = match address_in(url) {
            Some(IpAddr::V4(address)) => Some(address),
            _ => None,
        };
        Self { mac: mac.parse().ok(), address, is_suppressed: false, is_boot_port: false }
    }
}

#[derive(Debug, Default)]
pub(super) struct Machines {
    hosts: HashMap<MachineId, (Arc<HostRecord>, Vec<Port>)>,
}

impl Machines {
    /// Takes the records of all hosts. Returns whether any port has changed.
    pub(super) fn update(&mut self, records: Vec<Arc<HostRecord>>) -> bool {
        let mut former = std::mem::take(&mut self.hosts);
        let mut has_changed = false;
        self.hosts.reserve(records.len());
        for record in records {
            let ports = match former.remove(&record.host.id) {
                Some((known, ports)) if Arc::ptr_eq(&known, &record) => ports,
                known => {
                    let ports = ports_of(&record);
                    has_changed |= known.is_none_or(|(_, former)| former != ports);
                    ports
                }
            };
            self.hosts.insert(record.host.id.clone(), (record, ports));
        }
        has_changed || !former.is_empty()
    }

    /// All ports, in any order.
    pub(super) fn ports(&self) -> impl Iterator<Item = &Port> {
        self.hosts.values().flat_map(|(_, ports)| ports)
    }
}

/// The BMCs of expected hosts that are listed with an address.
pub(super) fn expected_ports(hosts: &[ExpectedHost]) -> Vec<Port> {
    let bmcs = hosts.iter().flat_map(|host| host.spec.dpus.iter().map(|dpu| &dpu.bmc).chain([&host.spec.bmc]));
    bmcs.flatten().map(|bmc| Port::new(&bmc.mac, &bmc.url)).filter(|port| port.address.is_some()).collect()
}

fn ports_of(record: &HostRecord) -> Vec<Port> {
    let bmcs = machines_of(record).map(|(_, _, bmc)| Port::new(&bmc.mac, &bmc.url));
    let oob = record.dpus.iter().map(|dpu| &dpu.oob_mac).chain(record.host.oob_macs.iter().flatten());
    let suppressed = suppressed_macs(record);
    let marked = |port: Port| Port { is_suppressed: port.mac.is_some_and(|mac| suppressed.contains(&mac)), ..port };
    let boot_port = record.dpus.is_empty().then(|| Port { is_boot_port: true, ..Port::new(&record.host.mac, "") });
    bmcs.chain(oob.map(|mac| Port::new(mac, ""))).map(marked).chain(boot_port).collect()
}

//! Compares one host with a query. Whatever is compared here has to be among the host's search keys too.

use std::{borrow::Cow, iter::once, net::IpAddr};

use super::query::{Query, endpoint};
use crate::{
    hardware::HardwareSummary,
    ids::VpcId,
    records::{AttachedAddresses, Dpu, HostRecord},
};

/// What of a host, a DPU or an instance has matched.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Field {
    /// The name of a host or DPU.
    Name,
    /// Its machine id.
    MachineId,
    /// Its serial number.
    Serial,
    /// The MAC of a host's first port.
    Mac,
    /// The MAC of an out-of-band port.
    OobMac,
    /// The MAC of a BMC.
    BmcMac,
    /// The address or DNS name of a BMC.
    BmcAddress,
    /// An address from the management DHCP server.
    Lease,
    /// A host's address on the admin network.
    AdminAddress,
    /// A DPU's loopback or other tunnel endpoint.
    Loopback,
    /// The name of an instance.
    InstanceName,
    /// Its id.
    InstanceId,
    /// One of its addresses.
    InstanceAddress,
}

impl Field {
    /// Its name in the API, and its words for people.
    #[must_use]
    pub fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::Name => ("name", "name"),
            Self::MachineId => ("machine_id", "machine id"),
            Self::Serial => ("serial", "serial"),
            Self::Mac => ("mac", "MAC"),
            Self::OobMac => ("oob_mac", "out-of-band MAC"),
            Self::BmcMac => ("bmc_mac", "BMC MAC"),
            Self::BmcAddress => ("bmc_address", "BMC address"),
            Self::Lease => ("lease", "management lease"),
            Self::AdminAddress => ("admin_address", "admin address"),
            Self::Loopback => ("loopback", "loopback"),
            Self::InstanceName => ("instance_name", "instance name"),
            Self::InstanceId => ("instance_id", "instance id"),
            Self::InstanceAddress => ("instance_address", "instance address"),
        }
    }
}

/// How well a host matches, the best first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Quality {
    /// The name or id of the host or one of its DPUs, which a tenant's choice of a name must not hide.
    Identity,
    /// Any other whole value.
    Exact,
    /// A part of a name.
    Part,
    /// A part of a name that begins or ends within a number: `host-1` in `host-12`.
    PartOfNumber,
}

impl Quality {
    /// Whether a whole value has matched.
    #[must_use]
    pub fn is_exact(self) -> bool {
        self <= Self::Exact
    }
}

/// Why a host was found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Match<'r> {
    /// How well.
    pub quality: Quality,
    /// By what.
    pub field: Field,
    /// The whole value of the field.
    pub value: Cow<'r, str>,
    /// The DPU that the field belongs to.
    pub dpu: Option<&'r Dpu>,
    /// The VPC of an instance's address.
    pub vpc: Option<VpcId>,
}

impl<'r> Match<'r> {
    fn exact(field: Field, value: impl Into<Cow<'r, str>>, dpu: Option<&'r Dpu>) -> Self {
        Self { quality: Quality::Exact, field, value: value.into(), dpu, vpc: None }
    }
}

impl Query {
    /// The best match in a host, its DPUs and its instance.
    #[must_use]
    pub fn best_match<'r>(&self, record: &'r HostRecord) -> Option<Match<'r>> {
        self.identity(record)
            .or_else(|| port_with(record, self.mac.as_deref()?))
            .or_else(|| self.bmc_address(record))
            .or_else(|| assigned_address(record, self.address?))
            .or_else(|| self.lease(record))
            .or_else(|| self.serial(record))
            .or_else(|| self.instance(record))
            .or_else(|| self.part_of_name(record))
    }

    fn is(&self, value: &str) -> bool {
        value.to_lowercase() == self.text
    }

    fn identity<'r>(&self, record: &'r HostRecord) -> Option<Match<'r>> {
        let dpus = record.dpus.iter().map(|dpu| (&dpu.name, &dpu.id, Some(dpu)));
        once((&record.host.name, &record.host.id, None)).chain(dpus).find_map(|(name, id, dpu)| {
            let fields = [(Field::Name, name.as_str()), (Field::MachineId, id.as_str())];
            let (field, value) = fields.into_iter().find(|(_, value)| self.is(value))?;
            Some(Match { quality: Quality::Identity, ..Match::exact(field, value, dpu) })
        })
    }

    fn bmc_address<'r>(&self, record: &'r HostRecord) -> Option<Match<'r>> {
        if self.address.is_none() && self.server.is_none() {
            return None;
        }
        bmcs(record).find_map(|(bmc, dpu)| {
            let (server, port) = endpoint(&bmc.url);
            let is_same = match &self.server {
                Some(wanted) => server.eq_ignore_ascii_case(wanted),
                None => server.parse::<IpAddr>().ok() == self.address,
            };
            let has_port = self.port.is_none() || self.port == port;
            (is_same && has_port).then(|| Match::exact(Field::BmcAddress, bmc.url.as_str(), dpu))
        })
    }

    fn lease<'r>(&self, record: &'r HostRecord) -> Option<Match<'r>> {
        let port = port_with(record, self.leased_to.as_deref()?)?;
        Some(Match::exact(Field::Lease, self.address?.to_string(), port.dpu))
    }

    fn serial<'r>(&self, record: &'r HostRecord) -> Option<Match<'r>> {
        if let Some((bmc, dpu)) = bmcs(record).find(|(bmc, _)| self.is(&bmc.serial)) {
            return Some(Match::exact(Field::Serial, bmc.serial.as_str(), dpu));
        }
        let serial = inventory_serials(record).into_iter().find(|serial| self.is(serial))?;
        Some(Match::exact(Field::Serial, serial, None))
    }

    fn instance<'r>(&self, record: &'r HostRecord) -> Option<Match<'r>> {
        let instance = record.instance.as_ref()?;
        if self.instance == Some(instance.id) {
            return Some(Match::exact(Field::InstanceId, instance.id.to_string(), None));
        }
        let name = instance.metadata.name.as_str();
        self.is(name).then(|| Match::exact(Field::InstanceName, name, None))
    }

    fn part_of_name<'r>(&self, record: &'r HostRecord) -> Option<Match<'r>> {
        names(record).find_map(|(field, name, dpu)| {
            Some(Match { quality: part_of(&name.to_lowercase(), &self.text)?, ..Match::exact(field, name, dpu) })
        })
    }
}

/// The names of a host, its instance and its DPUs.
pub(super) fn names(record: &HostRecord) -> impl Iterator<Item = (Field, &str, Option<&Dpu>)> {
    let instance = record.instance.iter().map(|instance| (Field::InstanceName, instance.metadata.name.as_str(), None));
    let dpus = record.dpus.iter().map(|dpu| (Field::Name, dpu.name.as_str(), Some(dpu)));
    once((Field::Name, record.host.name.as_str(), None)).chain(instance).chain(dpus)
}

/// The serials in the inventory of a host that has no listed one.
pub(super) fn inventory_serials(record: &HostRecord) -> Vec<String> {
    if record.host.serial().is_some() { Vec::new() } else { HardwareSummary::cached(record).serials }
}

/// The BMCs of a host and its DPUs.
pub(super) fn bmcs(record: &HostRecord) -> impl Iterator<Item = (&bmc::Access, Option<&Dpu>)> {
    once((&record.host.bmc, None)).chain(record.dpus.iter().map(|dpu| (&dpu.bmc, Some(dpu))))
}

/// The MACs of a host, its DPUs and their BMCs.
pub(super) fn macs(record: &HostRecord) -> impl Iterator<Item = (Field, &str, Option<&Dpu>)> {
    once((Field::Mac, &record.host.mac, None))
        .chain(record.host.oob_macs.iter().flatten().map(|own| (Field::OobMac, own, None)))
        .chain(record.dpus.iter().map(|dpu| (Field::OobMac, &dpu.oob_mac, Some(dpu))))
        .chain(bmcs(record).map(|(bmc, dpu)| (Field::BmcMac, &bmc.mac, dpu)))
        .map(|(field, mac, dpu)| (field, mac.as_str(), dpu))
}

fn port_with<'r>(record: &'r HostRecord, mac: &str) -> Option<Match<'r>> {
    let (field, own, dpu) = macs(record).find(|(_, own, _)| own.eq_ignore_ascii_case(mac))?;
    Some(Match::exact(field, own, dpu))
}

/// An address from one of the site's pools.
fn assigned_address(record: &HostRecord, address: IpAddr) -> Option<Match<'_>> {
    for (id, numbers) in record.dpu_numbers.iter() {
        if numbers.admin_address == Some(address) {
            return Some(Match::exact(Field::AdminAddress, address.to_string(), None));
        }
        if [numbers.loopback, numbers.intercept_vtep].contains(&Some(address)) {
            return Some(Match::exact(Field::Loopback, address.to_string(), record.dpu(id)));
        }
    }
    if AttachedAddresses::of(record)
        .is_some_and(|attached| attached.addresses.into_iter().any(|public| public == address))
    {
        return Some(Match::exact(Field::InstanceAddress, address.to_string(), None));
    }
    let interface = record.instance.as_ref()?.all_interfaces().find(|interface| interface.uses(address))?;
    let (field, dpu) = if interface.vrf_loopback == Some(address) {
        (Field::Loopback, record.dpus.iter().find(|dpu| dpu.position == interface.dpu_position))
    } else {
        (Field::InstanceAddress, None)
    };
    Some(Match { vpc: Some(interface.vpc), ..Match::exact(field, address.to_string(), dpu) })
}

/// How well a name has a part, if at all. Both are in lower case, and the part is not empty.
pub(super) fn part_of(name: &str, part: &str) -> Option<Quality> {
    let offsets = (0..name.len()).filter(|at| name.as_bytes().get(*at) == part.as_bytes().first());
    let found = offsets.filter(|at| name.get(*at..).is_some_and(|rest| rest.starts_with(part)));
    found.map(|at| part_quality(name, at, part.len())).min()
}

fn part_quality(name: &str, at: usize, length: usize) -> Quality {
    let is_digit = |at: usize| name.as_bytes().get(at).is_some_and(u8::is_ascii_digit);
    let cuts_number = |at: usize| at > 0 && is_digit(at - 1) && is_digit(at);
    if cuts_number(at) || cuts_number(at + length) { Quality::PartOfNumber } else { Quality::Part }
}

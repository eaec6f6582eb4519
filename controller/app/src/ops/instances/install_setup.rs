//! What the installer is told beside its image's URL: the disk, and the content of the config drive.

use fleet::{
    HostRecord, Instance, InstanceInterface, PortFunction, VpcDns, disk_label_choice,
    network::{SiteNetwork, public_addresses, tenant_fqdn},
};
use proto::{
    forge::DiskImage,
    hardware::{Inventory, Nic},
};
use types::{
    MacAddress,
    installer::{Checksum, DiskChoice, Install, Order, Port, Seed, Setup, Task},
};

/// The disk that the tenant names, or else the operator.
pub(super) fn disk_choice(record: &HostRecord, image: &DiskImage) -> Result<Option<DiskChoice>, String> {
    match image.disk.as_str() {
        "" => disk_label_choice(&record.host),
        named => named.parse().map(Some).map_err(|error| format!("the disk's name {error}")),
    }
}

/// What an installation needs to know of the site.
pub(in crate::ops) struct Circumstances<'a> {
    pub(in crate::ops) network: Option<&'a SiteNetwork>,
    pub(in crate::ops) inventory: Option<&'a Inventory>,
    pub(in crate::ops) dns: VpcDns,
}

/// The order to install an instance's image. Pure.
pub(in crate::ops) fn install_order(
    record: &HostRecord,
    (instance, image): (&Instance, &DiskImage),
    attempt: u64,
    site: &Circumstances<'_>,
) -> Result<Order<Task>, String> {
    let mut setup = Setup::default();
    setup.system_disk = record.system_disk();
    // A label that changes later must not move a system away from its disk.
    if !image.disk.is_empty() || setup.system_disk.is_none() {
        setup.disk = disk_choice(record, image)?;
    }
    setup.may_overwrite = !image.disk.is_empty() && matches!(setup.disk, Some(DiskChoice::Serial(_)));
    setup.is_first = record.has_no_system_yet();
    setup.checksum = Some(match image.sha512.as_str() {
        "" => Checksum::Sha256(image.sha256.clone()),
        sha512 => Checksum::Sha512(sha512.to_owned()),
    });
    setup.ca_pem = Some(image.ca_pem.clone()).filter(|pem| !pem.is_empty());
    setup.seed = seed(record, instance, site);
    // An image that does not read the setup would choose a disk by itself.
    let sha256 = if setup.disk.is_some() { String::new() } else { image.sha256.clone() };
    Ok(Order::new(Task::Install(Install { attempt, url: image.url.clone(), sha256 }), Some(setup)))
}

fn seed(record: &HostRecord, instance: &Instance, site: &Circumstances<'_>) -> Seed {
    let os = instance.config.os.as_ref();
    let mut seed = Seed::default();
    seed.instance_id = instance.id.to_string();
    seed.ssh_keys = os.and_then(|os| os.ssh_keys.clone()).unwrap_or_default().items;
    seed.user_data = os.and_then(|os| os.user_data.clone()).filter(|text| !text.is_empty());
    let physical: Vec<_> = instance.interfaces.iter().filter(|one| one.function == PortFunction::Physical).collect();
    let boot = physical.iter().find(|one| one.dpu_position == 0);
    let named = instance.config.tenant.as_ref().and_then(|tenant| tenant.hostname.clone());
    seed.hostname = named.filter(|name| !name.is_empty()).unwrap_or_else(|| match site.network.zip(boot) {
        Some((network, boot)) => site.dns.rename(&tenant_fqdn(network, instance, boot)),
        None => record.host.name.clone(),
    });
    seed.public_addresses = public_addresses(record);
    seed.ports = ports(record, &physical, site.inventory.map_or(&[], |inventory| &inventory.nics));
    seed
}

fn ports(record: &HostRecord, physical: &[&InstanceInterface], nics: &[Nic]) -> Vec<Port> {
    let port = |mac, interface: &InstanceInterface| {
        let has = |is_ipv4: bool| interface.addresses().any(|address| address.is_ipv4() == is_ipv4);
        Port::new(mac, has(true), has(false))
    };
    let mut ports = Vec::new();
    let mut unknown = Vec::new();
    for interface in physical {
        match mac_of(record, interface) {
            Some(mac) => ports.push(port(mac, interface)),
            None => unknown.push(*interface),
        }
    }
    // Which card is which DPU is not known, so each gets the families of all. A port without a lease stays unused.
    let families: Vec<_> = unknown.iter().flat_map(|interface| interface.addresses()).collect();
    let has = |is_ipv4: bool| families.iter().any(|address| address.is_ipv4() == is_ipv4);
    let mut others = if unknown.is_empty() { Vec::new() } else { ports_of_other_dpus(record, nics) };
    others.retain(|mac| ports.iter().all(|port| port.mac != *mac));
    ports.extend(others.into_iter().map(|mac| Port::new(mac, has(true), has(false))));
    ports
}

/// The MAC address that the host has on a DPU: as it is described, or as the DPU's agent has seen it.
fn mac_of(record: &HostRecord, interface: &InstanceInterface) -> Option<MacAddress> {
    let observed = || {
        let dpu = record.dpus.iter().find(|dpu| dpu.position == interface.dpu_position)?;
        let uuid = interface.internal_uuid.to_string();
        let mut reported = record.observations.get(&dpu.id)?.details.interfaces.iter();
        reported.find(|one| one.internal_uuid.as_ref().is_some_and(|id| id.value == uuid))?.mac_address().parse().ok()
    };
    let described = if interface.dpu_position == 0 { record.host.mac.parse().ok() } else { None };
    described.or_else(observed)
}

/// The first ports of the cards that are like the one that the host boots from, if the host has a DPU for each.
/// SuperNICs look the same, and are on no network of the instance.
fn ports_of_other_dpus(record: &HostRecord, nics: &[Nic]) -> Vec<MacAddress> {
    let is_boot = |nic: &Nic| nic.mac.eq_ignore_ascii_case(&record.host.mac);
    let Some(boot) = nics.iter().find(|nic| is_boot(nic)) else { return Vec::new() };
    let alike = nics.iter().filter(|nic| !is_boot(nic) && nic.model == boot.model && nic.pci_address.ends_with(".0"));
    let macs: Vec<_> = alike.filter_map(|nic| nic.mac.parse().ok()).collect();
    if macs.len() < record.dpus.len() { macs } else { Vec::new() }
}

//! The InfiniBand ports in a host's inventory.

use fleet::{
    HostRecord,
    infiniband::{HostPorts, Port},
};
use proto::{MachineId, machine_discovery::InfinibandInterface};
use store::Tx;
use types::Timestamp;

use crate::ops::{
    error::{OpError, invalid},
    fields::cut,
};

/// Ports of one host.
pub(super) const MAX_PORTS: usize = 64;
/// Characters of a slot, vendor or model that are kept.
const MAX_TEXT_LENGTH: usize = 128;

pub(in crate::ops) fn parse_ports(reported: &[InfinibandInterface], now: Timestamp) -> Result<Vec<Port>, OpError> {
    const FIELD: &str = "info.infiniband_interfaces";
    if reported.len() > MAX_PORTS {
        return Err(invalid(FIELD, format_args!("has more than {MAX_PORTS} entries")));
    }
    let mut ports: Vec<Port> = Vec::new();
    for (place, one) in reported.iter().enumerate() {
        let field = format!("{FIELD}[{place}].guid");
        let guid = one.guid.parse().map_err(|error| invalid(&field, error))?;
        if ports.iter().any(|other| other.guid == guid) {
            return Err(invalid(&field, "is that of another port, too"));
        }
        let (pci, text) = (one.pci_properties.clone().unwrap_or_default(), |text: &str| cut(text, MAX_TEXT_LENGTH));
        let slot = format!("{}/{}", text(pci.slot()).to_lowercase(), one.port.max(1));
        let model = pci.description.as_deref().filter(|name| !name.is_empty()).unwrap_or(&pci.device);
        let mut port = Port::new(guid, slot, text(&pci.vendor), text(model), now);
        port.is_down_for_host = one.is_down;
        ports.push(port);
    }
    Ok(ports)
}

/// Stores a host's ports, also on a site without a fabric agent, which can then get one without a boot of each host.
pub(in crate::ops) async fn store_ports(
    tx: &mut Tx,
    record: &HostRecord,
    mut reported: Vec<Port>,
) -> Result<(), OpError> {
    let id = &record.host.id;
    let before = HostPorts::FINDING.read_or_default(record)?;
    for port in &mut reported {
        if !before.ports.iter().any(|known| known.guid == port.guid && known.taken_by.is_none()) {
            port.taken_by = tx.claim_guid(id, port.guid).await?;
        }
    }
    let mut after = before.clone();
    after.take_inventory(reported);
    replace_ports(tx, id, &before, &after).await
}

/// Stores a host's ports if they have changed, and releases the GUIDs of those that are no longer listed.
pub(super) async fn replace_ports(
    tx: &mut Tx,
    id: &MachineId,
    before: &HostPorts,
    after: &HostPorts,
) -> Result<(), OpError> {
    for gone in before.ports.iter().filter(|port| after.ports.iter().all(|kept| kept.guid != port.guid)) {
        tx.release_guid(id, gone.guid).await?;
    }
    if after != before {
        tx.put_finding(id, &after.finding(Timestamp::now())).await?;
    }
    Ok(())
}

/// Changes the stored ports of a host in a way that neither adds nor removes one.
pub(in crate::ops) async fn change_ports(
    tx: &mut Tx,
    host: &MachineId,
    change: impl FnOnce(&mut HostPorts),
) -> Result<(), OpError> {
    let mut ports = HostPorts::FINDING.read_or_default(&tx.host_record(host).await?)?;
    change(&mut ports);
    Ok(tx.put_finding(host, &ports.finding(Timestamp::now())).await?)
}

//! The host's InfiniBand ports, from sysfs.

use proto::machine_discovery::{InfinibandInterface, PciDeviceProperties};
use types::infiniband::Guid;

use crate::{machine::Machine, pci};

/// The ports of an adapter that are in InfiniBand mode. `names` is the text of `pci.ids`.
pub(crate) fn ports(machine: &Machine, device: &pci::Device, names: &str) -> Vec<InfinibandInterface> {
    let mut found = Vec::new();
    for adapter in machine.names(device.file("infiniband")) {
        let (ports, (vendor, model)) = (device.file(&format!("infiniband/{adapter}/ports")), device.names(names));
        for number in machine.names(&ports) {
            let text = |name: &str| machine.text(format!("{ports}/{number}/{name}"));
            // The first GID is the subnet's prefix and the port's GUID.
            let guid = text("gids/0").splitn(5, ':').nth(4).and_then(|half| half.parse::<Guid>().ok());
            let Some(guid) = guid.filter(|_| text("link_layer") == "InfiniBand") else { continue };
            found.push(InfinibandInterface {
                pci_properties: Some(PciDeviceProperties {
                    vendor: vendor.clone(),
                    device: model.clone(),
                    slot: Some(device.address.clone()),
                    ..Default::default()
                }),
                guid: guid.digits(),
                port: number.parse().unwrap_or_default(),
                is_down: text("state").ends_with("DOWN"),
            });
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake::{Host, fails};

    #[test]
    fn a_port_is_known_by_its_own_guid_and_an_ethernet_port_is_left_out() {
        let host = Host::new();
        let names = "15b3  Mellanox Technologies\n\t1021  MT2910 Family [ConnectX-7]";
        for (slot, port, layer, state) in [
            ("19", 1, "InfiniBand", "4: ACTIVE"),
            ("19", 2, "InfiniBand", "1: DOWN"),
            ("3b", 1, "Ethernet", "4: ACTIVE"),
        ] {
            host.pci(&format!("0000:{slot}:00.0"), "0x020700", "0x15b3", "0x1021");
            let adapter = format!("sys/bus/pci/devices/0000:{slot}:00.0/infiniband/mlx5_{slot}");
            host.write(&format!("{adapter}/node_guid"), format!("0002:c903:00{slot}:0000\n"));
            host.write(
                &format!("{adapter}/ports/{port}/gids/0"),
                format!("fe80:0000:0000:0000:0002:c903:00{slot}:000{port}\n"),
            );
            host.write(&format!("{adapter}/ports/{port}/link_layer"), format!("{layer}\n"));
            host.write(&format!("{adapter}/ports/{port}/state"), format!("{state}\n"));
        }
        let machine = host.machine(|_| fails(1, ""));
        let found =
            Vec::from_iter(pci::devices(&machine).iter().flat_map(|device| super::ports(&machine, device, names)));
        let ports = Vec::from_iter(found.iter().map(|port| (port.guid.as_str(), port.port, port.is_down)));
        assert_eq!(ports, [("0002c90300190001", 1, false), ("0002c90300190002", 2, true)]);
        let pci = found[0].pci_properties.as_ref().unwrap();
        assert_eq!((pci.device.as_str(), pci.slot()), ("MT2910 Family [ConnectX-7]", "0000:19:00.0"));
    }
}

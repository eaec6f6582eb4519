//! What a host is told about its instance, by path. Pure.

use std::net::IpAddr;

use hyper::body::Bytes;
use proto::forge::{
    InterfaceFunctionType, ManagedHostNetworkConfigResponse, instance_operating_system_config::Variant,
};

/// An instance as its host sees it. Not `Debug`: user data and scripts hold secrets.
#[derive(PartialEq, Eq)]
pub(super) struct Instance {
    pub(super) id: String,
    /// The addresses that may ask. Other hosts can have a route to this DPU's service too.
    pub(super) addresses: Vec<IpAddr>,
    /// Whether the controller decides what the host boots.
    pub(super) relays_boots: bool,
    documents: Vec<(&'static str, Bytes)>,
    ssh_keys: Vec<String>,
}

impl Instance {
    /// The instance of a response; none on the admin network and in quarantine.
    pub(super) fn of(response: &ManagedHostNetworkConfigResponse, site_name: &str) -> Option<Self> {
        if response.use_admin_network || response.managed_host_config.as_ref()?.quarantine_state.is_some() {
            return None;
        }
        let (instance, ports) = (response.instance.as_ref()?, &response.tenant_interfaces);
        let id = instance.id.as_ref()?.value.clone();
        let physical = ports.iter().find(|port| port.function_type == i32::from(InterfaceFunctionType::Physical))?;
        let config = instance.config.as_ref();
        let os = config.and_then(|config| config.os.as_ref());
        let script = match os.and_then(|os| os.variant.as_ref()) {
            Some(Variant::Ipxe(ipxe)) => ipxe.ipxe_script.as_str(),
            _ => "",
        };
        let hostname = config.and_then(|config| config.tenant.as_ref()?.hostname.as_deref());
        let hostname = hostname.filter(|name| !name.is_empty()).unwrap_or(&physical.fqdn);
        let asn = response.asn.to_string();
        let ssh_keys = os.and_then(|os| os.ssh_keys.as_ref()).map(|keys| keys.items.clone()).unwrap_or_default();
        let key_names: Vec<String> = (0..ssh_keys.len()).map(|index| format!("{index}=key-{index}")).collect();
        let key_names = key_names.join("\n");
        let public_addresses = physical.public_addresses.join("\n");
        let texts = [
            ("ipxe", script),
            ("user-data", os.map_or("", |os| os.user_data())),
            ("meta-data/asn", &asn),
            ("meta-data/hostname", hostname),
            ("meta-data/instance-id", &id),
            ("meta-data/instance-name", instance.metadata.as_ref().map_or("", |metadata| &metadata.name)),
            // The one that cloud-init names the host by.
            ("meta-data/local-hostname", hostname),
            ("meta-data/machine-id", instance.machine_id.as_ref().map_or("", |machine| &machine.id)),
            ("meta-data/public-addresses", &public_addresses),
            ("meta-data/public-ipv4", &physical.ip),
            ("meta-data/public-ipv6", physical.ipv6_interface_config.as_ref().map_or("", |ipv6| &ipv6.ip)),
            // The slash tells cloud-init that it is a directory.
            ("meta-data/public-keys/", &key_names),
            ("meta-data/sitename", site_name),
        ];
        let given = || texts.iter().filter(|(_, text)| !text.is_empty());
        // cloud-init gives up if a name in the index is not found.
        let index: Vec<&str> = given().filter_map(|(path, _)| path.strip_prefix("meta-data/")).collect();
        let mut documents = vec![("meta-data", index.join("\n").into())];
        documents
            .extend(given().map(|(path, text)| (path.trim_end_matches('/'), Bytes::copy_from_slice(text.as_bytes()))));
        // The service is in the VPC of the physical function, where addresses of other VPCs may be other hosts'.
        let in_vpc = ports.iter().filter(|port| port.vpc_vni == physical.vpc_vni);
        let addresses = in_vpc.filter_map(|port| port.ip.parse().ok()).collect();
        Some(Self { id, addresses, relays_boots: response.relay_boot, documents, ssh_keys })
    }

    /// The document at a path without its version, such as `user-data`.
    pub(super) fn document(&self, path: &str) -> Option<Bytes> {
        if let Some(key) = path.strip_prefix("meta-data/public-keys/") {
            let key_at = |index: &str| self.ssh_keys.get(index.parse::<usize>().ok()?);
            return match key.strip_suffix("/openssh-key") {
                Some(index) => key_at(index).map(|key| format!("{key}\n").into()),
                None => key_at(key).map(|_| Bytes::from_static(b"openssh-key")),
            };
        }
        self.documents.iter().find(|(name, _)| *name == path).map(|(_, text)| text.clone())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn public_addresses_have_a_key_of_their_own_while_there_are_any() {
        let document = |addresses: &[&str], path| {
            let response = json!({
                "managed_host_config": {},
                "instance": { "id": { "value": "i-1" } },
                "tenant_interfaces": [{ "ip": "192.0.2.7", "public_addresses": addresses }],
            });
            Instance::of(&serde_json::from_value(response).unwrap(), "").unwrap().document(path)
        };
        let two = ["203.0.113.1", "203.0.113.2"];
        assert_eq!(document(&two, "meta-data/public-addresses").unwrap(), "203.0.113.1\n203.0.113.2");
        assert_eq!(document(&two, "meta-data/public-ipv4").unwrap(), "192.0.2.7");
        assert_eq!(document(&[], "meta-data/public-addresses"), None);
    }
}

//! Reads what Kea's files offer on an interface. `None` means that they do not serve it.

use std::net::IpAddr;

use serde_json::Value;

use super::offer::{Offer, Servers, says, squeezed};
use crate::render::dhcp::{ipv6::Ipv6Network, networks::DhcpNetwork};

/// A host cannot keep its address with a shorter lease than this.
const SHORTEST_LEASE_SECS: u64 = 2;
/// The codes of DHCPv4's lease time, and of DHCPv6's addresses.
const LEASE_TIME: u64 = 51;
const IA_NA: u64 = 3;

pub(super) fn offer(file: &str, network: &DhcpNetwork) -> Option<Offer> {
    let file: Value = serde_json::from_str(file).ok()?;
    let server = file.get("Dhcp4")?;
    let subnet = list(server, "subnet4").iter().find(|it| text(it, "subnet") == network.subnet.to_string())?;
    // A client that has no address yet is heard only on a raw socket.
    let hears_new_clients = text(server.get("interfaces-config")?, "dhcp-socket-type") != "udp";
    let has_pools = network.hosts.iter().all(|host| has_pool(subnet, host.address.into()));
    let lasts = lease_lasts(server, subnet) || overrides(server, LEASE_TIME).any(is_long_lease);
    let data = |name| option_in(server, subnet, name);
    Some(Offer {
        address: hears_new_clients && serves(server, subnet, &network.interface) && has_pools && lasts,
        gateway: data("routers") == network.gateway.to_string(),
        servers: Servers { names: data("domain-name-servers"), time: data("ntp-servers") },
        boot_files: has_boot_files(server, network),
    })
}

pub(super) fn ipv6_offer(file: &str, network: &Ipv6Network) -> Option<Offer> {
    let file: Value = serde_json::from_str(file).ok()?;
    let server = file.get("Dhcp6")?;
    let subnet = list(server, "subnet6").iter().find(|it| text(it, "interface") == network.interface)?;
    let has_pools = network.addresses.iter().all(|address| has_pool(subnet, (*address).into()));
    let is_for_port = |it: &&Value| says(&test_of(server, text(it, "client-class")), &on_interface(&network.interface));
    let names_address =
        |it: &Value| network.addresses.iter().any(|own| text(it, "supersede").contains(&own.to_string()));
    let hook_agrees = overrides(server, IA_NA).filter(is_for_port).all(names_address);
    let address = serves(server, subnet, &network.interface) && has_pools && hook_agrees && lease_lasts(server, subnet);
    let data = |name| option_in(server, subnet, name);
    Some(Offer::of_ipv6(address, Servers { names: data("dns-servers"), time: data("sntp-servers") }))
}

/// Returns true if the server listens on the interface, and gives the subnet to each client there.
fn serves(server: &Value, subnet: &Value, interface: &str) -> bool {
    let Some(sockets) = server.get("interfaces-config") else { return false };
    // A port has no carrier while its host is off, so the first attempt to listen may fail.
    let retries = sockets.get("service-sockets-max-retries").and_then(Value::as_u64).is_some_and(|most| most > 0);
    let class = text(subnet, "client-class");
    retries
        && list(sockets, "interfaces").iter().any(|name| name == "*" || name == interface)
        && ["", interface].contains(&text(subnet, "interface"))
        && (class.is_empty() || test_of(server, class) == squeezed(&on_interface(interface)))
}

fn on_interface(interface: &str) -> String {
    format!("pkt.iface == '{interface}'")
}

fn test_of(server: &Value, class: &str) -> String {
    let class = list(server, "client-classes").iter().find(|it| text(it, "name") == class);
    class.map(|class| squeezed(text(class, "test"))).unwrap_or_default()
}

fn has_pool(subnet: &Value, address: IpAddr) -> bool {
    let forms = [format!("{address}-{address}"), ipnet::IpNet::from(address).to_string()];
    list(subnet, "pools").iter().any(|pool| forms.contains(&squeezed(text(pool, "pool"))))
}

fn lease_lasts(server: &Value, subnet: &Value) -> bool {
    ["valid-lifetime", "preferred-lifetime"].into_iter().all(|key| {
        let secs = subnet.get(key).or_else(|| server.get(key));
        secs.and_then(Value::as_u64).is_none_or(|secs| secs >= SHORTEST_LEASE_SECS)
    })
}

fn is_long_lease(entry: &Value) -> bool {
    let secs = u64::from_str_radix(text(entry, "supersede").trim_start_matches("0x"), 16);
    secs.is_ok_and(|secs| secs >= SHORTEST_LEASE_SECS)
}

/// Returns the entries by which a hook library overwrites an option.
fn overrides(server: &Value, code: u64) -> impl Iterator<Item = &Value> {
    let parameters = list(server, "hooks-libraries").iter().filter_map(|hook| hook.get("parameters"));
    let entries = parameters.flat_map(|parameters| list(parameters, "options"));
    entries.filter(move |entry| entry.get("code").and_then(Value::as_u64) == Some(code))
}

fn has_boot_files(server: &Value, network: &DhcpNetwork) -> bool {
    let class_for = |url: &str, conditions: &[String]| {
        list(server, "client-classes").iter().find(|class| {
            let test = squeezed(text(class, "test"));
            option(class, "boot-file-name") == Some(&url.replace(',', "\\,"))
                && conditions.iter().all(|condition| says(&test, condition))
        })
    };
    for boot in &network.boot {
        let mut conditions = vec!["and substring(option[60].hex,0,10) == 'HTTPClient'".to_owned()];
        if !boot.architectures.is_empty() {
            let tests = boot.architectures.iter().map(|number| format!("substring(option[60].hex,16,5) == '{number}'"));
            conditions.push(format!("and ({})", tests.collect::<Vec<_>>().join(" or ")));
        }
        // Firmware ignores an offer that does not name its class.
        let named = class_for(&boot.url, &conditions).and_then(|class| option(class, "vendor-class-identifier"));
        if named != Some("HTTPClient") {
            return false;
        }
    }
    network
        .ipxe_script
        .as_ref()
        .is_none_or(|url| class_for(url, &["and option[77].hex == 'iPXE'".to_owned()]).is_some())
}

/// Returns the data of an option that holds in a subnet, without white space. It is empty if there is none.
fn option_in(server: &Value, subnet: &Value, name: &str) -> String {
    option(subnet, name).or_else(|| option(server, name)).map(squeezed).unwrap_or_default()
}

fn option<'a>(scope: &'a Value, name: &str) -> Option<&'a str> {
    let option = list(scope, "option-data").iter().find(|option| text(option, "name") == name)?;
    Some(text(option, "data"))
}

fn list<'a>(object: &'a Value, key: &str) -> &'a [Value] {
    object.get(key).and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default()
}

fn text<'a>(object: &'a Value, key: &str) -> &'a str {
    object.get(key).and_then(Value::as_str).unwrap_or_default()
}

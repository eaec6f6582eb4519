//! Reads what the files of ISC dhcpd offer on an interface. `None` means that they do not serve it.

use super::offer::{Offer, Servers, says, squeezed};
use crate::render::dhcp::{ipv6::Ipv6Network, networks::DhcpNetwork};

/// The types of the messages by which a client gets its address.
const DISCOVER: u8 = 1;
const REQUEST: u8 = 3;

pub(super) fn offer(file: &str, network: &DhcpNetwork) -> Option<Offer> {
    let file = statements(file);
    let scope = scope_of(&file, &format!("subnet {} netmask {} {{", network.network, network.netmask))?;
    let has_addresses = network.hosts.iter().all(|host| {
        let address = host.address;
        let answers = |kind: u8| says(&file, &format!("option dhcp-message-type {kind}; fixed-address {address};"));
        says(&scope, &format!("range {address};")) || (answers(DISCOVER) && answers(REQUEST))
    });
    Some(Offer {
        address: has_addresses && !refuses_all(&scope),
        gateway: says(&scope, &format!("option routers {};", network.gateway)),
        servers: Servers { names: option(&scope, "domain-name-servers"), time: option(&scope, "ntp-servers") },
        boot_files: has_boot_files(&scope, network),
    })
}

pub(super) fn ipv6_offer(file: &str, network: &Ipv6Network) -> Option<Offer> {
    let scope = scope_of(&statements(file), &format!("subnet6 {} {{", network.subnet))?;
    let has_addresses = network.addresses.iter().all(|address| says(&scope, &format!("range6 {address}/128;")));
    let servers = Servers { names: option(&scope, "dhcp6.name-servers"), time: option(&scope, "dhcp6.sntp-servers") };
    Some(Offer::of_ipv6(has_addresses && !refuses_all(&scope), servers))
}

/// Returns the last value that a scope gives an option. It is empty if there is none.
fn option(scope: &str, name: &str) -> String {
    let rest = scope.rsplit_once(&format!("option{name}")).map_or("", |(_, rest)| rest);
    rest.split(';').next().unwrap_or_default().to_owned()
}

fn refuses_all(scope: &str) -> bool {
    ["deny booting;", "ignore booting;", "lease-time 0;"].iter().any(|statement| says(scope, statement))
}

fn has_boot_files(scope: &str, network: &DhcpNetwork) -> bool {
    let boot_file = |url: &str| format!("option bootfile-name {};", serde_json::Value::from(url));
    let mut needed = Vec::new();
    if let Some(url) = &network.ipxe_script {
        needed.push("option user-class = \"iPXE\"".to_owned());
        needed.push(boot_file(url));
    }
    for boot in &network.boot {
        needed.push("substring(option vendor-class-identifier, 0, 10) = \"HTTPClient\"".to_owned());
        needed.push("option vendor-class-identifier \"HTTPClient\";".to_owned());
        needed.push(boot_file(&boot.url));
        if !boot.architectures.is_empty() {
            let test = |number| format!("substring(option vendor-class-identifier, 16, 5) = \"{number}\"");
            needed.push(format!("and ({})", boot.architectures.iter().map(test).collect::<Vec<_>>().join(" or ")));
        }
    }
    needed.iter().all(|words| says(scope, words))
}

/// Returns a file without its lines of comment and its white space.
fn statements(file: &str) -> String {
    file.lines().filter(|line| !line.trim_start().starts_with('#')).map(squeezed).collect()
}

/// Returns the statements that hold in the block with this `head`: its own, and those outside all blocks.
fn scope_of(file: &str, head: &str) -> Option<String> {
    let head = squeezed(head);
    let body = file.find(&head)? + head.len();
    let mut scope = String::new();
    let mut depth = 0_usize;
    let mut own_depth = None;
    let mut is_quoted = false;
    let mut is_escaped = false;
    for (at, character) in file.char_indices() {
        if at == body {
            own_depth = Some(depth);
        }
        match character {
            '"' if !is_escaped => is_quoted = !is_quoted,
            '{' if !is_quoted => depth += 1,
            '}' if !is_quoted => depth = depth.saturating_sub(1),
            _ => {}
        }
        is_escaped = character == '\\' && !is_escaped;
        own_depth.take_if(|own| depth < *own);
        if depth == 0 || own_depth.is_some() {
            scope.push(character);
        }
    }
    Some(scope)
}

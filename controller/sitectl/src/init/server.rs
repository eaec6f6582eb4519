//! A server of a new site, as an operator names it. Walls and DHCP need its address, so a name is looked up once.

use std::{
    net::{IpAddr, Ipv4Addr, ToSocketAddrs as _},
    str::FromStr,
};

const MAX_NAME: usize = 253;
const MAX_LABEL: usize = 63;

/// It is read from `ADDRESS`, `NAME` or `NAME=ADDRESS`.
#[derive(Debug, Clone)]
pub(super) struct Server {
    pub(super) name: Option<String>,
    pub(super) address: Ipv4Addr,
}

impl FromStr for Server {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        const EXPECTED: &str = "expected an IPv4 address, a name, or NAME=ADDRESS";
        if let Ok(address) = text.parse() {
            return Ok(Self { name: None, address });
        }
        let mut parts = text.splitn(2, '=');
        let name = parts.next().unwrap_or_default().trim_end_matches('.').to_ascii_lowercase();
        if !is_name(&name) {
            return Err(EXPECTED.to_owned());
        }
        let address = match parts.next() {
            Some(address) => address.parse().map_err(|_| EXPECTED)?,
            None => look_up(&name).map_err(|why| format!("{name} {why}: write {name}=ADDRESS"))?,
        };
        Ok(Self { name: Some(name), address })
    }
}

/// The last label begins with a letter, so a mistyped address is no name.
fn is_name(name: &str) -> bool {
    let is_label = |label: &str| {
        let has_valid_letters = label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
        has_valid_letters && (1..=MAX_LABEL).contains(&label.len()) && label.trim_matches('-') == label
    };
    let last_label = name.rsplit('.').next().unwrap_or_default();
    name.len() <= MAX_NAME && name.split('.').all(is_label) && last_label.starts_with(char::is_alphabetic)
}

fn look_up(name: &str) -> Result<Ipv4Addr, &'static str> {
    let mut addresses = Vec::new();
    for found in (name, 0).to_socket_addrs().map_err(|_| "cannot be resolved")? {
        // Debian's /etc/hosts gives a machine's own name a loopback address.
        if let IpAddr::V4(address) = found.ip()
            && !address.is_loopback()
            && !addresses.contains(&address)
        {
            addresses.push(address);
        }
    }
    match addresses[..] {
        [address] => Ok(address),
        [] => Err("has no IPv4 address that other machines can reach"),
        _ => Err("has several addresses"),
    }
}

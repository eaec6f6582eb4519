//! An [`Offer`] says what a server's files give the hosts of one network.

use std::net::IpAddr;

/// Each flag is true if the hosts get that as they should.
#[derive(Default)]
pub(super) struct Offer {
    pub(super) address: bool,
    pub(super) gateway: bool,
    pub(super) boot_files: bool,
    pub(super) servers: Servers,
}

/// Each field lists addresses, with commas between them.
#[derive(Default)]
pub(super) struct Servers {
    pub(super) names: String,
    pub(super) time: String,
}

impl Offer {
    /// Returns an offer of DHCPv6, which carries neither a gateway nor boot files.
    pub(super) fn of_ipv6(address: bool, servers: Servers) -> Self {
        Self { address, servers, gateway: true, boot_files: true }
    }

    /// Words what is missing, if anything is. The settings name the servers `wanted`.
    pub(super) fn lacks(&self, wanted: &Servers) -> Option<String> {
        if !self.address {
            return Some("its address".to_owned());
        }
        let mut missing = Vec::new();
        for (is_missing, what) in [
            (!self.gateway, "its gateway"),
            (lacks_servers(&self.servers.names, &wanted.names, &wanted.time), "name servers"),
            (lacks_servers(&self.servers.time, &wanted.time, &wanted.names), "time servers"),
            (!self.boot_files, "its boot files"),
        ] {
            if is_missing {
                missing.push(what);
            }
        }
        if missing.is_empty() { None } else { Some(missing.join(", ")) }
    }
}

/// A template may have servers of its own, but those of the `other_kind` are a mix-up.
fn lacks_servers(offered: &str, wanted: &str, other_kind: &str) -> bool {
    !wanted.is_empty() && offered != wanted && (offered.is_empty() || offered == other_kind)
}

/// Lists addresses as [`Servers`] has them.
pub(super) fn listed(servers: &[impl Into<IpAddr> + Copy]) -> String {
    servers.iter().map(|server| (*server).into().to_string()).collect::<Vec<_>>().join(",")
}

/// Returns a text without its white space, so that the layout of a template does not matter.
pub(super) fn squeezed(text: &str) -> String {
    text.split_whitespace().collect()
}

/// Returns true if a [`squeezed`] text has these words.
pub(super) fn says(squeezed_text: &str, words: &str) -> bool {
    squeezed_text.contains(&squeezed(words))
}

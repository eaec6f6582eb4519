//! The text of a search, parsed once into everything that it could mean.

use std::net::IpAddr;

use types::{Address, MacAddress};

use crate::ids::InstanceId;

/// What is searched for. A text can have several meanings: twelve digits are a MAC, and may be a serial.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Query {
    /// In lower case, and not empty.
    pub(super) text: String,
    /// In lower case with colons.
    pub(crate) mac: Option<String>,
    pub(super) address: Option<IpAddr>,
    /// The DNS name of a BMC.
    pub(super) server: Option<String>,
    /// The port of a BMC.
    pub(super) port: Option<u16>,
    /// The MAC that has a management lease of the address.
    pub(super) leased_to: Option<String>,
    pub(crate) instance: Option<InstanceId>,
}

impl Query {
    /// `None` if the text is blank.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        // Chats and web pages add characters without width to what is copied.
        let is_blank = |letter: char| letter.is_whitespace() || matches!(letter, '\u{200b}'..='\u{200f}' | '\u{feff}');
        let text = Some(text.trim_matches(is_blank).to_lowercase()).filter(|text| !text.is_empty())?;
        let (server, port) = endpoint(&text);
        let without_zone = server.split('%').next().unwrap_or(server);
        let address = without_zone.parse::<Address>().ok().map(|address| address.0.to_canonical());
        let is_server = address.is_none() && (server.contains('.') || text.contains("://"));
        Some(Self {
            mac: text.parse::<MacAddress>().ok().map(|mac| mac.to_string()),
            address,
            server: is_server.then(|| server.to_owned()),
            port,
            leased_to: None,
            instance: text.parse().ok(),
            text,
        })
    }

    /// The text without the blanks around it, in lower case.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The IP address that it names, alone or in a URL.
    #[must_use]
    pub fn address(&self) -> Option<IpAddr> {
        self.address
    }

    /// Also finds the machine with this MAC, which has a management lease of the address.
    #[must_use]
    pub fn leased_to(self, mac: Option<MacAddress>) -> Self {
        Self { leased_to: mac.map(|mac| mac.to_string()), ..self }
    }
}

/// The server and the port of a URL, or of an address with a port or a prefix length. A default port counts as none.
pub(super) fn endpoint(text: &str) -> (&str, Option<u16>) {
    let rest = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://")).unwrap_or(text);
    let authority = rest.split('/').next().unwrap_or(rest);
    let (server, port) = match authority.strip_prefix('[').and_then(|inner| inner.split_once(']')) {
        Some((server, rest)) => (server, rest.trim_start_matches(':')),
        // With more colons, it is an IPv6 address.
        None => authority.split_once(':').filter(|(_, port)| !port.contains(':')).unwrap_or((authority, "")),
    };
    (server.trim_end_matches('.'), port.parse::<u16>().ok().filter(|port| !matches!(port, 80 | 443)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_takes_addresses_as_tools_print_them() {
        for (text, address, port) in [
            (" 192.0.2.7\n", "192.0.2.7", None),
            ("192.000.002.007", "192.0.2.7", None),
            ("192.0.2.7/24", "192.0.2.7", None),
            ("::ffff:192.0.2.7", "192.0.2.7", None),
            ("HTTPS://192.0.2.7:443/redfish/v1", "192.0.2.7", None),
            ("192.0.2.7:8443", "192.0.2.7", Some(8443)),
            ("2001:0DB8:0:0:0:0:0:7/127", "2001:db8::7", None),
            ("[2001:db8::7]:8443", "2001:db8::7", Some(8443)),
            ("fe80::7%eth0", "fe80::7", None),
        ] {
            let query = Query::parse(text).unwrap();
            assert_eq!((query.address, query.port), (Some(address.parse().unwrap()), port), "{text}");
        }
    }

    #[test]
    fn a_blank_search_is_none() {
        assert_eq!(Query::parse(" \t\u{a0}\u{200b}\r\n"), None);
    }
}

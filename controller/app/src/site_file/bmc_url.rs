//! The spellings of a BMC's address.

use std::net::IpAddr;

use types::Address;

/// The URL that is meant: with `https://` if only a host is given, and with an IPv4 address without padding zeros, which
/// URL parsers read as octal. What is no address at all is returned as it is.
#[must_use]
pub fn canonical(written: &str) -> String {
    let text = written.trim().trim_end_matches('/');
    let (scheme, rest) = match text.split_once("://") {
        Some((scheme, rest)) => (scheme.to_ascii_lowercase(), rest),
        None if is_host(text) => ("https".to_owned(), text),
        None => return written.to_owned(),
    };
    let (authority, path) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
    let (host, port) = authority.split_at(authority.rfind(':').unwrap_or(authority.len()));
    match (authority.parse(), host.parse()) {
        (Ok(Address(IpAddr::V6(address))), _) if !authority.starts_with('[') && !text.contains("://") => {
            format!("{scheme}://[{address}]")
        }
        (_, Ok(Address(IpAddr::V4(address)))) => format!("{scheme}://{address}{port}{path}"),
        _ => format!("{scheme}://{rest}"),
    }
}

/// Whether the host of a canonical URL is a number that URL parsers complete to another IPv4 address than it seems to
/// be, as they do with `127.1.5` and `0x7f.0.0.1`.
#[must_use]
pub fn has_odd_address(url: &str) -> bool {
    let rest = url.split_once("://").map_or("", |(_, rest)| rest);
    let host = rest.split([':', '/', '?', '#']).next().unwrap_or_default().trim_end_matches('.');
    let last = host.rsplit('.').next().unwrap_or_default().to_ascii_lowercase();
    (last.parse::<u64>().is_ok() || last.starts_with("0x")) && host.parse::<IpAddr>().is_err()
}

/// Whether a text is an address or a name, with or without a port.
fn is_host(text: &str) -> bool {
    let host = text.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok()).map_or(text, |(host, _)| host);
    let is_name = host.split('.').all(|label| label.parse::<types::HostName>().is_ok())
        && host.rsplit('.').next().is_some_and(|last| last.starts_with(char::is_alphabetic));
    is_name || [text, host].iter().any(|text| text.parse::<Address>().is_ok())
}

#[cfg(test)]
mod tests {
    use super::canonical;

    #[test]
    fn the_usual_spellings_are_one_url() {
        for (written, url) in [
            ("127.0.1.10:9", "https://127.0.1.10:9"),
            ("127.000.002.010", "https://127.0.2.10"),
            ("HTTP://127.000.002.010:9/a/", "http://127.0.2.10:9/a"),
            ("bmc-7.example", "https://bmc-7.example"),
            ("2001:db8::1:9", "https://[2001:db8::1:9]"),
            ("[2001:db8::1]:9", "https://[2001:db8::1]:9"),
        ] {
            assert_eq!(canonical(written), url);
        }
        for kept in ["", "https://[2001:DB8::1]", "https://BMC.example:9", "127.1", "127.0.1.10/24", "https//bmc"] {
            assert_eq!(canonical(kept), kept);
        }
    }
}

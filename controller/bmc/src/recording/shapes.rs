//! Addresses and ids that are known by their form, and the stand-ins that take their place.

use std::{
    collections::HashMap,
    net::{Ipv4Addr, Ipv6Addr},
};

/// UUIDs, WWNs, GUIDs and MAC addresses have these forms, in which `x` is a hexadecimal digit. Longer ones come first.
const HEX_FORMS: [&str; 7] = [
    "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx",
    "xx:xx:xx:xx:xx:xx:xx:xx",
    "xxxx:xxxx:xxxx:xxxx",
    "xx:xx:xx:xx:xx:xx",
    "xx-xx-xx-xx-xx-xx",
    "xx_xx_xx_xx_xx_xx",
    "xxxx.xxxx.xxxx",
];
const DIGITS_OF_MAC: usize = 12;
/// A MAC address that begins like this belongs to no vendor.
const LOCAL_PREFIX: &str = "02";
/// This network is reserved for tests.
const TEST_NETWORK: Ipv4Addr = Ipv4Addr::new(198, 18, 0, 0);

/// The beginning of a text, and what takes its place.
pub(super) struct Replacement {
    pub(super) length: usize,
    pub(super) stand_in: String,
}

/// Gives each value a number, so that a stand-in tells nothing of its value but is the same for each spelling.
#[derive(Default)]
pub(super) struct StandIns(HashMap<String, u32>);

fn leading(text: &str, belongs: impl Fn(char) -> bool) -> &str {
    text.split(|letter| !belongs(letter)).next().unwrap_or_default()
}

fn has_form(text: &str, form: &str) -> bool {
    let fits = |(byte, wanted): (u8, u8)| if wanted == b'x' { byte.is_ascii_hexdigit() } else { byte == wanted };
    text.len() >= form.len() && text.bytes().zip(form.bytes()).all(fits)
}

impl StandIns {
    fn number(&mut self, value: &str) -> u32 {
        let next = u32::try_from(self.0.len() + 1).unwrap_or(u32::MAX);
        *self.0.entry(value.to_ascii_lowercase()).or_insert(next)
    }

    /// Returns the stand-in of a whole value. That of an address or id has the same form.
    pub(super) fn of_value(&mut self, value: &str) -> String {
        match self.at_start(value, None) {
            Some(found) if found.length == value.len() => found.stand_in,
            _ => format!("REPLACED{:04}", self.number(value)),
        }
    }

    /// Finds an address or id at the start of `text`. `before` is the character in front of it.
    pub(super) fn at_start(&mut self, text: &str, before: Option<char>) -> Option<Replacement> {
        match before {
            Some(':') if text.starts_with("//") => Some(rest_of_url(text)),
            Some('0'..='9') => self.mac_within_word(text),
            _ if !text.starts_with(|letter: char| letter.is_ascii_hexdigit() || letter == ':') => None,
            Some('x') => self.hex_id(text).or_else(|| self.ipv4(text)),
            Some(letter) if letter.is_ascii_alphabetic() => self.ipv4(text).or_else(|| self.mac_within_word(text)),
            // An IPv6 address can begin like a GUID.
            _ => self.ipv4(text).or_else(|| self.ipv6(text)).or_else(|| self.hex_id(text)),
        }
    }

    /// A name such as `HTTPIPv4` ends with what could be a digit of the address, so the last twelve digits count.
    fn mac_within_word(&mut self, text: &str) -> Option<Replacement> {
        let is_plain = leading(text, |letter| letter.is_ascii_hexdigit()).len() == DIGITS_OF_MAC;
        if is_plain || HEX_FORMS.iter().any(|form| has_form(text, form)) { self.hex_id(text) } else { None }
    }

    fn ipv4(&mut self, text: &str) -> Option<Replacement> {
        let written = leading(text, |letter| letter.is_ascii_digit() || letter == '.').trim_end_matches('.');
        let address: Ipv4Addr = written.parse().ok()?;
        let stand_in = match address.octets() {
            // These are netmasks, or say that there is no address.
            [0 | 255, ..] => address,
            _ => Ipv4Addr::from_bits(TEST_NETWORK.to_bits().saturating_add(self.number(written))),
        };
        Some(Replacement { length: written.len(), stand_in: stand_in.to_string() })
    }

    fn ipv6(&mut self, text: &str) -> Option<Replacement> {
        let mut written = leading(text, |letter| letter.is_ascii_alphanumeric() || letter == ':');
        if !written.ends_with("::") {
            written = written.trim_end_matches(':');
        }
        let address: Ipv6Addr = written.parse().ok()?;
        // The IPv4 address at the end of a mapped one is replaced on its own.
        if written.to_ascii_lowercase().starts_with("::ffff:") {
            return None;
        }
        let stand_in = if address.is_unspecified() {
            written.to_owned()
        } else {
            format!("2001:db8::{:x}", self.number(&address.to_string()))
        };
        Some(Replacement { length: written.len(), stand_in })
    }

    fn hex_id(&mut self, text: &str) -> Option<Replacement> {
        let written = match HEX_FORMS.iter().find(|form| has_form(text, form)) {
            Some(form) => text.get(..form.len())?,
            None => leading(text, |letter| letter.is_ascii_hexdigit()),
        };
        if written.len() < DIGITS_OF_MAC {
            return None;
        }
        let digits = written.replace([':', '-', '_', '.'], "").to_ascii_lowercase();
        if digits.trim_matches('0').is_empty() || digits.trim_matches('f').is_empty() {
            return Some(Replacement { length: written.len(), stand_in: written.to_owned() });
        }
        let number = self.number(&digits).to_string();
        let zeros = "0".repeat(digits.len().saturating_sub(LOCAL_PREFIX.len() + number.len()));
        let mut new_digits = LOCAL_PREFIX.chars().chain(zeros.chars()).chain(number.chars());
        let replace = |old: char| if old.is_ascii_hexdigit() { new_digits.next().unwrap_or('0') } else { old };
        Some(Replacement { length: written.len(), stand_in: written.chars().map(replace).collect() })
    }
}

/// Any part of a URL after its scheme can be private. Only the path of a Redfish link stays.
fn rest_of_url(text: &str) -> Replacement {
    let written = leading(text, |letter| !letter.is_whitespace());
    Replacement { length: written.find("/redfish/").unwrap_or(written.len()), stand_in: "//host.example".to_owned() }
}

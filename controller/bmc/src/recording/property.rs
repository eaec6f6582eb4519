//! What the name of a property says of its value.

use crate::vendors::dell;

/// A name that contains one of these words is that of a secret, a person or a place.
const PRIVATE_WORDS: &str = "password passwd passphrase pwd secret token communit credential hash certificate licens \
    fingerprint engineid diagnosticdata contact mail phone owner adminname postaladdress physicaladdress placement \
    latitude longitude datacenter building room rackname banner";

/// A name that ends with one of these words is that of a value which tells a machine or a site from others.
const IDENTIFYING_ENDINGS: &str = "serial serialnumber serialnum serialno sn servicetag assettag servicecode nodeid \
    identifier identification identificationnumber uniqueid ppid ppin uuid guid wwn wwid wwpn wwnn eui nqn iqn \
    durablename hostname servername systemname dnsname commonname initiatorname targetname fqdn domain domainname \
    server address addresse addr mac gateway username accountname chapid";

/// A name that ends with one of these words is that of a value which all machines of a model share.
const SHARED_ENDINGS: &str = "version model manufacturer vendor product partnumber health state severity";

/// The length of the number that Supermicro adds to the name of an attribute.
const SUFFIX_LENGTH: usize = 4;

/// How a recording treats a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Property {
    /// The value is removed, and so is every text below it.
    Private,
    /// The value is emptied, because it may be private and the controller does not read it.
    Unused,
    /// The value is replaced, here and in every other text.
    Identifying,
    /// The value stays, even if a host has it as its name.
    Shared,
    /// Only the addresses and the identifying values within it are replaced.
    Other,
}

impl Property {
    /// Returns the treatment of a property within this one.
    pub(super) fn child(self, name: &str) -> Self {
        if name.contains('@') || name.starts_with('#') || name.starts_with("SerialPort") {
            return Self::Other;
        }
        let stem = stem(name);
        let is_private = stem.ends_with("key") || PRIVATE_WORDS.split(' ').any(|word| stem.contains(word));
        let singular = stem.strip_suffix('s').unwrap_or(&stem);
        let ends_with_any = |words: &str| words.split(' ').any(|word| stem.ends_with(word) || singular.ends_with(word));
        if self == Self::Private || is_private {
            Self::Private
        } else if ends_with_any(IDENTIFYING_ENDINGS) {
            Self::Identifying
        } else if is_of_idrac(name) && !dell::MANAGER.iter().any(|(read, _)| *read == name) {
            Self::Unused
        } else if ends_with_any(SHARED_ENDINGS) {
            Self::Shared
        } else {
            Self::Other
        }
    }
}

/// Returns the letters of a name in lower case, without a vendor's suffix.
fn stem(name: &str) -> String {
    let name = match name.rsplit_once(['_', '#']) {
        Some((front, suffix)) if suffix.len() == SUFFIX_LENGTH && u16::from_str_radix(suffix, 16).is_ok() => front,
        _ => name,
    };
    name.chars().filter(char::is_ascii_alphabetic).collect::<String>().to_ascii_lowercase()
}

/// An iDRAC keeps its whole configuration in attributes with names such as `LDAP.1.BindDN`.
fn is_of_idrac(name: &str) -> bool {
    let parts: Vec<&str> = name.split('.').collect();
    matches!(parts.as_slice(), [_, index, _] if index.parse::<u16>().is_ok())
}

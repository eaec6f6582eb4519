//! Address and credentials of a BMC.

use std::fmt;

use reqwest::Url;
use serde::{Deserialize, Serialize};

use crate::{Class, words};

/// Address and credentials of a machine's BMC.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Access {
    /// Redfish root, `https://address[:port]`; empty if unknown.
    pub url: String,
    /// User.
    pub username: String,
    /// Never printed.
    pub password: String,
    /// MAC address of its port.
    pub mac: String,
    /// Redfish system id; empty means the vendor's usual one.
    pub system_id: String,
    /// Serial number of the machine behind it; empty if unknown.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub serial: String,
    /// The class, if configured; otherwise it is detected from the service root. A BMC configured as generic has no
    /// vendor settings to check, which counts as correct.
    #[serde(default, alias = "maker", skip_serializing_if = "Option::is_none")]
    pub vendor: Option<Class>,
    /// The site file says that this machine is never locked.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub never_lock: bool,
    /// UEFI passwords that the machine was given. Stored apart, like the login.
    #[serde(skip)]
    pub uefi: UefiPasswords,
}

/// UEFI passwords that a machine was given instead of the site's. Never printed.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct UefiPasswords {
    /// The last one that was confirmed; without one, the machine has the site's, or none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub current: Option<String>,
    /// The new one, while it is being changed: until the machine confirms it, either can be valid.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

impl fmt::Debug for UefiPasswords {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("UefiPasswords").finish_non_exhaustive()
    }
}

impl Access {
    /// Scheme, host and port of the BMC, the same for every spelling of its URL; `None` if that is not valid.
    #[must_use]
    pub fn origin(&self) -> Option<String> {
        let origin = Url::parse(&self.url).ok()?.origin();
        origin.is_tuple().then(|| origin.ascii_serialization())
    }

    /// Masks the password, which error bodies can repeat.
    pub(crate) fn without_password(&self, text: &str) -> String {
        words::masked(text, &[&self.password])
    }
}

impl fmt::Debug for Access {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Access").field("url", &self.url).field("mac", &self.mac).finish_non_exhaustive()
    }
}

//! The login of one BMC, with its former passwords.

use std::{collections::BTreeMap, fmt};

use bmc::{Access as Bmc, UefiPasswords};
use serde::{Deserialize, Serialize};

/// The user of an entry with a secret for SuperNICs, and the start of its key.
pub(crate) const LOCK_SECRET: &str = "supernic-secret-";

/// User and password of a BMC.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Login {
    pub(crate) username: String,
    /// Never printed.
    pub(crate) password: String,
    /// The new password, while it is being changed: until the BMC confirms it, either can be valid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) next: Option<String>,
    /// The previous password, which may still be in a site file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) former: Option<String>,
    /// Those before it, for the same reason.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) earlier: Vec<String>,
    /// UEFI passwords that the machine behind the BMC was given.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) uefi: UefiPasswords,
    /// When any of this was last changed, in microseconds; 0 in a login file from before schema 33.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) changed_at: u64,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl fmt::Debug for Login {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Login").finish_non_exhaustive()
    }
}

impl Login {
    /// Moves the login out of a BMC's data.
    pub(crate) fn take(bmc: &mut Bmc) -> Self {
        let (username, password) = (std::mem::take(&mut bmc.username), std::mem::take(&mut bmc.password));
        Self { username, password, uefi: std::mem::take(&mut bmc.uefi), ..Self::default() }
    }

    /// Adds it to a BMC's data from a row.
    pub(crate) fn complete(self, bmc: &mut Bmc) {
        (bmc.username, bmc.password, bmc.uefi) = (self.username, self.password, self.uefi);
    }

    /// Whether this password was replaced by another one, or is the one that the BMC is being given.
    pub(crate) fn has_replaced(&self, username: &str, password: &str) -> bool {
        let others = [&self.next, &self.former];
        self.username == username && others.into_iter().flatten().chain(&self.earlier).any(|other| other == password)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.is_blank() && self.changed_at == 0
    }

    /// Whether it has neither a user nor a password.
    pub(crate) fn is_blank(&self) -> bool {
        self.username.is_empty() && self.password.is_empty() && is_default(&self.uefi)
    }

    /// Whether it has passwords that the site file never had.
    pub(crate) fn was_changed(&self) -> bool {
        self.next.is_some() || self.former.is_some() || !is_default(&self.uefi) || self.username == LOCK_SECRET
    }
}

/// Logins by machine id, and the entry with their [generation](super::login_generation).
pub(crate) type Logins = BTreeMap<String, Login>;

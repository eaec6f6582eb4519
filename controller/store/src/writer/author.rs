//! On whose behalf the site is changed.

use crate::error::{Result, StoreError};

/// On whose behalf a call changes the site.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Author {
    /// Name in the certificate, or as given where clients need none.
    pub name: String,
    /// Id of the call, which becomes that of its acts; empty if there is none.
    pub request: String,
    /// The method, which describes a change that has no other description.
    pub call: String,
    /// As given; may be empty.
    pub reason: String,
    /// Its changes are refused without a reason.
    pub needs_reason: bool,
    /// The tenant that its credentials are bound to, who can read the audit event; empty if there is none.
    pub tenant: String,
}

impl Author {
    /// The controller itself, where it changes what otherwise only people do.
    pub fn controller(reason: impl Into<String>) -> Self {
        Self { name: "site-controller".to_owned(), reason: reason.into(), ..Self::default() }
    }

    /// Refuses a change without the reason that the site requires.
    pub fn check_reason(&self) -> Result<()> {
        if self.needs_reason && self.reason.trim().is_empty() { Err(StoreError::NoReason) } else { Ok(()) }
    }
}

//! What a drive answers when it is asked whether it hides capacity, or is locked.

use std::fmt;

/// The answer to a question whose good answer is no.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Answer {
    No,
    /// The text describes the drive, as in "has a host protected area".
    Yes(String),
    /// The drive has the feature, but has not answered, for this reason.
    Unknown(String),
}

impl Answer {
    pub(super) fn unknown(reason: impl fmt::Display) -> Self {
        Self::Unknown(format!("{reason:#}"))
    }

    /// Joins the answers of two probes of one question. A yes outweighs a missing answer, which a site may accept.
    pub(super) fn or_worse(self, other: Self) -> Self {
        let is_other_worse = matches!((&self, &other), (Self::No, _) | (Self::Unknown(_), Self::Yes(_)));
        if is_other_worse { other } else { self }
    }
}

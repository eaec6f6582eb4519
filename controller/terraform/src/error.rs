//! Why an operation of the provider has failed. No error has the token or a request's body.

use reqwest::StatusCode;

use crate::owner::Owner;

pub(crate) type Result<T, E = Error> = std::result::Result<T, E>;

#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    #[error("`{attribute}` {fault}")]
    Invalid { attribute: &'static str, fault: String },
    #[error("the site answers {status}: {message}")]
    Refused { status: StatusCode, reason: String, message: String },
    #[error("the site cannot be reached")]
    Unreachable(#[from] reqwest::Error),
    #[error("the site's response lacks {0}")]
    Incomplete(&'static str),
    #[error("the site has no `{0}`")]
    Missing(String),
    #[error("the server `{0}` is protected: first apply `protected = false` alone")]
    Protected(String),
    #[error("the tainted server `{0}` is protected, so it cannot be replaced: run `tofu untaint` on it")]
    TaintedAndProtected(String),
    #[error("the state belongs to {stored}, but the token is that of {present}: check `token` and `endpoint`")]
    OtherOwner { stored: Owner, present: Owner },
    #[error("{0}")]
    Contradiction(String),
    #[error("it has failed: {0}")]
    Failed(String),
    #[error("the time is up, and {0}")]
    TimedOut(String),
    #[error("the wait was interrupted, and {0}")]
    Interrupted(String),
    #[error("the provider has got {0}")]
    Protocol(&'static str),
}

impl Error {
    pub(crate) fn invalid(attribute: &'static str, fault: impl Into<String>) -> Self {
        Self::Invalid { attribute, fault: fault.into() }
    }

    /// Returns true if the site has refused a request with this reason.
    pub(crate) fn has_reason(&self, word: &str) -> bool {
        matches!(self, Self::Refused { reason, .. } if reason == word)
    }
}

/// Returns an error and its causes in one line.
pub(crate) fn with_causes(error: &dyn std::error::Error) -> String {
    match error.source() {
        Some(cause) => format!("{error}: {}", with_causes(cause)),
        None => error.to_string(),
    }
}

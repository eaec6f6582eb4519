//! The error of all typed values.

/// Why a text is not a value. The message continues a sentence that begins with the text: "is not a MAC address".
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ValueError(String);

impl ValueError {
    pub(super) fn new(cause: impl Into<String>) -> Self {
        Self(cause.into())
    }

    /// The whole sentence, with the text shortened and escaped.
    #[must_use]
    pub fn about(&self, text: &str) -> String {
        format!("`{}` {self}", crate::excerpt::excerpt(text).escape_default())
    }
}

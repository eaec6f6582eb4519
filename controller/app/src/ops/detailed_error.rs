//! An error that carries the refused field of its request as data.
//!
//! The calls that tenants make send the field to their clients, and servers rename the fields of instances. Neither
//! reads it out of the message. [`OpError`] has no place for a field, and programs match on its variants, so
//! [`DetailedError`] keeps the field beside it.
//!
//! `?` converts in both directions, but an [`OpError`] forgets the field. Every function between the check of a field and
//! a call that reports it must therefore return a [`DetailedError`].

use std::fmt::Display;

use store::StoreError;

use super::{error::OpError, reason::Reason};

/// An [`OpError`] with the field of the request that it is about, if it is about one.
#[derive(Debug, Clone, thiserror::Error)]
#[error("{error}")]
pub struct DetailedError {
    error: Box<OpError>,
    fault: Option<FieldFault>,
}

/// Says what is wrong with one field of a request.
#[derive(Debug, Clone)]
pub(super) struct FieldFault {
    pub(super) field: String,
    pub(super) why: String,
}

/// Returns an error about a field, with the message `FIELD: WHY`. `kind` is a variant such as [`OpError::Conflict`].
pub(super) fn field_error(
    kind: fn(String) -> OpError,
    field: &(impl Display + ?Sized),
    why: impl Display,
) -> DetailedError {
    let fault = FieldFault { field: field.to_string(), why: why.to_string() };
    let error = kind(format!("{}: {}", fault.field, fault.why));
    DetailedError { error: Box::new(error), fault: Some(fault) }
}

/// Returns the error for an invalid field of a request.
pub fn invalid_field(field: &(impl Display + ?Sized), why: impl Display) -> DetailedError {
    field_error(OpError::InvalidArgument, field, why)
}

/// Returns the error for a new resource of a `kind` such as `a VPC`, whose name its tenant has already.
pub(super) fn name_taken(kind: &str, name: &str) -> DetailedError {
    field_error(OpError::AlreadyExists, "name", format!("there is {kind} `{name}` already")).because(Reason::NameTaken)
}

/// Returns the error for a token that no page has returned.
pub(super) fn page_token_error() -> DetailedError {
    invalid_field("page_token", "is not the next_page_token of this list")
}

/// Returns one error for several invalid fields. Its message names them all, and its field is the first.
pub(super) fn invalid_fields(faults: Vec<FieldFault>) -> DetailedError {
    let Some((first, others)) = faults.split_first() else {
        return OpError::Internal("a request was refused without a fault".to_owned()).into();
    };
    let mut parts = vec![first.why.clone()];
    for other in others {
        parts.push(format!("{}: {}", other.field, other.why));
    }
    invalid_field(&first.field, parts.join("; "))
}

impl DetailedError {
    /// Returns the error itself, with its kind, its reason and its whole message.
    #[must_use]
    pub fn error(&self) -> &OpError {
        &self.error
    }

    /// Returns the path of the refused field, such as `name` or `rules[1].source`.
    #[must_use]
    pub fn field(&self) -> Option<&str> {
        self.fault().map(|fault| fault.field.as_str())
    }

    pub(super) fn fault(&self) -> Option<&FieldFault> {
        self.fault.as_ref()
    }

    /// Says which field has caused an error whose message names none. An error that has a field keeps it.
    pub(super) fn about(self, field: &str) -> Self {
        let is_of_site = matches!(
            *self.error,
            OpError::Store(StoreError::Unavailable { .. } | StoreError::Failed { .. } | StoreError::Gone { .. })
        );
        if self.fault.is_some() || is_of_site {
            return self;
        }
        let fault = FieldFault { field: field.to_owned(), why: self.error.to_string() };
        Self { error: self.error, fault: Some(fault) }
    }

    /// Adds the reason by which clients tell this refusal from others of its kind.
    pub(super) fn because(self, reason: Reason) -> Self {
        Self { error: Box::new(self.error.because(reason)), fault: self.fault }
    }

    /// Marks the error as that of one request in a batch. The field stays relative to that request.
    pub(super) fn in_batch(self, index: usize) -> Self {
        Self { error: Box::new(OpError::InBatch { index, error: self.error }), fault: self.fault }
    }

    /// Undoes [`Self::in_batch`]. Any other error is returned as it is.
    pub(super) fn without_batch(self) -> Self {
        let error = match *self.error {
            OpError::InBatch { error, .. } => error,
            error => Box::new(error),
        };
        Self { error, fault: self.fault }
    }
}

impl OpError {
    /// Works like [`DetailedError::about`].
    pub(crate) fn about(self, field: &str) -> DetailedError {
        DetailedError::from(self).about(field)
    }
}

impl From<DetailedError> for OpError {
    fn from(detailed: DetailedError) -> Self {
        *detailed.error
    }
}

impl From<OpError> for DetailedError {
    fn from(error: OpError) -> Self {
        Self { error: Box::new(error), fault: None }
    }
}

impl From<StoreError> for DetailedError {
    fn from(error: StoreError) -> Self {
        OpError::Store(error).into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_detailed_error_matches_as_the_plain_variant() {
        let plain = OpError::from(invalid_field("name", "is missing"));
        assert!(matches!(plain, OpError::InvalidArgument(message) if message == "name: is missing"));

        let taken = field_error(OpError::AlreadyExists, "name", "is taken").because(Reason::NameTaken);
        assert_eq!(taken.field(), Some("name"));
        assert!(taken.error().is_because(Reason::NameTaken));
        assert!(!taken.error().is_because(Reason::InUse));
        assert!(matches!(
            OpError::from(taken),
            OpError::Because { reason: "name_taken", error } if matches!(*error, OpError::AlreadyExists(_))
        ));
    }

    #[test]
    fn several_faults_are_all_in_the_message_and_the_first_is_the_field() {
        let fault = |field: &str| FieldFault { field: field.to_owned(), why: "is missing".to_owned() };
        let error = invalid_fields(vec![fault("url"), fault("sha256")]);
        assert_eq!(error.to_string(), "url: is missing; sha256: is missing");
        assert_eq!(error.field(), Some("url"));
    }
}

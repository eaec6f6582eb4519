//! Errors of commands, and their exit codes.

use std::{error::Error as _, process::ExitCode};

use tonic::Code;

use crate::transport::{OTHER_PORT, reason, why_closed};

/// A command's failure. The text is for people, [`Failure::exit_code`] for programs.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Failure {
    /// The controller refused the request, or a check failed.
    #[error("{0}")]
    Refused(String),
    /// A check failed. The text is its result, and is printed to standard output.
    #[error("{0}")]
    Found(String),
    /// The command line is invalid.
    #[error("{0}")]
    Usage(String),
    /// The controller knows no such host, DPU, VPC, instance or pack.
    #[error("{0}")]
    NotFound(String),
    /// No response from the controller.
    #[error("cannot reach the controller at {controller}: {why}")]
    Unreachable { controller: String, why: String },
    /// The controller has answered that it cannot do this now.
    #[error("the controller at {controller} cannot do this now: {why}")]
    Unavailable { controller: String, why: String },
}

impl Failure {
    /// Says that nothing of a kind has this name.
    pub(crate) fn missing(kind: &str, name: &str) -> Self {
        Self::NotFound(format!("there is no {kind} `{name}`"))
    }

    /// Replaces a term of the API in the controller's refusal with the one that the command's user knows.
    pub(crate) fn reworded(self, term: &str, known: &str) -> Self {
        match self {
            Self::Refused(text) => Self::Refused(text.replace(term, known)),
            other => other,
        }
    }

    /// 1 refused or failed, 2 usage, 3 not found, 4 controller unreachable or unavailable.
    pub(crate) fn exit_code(&self) -> ExitCode {
        ExitCode::from(match self {
            Self::Refused(_) | Self::Found(_) => 1,
            Self::Usage(_) => 2,
            Self::NotFound(_) => 3,
            Self::Unreachable { .. } | Self::Unavailable { .. } => 4,
        })
    }

    /// The failure for a gRPC status of the controller.
    pub(crate) fn from_status(status: &tonic::Status, controller: &str, has_certificate: bool) -> Self {
        let message = match status.message() {
            "" => format!("the controller answered {}", status.code()),
            message => message.to_owned(),
        };
        let unreachable = |why| Self::Unreachable { controller: controller.to_owned(), why };
        if let Some(broken) = status.source().filter(|error| !error.is::<tonic::TimeoutExpired>()) {
            // A controller that refuses a certificate, or plain HTTP, closes the connection after it was established.
            return unreachable(format!("{} ({})", why_closed(controller, has_certificate), reason(broken, false)));
        }
        match status.code() {
            _ if message.starts_with("grpc-status header missing") => unreachable(OTHER_PORT.to_owned()),
            Code::NotFound => Self::NotFound(message),
            Code::PermissionDenied if !has_certificate => {
                Self::Refused(format!("{message}: give --cert and --key, or --token-file"))
            }
            Code::Unavailable => Self::Unavailable { controller: controller.to_owned(), why: message },
            Code::DeadlineExceeded | Code::Cancelled => unreachable(message),
            _ => Self::Refused(message),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_is_not_called_unreachable() {
        let failure = Failure::from_status(&tonic::Status::unavailable("the disk is full"), "http://c", false);
        assert_eq!(failure.to_string(), "the controller at http://c cannot do this now: the disk is full");
    }

    #[test]
    fn statuses_become_the_exit_code_that_help_promises() {
        for (status, code) in [
            (tonic::Status::not_found("no host `h9`"), 3),
            (tonic::Status::failed_precondition("host is not Ready"), 1),
            (tonic::Status::invalid_argument("no prefix"), 1),
            (tonic::Status::unavailable("connection refused"), 4),
            (tonic::Status::deadline_exceeded("late"), 4),
        ] {
            let failure = Failure::from_status(&status, "http://c", false);
            assert_eq!(format!("{:?}", failure.exit_code()), format!("{:?}", ExitCode::from(code)), "{status}");
        }
    }
}

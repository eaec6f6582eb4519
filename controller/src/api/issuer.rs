//! The error of both services for a controller that cannot sign certificates.

use app::ops::OpError;

pub(super) fn no_issuer() -> OpError {
    OpError::FailedPrecondition("this controller signs no certificates: its configuration has no [issuer]".to_owned())
}

//! Keeps an instance that only a restored database still has from acting on its host, which may be another tenant's.

use fleet::HostRecord;

use crate::{interlocks::is_instance_gone, ops::error::OpError};

/// Says that the host's instance has ended, if it has. `subject` names it.
pub(super) fn why_ended(record: &HostRecord, subject: &str) -> Option<String> {
    if !is_instance_gone(record) {
        return None;
    }
    Some(format!("{subject} had ended before the site was restored from a backup, so it can only be deleted"))
}

/// Refuses a request for such an instance.
pub(in crate::ops) fn check_not_ended(record: &HostRecord, subject: &str) -> Result<(), OpError> {
    why_ended(record, subject).map_or(Ok(()), |why| Err(OpError::FailedPrecondition(why)))
}

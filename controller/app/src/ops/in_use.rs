//! Refuses to delete what instances use. Those that are being released are no obstacle.

use fleet::Instance;

use super::{caller::Caller, error::OpError, reason::Reason};

/// Returns the refusal for a resource if one of its `users` is not being released. `opening` is the message up to the
/// user, such as "VPC `net` is used by".
pub(super) fn refusal_by_users<'a>(
    caller: &Caller,
    opening: &str,
    users: impl IntoIterator<Item = &'a Instance>,
) -> Option<OpError> {
    let user = users.into_iter().find(|user| user.deletion_requested_at.is_none())?;
    let title = if caller.tenant().is_some() && !user.metadata.name.is_empty() {
        format!("instance `{}`", user.metadata.name)
    } else {
        format!("instance {}", user.id)
    };
    Some(OpError::FailedPrecondition(format!("{opening} {title}")).because(Reason::InUse))
}

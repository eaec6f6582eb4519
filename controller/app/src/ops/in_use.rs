//! Refuses to delete what instances use, and tells the client whether waiting helps.

use fleet::Instance;

use super::{caller::Caller, error::OpError, reason::Reason};

/// Returns the refusal for a resource that has `users`, or `None` without any. `opening` is the message up to the user,
/// such as "VPC `net` is used by". The reason is `try_again` only if all of them are being released.
pub(super) fn refusal_by_users<'a>(
    caller: &Caller,
    opening: &str,
    users: impl IntoIterator<Item = &'a Instance>,
) -> Option<OpError> {
    let user = users.into_iter().min_by_key(|user| user.deletion_requested_at.is_some())?;
    let title = if caller.tenant().is_some() && !user.metadata.name.is_empty() {
        format!("server `{}`", user.metadata.name)
    } else {
        format!("instance {}", user.id)
    };
    if user.deletion_requested_at.is_some() {
        let why = format!("{opening} {title}, which is being released");
        return Some(OpError::FailedPrecondition(why).because(Reason::TryAgain));
    }
    Some(OpError::FailedPrecondition(format!("{opening} {title}")).because(Reason::InUse))
}

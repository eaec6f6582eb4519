//! Keeps tenants from filling the database's disk.

use std::num::NonZeroU32;

use store::Store;

use super::{
    caller::{Caller, Role},
    error::OpError,
    reason::Reason,
};

/// Refuses a tenant's change if the disk is low, or if the tenant has used up its budget of audit events.
pub(super) fn check_disk_share(
    store: &Store,
    caller: &Caller,
    megabytes_per_day: Option<NonZeroU32>,
) -> Result<(), OpError> {
    if caller.role().is_for_tenants() && store.disk().is_low() {
        let why = "the site is short of storage, and takes only releases from tenants: try again later";
        return Err(OpError::Unavailable(why.to_owned()).because(Reason::TryAgain));
    }
    if let Role::OfTenant(tenant) = caller.role()
        && let Some(megabytes) = megabytes_per_day
        && let Some(wait) = store.audit_budgets().wait_of(tenant, u64::from(megabytes.get()) << 20, types::steady_now())
    {
        let seconds = wait.as_secs();
        let why =
            format!("the changes of {caller} may add {megabytes} MiB a day to the audit log: try again in {seconds} s");
        return Err(OpError::Exhausted(why).because(Reason::TryAgain));
    }
    Ok(())
}

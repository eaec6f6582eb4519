//! Words the site's refusal of a check that has counted other steps of the plan.

use serde_json::Value as Json;

use crate::{error::Error, object::items};

/// Returns true if a refusal is for the tenant's quota or the site's hosts.
pub(super) fn lacks_hosts(refusal: &Error) -> bool {
    refusal.has_reason("quota_exceeded") || refusal.has_reason("no_capacity")
}

/// Says in such a refusal what its numbers include, if they are not those that the tenant has now.
pub(super) fn with_premises(mut refusal: Error, check: &Json) -> Error {
    let released = items(&check["released"]).len();
    let others: u64 = ["others", "others_elsewhere"].iter().filter_map(|field| check[field].as_u64()).sum();
    if lacks_hosts(&refusal)
        && (released > 0 || others > 0)
        && let Error::Refused { message, .. } = &mut refusal
    {
        *message +=
            &format!(" (as if the plan had deleted {released} of its servers, and created {} in all)", others + 1);
    }
    refusal
}

/// Says that the hosts of servers which are replaced as broken do not come back, if a check has any.
fn remark_on_broken(check: &Json) -> &'static str {
    if items(&check["broken"]).is_empty() { "" } else { "A host that is given back as broken needs a spare one." }
}

/// Ends such a refusal with a `remark`, which is a sentence or empty, and with what the tenant can do.
pub(super) fn with_way_out(mut refusal: Error, remark: &str) -> Error {
    // A host that is released first may go to another tenant, so that helps only against the quota.
    let way_out = if refusal.has_reason("quota_exceeded") {
        "Create fewer servers, apply deletions first, or ask the site's operators for more"
    } else {
        "Create fewer servers, or ask the site's operators for more hosts"
    };
    if lacks_hosts(&refusal)
        && let Error::Refused { message, .. } = &mut refusal
    {
        // The site names its field `count`, which is not OpenTofu's.
        let cause = message.trim_start_matches("count: ");
        *message = format!("{cause}. {}", format!("{remark} {way_out}").trim_start());
    }
    refusal
}

/// Adds both the premises and the way out.
pub(super) fn explained(refusal: Error, check: &Json) -> Error {
    with_way_out(with_premises(refusal, check), remark_on_broken(check))
}

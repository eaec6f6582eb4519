//! Finds the server that a request names by id or by name.
//!
//! # Invariant
//!
//! The result is a server that the caller sees, and the only one that the name can mean.
//!
//! # The failure that it prevents
//!
//! Two tenants can use one name. An operator who deletes `web` without naming the tenant must not delete the wrong
//! tenant's server.
//!
//! # Order of steps
//!
//! 1. Take the instances that the caller sees, and only the named tenant's if the request names one. All later steps,
//!    and their messages, know of no others.
//! 2. Match by id if the text is an id, and by name otherwise.
//! 3. Refuse a name under which some tenant has created several servers, unless that tenant has a match too.
//! 4. Leave out a server that is being released if its tenant has given the name to another.
//! 5. Refuse unless exactly one match is left.

use fleet::{AmbiguousName, Instance, InstanceId, SiteCache, leave_out_succeeded};

use super::labels::{REQUEST_NAME, label};
use crate::ops::{
    caller::Caller,
    detailed_error::{DetailedError, invalid_field},
    error::OpError,
    tenant_name::TenantFilter,
    tenants::capacity::rented_hosts,
};

/// Returns the one server with this id or name, among those of `tenants` that the caller sees.
pub(in crate::ops) fn find_server(
    cache: &SiteCache,
    caller: &Caller,
    tenants: &TenantFilter,
    id_or_name: &str,
) -> Result<Instance, DetailedError> {
    let hosts = rented_hosts(cache, caller, tenants);
    let visible: Vec<&Instance> = hosts.iter().filter_map(|record| record.instance.as_ref()).collect();

    let mut matches = visible.clone();
    if let Ok(id) = id_or_name.parse::<InstanceId>() {
        matches.retain(|instance| instance.id == id);
    } else {
        // An instance can be without a name, but an empty text does not find it.
        matches.retain(|instance| !id_or_name.is_empty() && instance.metadata.name == id_or_name);
        check_not_name_of_several(id_or_name, &visible, &matches)?;
    }

    leave_out_succeeded(&mut matches, |instance| (&instance.tenant, instance.deletion_requested_at.is_some()));

    let describe = |instance: &&Instance| (instance.id.to_string(), format!("of {}", instance.tenant));
    match AmbiguousName::check(id_or_name, "server", matches, describe).map_err(OpError::from)? {
        Some(instance) => Ok(instance.clone()),
        None => Err(no_such_server(id_or_name)),
    }
}

/// Refuses `web` if a tenant has `web-1` and `web-2` from a request of that name, and no server `web`. A list shows those
/// servers for `web`, so here the name must not silently stand for another tenant's server.
fn check_not_name_of_several(name: &str, visible: &[&Instance], matches: &[&Instance]) -> Result<(), DetailedError> {
    for instance in visible {
        if label(instance, REQUEST_NAME) != Some(name) {
            continue;
        }
        let tenant = &instance.tenant;
        if matches.iter().all(|matching| matching.tenant != *tenant) {
            let why =
                format!("{tenant} has several instances `{name}`: name one, such as `{}`", instance.metadata.name);
            return Err(invalid_field("server", why));
        }
    }
    Ok(())
}

/// Returns the refusal for a server that does not exist, or that the caller does not see.
pub(super) fn no_such_server(id_or_name: &str) -> DetailedError {
    OpError::NotFound(format!("there is no instance `{}`", id_or_name.escape_default())).into()
}

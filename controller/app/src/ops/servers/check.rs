//! Says whether a request for servers would be accepted, so that a client deletes nothing for a successor that would not.
//!
//! It runs the creation itself, in a transaction that is rolled back. It takes the servers that the client names as
//! released, and all releases as finished that nothing is known to hold up. So a request that is refused now and passes here
//! only has to wait. A check keeps no host: without a reservation, another tenant can still be faster.

use std::collections::BTreeSet;

use fleet::Instance;
use proto::tenants::{CreateServersRequest, ServersCheck};

use super::{
    create::{Premises, requested_tenant},
    labels::{PLACEMENT_GROUP, SAME, label},
};
use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    detailed_error::{DetailedError, field_error, invalid_field},
    error::OpError,
    free_hosts::outlook::Outlook,
    tenants::capacity::{hosts_of, type_of},
    vacancies::Horizon,
};

/// Limit for the servers that a check names or counts.
const MAX_SERVERS: usize = 10_000;

impl Operations {
    /// Returns the refusal that a request for servers would get even after a wait.
    pub async fn check_servers(&self, caller: &Caller, check: &ServersCheck) -> Result<(), DetailedError> {
        caller.require(Permission::ManageInstances)?;
        let counts = [
            ("released", check.released.len()),
            ("broken", check.broken.len()),
            ("others", check.others as usize),
            ("others_elsewhere", check.others_elsewhere as usize),
            ("others_in_vpc", check.others_in_vpc as usize),
        ];
        if let Some((field, _)) = counts.iter().find(|(_, count)| *count > MAX_SERVERS) {
            return Err(invalid_field(field, format_args!("more than {MAX_SERVERS}")));
        }
        let request = &decided_request(check)?;
        let hosts = hosts_of(&*self.store.cached().await?, &requested_tenant(caller, request)?);
        let mut live: Vec<&Instance> = hosts.iter().filter_map(|record| record.instance.as_ref()).collect();
        live.retain(|instance| instance.deletion_requested_at.is_none());
        let released = released_with(&live, check, request);
        let broken = BTreeSet::from_iter(&check.broken);
        let outlook = Outlook {
            horizon: Horizon::Soon,
            released: released.iter().map(|instance| instance.id).collect(),
            broken: released.iter().map(|instance| instance.id).filter(|id| broken.contains(&id.to_string())).collect(),
            has_new_vpc: check.skips_vpc,
            others_in_vpc: check.others_in_vpc as usize,
        };
        let premises = Premises {
            outlook,
            others: check.others as usize,
            others_elsewhere: check.others_elsewhere as usize,
            skips_hosts: check.skips_hosts,
        };
        self.create_servers_on(&caller.on_trial(), request, &premises).await.map(drop).map_err(with_way_out)
    }
}

/// Tells a client whose VPC stays full what helps.
fn with_way_out(refusal: DetailedError) -> DetailedError {
    match refusal.fault() {
        Some(fault) if fault.field == "vpc" && matches!(refusal.error(), OpError::Exhausted(_)) => {
            let why = format!("{}; no release will free enough, so add a prefix to the VPC first", fault.why);
            field_error(OpError::Exhausted, "vpc", why)
        }
        _ => refusal,
    }
}

/// Returns the request of a check, in a form that needs nothing of what the check skips.
fn decided_request(check: &ServersCheck) -> Result<CreateServersRequest, DetailedError> {
    let mut request = check.request.clone().ok_or_else(|| invalid_field("request", "is missing"))?;
    if check.skips_vpc {
        request.vpc.clear();
        request.network = Some(Default::default());
    }
    if check.skips_hosts && request.host.is_empty() {
        proto::ANY_HOST.clone_into(&mut request.host);
    }
    Ok(request)
}

/// Returns the servers that will be released first. A client checks one server at a time, so if the successor needs
/// another kind of place than its placement group has, the whole group is taken to follow it.
fn released_with<'a>(live: &[&'a Instance], check: &ServersCheck, request: &CreateServersRequest) -> Vec<&'a Instance> {
    let ids = BTreeSet::from_iter(&check.released);
    let is_named = |instance: &Instance| ids.contains(&instance.id.to_string());
    let is_of_group = |instance: &Instance| label(instance, PLACEMENT_GROUP) == Some(&request.placement_group);
    let needs_other_place = |instance: &Instance| {
        let has_other_type = !request.r#type.is_empty() && type_of(instance) != request.r#type;
        has_other_type || label(instance, SAME).unwrap_or_default() != request.same
    };
    let group_moves = live.iter().any(|one| is_named(one) && is_of_group(one) && needs_other_place(one));
    live.iter().copied().filter(|one| is_named(one) || (group_moves && is_of_group(one))).collect()
}

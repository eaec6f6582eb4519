//! Says whether a request for servers would be accepted, so that a client deletes nothing for a successor that would not.
//!
//! It takes the steps of `create` up to the choice of hosts, as if the servers that the client names were released, and
//! their hosts were wiped already. It reserves nothing, so another tenant can still be faster.

use std::collections::BTreeSet;

use fleet::{HostRecord, Instance};
use proto::tenants::{CreateServersRequest, ServersCheck};
use types::Timestamp;

use super::{
    create::requested_tenant,
    existing::wanted_servers,
    labels::{PLACEMENT_GROUP, SAME, label},
    placement::Demand,
    request::server_names,
    room::Leaving,
};
use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    detailed_error::{DetailedError, invalid_field},
    instances::held_release::is_release_held,
    tenants::{
        accounts::check_tenant_exists,
        capacity::{count_for_quota, hosts_of, type_of},
    },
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
        ];
        if let Some((field, _)) = counts.iter().find(|(_, count)| *count > MAX_SERVERS) {
            return Err(invalid_field(field, format_args!("more than {MAX_SERVERS}")));
        }
        let request = &decided_request(check)?;
        let tenant = requested_tenant(caller, request)?;
        let names = server_names(request)?;
        let cache = self.store.cached().await?;
        check_tenant_exists(&cache, caller, &tenant)?;

        let hosts = hosts_of(&cache, &tenant);
        let mut live: Vec<&Instance> = hosts.iter().filter_map(|record| record.instance.as_ref()).collect();
        live.retain(|instance| instance.deletion_requested_at.is_none());
        let released = released_with(&live, check, request);
        live.retain(|instance| released.iter().all(|other| other.id != instance.id));
        let wanted = wanted_servers(request, &names, &live)?;
        let missing = wanted.iter().filter(|server| server.existing.is_none()).count();
        let completed = self.completed_request(&cache, caller, request, &live);
        let mut order = self.order(&cache, caller, &tenant, &completed, missing.max(1), &live)?;
        if check.skips_hosts || missing == 0 {
            return Ok(());
        }

        order.count += check.others as usize;
        let is_held = |record: &HostRecord| {
            cache.current(&record.host.id).is_some_and(|now| is_release_held(&now, &self.queries, Timestamp::now()))
        };
        let is_released =
            |record: &HostRecord| record.instance.as_ref().is_some_and(|one| one.deletion_requested_at.is_some());
        let held = hosts.iter().filter(|record| is_released(record) && is_held(record));
        let lasting: Vec<&Instance> = held.filter_map(|record| record.instance.as_ref()).chain(live).collect();
        let exempt = self.settings.max_unfinished_releases();
        let elsewhere = check.others_elsewhere as usize;
        order.keep_types_within_quota(&cache, |of_type| {
            count_for_quota(lasting.iter().copied(), of_type, exempt) + elsewhere
        })?;

        let broken = BTreeSet::from_iter(&check.broken);
        let sound = released.iter().filter(|instance| !broken.contains(&instance.id.to_string()));
        let leaving: Leaving = sound.map(|instance| instance.host.clone()).collect();
        self.settle_placement_group(&cache, &mut order, &completed, &leaving).await?;
        if order.host.is_some() || self.has_room(&cache, &order, &leaving, order.count).await? {
            return Ok(());
        }
        Err(Demand { order: &order, excluded_hosts: BTreeSet::new() }.no_capacity())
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

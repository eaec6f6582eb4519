//! Decides where new servers must be, from their request and the servers that they join.
//!
//! # Invariant
//!
//! New servers share the rack, or the label, of all their neighbours: the server in `beside`, the servers of their
//! placement group, and those of the group that grows. If there is no such place, the request is refused.
//!
//! A placement group has no record. It exists while a server that is not being released has its name.

use fleet::{HostRecord, Instance, SiteCache};
use proto::tenants::CreateServersRequest;

use super::{
    existing::is_member,
    find::find_server,
    labels::{BESIDE, PLACEMENT_GROUP, SAME, label},
};
use crate::ops::{
    caller::Caller,
    detailed_error::{DetailedError, field_error, invalid_field},
    error::OpError,
    instances::named_items::unknown,
    reason::Reason,
    tenant_name::{TenantFilter, TenantName},
};

pub(super) const RACK: &str = "rack";
const NAMED_RACK: &str = "rack=";

/// Where the hosts of a request must be.
#[derive(Default)]
pub(super) struct Location {
    /// What they must share: `rack`, or the key of a label. It is empty if they can be anywhere.
    pub(super) key: String,
    /// The rack or the label's value, if that is settled.
    pub(super) value: Option<String>,
}

impl Location {
    /// `live` are the tenant's instances that are not being released.
    pub(super) fn of_request(
        cache: &SiteCache,
        caller: &Caller,
        tenant: &TenantName,
        request: &CreateServersRequest,
        live: &[&Instance],
    ) -> Result<Self, DetailedError> {
        let members: Vec<_> = live.iter().filter(|instance| is_member(instance, &request.name)).collect();
        let has_placement_group = !request.placement_group.is_empty();
        let is_beside = !request.beside.is_empty() || members.iter().any(|member| label(member, BESIDE).is_some());
        if request.same.is_empty() && !has_placement_group && !is_beside {
            return Ok(Self::default());
        }
        let mut location = Self {
            key: shared_key(&request.same).to_owned(),
            value: request.same.strip_prefix(NAMED_RACK).map(str::to_owned),
        };
        for member in members {
            location.join(cache, "grow", member)?;
        }
        if has_placement_group {
            location.join_placement_group(cache, &request.placement_group, live)?;
        }
        if !request.beside.is_empty() {
            let known = live.iter().map(|instance| instance.metadata.name.as_str());
            let neighbour = find_server(cache, caller, &TenantFilter::Only(tenant.clone()), &request.beside)
                .map_err(|_| unknown("beside", "server", &request.beside, known))?;
            location.join(cache, "beside", &neighbour)?;
        }
        Ok(location)
    }

    /// Returns the rack or the label's value of a host, or `None` if it has none.
    pub(super) fn value_of<'r>(&self, record: &'r HostRecord) -> Option<&'r str> {
        match self.key.as_str() {
            "" => Some("the whole site"),
            RACK => record.host.rack.as_deref(),
            key => record.host.all_labels().get(key).copied(),
        }
    }

    /// Returns the refusal for a rack or a label that no host has.
    pub(super) fn unknown(&self) -> DetailedError {
        let article = if self.value.is_some() { "that" } else { "a" };
        invalid_field("same", format!("no host has {article} `{}`", self.key.escape_default()))
            .because(Reason::UnknownName)
    }

    /// Returns true if the servers may be on this host.
    pub(super) fn admits(&self, record: &HostRecord) -> bool {
        self.value_of(record).is_some_and(|value| self.value.as_deref().is_none_or(|settled| settled == value))
    }

    fn join_placement_group(&mut self, cache: &SiteCache, name: &str, live: &[&Instance]) -> Result<(), DetailedError> {
        for neighbour in live.iter().filter(|instance| label(instance, PLACEMENT_GROUP) == Some(name)) {
            let its_key = shared_key(label(neighbour, SAME).unwrap_or_default());
            if its_key != self.key {
                return Err(invalid_field("same", format_args!("the placement group `{name}` shares one `{its_key}`")));
            }
            self.join(cache, "placement_group", neighbour)?;
        }
        Ok(())
    }

    /// Settles on a neighbour's place. No refusal names the value of a label, which is the operators'.
    fn join(&mut self, cache: &SiteCache, field: &str, neighbour: &Instance) -> Result<(), DetailedError> {
        let name = &neighbour.metadata.name;
        let refuse = |why: String| Err(field_error(OpError::FailedPrecondition, field, why));
        let record = cache.host(&neighbour.host);
        let Some(value) = record.as_deref().and_then(|record| self.value_of(record)) else {
            return refuse(format!("the host of `{name}` has no `{}`", self.key));
        };
        if self.value.as_deref().is_some_and(|settled| settled != value) {
            return refuse(format!("`{name}` is in another `{}` than the rest of the request needs", self.key));
        }
        self.value = Some(value.to_owned());
        Ok(())
    }
}

/// Returns what servers share that have to be together.
pub(super) fn shared_key(same: &str) -> &str {
    if same.is_empty() || same.starts_with(NAMED_RACK) { RACK } else { same }
}

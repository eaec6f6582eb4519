//! Checks the fields that an update of a server may only repeat.
//!
//! Generic clients send back all that they have read, or all with which they have created the server. A differing value
//! must neither be dropped without a word, nor lead to a reinstallation that nobody has asked for.

use std::collections::BTreeSet;

use fleet::{Instance, SiteCache};
use proto::{
    forge,
    tenants::{Server, UpdateServerRequest},
};

use super::{
    existing::is_member,
    labels::{BESIDE, REQUEST_NAME, label},
    system::{SystemEditor, public_keys, user_data_of, usual_form},
};
use crate::{
    input::user_data,
    ops::{
        detailed_error::{DetailedError, field_error, invalid_field},
        error::OpError,
        reason::Reason,
        tenant_name::{ScopedName, TenantName},
        tenants::capacity::hosts_of,
    },
};

/// Refuses a request that differs from the server in what an update cannot change.
pub(super) fn check_unchanged(
    cache: &SiteCache,
    request: &UpdateServerRequest,
    instance: &Instance,
    shown: &Server,
) -> Result<(), DetailedError> {
    let differs = |sent: &Option<String>, present: &str| sent.as_deref().is_some_and(|sent| sent != present);
    let group = label(instance, REQUEST_NAME).unwrap_or(&shown.name);
    let fixed = [
        ("id", differs(&request.id, &shown.id)),
        ("name", differs(&request.name, &shown.name) && differs(&request.name, group)),
        ("type", !request.r#type().is_empty() && request.r#type() != shown.r#type),
        ("vpc", differs(&request.vpc, &shown.vpc) && !is_its_vpc(cache, instance, request.vpc())),
        ("rack", differs(&request.rack, &shown.rack)),
        // Servers of older releases have not kept their `same`.
        ("same", differs(&request.same, &shown.same) && (!shown.same.is_empty() || request.same().contains('='))),
        ("placement_group", differs(&request.placement_group, &shown.placement_group)),
        ("beside", differs(&request.beside, label(instance, BESIDE).unwrap_or_default())),
        (
            "count",
            request.count.is_some_and(|count| count != 1 && count as usize != size_of_group(cache, instance, group)),
        ),
        (
            "public_addresses",
            !request.public_addresses.is_empty() && request.public_addresses != shown.public_addresses,
        ),
        ("addresses", !request.addresses.is_empty() && request.addresses != shown.addresses),
    ];
    if let Some(field) = first_changed(&fixed) {
        return Err(invalid_field(field, "cannot be changed by an update of the instance"));
    }

    let present_user_data = user_data_of(instance);
    let of_system = [
        ("image", differs(&request.image, &shown.image)),
        ("ssh_keys", !request.ssh_keys.is_empty() && !are_its_keys(cache, instance, shown, &request.ssh_keys)),
        ("user_data", differs(&request.user_data.as_deref().map(user_data::cleaned), present_user_data)),
        ("user_data_sha256", differs(&request.user_data_sha256, &shown.user_data_sha256)),
    ];
    if let Some(field) = first_changed(&of_system) {
        let why = "changes only with a reinstallation, which overwrites the system disk: use `reinstall`";
        return Err(field_error(OpError::FailedPrecondition, field, why).because(Reason::NeedsReinstall));
    }

    // Other differences come about by themselves between a client's reading and its writing.
    let is_off = shown.power == "off";
    let of_power = [
        ("state", request.state == if is_off { "ready" } else { "stopped" }),
        ("power", request.power == if is_off { "on" } else { "off" }),
    ];
    match first_changed(&of_power) {
        Some(field) => Err(invalid_field(field, "cannot be set: use `stop` or `start`")),
        None => Ok(()),
    }
}

fn first_changed(fields: &[(&'static str, bool)]) -> Option<&'static str> {
    fields.iter().find(|(_, is_changed)| *is_changed).map(|(field, _)| *field)
}

/// Accepts all that a request to create can say for the VPC: nothing, its id, or one of its names.
fn is_its_vpc(cache: &SiteCache, instance: &Instance, name: &str) -> bool {
    let networks = cache.networks();
    let tenant = TenantName::new(&instance.tenant);
    let candidates = ScopedName { name, tenant: &tenant }.candidates();
    let own = instance.interfaces.first().map(|interface| interface.vpc);
    name.is_empty() || candidates.iter().filter_map(|stored| networks.find_vpc(stored)).any(|vpc| Some(vpc.id) == own)
}

fn size_of_group(cache: &SiteCache, instance: &Instance, group: &str) -> usize {
    let hosts = hosts_of(cache, &TenantName::new(&instance.tenant));
    let instances = hosts.iter().filter_map(|record| record.instance.as_ref());
    instances.filter(|other| other.deletion_requested_at.is_none() && is_member(other, group)).count()
}

/// Returns true if the keys are the server's in any order, by their names or by what they stand for now.
fn are_its_keys(cache: &SiteCache, instance: &Instance, shown: &Server, sent: &[String]) -> bool {
    let as_set = |keys: &[String]| keys.iter().map(|key| usual_form(key)).collect::<BTreeSet<_>>();
    if as_set(sent) == as_set(&shown.ssh_keys) {
        return true;
    }
    let mut os = forge::InstanceOperatingSystemConfig::default();
    let mut editor =
        SystemEditor { cache, tenant: &TenantName::new(&instance.tenant), os: &mut os, labels: &mut Vec::new() };
    editor.set_keys(sent).is_ok() && as_set(public_keys(Some(&os))) == as_set(public_keys(instance.config.os.as_ref()))
}

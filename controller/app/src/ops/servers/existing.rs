//! Finds the servers that a request to create has already. Pure.
//!
//! # Invariant
//!
//! A request that creates nothing succeeds only if an equal request has created servers of that name, or if it
//! asks for nothing but the size of a group.
//!
//! # The failure that it prevents
//!
//! A client that asks for `web` with another image must not be handed the old `web` as if it were what it asked for.

use fleet::{Instance, InstanceId};
use proto::{
    forge,
    tenants::{CreateServersRequest, Server},
};

use super::{
    labels::{GIVEN_NETWORK, REQUEST_DIGEST, REQUEST_NAME, label},
    request::request_digest,
    system::{install_options_of, script_of, user_data_of},
};
use crate::{
    input::user_data,
    ops::{
        detailed_error::{DetailedError, field_error},
        error::OpError,
        reason::Reason,
    },
};

/// One of the servers that a request asks for.
pub(super) struct WantedServer {
    pub(super) name: String,
    /// It is `None` if the server has to be created.
    pub(super) existing: Option<InstanceId>,
}

/// Returns true if the instance was created under this name, alone or with others.
pub(super) fn is_member(instance: &Instance, group: &str) -> bool {
    label(instance, REQUEST_NAME) == Some(group)
}

/// Fills what a request to grow leaves out from a server of its group. Otherwise a forgotten field could leave the new
/// servers in another rack, or without their security group.
pub(super) fn completed_from(
    request: &CreateServersRequest,
    model: &Instance,
    mut shown: Server,
) -> CreateServersRequest {
    let mut completed = request.clone();
    if request.network.is_none() && request.vpc.is_empty() && label(model, GIVEN_NETWORK).is_some() {
        completed.network = model.config.network.clone().map(without_addresses);
    }
    if completed.network.is_some() {
        shown.vpc.clear();
    }
    match &request.install {
        Some(install) if !install.url.is_empty() || !install.ipxe_script.is_empty() => shown.image.clear(),
        None if request.image.is_empty() => completed.install = install_options_of(model, &shown.image),
        _ => {}
    }
    if completed.services.is_none() {
        completed.services.clone_from(&model.config.dpu_extension_services);
    }
    for (field, value) in [
        (&mut completed.r#type, shown.r#type),
        (&mut completed.same, shown.same),
        (&mut completed.placement_group, shown.placement_group),
        (&mut completed.vpc, shown.vpc),
        (&mut completed.security_group, shown.security_group),
        (&mut completed.partition, shown.partition),
        (&mut completed.image, shown.image),
        (&mut completed.user_data, user_data_of(model).to_owned()),
    ] {
        if field.is_empty() {
            *field = value;
        }
    }
    if completed.ssh_keys.is_empty() {
        completed.ssh_keys = shown.ssh_keys;
    }
    if completed.labels.is_empty() {
        completed.labels = shown.labels;
    }
    completed
}

/// The addresses that were chosen for one server cannot be another's.
fn without_addresses(mut network: forge::InstanceNetworkConfig) -> forge::InstanceNetworkConfig {
    for interface in &mut network.interfaces {
        interface.ip_address = None;
        if let Some(ipv6) = &mut interface.ipv6_interface_config {
            ipv6.ip_address = None;
        }
    }
    network
}

/// Returns the servers that a request asks for. Unless it grows a group, either all of them exist or none. `live` are
/// the tenant's instances that are not being released.
pub(super) fn wanted_servers(
    request: &CreateServersRequest,
    names: &[String],
    live: &[&Instance],
) -> Result<Vec<WantedServer>, DetailedError> {
    let mut holders = live.to_vec();
    holders.retain(|instance| holds_a_name(instance, &request.name, names));
    // Servers without a name cannot be told apart, so each request for one is new.
    if holders.is_empty() || request.name.is_empty() {
        return Ok(among(names, &[]));
    }
    let digest = request_digest(request);
    // The digest leaves out the user data and the script.
    let user_data = user_data::cleaned(&request.user_data);
    let mut own = holders.clone();
    own.retain(|holder| label(holder, REQUEST_DIGEST) == Some(digest.as_str()));
    let inherits_user_data = request.grow && user_data.is_empty();
    own.retain(|holder| inherits_user_data || user_data_of(holder) == user_data);
    let script = request.install.as_ref().map_or("", |install| &install.ipxe_script);
    own.retain(|holder| script.is_empty() || script_of(holder) == script);

    if request.grow {
        let wanted = grown_group(&request.name, names, &holders)?;
        if all_exist(&wanted) && own.is_empty() && !asks_only_for_size(request) {
            return Err(name_taken(format!(
                "no instance of `{}` is missing, and a different request has created them",
                request.name
            )));
        }
        return Ok(wanted);
    }
    let wanted = among(names, &own);
    if all_exist(&wanted) {
        return Ok(wanted);
    }
    if own.len() == holders.len() {
        return Err(name_taken(format!("{} of the {} instances `{}` are left", own.len(), names.len(), request.name)));
    }
    Err(name_taken(format!("`{}` is taken by a different request", request.name)))
}

/// A group that began as the single server `web` keeps that one in the place of `web-1`.
fn grown_group(group: &str, names: &[String], holders: &[&Instance]) -> Result<Vec<WantedServer>, DetailedError> {
    if let Some(stranger) = holders.iter().find(|holder| !is_member(holder, group)) {
        return Err(name_taken(format!("`{}` was not created as an instance of `{group}`", stranger.metadata.name)));
    }
    let mut names = names.to_vec();
    if let Some(first) = names.first_mut() {
        let began_alone = holders.iter().any(|holder| holder.metadata.name == group);
        *first = if began_alone { group.to_owned() } else { format!("{group}-1") };
    }
    Ok(among(&names, holders))
}

fn asks_only_for_size(request: &CreateServersRequest) -> bool {
    let bare = CreateServersRequest { name: request.name.clone(), count: request.count, ..Default::default() };
    request.user_data.is_empty() && request_digest(request) == request_digest(&bare)
}

fn among(names: &[String], instances: &[&Instance]) -> Vec<WantedServer> {
    let mut wanted = Vec::new();
    for name in names {
        let existing = instances.iter().find(|instance| instance.metadata.name == *name).map(|instance| instance.id);
        wanted.push(WantedServer { name: name.clone(), existing });
    }
    wanted
}

fn all_exist(wanted: &[WantedServer]) -> bool {
    wanted.iter().all(|server| server.existing.is_some())
}

/// Returns true if an instance, or the request that created it, has a name that a new request wants.
fn holds_a_name(instance: &Instance, request_name: &str, server_names: &[String]) -> bool {
    let is_wanted =
        |name: &str| name == request_name || server_names.iter().any(|wanted| wanted.eq_ignore_ascii_case(name));
    is_wanted(&instance.metadata.name) || label(instance, REQUEST_NAME).is_some_and(is_wanted)
}

fn name_taken(why: String) -> DetailedError {
    field_error(OpError::AlreadyExists, "name", why).because(Reason::NameTaken)
}

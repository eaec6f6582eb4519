//! Turns a request for servers into the config of their instances.
//!
//! # Invariant
//!
//! The name of a VPC, a security group, a partition or a key is looked up only among the resources of the tenant that
//! the servers are for, whoever the caller is. An image can also be the site's.
//!
//! # The failure that it prevents
//!
//! A server must not join another tenant's network because the names are equal. The refusal of an unknown name suggests
//! known ones, and must not suggest another tenant's.
//!
//! # Order of steps
//!
//! 1. [`server_names`] derives the servers' names, and [`resolve_instance_type`] the type of their hosts.
//! 2. [`allocation_template`] adds the reserved labels, and resolves the VPC, the security group, the partition, the
//!    image and the keys. The first unknown name refuses the request.
//!
//! These steps read the cache. The allocation checks the owners of the VPC, the group and the partition again in its
//! transaction.

use std::collections::{BTreeMap, BTreeSet};

use fleet::{IbPartitionId, ImageUrl, SiteCache, Vpc};
use proto::{
    common,
    forge::{self, instance_interface_config::NetworkDetails},
    tenants::{CreateServersRequest, InstallOptions, ServerSystem},
};

use super::{
    labels::{
        BESIDE, GIVEN_NETWORK, PLACEMENT_GROUP, PLACEMENT_GROUP_SIZE, PROTECTED, REQUEST_NAME, SAME, digest, new_label,
    },
    system::SystemEditor,
};
use crate::ops::{
    caller::Caller,
    detailed_error::{DetailedError, invalid_field},
    fields::{check_unreserved, short_text},
    instances::{allocate::MAX_BATCH_SIZE, named_items::unknown},
    tenant_name::{ScopedName, TenantName},
    vacancies::host_type,
};

/// A host name has 63 bytes at most. This limit leaves room for the longest suffix, `-256`.
const MAX_NAME_BYTES: usize = 59;

/// Returns true if a name can stand as the host name of its server, and of several.
#[must_use]
pub fn is_server_name(name: &str) -> bool {
    (1..=MAX_NAME_BYTES).contains(&name.len())
        && name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'))
        && name.trim_matches('-') == name
}

/// Returns the names of a request's servers: `web` for a single one, and `web-1`, `web-2` and so on for several.
pub(super) fn server_names(request: &CreateServersRequest) -> Result<Vec<String>, DetailedError> {
    let name = &request.name;
    if request.hostname.is_none() && !is_server_name(name) {
        let rule = format!("must have 1 to {MAX_NAME_BYTES} lower-case letters, digits or `-`, with no `-` at an end");
        return Err(invalid_field("name", rule));
    }
    short_text("name", name)?;
    let count = request.count.unwrap_or(1) as usize;
    if name.is_empty() && (count > 1 || request.grow) {
        return Err(invalid_field("name", "is needed for several instances"));
    }
    match count {
        1 => Ok(vec![name.clone()]),
        2..=MAX_BATCH_SIZE => Ok((1..=count).map(|number| format!("{name}-{number}")).collect()),
        _ => Err(invalid_field("count", format_args!("must be 1 to {MAX_BATCH_SIZE}"))),
    }
}

/// Returns the host name for the server of a request that has this name.
pub(super) fn hostname_of(request: &CreateServersRequest, name: &str) -> Option<String> {
    match request.hostname.as_deref() {
        Some("") => None,
        Some(hostname) => Some(format!("{hostname}{}", name.strip_prefix(&request.name).unwrap_or_default())),
        // It is the DPU that tells a host its name.
        None if request.network.as_ref().is_some_and(|network| network.auto) => None,
        None => Some(name.to_owned()),
    }
}

/// Returns what a digest may have of these options: of the URL only what viewers see, and nothing of the script.
pub(super) fn without_secrets(install: &InstallOptions) -> InstallOptions {
    InstallOptions { url: ImageUrl::outline(&install.url), ipxe_script: String::new(), ..install.clone() }
}

/// Returns a digest that is equal for a repeated request. Instances store it, so its input must not change between
/// releases. It leaves out the user data, because viewers read the digest and could test guesses of secrets against it.
pub(super) fn request_digest(request: &CreateServersRequest) -> String {
    // The pattern has no `..`, so that a new field cannot be forgotten.
    let CreateServersRequest {
        name,
        count,
        r#type,
        same,
        vpc,
        security_group,
        partition,
        image,
        ssh_keys,
        labels,
        protected,
        placement_group,
        beside,
        request_id,
        host,
        allow_unhealthy,
        hostname,
        network,
        services,
        install,
        placement_group_size: _,
        replaces: _,
        grow: _,
        user_data: _,
        tenant: _,
    } = request;
    let count = count.unwrap_or(1);
    let sorted_keys = BTreeSet::from_iter(ssh_keys);
    let sorted_labels = BTreeMap::from_iter(labels);
    let fields = serde_json::json!([
        name,
        count,
        r#type,
        same,
        vpc,
        security_group,
        partition,
        image,
        sorted_keys,
        sorted_labels
    ]);
    let has_options = hostname.is_some() || network.is_some() || services.is_some() || install.is_some();
    if has_options || !host.is_empty() || *allow_unhealthy {
        let options = serde_json::json!([
            host,
            allow_unhealthy,
            hostname,
            network,
            services,
            install.as_ref().map(without_secrets)
        ]);
        return digest(
            &serde_json::json!([fields, protected, placement_group, beside, request_id, options]).to_string(),
        );
    }
    let is_plain = !protected && placement_group.is_empty() && beside.is_empty() && request_id.is_empty();
    if is_plain {
        return digest(&fields.to_string());
    }
    digest(&serde_json::json!([fields, protected, placement_group, beside, request_id]).to_string())
}

/// Returns the type of the hosts. A request may leave it out if the site has only one.
pub(in crate::ops) fn resolve_instance_type(cache: &SiteCache, name: &str) -> Result<String, DetailedError> {
    let hosts = cache.all();
    let known: BTreeSet<&str> = hosts.iter().map(|record| host_type(record)).collect();
    let found = if name.is_empty() && known.len() == 1 { known.first() } else { known.get(name) };
    match found {
        Some(instance_type) => Ok((*instance_type).to_owned()),
        None => Err(unknown("type", "type", name, known.iter().copied())),
    }
}

/// Returns what the allocations of a request's servers have in common, which is all but host, type, name and digest.
pub(super) fn allocation_template(
    cache: &SiteCache,
    caller: &Caller,
    tenant: &TenantName,
    request: &CreateServersRequest,
) -> Result<forge::InstanceAllocationRequest, DetailedError> {
    let mut labels = instance_labels(request)?;
    let network = match &request.network {
        Some(_) if !request.vpc.is_empty() => {
            return Err(invalid_field("vpc", "cannot be given together with `network`"));
        }
        Some(network) => network.clone(),
        None => resolve_network(cache, caller, tenant, &request.vpc)?,
    };
    let config = forge::InstanceConfig {
        tenant: Some(forge::TenantConfig { tenant_organization_id: tenant.to_string(), ..Default::default() }),
        network: Some(network),
        dpu_extension_services: request.services.clone(),
        network_security_group_id: resolve_security_group(cache, caller, tenant, &request.security_group)?,
        infiniband: resolve_partition(cache, tenant, &request.partition)?,
        os: resolve_operating_system(cache, tenant, request, &mut labels)?,
        ..Default::default()
    };
    if request.protected && config.os.as_ref().is_some_and(|os| os.run_provisioning_instructions_on_every_boot) {
        return Err(invalid_field("protected", "an instance cannot both be protected and be installed at every boot"));
    }
    Ok(forge::InstanceAllocationRequest {
        config: Some(config),
        metadata: Some(forge::Metadata { labels, ..Default::default() }),
        allow_unhealthy_machine: request.allow_unhealthy,
        ..Default::default()
    })
}

/// Returns the request's labels, sorted by key, and after them the reserved ones.
fn instance_labels(request: &CreateServersRequest) -> Result<Vec<forge::Label>, DetailedError> {
    check_unreserved("labels", request.labels.keys())?;
    let mut labels = Vec::new();
    for (key, value) in BTreeMap::from_iter(&request.labels) {
        labels.push(new_label(key, value));
    }
    for (key, value) in [
        (REQUEST_NAME, &request.name),
        (SAME, &request.same),
        (BESIDE, &request.beside),
        (PLACEMENT_GROUP, &request.placement_group),
    ] {
        if !value.is_empty() {
            labels.push(new_label(key, value));
        }
    }
    if request.placement_group_size > 0 {
        labels.push(new_label(PLACEMENT_GROUP_SIZE, &request.placement_group_size.to_string()));
    }
    if request.network.is_some() {
        labels.push(new_label(GIVEN_NETWORK, "given"));
    }
    if request.protected {
        labels.push(new_label(PROTECTED, "true"));
    }
    Ok(labels)
}

/// Returns a network of one interface in the VPC's first prefix. A request may leave the VPC out if the tenant has only
/// one.
fn resolve_network(
    cache: &SiteCache,
    caller: &Caller,
    tenant: &TenantName,
    vpc_name: &str,
) -> Result<forge::InstanceNetworkConfig, DetailedError> {
    let networks = cache.networks();
    let own_vpcs: Vec<&Vpc> =
        networks.vpcs().filter(|vpc| tenant.is(&vpc.tenant) && !cache.is_deleting_vpc(vpc.id)).collect();
    let found = if vpc_name.is_empty() && own_vpcs.len() == 1 {
        own_vpcs.first().copied()
    } else {
        let candidates = ScopedName { name: vpc_name, tenant }.candidates();
        candidates.iter().filter_map(|stored| networks.find_vpc(stored)).find(|vpc| tenant.is(&vpc.tenant))
    };
    let Some(vpc) = found else {
        return Err(unknown("vpc", "VPC", vpc_name, own_vpcs.iter().map(|vpc| caller.shown(&vpc.name))));
    };
    // A prefix with a name is a segment, which servers use only once the others are full.
    let Some(prefix) = vpc.prefixes.iter().find(|prefix| prefix.name.is_none()) else {
        return Err(invalid_field("vpc", "has no prefix"));
    };
    let details = NetworkDetails::VpcPrefixId(common::VpcPrefixId { value: prefix.id.to_string() });
    let interface = forge::InstanceInterfaceConfig { network_details: Some(details), ..Default::default() };
    Ok(forge::InstanceNetworkConfig { interfaces: vec![interface], auto: false })
}

/// Returns the stored name of a tenant's security group, or `None` for an empty name.
pub(super) fn resolve_security_group(
    cache: &SiteCache,
    caller: &Caller,
    tenant: &TenantName,
    name: &str,
) -> Result<Option<String>, DetailedError> {
    if name.is_empty() {
        return Ok(None);
    }
    let networks = cache.networks();
    let scoped = ScopedName { name, tenant };
    for stored in scoped.candidates() {
        if networks.group(&stored).is_some_and(|group| tenant.is(&group.tenant)) {
            return Ok(Some(stored));
        }
    }
    let own_groups = networks.groups().filter(|group| tenant.is(&group.tenant));
    Err(unknown("security_group", "security group", name, own_groups.map(|group| caller.shown(&group.name))))
}

/// Returns a config that puts all cabled ports into a tenant's partition, or `None` for an empty name.
pub(super) fn resolve_partition(
    cache: &SiteCache,
    tenant: &TenantName,
    name: &str,
) -> Result<Option<forge::InstanceInfinibandConfig>, DetailedError> {
    if name.is_empty() {
        return Ok(None);
    }
    let mut usable = cache.partitions.all();
    usable.retain(|partition| tenant.is(&partition.tenant) && !partition.is_terminating);
    let by_id = usable.iter().find(|partition| name.parse().is_ok_and(|id: IbPartitionId| id == partition.id));
    let Some(partition) = by_id.or_else(|| usable.iter().find(|partition| partition.metadata.name == name)) else {
        let known = usable.iter().map(|partition| partition.metadata.name.as_str());
        return Err(unknown("partition", "partition", name, known));
    };
    let all_ports_partition_id = Some(partition.id.into());
    Ok(Some(forge::InstanceInfinibandConfig { all_ports_partition_id, ib_interfaces: Vec::new() }))
}

/// Returns the image, the keys and the user data of a request, or `None` if it has none of them.
fn resolve_operating_system(
    cache: &SiteCache,
    tenant: &TenantName,
    request: &CreateServersRequest,
    labels: &mut Vec<forge::Label>,
) -> Result<Option<forge::InstanceOperatingSystemConfig>, DetailedError> {
    let mut os = forge::InstanceOperatingSystemConfig::default();
    let system = ServerSystem {
        image: request.image.clone(),
        ssh_keys: request.ssh_keys.clone(),
        remove_ssh_keys: false,
        user_data: Some(request.user_data.clone()),
        install: request.install.clone(),
    };
    SystemEditor { cache, tenant, os: &mut os, labels }.change(&system)?;
    if os == forge::InstanceOperatingSystemConfig::default() {
        return Ok(None);
    }
    Ok(Some(os))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_without_newer_fields_has_the_digest_that_older_releases_have_stored() {
        let request = CreateServersRequest { name: "web".into(), ..Default::default() };
        assert_eq!(request_digest(&request), "8c061d381e157708d881cf48b1983c62");
    }
}

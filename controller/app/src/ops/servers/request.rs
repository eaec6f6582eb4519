//! Turns a request for servers into the config of their instances.

use std::collections::{BTreeMap, BTreeSet};

use data_encoding::HEXLOWER;
use fleet::{ItemContent, SiteCache, Tenant};
use proto::{
    common,
    forge::{self, instance_interface_config::NetworkDetails, instance_operating_system_config::Variant},
    tenants::CreateServersRequest,
};
use sha2::{Digest as _, Sha256};

use super::{IMAGE, ORDER, REQUEST, check_unreserved, new_label};
use crate::ops::{
    caller::Caller,
    error::{OpError, invalid},
    instances::{
        allocate::MAX_BATCH_SIZE,
        named_items::{content_of, unknown},
    },
    scope::meanings,
    vacancies::host_type,
};

/// Leaves room for `-256` in a host name.
const MAX_NAME_BYTES: usize = 59;

/// The names of a request's servers.
pub(super) fn names(request: &CreateServersRequest) -> Result<Vec<String>, OpError> {
    let name = &request.name;
    let is_valid = (1..=MAX_NAME_BYTES).contains(&name.len())
        && name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'))
        && name.trim_matches('-') == name;
    if !is_valid {
        let rule = format!("must have 1 to {MAX_NAME_BYTES} lower-case letters, digits or `-`, with no `-` at an end");
        return Err(invalid("name", rule));
    }
    match request.count.unwrap_or(1) as usize {
        1 => Ok(vec![name.clone()]),
        count @ 2..=MAX_BATCH_SIZE => Ok((1..=count).map(|number| format!("{name}-{number}")).collect()),
        _ => Err(invalid("count", format_args!("must be 1 to {MAX_BATCH_SIZE}"))),
    }
}

/// Equal for a repeated request. Viewers read it, so it leaves out the user data, whose secrets could be guessed.
pub(super) fn digest(request: &CreateServersRequest) -> String {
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
        user_data: _,
        tenant: _,
    } = request;
    let (labels, keys) = (BTreeMap::from_iter(labels), BTreeSet::from_iter(ssh_keys));
    let all = serde_json::json!([
        name,
        count.unwrap_or(1),
        r#type,
        same,
        vpc,
        security_group,
        partition,
        image,
        keys,
        labels
    ]);
    HEXLOWER.encode(&Sha256::digest(all.to_string())[..16])
}

/// The type of the hosts: the one that is named, or the site's only one.
pub(super) fn instance_type(site: &SiteCache, named: &str) -> Result<String, OpError> {
    let hosts = site.all();
    let known = BTreeSet::from_iter(hosts.iter().map(|record| host_type(record)));
    let found = known.iter().find(|one| **one == named || (named.is_empty() && known.len() == 1));
    found.map(|one| (*one).to_owned()).ok_or_else(|| unknown("type", "type", named, known.iter().copied()))
}

/// The allocation of each server, but for its host and its name.
pub(super) fn template(
    site: &SiteCache,
    caller: &Caller,
    tenant: &str,
    instance_type: &str,
    request: &CreateServersRequest,
) -> Result<forge::InstanceAllocationRequest, OpError> {
    check_unreserved("labels", request.labels.keys())?;
    let mut labels =
        Vec::from_iter(BTreeMap::from_iter(&request.labels).iter().map(|(key, value)| new_label(key, value)));
    labels.extend([new_label(ORDER, &request.name), new_label(REQUEST, &digest(request))]);
    labels.extend((!request.image.is_empty()).then(|| new_label(IMAGE, &request.image)));
    let config = forge::InstanceConfig {
        tenant: Some(forge::TenantConfig { tenant_organization_id: tenant.to_owned(), ..Default::default() }),
        network: Some(network(site, caller, tenant, &request.vpc)?),
        network_security_group_id: group(site, caller, tenant, &request.security_group)?,
        infiniband: infiniband(site, tenant, &request.partition)?,
        os: operating_system(site, tenant, request)?,
        ..Default::default()
    };
    Ok(forge::InstanceAllocationRequest {
        config: Some(config),
        metadata: Some(forge::Metadata { labels, ..Default::default() }),
        instance_type_id: (instance_type != Tenant::UNTYPED).then(|| instance_type.to_owned()),
        ..Default::default()
    })
}

/// One interface, in the first prefix of the VPC that is named, or of the tenant's only one.
fn network(
    site: &SiteCache,
    caller: &Caller,
    tenant: &str,
    named: &str,
) -> Result<forge::InstanceNetworkConfig, OpError> {
    let networks = site.networks();
    let own = Vec::from_iter(networks.vpcs().filter(|vpc| vpc.tenant == tenant));
    let by_name =
        || meanings(named, tenant).iter().filter_map(|name| networks.find_vpc(name)).find(|it| it.tenant == tenant);
    let vpc = match own[..] {
        [only] if named.is_empty() => only,
        _ => by_name().ok_or_else(|| unknown("vpc", "VPC", named, own.iter().map(|vpc| caller.shown(&vpc.name))))?,
    };
    let prefix =
        vpc.prefixes.iter().find(|prefix| prefix.name.is_none()).ok_or_else(|| invalid("vpc", "has no prefix"))?;
    let details = NetworkDetails::VpcPrefixId(common::VpcPrefixId { value: prefix.id.to_string() });
    let interface = forge::InstanceInterfaceConfig { network_details: Some(details), ..Default::default() };
    Ok(forge::InstanceNetworkConfig { interfaces: vec![interface], auto: false })
}

/// The stored name of a tenant's security group, if one is named.
pub(super) fn group(site: &SiteCache, caller: &Caller, tenant: &str, named: &str) -> Result<Option<String>, OpError> {
    if named.is_empty() {
        return Ok(None);
    }
    let networks = site.networks();
    let is_own = |name: &String| networks.group(name).is_some_and(|group| group.tenant == tenant);
    let own = networks.groups().filter(|group| group.tenant == tenant).map(|group| caller.shown(&group.name));
    let found = meanings(named, tenant).into_iter().find(is_own);
    found.map(Some).ok_or_else(|| unknown("security_group", "security group", named, own))
}

/// All cabled ports in a tenant's partition, if one is named.
pub(super) fn infiniband(
    site: &SiteCache,
    tenant: &str,
    named: &str,
) -> Result<Option<forge::InstanceInfinibandConfig>, OpError> {
    if named.is_empty() {
        return Ok(None);
    }
    let mut own = site.partitions.all();
    own.retain(|one| one.tenant == tenant && !one.is_terminating);
    let missing = || unknown("partition", "partition", named, own.iter().map(|one| one.metadata.name.as_str()));
    let id = own.iter().find(|one| one.metadata.name == named).ok_or_else(missing)?.id;
    Ok(Some(forge::InstanceInfinibandConfig { all_ports_partition_id: Some(id.into()), ib_interfaces: Vec::new() }))
}

fn operating_system(
    site: &SiteCache,
    tenant: &str,
    request: &CreateServersRequest,
) -> Result<Option<forge::InstanceOperatingSystemConfig>, OpError> {
    let mut os = forge::InstanceOperatingSystemConfig::default();
    if !request.image.is_empty()
        && let ItemContent::Image(image) = content_of(site, tenant, ItemContent::IMAGE, "image", &request.image)?
    {
        os.variant = Some(Variant::Image(image));
    }
    for given in &request.ssh_keys {
        let content = match given.contains(' ') {
            true => ItemContent::SshKey(given.clone()),
            false => content_of(site, tenant, ItemContent::SSH_KEY, "ssh_keys", given)?,
        };
        if let ItemContent::SshKey(key) = content {
            os.ssh_keys.get_or_insert_default().items.push(key);
        }
    }
    os.user_data = Some(request.user_data.clone()).filter(|data| !data.is_empty());
    Ok(Some(os).filter(|os| *os != Default::default()))
}

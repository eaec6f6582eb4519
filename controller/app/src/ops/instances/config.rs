//! Checks an instance's config, for allocations and updates.
//!
//! # Invariant
//!
//! A caller that is bound to a tenant stores only configs of that tenant, and a config names only a security group of its
//! own tenant.
//!
//! # The failure that it prevents
//!
//! A tenant must not rent at another's cost, or put its host on the site's own network. With another tenant's group, that
//! tenant would decide who reaches the host.

use prost::Message as _;
use proto::forge;
use store::Tx;

use crate::{
    network::{SecurityGroupError, check_security_group},
    ops::{
        bounds::MAX_CONFIG_BYTES,
        caller::Caller,
        context::Operations,
        detailed_error::{DetailedError, invalid_field},
        error::OpError,
        fields::required_text,
        networks::security_group::group_of,
        tenant_name::TenantName,
    },
};

/// Checks the tenant part of a config, and returns the tenant.
pub(in crate::ops) fn check_config(config: &forge::InstanceConfig) -> Result<TenantName, DetailedError> {
    let size = config.encoded_len();
    if size > MAX_CONFIG_BYTES {
        return Err(invalid_field("config", format_args!("{size} bytes are more than {MAX_CONFIG_BYTES}")));
    }
    let tenant = config.tenant.as_ref().ok_or_else(|| invalid_field("config.tenant", "is missing"))?;
    let organization = required_text("config.tenant.tenant_organization_id", &tenant.tenant_organization_id)?;
    let hostname = tenant.hostname();
    if !hostname.is_empty() && !is_hostname(hostname) {
        let error = format!("`{}` is not a host name", types::excerpt(hostname).escape_default());
        return Err(invalid_field("config.tenant.hostname", error));
    }
    Ok(TenantName::new(&organization))
}

fn is_hostname(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-';
    text.len() <= 63 && text.bytes().all(is_allowed) && text.trim_matches('-') == text
}

/// Fills in the tenant of a caller that is bound to one, and refuses what it may not choose, unless it has that `before`.
pub(super) fn scope_config(
    caller: &Caller,
    config: &mut forge::InstanceConfig,
    before: Option<&forge::InstanceConfig>,
) -> Result<(), DetailedError> {
    if caller.tenant().is_none() {
        return Ok(());
    }
    let named = &mut config.tenant.get_or_insert_default().tenant_organization_id;
    if let Some(tenant) = caller.tenant_for("config.tenant.tenant_organization_id", named)? {
        *named = tenant.to_string();
    }
    let had = before.and_then(|before| before.network.as_ref());
    let Some(network) = config.network.as_ref().filter(|network| Some(*network) != had) else { return Ok(()) };
    caller.leave_to_operators("config.network.auto", network.auto, "the site's own network")?;
    let has_profile = network.interfaces.iter().any(|interface| interface.routing_profile.is_some());
    caller.leave_to_operators("config.network.interfaces", has_profile, "choosing a routing profile")
}

impl Operations {
    /// Refuses a config that names a security group which its tenant does not have, and gives that its stored name. A
    /// group that is being deleted passes only if the instance has it `before`.
    pub(super) async fn check_group(
        &self,
        tx: &mut Tx,
        config: &mut forge::InstanceConfig,
        tenant: &TenantName,
        before: Option<&str>,
    ) -> Result<(), DetailedError> {
        const FIELD: &str = "config.network_security_group_id";
        if let Some(name) = config.network_security_group_id.as_mut().filter(|name| !name.is_empty())
            && let Some(group) = group_of(tx, tenant, name).await?
        {
            *name = group.name;
            if before != Some(name.as_str()) {
                self.check_group_stays(name).map_err(|error| error.about(FIELD))?;
            }
            return Ok(());
        }
        let checked = check_security_group(tx, config.network_security_group_id.as_deref(), tenant.as_str()).await;
        checked.map_err(|error| match error {
            SecurityGroupError::Unknown { .. } => invalid_field(FIELD, error),
            error => OpError::from(error).into(),
        })
    }
}

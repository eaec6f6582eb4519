//! Checks of an instance's config and metadata, for allocations and updates.

use prost::Message as _;
use proto::forge;
use store::Tx;

use super::{
    error::{OpError, invalid},
    fields::{check_description, required_text, short_text},
};
use crate::network::{SecurityGroupError, check_security_group};

/// Labels that an instance may have.
const MAX_LABELS: usize = 64;

/// Limit for a whole config in bytes, as it is stored, and sent with each list of instances.
const MAX_CONFIG_BYTES: usize = 128 << 10;

/// Checks the tenant part of a config, and returns the tenant.
pub(super) fn check_config(config: &forge::InstanceConfig) -> Result<String, OpError> {
    let size = config.encoded_len();
    if size > MAX_CONFIG_BYTES {
        return Err(invalid("config", format_args!("{size} bytes are more than {MAX_CONFIG_BYTES}")));
    }
    let tenant = config.tenant.as_ref().ok_or_else(|| invalid("config.tenant", "is missing"))?;
    let organization = required_text("config.tenant.tenant_organization_id", &tenant.tenant_organization_id)?;
    if let Some(hostname) = tenant.hostname.as_deref().filter(|hostname| !hostname.is_empty()) {
        let is_allowed = |character| matches!(character, b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-');
        if hostname.len() > 63
            || !hostname.bytes().all(is_allowed)
            || hostname.starts_with('-')
            || hostname.ends_with('-')
        {
            let error =
                format!("`{}` is not a host name", hostname.chars().take(80).collect::<String>().escape_default());
            return Err(invalid("config.tenant.hostname", error));
        }
    }
    Ok(organization)
}

pub(super) fn check_metadata(metadata: forge::Metadata) -> Result<forge::Metadata, OpError> {
    short_text("metadata.name", &metadata.name)?;
    if metadata.labels.len() > MAX_LABELS {
        return Err(invalid("metadata.labels", format_args!("more than {MAX_LABELS} labels")));
    }
    check_description("metadata.description", &metadata.description)?;
    for (index, label) in metadata.labels.iter().enumerate() {
        required_text(&format!("metadata.labels[{index}].key"), &label.key)?;
        short_text(&format!("metadata.labels[{index}].value"), label.value.as_deref().unwrap_or_default())?;
    }
    Ok(metadata)
}

/// Refuses a config that names a security group which its tenant does not have.
pub(super) async fn check_group(tx: &mut Tx, config: &forge::InstanceConfig, tenant: &str) -> Result<(), OpError> {
    check_security_group(tx, config.network_security_group_id.as_deref(), tenant).await.map_err(|error| match error {
        SecurityGroupError::Unknown { .. } => invalid("config.network_security_group_id", error),
        error => error.into(),
    })
}

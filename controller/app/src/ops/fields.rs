//! Parses and checks fields of requests: ids, versions, short texts. An error names its field.

use std::fmt::Display;

use fleet::InstanceId;
use proto::{ConfigVersion, MachineId, MachineKind, common, forge};

use super::{
    detailed_error::{DetailedError, field_error, invalid_field},
    error::{OpError, invalid},
    reason::Reason,
    tenant_name::TenantName,
};

/// Limit for names, ids and sources, in bytes.
const MAX_NAME_BYTES: usize = 256;

/// Labels that an instance may have.
const MAX_LABELS: usize = 64;

/// The keys of the labels that the calls on servers write begin with this.
pub(super) const RESERVED_LABEL_PREFIX: &str = "rackgate/";

/// So many reserved labels do not count against [`MAX_LABELS`]. A server has one for each named SSH key.
const FREE_RESERVED_LABELS: usize = 128;

/// Limit for descriptions, in bytes.
const MAX_DESCRIPTION_BYTES: usize = 4_096;

/// Limit for the names that operators give to VPCs, groups, services and racks, in bytes.
const MAX_RESOURCE_NAME_BYTES: usize = 63;

/// The id of a host or a DPU.
pub fn machine_id(field: &str, id: Option<&common::MachineId>) -> Result<MachineId, OpError> {
    Ok(parse_machine_id(field, id)?)
}

/// Works like [`machine_id`], and keeps the field in its error.
pub(super) fn parse_machine_id(field: &str, id: Option<&common::MachineId>) -> Result<MachineId, DetailedError> {
    let id = id.filter(|id| !id.id.is_empty()).ok_or_else(|| invalid_field(field, "is missing"))?;
    MachineId::try_from(id).map_err(|error| invalid_field(field, error))
}

/// The id of a DPU.
pub fn dpu_id(field: &str, id: Option<&common::MachineId>) -> Result<MachineId, OpError> {
    let id = machine_id(field, id)?;
    if id.kind() == MachineKind::Dpu { Ok(id) } else { Err(invalid(field, format_args!("`{id}` is not a DPU"))) }
}

/// The id of an instance.
pub fn instance_id(field: &str, id: Option<&common::InstanceId>) -> Result<InstanceId, OpError> {
    Ok(parse_instance_id(field, id)?)
}

/// Works like [`instance_id`], and keeps the field in its error.
pub(super) fn parse_instance_id(field: &str, id: Option<&common::InstanceId>) -> Result<InstanceId, DetailedError> {
    let id = id.filter(|id| !id.value.is_empty()).ok_or_else(|| invalid_field(field, "is missing"))?;
    id.value.parse().map_err(|error| invalid_field(field, error))
}

/// An optional version. An empty text counts as absent; an invalid one is refused.
pub fn optional_version(field: &str, text: Option<&str>) -> Result<Option<ConfigVersion>, OpError> {
    Ok(parse_version(field, text)?)
}

/// Works like [`optional_version`], and keeps the field in its error.
pub(super) fn parse_version(field: &str, text: Option<&str>) -> Result<Option<ConfigVersion>, DetailedError> {
    text.filter(|text| !text.is_empty())
        .map(|text| text.parse().map_err(|error| invalid_field(field, error)))
        .transpose()
}

/// Refuses a request whose field `version` is given, and is not the current one.
pub(super) fn check_version(sent: &str, current: ConfigVersion) -> Result<(), DetailedError> {
    let Some(sent) = parse_version("version", Some(sent))?.filter(|sent| *sent != current) else { return Ok(()) };
    Err(field_error(OpError::Conflict, "version", format!("it is {current} now, not {sent}: read it again"))
        .because(Reason::StaleVersion))
}

/// Like [`check_version`], but accepts an outdated version if the request changes nothing. A client that repeats its
/// request after a timeout sends the version from before its own change.
pub(super) fn check_version_of_change(
    sent: &str,
    current: ConfigVersion,
    is_change: bool,
) -> Result<(), DetailedError> {
    if is_change { check_version(sent, current) } else { parse_version("version", Some(sent)).map(drop) }
}

/// A short text without control characters.
pub(super) fn short_text(field: &(impl Display + ?Sized), text: &str) -> Result<String, DetailedError> {
    check_bytes(field, text, MAX_NAME_BYTES)?;
    if text.chars().any(char::is_control) {
        return Err(invalid_field(field, "has control characters"));
    }
    Ok(text.to_owned())
}

/// A short text that is not empty.
pub(super) fn required_text(field: &(impl Display + ?Sized), text: &str) -> Result<String, DetailedError> {
    if text.trim().is_empty() { Err(invalid_field(field, "is missing")) } else { short_text(field, text) }
}

/// Checks a text for people, which may have several lines.
pub(super) fn check_description(field: &str, text: &str) -> Result<(), DetailedError> {
    check_bytes(field, text, MAX_DESCRIPTION_BYTES)
}

/// Refuses a text of more than `max` bytes.
pub fn check_length(field: &(impl Display + ?Sized), text: &str, max: usize) -> Result<(), OpError> {
    Ok(check_bytes(field, text, max)?)
}

fn check_bytes(field: &(impl Display + ?Sized), text: &str, max: usize) -> Result<(), DetailedError> {
    if text.len() > max { Err(invalid_field(field, format_args!("is longer than {max} bytes"))) } else { Ok(()) }
}

/// Checks the name of a VPC, a group, a service, a rack or a tenant.
pub(super) fn check_name(field: &str, text: &str) -> Result<(), DetailedError> {
    if text.is_empty() || text.len() > MAX_RESOURCE_NAME_BYTES || text.chars().any(char::is_control) {
        return Err(invalid_name(field));
    }
    Ok(())
}

/// Returns the tenant of a VPC, a group or a partition that is to be stored. A missing one is refused like an empty name.
pub(super) fn required_tenant(field: &str, tenant: Option<TenantName>) -> Result<TenantName, DetailedError> {
    let tenant = tenant.ok_or_else(|| invalid_name(field))?;
    check_name(field, tenant.as_str())?;
    Ok(tenant)
}

fn invalid_name(field: &str) -> DetailedError {
    invalid_field(field, format!("must have 1 to {MAX_RESOURCE_NAME_BYTES} bytes without control characters"))
}

/// Refuses the labels of a server or a VPC by their number, before any work is done for each of them.
pub(super) fn check_label_count(count: usize) -> Result<(), DetailedError> {
    if count > MAX_LABELS {
        Err(invalid_field("labels", format_args!("more than {MAX_LABELS} labels")))
    } else {
        Ok(())
    }
}

/// Refuses a request whose `field` has the key of a reserved label.
pub(super) fn check_unreserved<'a>(
    field: &str,
    mut keys: impl Iterator<Item = &'a String>,
) -> Result<(), DetailedError> {
    if keys.any(|key| key.starts_with(RESERVED_LABEL_PREFIX)) {
        return Err(invalid_field(field, format_args!("keys that begin with `{RESERVED_LABEL_PREFIX}` are reserved")));
    }
    Ok(())
}

/// Checks the name, the description and the labels of an instance or a partition.
pub(super) fn check_metadata(metadata: forge::Metadata) -> Result<forge::Metadata, DetailedError> {
    short_text("metadata.name", &metadata.name)?;
    let reserved = metadata.labels.iter().filter(|label| label.key.starts_with(RESERVED_LABEL_PREFIX)).count();
    if metadata.labels.len() > MAX_LABELS + reserved.min(FREE_RESERVED_LABELS) {
        return Err(invalid_field("metadata.labels", format_args!("more than {MAX_LABELS} labels")));
    }
    check_description("metadata.description", &metadata.description)?;
    for (index, label) in metadata.labels.iter().enumerate() {
        required_text(&format!("metadata.labels[{index}].key"), &label.key)?;
        short_text(&format!("metadata.labels[{index}].value"), label.value.as_deref().unwrap_or_default())?;
    }
    Ok(metadata)
}

/// A host's text as one line of at most so many characters.
pub(super) fn cut(text: &str, characters: usize) -> String {
    types::first_chars(&one_line(text), characters)
}

/// Devices pad their texts with spaces or zeros, and some have garbage in them, which must not keep a host from working.
pub(super) fn one_line(text: &str) -> String {
    types::one_line(text.trim_matches(|letter: char| letter.is_whitespace() || letter == '\0'))
}

//! Reads the BIOS resource of a machine, with its attributes.

use serde_json::{Map, Value};

use crate::{error::BmcError, machine::Machine, setup, tables, transport::Resource};

/// The attributes of a resource. The list may be empty, but not missing.
pub(super) fn attributes<'r>(
    machine: &Machine<'_>,
    resource: &'r Resource,
) -> Result<&'r Map<String, Value>, BmcError> {
    let missing = || machine.call.unexpected(format!("{} has no list `Attributes`", resource.path));
    resource.body["Attributes"].as_object().ok_or_else(missing)
}

/// The BIOS with its attributes. While a machine boots they can be missing, which must not look as if it had none.
pub(crate) async fn filled(machine: &Machine<'_>) -> Result<Resource, BmcError> {
    let bios = machine.bios().await?.ok_or_else(|| machine.call.unsupported("BIOS settings"))?;
    let table = tables::of(machine).await?.bios;
    if !setup::sees_any(&table, attributes(machine, &bios)?) {
        let none = format!("{} has none of the attributes that show whether it is set up", bios.path);
        return Err(machine.call.not_ready(none));
    }
    Ok(bios)
}

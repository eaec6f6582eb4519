//! Resets a BMC to factory defaults, by an action and a value that it declares. For [`crate::service`].

use serde_json::json;

use crate::{BmcError, Class, machine::Machine, transport::Resource};

/// A vendor's own action, with its parameter and the values that also reset the users, the best one first.
struct OemReset {
    action: &'static str,
    parameter: &'static str,
    values: &'static [&'static str],
}

const HPE: OemReset =
    OemReset { action: "HpeiLO.ResetToFactoryDefaults", parameter: "ResetType", values: &["Default"] };
const DELL: OemReset = OemReset {
    action: "DellManager.ResetToDefaults",
    parameter: "ResetType",
    values: &["All", "ResetAllWithRootDefaults"],
};
/// The other resets restore the password that the machine was shipped with, which can be that on its label.
const DELL_DEFAULT_LOGIN: OemReset = OemReset { values: &["ResetAllWithRootDefaults"], ..DELL };
/// The first value restores the password on the label. Some releases have only the second.
const SUPERMICRO: OemReset =
    OemReset { action: "SmcManagerConfig.Reset", parameter: "Option", values: &["ClearConfig", "ResetToADMIN"] };

/// Resets all settings and users, by the standard action or the vendor's.
pub(crate) async fn all(machine: &Machine<'_>) -> Result<(), BmcError> {
    let manager = machine.manager().await?;
    let oem = match machine.class {
        Class::Hpe => return by_oem_action(machine, &manager, &HPE).await,
        Class::Dell => &DELL,
        Class::Supermicro => &SUPERMICRO,
        _ => return by_standard_action(machine, &manager).await,
    };
    match by_standard_action(machine, &manager).await {
        Err(BmcError::Unsupported { .. }) => by_oem_action(machine, &manager, oem).await,
        done => done,
    }
}

/// The same, so that the BMC has its vendor's default login afterwards, if there is a choice.
pub(crate) async fn to_default_login(machine: &Machine<'_>) -> Result<(), BmcError> {
    match machine.class {
        Class::Dell => by_oem_action(machine, &machine.manager().await?, &DELL_DEFAULT_LOGIN).await,
        _ => all(machine).await,
    }
}

/// Whether the BMC declares that it cannot do [`to_default_login`]. If that cannot be read, the reset itself finds out.
pub(crate) async fn cannot_restore_default_login(machine: &Machine<'_>) -> bool {
    if machine.class != Class::Dell {
        return false;
    }
    let Ok(manager) = machine.manager().await else { return false };
    match machine.action(&manager, DELL_DEFAULT_LOGIN.action).await {
        Ok(action) => action.with(DELL_DEFAULT_LOGIN.parameter, DELL_DEFAULT_LOGIN.values).is_none(),
        Err(error) => matches!(error, BmcError::Unsupported { .. }),
    }
}

async fn by_oem_action(machine: &Machine<'_>, manager: &Resource, oem: &OemReset) -> Result<(), BmcError> {
    let action = machine.action(manager, oem.action).await?;
    let lacks = || machine.call.unsupported(format!("{} with {}", oem.action, oem.values.join(" or ")));
    let body = action.with(oem.parameter, oem.values).ok_or_else(lacks)?;
    machine.post_bmc_reset(&action.target, &body).await.map(drop)
}

async fn by_standard_action(machine: &Machine<'_>, manager: &Resource) -> Result<(), BmcError> {
    const ALL: &str = "ResetAll";
    let action = machine.action(manager, "Manager.ResetToDefaults").await?;
    let by_type = machine.class == Class::BlueField || action.declares("ResetToDefaultsType");
    let names = if by_type { ["ResetToDefaultsType", "ResetType"] } else { ["ResetType", "ResetToDefaultsType"] };
    // The other values keep the users, or the network settings.
    if names.iter().any(|name| action.with(name, &[ALL]).is_none()) {
        return Err(machine.call.unsupported(format!("Manager.ResetToDefaults with {ALL}")));
    }
    match machine.post_bmc_reset(&action.target, &json!({ names[0]: ALL })).await {
        Err(BmcError::Refused { status: 400, message, .. })
            if message.contains("ActionParameter") || message.contains(names[1]) =>
        {
            machine.post_bmc_reset(&action.target, &json!({ names[1]: ALL })).await.map(drop)
        }
        done => done.map(drop),
    }
}

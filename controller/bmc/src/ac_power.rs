//! AC power cycle of a machine that is off. Each vendor does it differently, or not at all. For [`crate::service`].

use serde_json::json;

use crate::{BmcError, Class, machine::Machine};

/// Switches mains power off and on. The BMC may lose power, too. Whether the machine then boots depends on its
/// settings.
pub(crate) async fn cycle(machine: &Machine<'_>) -> Result<(), BmcError> {
    let (name, word) = match machine.class {
        Class::Dell => return at_next_boot(machine).await,
        Class::Hpe => ("HpeComputerSystemExt.SystemReset", "AuxCycle"),
        Class::LenovoXcc => ("LenovoComputerSystem.SystemReset", "ACPowerCycle"),
        Class::Supermicro => ("OemSystemExtensions.Reset", "ACCycle"),
        Class::Grace => ("NvidiaChassis.AuxPowerReset", "AuxPowerCycle"),
        Class::LenovoAmi | Class::Ami | Class::Viking | Class::BlueField | Class::Generic => {
            return Err(machine.call.unsupported("an AC power cycle"));
        }
    };
    let resource = match machine.class {
        Class::Grace => machine.call.get(&machine.call.chassis("BMC_0").await?).await?,
        _ => machine.system().await?,
    };
    let action = machine.action(&resource, name).await?;
    match machine.post_bmc_reset(&action.target, &json!({ "ResetType": word })).await {
        // The BMC responded a moment ago: if it is unreachable now, it has lost power.
        Err(error) if error.is_silence() => match machine.call.root().await {
            Err(gone) if gone.is_silence() => Ok(()),
            _ => Err(error),
        },
        done => done.map(drop),
    }
}

/// On an iDRAC, the BIOS does it when the machine is powered on.
async fn at_next_boot(machine: &Machine<'_>) -> Result<(), BmcError> {
    let bios = machine.bios().await?.filter(|bios| bios.body["Attributes"].get("PowerCycleRequest").is_some());
    let bios = bios.ok_or_else(|| machine.call.unsupported("an AC power cycle"))?;
    let body = json!({
        "@Redfish.SettingsApplyTime": { "ApplyTime": "OnReset" },
        "Attributes": { "PowerCycleRequest": "FullPowerCycle" },
    });
    machine.patch(&Machine::settings_path(&bios), &body).await.map(drop)
}

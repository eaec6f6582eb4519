//! A BlueField's rshim for its host, by which the host could take the DPU over, and its root of trust.

use serde_json::json;

use crate::{BmcError, machine::Machine, setup::Difference, transport::Resource};

const OFF: &str = "Disabled";

/// The resource that shows it; `None` on DPUs that cannot switch it.
async fn switch(machine: &Machine<'_>) -> Result<Option<Resource>, BmcError> {
    let found = machine.call.find(&machine.part_of_system("Oem/Nvidia").await?).await?;
    Ok(found.filter(|found| found.body["HostRshim"].is_string()))
}

/// Switches it off.
pub(crate) async fn close(machine: &Machine<'_>) -> Result<(), BmcError> {
    let Some(switch) = switch(machine).await?.filter(|switch| switch.body["HostRshim"] != OFF) else { return Ok(()) };
    machine.post(&machine.target(&switch.path, "HostRshim.Set").await?, &json!({ "HostRshim": OFF })).await.map(drop)
}

/// The difference if it is on.
pub(crate) async fn left_open(machine: &Machine<'_>) -> Result<Option<Difference>, BmcError> {
    let is = switch(machine).await?.and_then(|switch| switch.body["HostRshim"].as_str().map(str::to_owned));
    let open = is.filter(|is| is != OFF);
    Ok(open.map(|is| Difference { attribute: "HostRshim".to_owned(), is, should_be: OFF.to_owned() }))
}

/// Restarts the root of trust.
pub(crate) async fn reset_root_of_trust(machine: &Machine<'_>) -> Result<(), BmcError> {
    let chassis = machine.call.get(&machine.call.chassis("Bluefield_ERoT").await?).await?;
    let action = machine.action(&chassis, "Chassis.Reset").await?;
    machine.post(&action.target, &json!({ "ResetType": "GracefulRestart" })).await.map(drop)
}

/// The path of the certificates that are its platform key.
pub(crate) async fn platform_keys(machine: &Machine<'_>) -> Result<String, BmcError> {
    let call = &machine.call;
    let databases = call.below(&machine.part_of_system("SecureBoot").await?, "SecureBootDatabases").await?;
    call.below(&call.member(&databases, "PK").await?, "Certificates").await
}

//! Resources that only Dell's iDRAC has: its attributes, its jobs, and the ids of its NICs.

use serde_json::json;

use crate::{
    BmcError,
    machine::Machine,
    transport::{Resource, id_of},
    words::link,
};

/// The attributes of the iDRAC itself.
pub(crate) async fn attributes(machine: &Machine<'_>) -> Result<Resource, BmcError> {
    let manager = machine.manager().await?;
    let links = manager.body["Links"]["Oem"]["Dell"]["DellAttributes"].as_array().into_iter().flatten();
    let own = links.filter_map(link).find(|path| id_of(path).starts_with("iDRAC.Embedded"));
    machine.call.get(&own.unwrap_or_else(|| manager.below("Oem/Dell/DellAttributes/iDRAC.Embedded.1"))).await
}

/// Makes only the next boot a UEFI HTTP boot, which one model can do.
pub(crate) async fn boot_once_over_http(machine: &Machine<'_>, system: &Resource) -> Result<(), BmcError> {
    if !system.body["Model"].as_str().is_some_and(|model| model.contains("XE9680")) {
        return Err(machine.call.unsupported("a single boot over HTTP"));
    }
    let once = json!({ "ServerBoot.1.FirstBootDevice": "UefiHttp", "ServerBoot.1.BootOnce": "Enabled" });
    machine.patch(&attributes(machine).await?.path, &json!({ "Attributes": once })).await.map(drop)
}

/// Paths of its jobs, in the order to try them. Depending on the release, only one of the two works.
pub(crate) async fn jobs(machine: &Machine<'_>) -> Result<[String; 2], BmcError> {
    let manager = machine.manager().await?;
    Ok(match manager.link("Oem/Dell/Jobs") {
        Some(declared) => [declared, manager.below("Jobs")],
        None => [manager.below("Jobs"), manager.below("Oem/Dell/Jobs")],
    })
}

/// Deletes all jobs, and the settings that wait for them.
pub(crate) async fn clear_jobs(machine: &Machine<'_>) -> Result<(), BmcError> {
    let service = machine.manager().await?.below("Oem/Dell/DellJobService");
    let target = machine.target(&service, "DellJobService.DeleteJobQueue").await?;
    match machine.post(&target, &json!({ "JobID": "JID_CLEARALL" })).await {
        // An iDRAC without this service has no queue to clear.
        Err(BmcError::Refused { status: 404, .. }) => Ok(()),
        done => done.map(drop),
    }
}

/// Fails while the Lifecycle Controller, which runs the jobs, says that it is not ready.
pub(crate) async fn check_ready(machine: &Machine<'_>) -> Result<(), BmcError> {
    let service = machine.manager().await?.below("Oem/Dell/DellLCService");
    let target = machine.target(&service, "DellLCService.GetRemoteServicesAPIStatus").await?;
    let answer = match machine.post(&target, &json!({})).await {
        Err(BmcError::Refused { status: 404 | 405, .. }) => return Ok(()),
        answer => answer?,
    };
    match answer.text("LCStatus") {
        Some("Ready") | None => Ok(()),
        Some(status) => Err(machine.call.not_ready(format!("its Lifecycle Controller is {status}"))),
    }
}

/// The id of the network function with this MAC. Each is a request, so the `likely` one is read first.
pub(crate) async fn nic(machine: &Machine<'_>, mac: &str, likely: &str) -> Result<String, BmcError> {
    let chassis = match machine.system().await?.link("Chassis/0") {
        Some(chassis) => chassis,
        None => machine.call.chassis("System.Embedded.1").await?,
    };
    let likely_first = |mut paths: Vec<String>| {
        paths.sort_by_key(|path| !likely.starts_with(id_of(path)));
        paths
    };
    let adapters = machine.call.below(&chassis, "NetworkAdapters").await?;
    for adapter in likely_first(machine.call.members(&adapters).await?) {
        let functions = machine.call.below(&adapter, "NetworkDeviceFunctions").await?;
        for path in likely_first(machine.call.members_if_any(&functions).await?) {
            let Some(function) = machine.call.find(&path).await? else { continue };
            if function.body["Ethernet"]["MACAddress"].as_str().is_some_and(|own| own.eq_ignore_ascii_case(mac)) {
                return Ok(id_of(&path).to_owned());
            }
        }
    }
    Err(machine.call.unexpected(format!("no network function below {adapters} has the MAC {mac}")))
}

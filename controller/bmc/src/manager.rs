//! The BMC itself, and the power of the machine behind it. For [`crate::service`].

use std::time::Duration;

use serde_json::{Value, json};

use crate::{
    BmcError, Class, PowerState, ResetType, System, boot, factory_reset, firmware, firmware_update,
    machine::{Action, Machine},
    reset_type,
    transport::Resource,
    words::link,
};

/// Reads a system's properties independently of each other. Also returns those that could not be read.
pub(crate) fn system(class: Class, resource: &Value) -> (System, Vec<String>) {
    let mut unread = Vec::new();
    let mut odd = |name: &str, value: &Value| unread.push(format!("`{name}` is {value}"));
    let told = &resource["PowerState"];
    let power = serde_json::from_value::<PowerState>(told.clone()).map_err(|_| odd("PowerState", told)).ok();
    let last_reset = match &resource["LastResetTime"] {
        Value::Null => None,
        told => match told.as_str().map(str::parse::<prost_types::Timestamp>) {
            Some(Ok(at)) => Some(at),
            // A clock that was never set.
            _ if told.as_str().is_some_and(|text| text.starts_with("0000")) => None,
            _ => {
                odd("LastResetTime", told);
                None
            }
        },
    };
    let boot = &resource["BootProgress"];
    let state = boot["LastState"].as_str();
    let oem_running = state == Some("OEM") && boot["OemLastState"].as_str() == Some("OsIsRunning");
    let system = System {
        class,
        default_login: false,
        power,
        // Clocks that were never set may also show the epoch.
        last_reset: last_reset.filter(|at| at.seconds > 86_400 * 365).map(types::Timestamp::from),
        os_running: state.map(|state| state == "OSRunning" || oem_running),
        booting: is_booting(class, resource),
        faults: Vec::new(),
    };
    (system, unread)
}

/// Whether a system shows that its firmware is starting. iLO and XCC have their own properties for that.
fn is_booting(class: Class, system: &Value) -> bool {
    let text = |pointer: &str| system.pointer(pointer).and_then(Value::as_str).unwrap_or_default();
    let state = text("/BootProgress/LastState");
    state.ends_with("Started")
        // A Supermicro stays at this while its operating system runs.
        || state == "SystemHardwareInitializationComplete" && class != Class::Supermicro
        || text("/Oem/Hpe/PostState") == "InPost"
        || text("/Oem/Lenovo/SystemStatus").ends_with("UEFI")
}

/// Reads the system, with an error for each property that could not be read.
pub(crate) async fn read_system(machine: &Machine<'_>) -> Result<System, BmcError> {
    let resource = machine.system().await?;
    let (system, unread) = system(machine.class, &resource.body);
    let named = |what: String| machine.call.unexpected(format!("of {}, {what}", resource.path));
    let default_login = machine.has_default_login() && !factory_reset::cannot_restore_default_login(machine).await;
    Ok(System { default_login, faults: unread.into_iter().map(named).collect(), ..system })
}

/// Resets the machine or changes its power state, unless it is already in that state. Returns once the BMC has accepted
/// that.
pub(crate) async fn reset(machine: &Machine<'_>, wanted: ResetType) -> Result<(), BmcError> {
    let resource = machine.system().await?;
    let (known, _) = system(machine.class, &resource.body);
    let Some(wanted) = wanted.from_state(known.power) else { return Ok(()) };
    let action = reset_action(machine, &resource).await?;
    let allowed = action.as_ref().and_then(|action| action.values("ResetType"));
    let mut steps = reset_type::choose(machine.class, wanted, allowed.as_deref()).unwrap_or_default();
    if wanted == ResetType::ForceRestart && hangs_on_restart(machine, &resource).await? {
        steps = &["ForceOff", "On"];
    }
    let lacks = || machine.call.unsupported(format!("reset type {}", wanted.as_str()));
    let (last, before) = steps.split_last().ok_or_else(lacks)?;
    let target = action
        .as_ref()
        .map_or_else(|| format!("{}/Actions/ComputerSystem.Reset", resource.path), |it| it.target.clone());
    for step in before {
        machine.post_power(&target, &json!({ "ResetType": step }), ResetType::ForceOff).await?;
        wait_until_off(machine).await?;
    }
    let done = machine.post_power(&target, &json!({ "ResetType": last }), wanted).await;
    // An iDRAC refuses to restart a machine that is off, which the power state may not have shown yet.
    if matches!(wanted, ResetType::ForceRestart | ResetType::GracefulRestart | ResetType::PowerCycle)
        && let Err(BmcError::Refused { status: 409, message, .. }) = &done
        && let Some([on]) = reset_type::choose(machine.class, ResetType::On, allowed.as_deref())
        && (message.to_lowercase().contains("already powered off") || is_off(machine).await)
    {
        return machine.post_power(&target, &json!({ "ResetType": on }), ResetType::On).await;
    }
    done
}

/// Returns the action that resets a system, or `None` for a BMC that lists no actions: those have this one all the same.
pub(crate) async fn reset_action(machine: &Machine<'_>, system: &Resource) -> Result<Option<Action>, BmcError> {
    match machine.action(system, "ComputerSystem.Reset").await {
        Err(BmcError::Unsupported { .. }) if system.body["Actions"].is_null() => Ok(None),
        action => action.map(Some),
    }
}

async fn is_off(machine: &Machine<'_>) -> bool {
    machine.call.forget_resources();
    machine.system().await.is_ok_and(|system| system.body["PowerState"] == "Off")
}

/// How long a machine stays off instead of a restart.
const OFF_FOR_RESTART: Duration = Duration::from_secs(10);

/// A machine that is still on would ignore `On`, and turn off afterwards.
async fn wait_until_off(machine: &Machine<'_>) -> Result<(), BmcError> {
    tokio::time::sleep(OFF_FOR_RESTART).await;
    machine.call.forget_resources();
    match system(machine.class, &machine.system().await?.body).0.power {
        Some(PowerState::Off) | None => Ok(()),
        Some(power) => Err(machine.call.not_ready(format!("its power is {} after ForceOff", power.as_str()))),
    }
}

/// A Lenovo SR675 V3 does, with one release of its firmware.
async fn hangs_on_restart(machine: &Machine<'_>, system: &Resource) -> Result<bool, BmcError> {
    if machine.class != Class::LenovoXcc || system.body["SKU"] != "7D9RCTOLWW" {
        return Ok(false);
    }
    let installed = firmware::read(machine, &["UEFI".to_owned(), "BMC-Primary".to_owned()]).await?;
    let has = |id: &str, version: &str| installed.iter().any(|it| it.id == id && it.version == version);
    Ok(has("UEFI", "7.10") && has("BMC-Primary", "9.10"))
}

/// Restarts the BMC, with a reset type that it allows.
pub(crate) async fn restart(machine: &Machine<'_>) -> Result<(), BmcError> {
    let manager = machine.manager().await?;
    let action = machine.action(&manager, "Manager.Reset").await?;
    let words = match machine.class {
        Class::Ami | Class::LenovoAmi | Class::Viking | Class::Generic => ["ForceRestart", "GracefulRestart"],
        _ => ["GracefulRestart", "ForceRestart"],
    };
    let body = action.with("ResetType", &words).ok_or_else(|| machine.call.unsupported("a restart of the BMC"))?;
    machine.post_bmc_reset(&action.target, &body).await.map(drop)
}

/// Maximum number of NICs to read.
const MAX_NICS: usize = 64;

/// MACs of the machine's NICs in lower case, each once.
pub(crate) async fn nic_macs(machine: &Machine<'_>) -> Result<Vec<String>, BmcError> {
    let system = machine.system().await?;
    // A GB200 lists none.
    let Some(nics) = system.link("EthernetInterfaces") else { return boot::macs(machine, &system).await };
    let mut macs = Vec::new();
    for nic in machine.call.members(&nics).await?.into_iter().take(MAX_NICS) {
        let nic = machine.call.get(&nic).await?.body;
        let mac = nic["PermanentMACAddress"].as_str().or(nic["MACAddress"].as_str()).map(str::to_ascii_lowercase);
        macs.extend(mac.filter(|mac| !macs.contains(mac)));
    }
    Ok(macs)
}

/// Enables IPMI over LAN, and reads it again to check.
pub(crate) async fn enable_ipmi(machine: &Machine<'_>) -> Result<(), BmcError> {
    let manager = machine.manager().await?;
    // A BMC without this resource has no protocol to enable.
    let Some(path) = link(&manager.body["NetworkProtocol"]) else { return Ok(()) };
    let open = |resource: &Resource| resource.body["IPMI"]["ProtocolEnabled"].as_bool();
    match open(&machine.call.get(&path).await?) {
        Some(true) => return Ok(()),
        Some(false) => {}
        None => return Err(machine.call.unsupported("IPMI over LAN")),
    }
    machine.patch(&path, &json!({ "IPMI": { "ProtocolEnabled": true } })).await?;
    match open(&machine.call.get(&path).await?) {
        Some(true) => Ok(()),
        _ => Err(machine.call.unexpected("IPMI over LAN stays disabled".into())),
    }
}

/// Enables rshim, the connection of a BlueField's BMC to the DPU.
pub(crate) async fn enable_rshim(machine: &Machine<'_>) -> Result<(), BmcError> {
    if machine.class != Class::BlueField {
        return Err(machine.call.unsupported("rshim"));
    }
    let manager = machine.manager().await?;
    let path = manager.below("Oem/Nvidia");
    if machine.call.find(&path).await?.is_some_and(|own| own.body["BmcRShim"]["BmcRShimEnabled"] == true) {
        return Ok(());
    }
    machine.patch(&path, &json!({ "BmcRShim": { "BmcRShimEnabled": true } })).await?;
    match machine.call.get(&path).await?.body["BmcRShim"]["BmcRShimEnabled"].as_bool() {
        Some(true) => Ok(()),
        _ => Err(machine.call.unexpected("rshim stays off".into())),
    }
}

/// The inventory member that images are installed to, if the BMC lists it.
async fn image_target(machine: &Machine<'_>) -> Result<Option<String>, BmcError> {
    Ok(firmware::members(machine, &["DPU_OS".to_owned()]).await?.pop())
}

/// Version of the image that is installed, if the BMC reports it.
pub(crate) async fn image_version(machine: &Machine<'_>) -> Result<Option<String>, BmcError> {
    let Some(target) = image_target(machine).await? else { return Ok(None) };
    Ok(machine.call.get(&target).await?.body["Version"].as_str().filter(|text| !text.is_empty()).map(str::to_owned))
}

/// Installs an image and returns the path of the update task. The request names the target if the BMC lists it, because
/// a BMC with several cannot guess.
pub(crate) async fn install(machine: &Machine<'_>, image_uri: &str) -> Result<String, BmcError> {
    let target = image_target(machine).await.unwrap_or_default();
    let answer = firmware_update::fetch(machine, image_uri, target.as_slice()).await?;
    answer.task(&machine.call).ok_or_else(|| machine.call.unexpected("no task to follow".into()))
}

//! Reads what a machine is and has: its model, power control, DPUs, firmware and sensors.

use std::time::Duration;

use super::report::{CheckReport, FirmwareSummary, SensorSummary};
use crate::{
    Access, BmcError, Class, DpuIdentity, DpuMode, HostIdentity, Identity, Redfish, ResetType, account_list, firmware,
    firmware_update,
    machine::Machine,
    manager, reset_type,
    sensors::{self, FaultClass, Pace, PartKind, Reading, Sensors as _},
    tables,
};

const SENSORS_TIME_LIMIT: Duration = Duration::from_secs(10 * 60);
const COMPONENTS: [&str; 4] = ["bmc", "uefi", "cec", "nic"];

pub(super) async fn read(redfish: &Redfish, access: &Access, machine: &Machine<'_>, report: &mut CheckReport) {
    report.power = report.require("power", power(machine).await);
    if let Some(model) = report.require("model", firmware::model(machine).await) {
        report.model = model.name;
    }
    for model in &machine.models {
        // The setup of the BIOS reports an error of this.
        if tables::applies(machine, model).await == Ok(true) {
            report.vendor_tables.push(model.name.clone());
        }
    }
    report.has_factory_login = machine.class.factory_login() == Some((&access.username, &access.password));
    match report.require("identity", redfish.identify(access).await) {
        Some(Identity::Host(host)) => note_host(host, report),
        Some(Identity::Dpu(dpu)) => note_dpu(dpu, report),
        None => {}
    }
    report.firmware = report.optional("firmware", installed_firmware(machine).await);
    // The accounts themselves are not read, so that a recording has none of their names.
    if machine.class != Class::BlueField && account_list::paths(machine).await.is_err() {
        report.note_not_checked("accounts", "the BMC does not list them, so one that a tenant adds would not be found");
    }
    if machine.class != Class::BlueField {
        report.makes_firmware_accounts = super::openings::hands_out_logins(machine).await.ok();
    }
    if machine.class == Class::Grace && lacks_address_for_host(machine).await == Ok(true) {
        let effect =
            "it has no static address, so a GB200's firmware cannot renew its HTTP boot option: give it 10.0.1.1/24";
        report.note_not_checked("hostusb0", effect);
    }
    let pace = Pace::new(SENSORS_TIME_LIMIT, || false);
    if let Some(reading) = report.optional("sensors", redfish.full(access, &pace).await) {
        note_sensors(&reading, report);
        if machine.class != Class::BlueField {
            note_unseen_parts(machine.class, &reading, report);
        }
    }
}

/// True if the interface on which the host's firmware reaches its BMC is shown without an address.
async fn lacks_address_for_host(machine: &Machine<'_>) -> Result<bool, BmcError> {
    let interfaces = machine.call.members_if_any(&machine.manager().await?.below("EthernetInterfaces")).await?;
    let Some(path) = interfaces.iter().find(|path| path.ends_with("/hostusb0")) else { return Ok(false) };
    Ok(machine.call.get(path).await?.body["IPv4StaticAddresses"].as_array().is_some_and(Vec::is_empty))
}

/// Returns the power state. Fails if the controller could not switch it.
async fn power(machine: &Machine<'_>) -> Result<String, BmcError> {
    let action = manager::reset_action(machine, &machine.system().await?).await?;
    let allowed = action.as_ref().and_then(|action| action.values("ResetType"));
    let needed: &[ResetType] = match machine.class {
        Class::BlueField => &[ResetType::ForceRestart],
        _ => &[ResetType::ForceRestart, ResetType::On, ResetType::ForceOff],
    };
    for reset in needed {
        if reset_type::choose(machine.class, *reset, allowed.as_deref()).is_none() {
            return Err(machine.call.unsupported(format!("reset type {}", reset.as_str())));
        }
    }
    match manager::read_system(machine).await?.power {
        Some(power) => Ok(power.as_str().to_owned()),
        None => Err(machine.call.unexpected("it shows no known power state".to_owned())),
    }
}

fn note_host(host: HostIdentity, report: &mut CheckReport) {
    report.serial = host.serials.first().cloned();
    if host.hides_dpu_serials {
        report.note_not_checked(
            "DPUs",
            "the BMC shows BlueFields without serial numbers: list those as `DPU Serials` in the delivery sheet",
        );
        return;
    }
    // Only the BMC of a DPU tells which port is that DPU's.
    if report.boot_mac.is_none() && host.dpus.is_empty() {
        report.boot_mac = host.boot_port().map(|mac| mac.to_string());
    }
    report.dpus = Some(host.part_numbers);
}

fn note_dpu(dpu: DpuIdentity, report: &mut CheckReport) {
    report.serial = Some(dpu.serial);
    report.boot_mac = dpu.base_mac.map(|mac| mac.to_string());
    match dpu.mode {
        None => report.note_missing("DPU", "it reports no mode: update its BMC"),
        Some(DpuMode::Nic) => report.note_missing("DPU", "it is in NIC mode: set DPU mode, and power-cycle the host"),
        Some(DpuMode::Dpu) if dpu.base_mac.is_none() => {
            report.note_missing("DPU", "it reports no base MAC address: turn the host on");
        }
        Some(DpuMode::Dpu) => {}
    }
}

async fn installed_firmware(machine: &Machine<'_>) -> Result<FirmwareSummary, BmcError> {
    let service = firmware::service(machine).await?;
    let mut summary = FirmwareSummary {
        by_upload: firmware_update::takes_uploads(machine.class, &service.body),
        by_url: machine.action(&service, "UpdateService.SimpleUpdate").await.is_ok(),
        ..FirmwareSummary::default()
    };
    let mut lists_all = firmware::inventory_of(machine.class, "bmc").is_none();
    for component in COMPONENTS {
        let Some(pattern) = firmware::inventory_of(machine.class, component) else { continue };
        match firmware::read(machine, &[pattern.to_owned()]).await?.pop() {
            Some(installed) => {
                summary.versions.insert(component.to_owned(), installed.version);
            }
            None => lists_all = true,
        }
    }
    // A catalogue has to name the inventory ids then.
    if lists_all {
        let all = firmware::read(machine, &["*".to_owned()]).await?;
        summary.versions.extend(all.into_iter().map(|installed| (installed.id, installed.version)));
    }
    Ok(summary)
}

fn note_sensors(reading: &Reading, report: &mut CheckReport) {
    let mut summary = SensorSummary { faults: sensors::faults(&reading.parts), ..SensorSummary::default() };
    for part in reading.parts.iter().filter(|part| !part.is_absent()) {
        *summary.parts.entry(part.kind.name().to_owned()).or_default() += 1;
        summary.gpus += usize::from(part.is_gpu);
    }
    for fault in &summary.faults {
        match fault.class {
            FaultClass::Leak => report.note_missing("sensors", &format!("{} has found a leak", fault.part)),
            FaultClass::Critical => report.note_missing("sensors", &format!("{} is critical", fault.part)),
            FaultClass::Warning if fault.part.starts_with(PartKind::EccMode.name()) => {
                report.note_missing("sensors", &format!("{} is off: turn the GPU's ECC on", fault.part));
            }
            _ => {}
        }
    }
    for why in &reading.unread {
        report.note_not_checked("sensors", why);
    }
    if !reading.unread.is_empty() {
        report.note_not_checked("sensors", "while that lasts, the host can be rented, and has the alert SensorsUnread");
    }
    if !reading.parts.iter().any(|part| part.kind == PartKind::Sensor) {
        report.note_not_checked("sensors", "the BMC lists no temperatures, fans or voltages");
    }
    if let Some(first) = reading.dead_links.first() {
        let count = reading.dead_links.len();
        report.note_not_checked("sensors", &format!("the BMC does not find {count} of its own links, such as {first}"));
    }
    if reading.is_off {
        report.note_not_checked("sensors", "a system is off, so the BMC may not list all parts and DPUs");
    }
    report.sensors = Some(summary);
}

/// Only the operator knows whether the model has these parts.
fn note_unseen_parts(class: Class, reading: &Reading, report: &mut CheckReport) {
    let present = || reading.parts.iter().filter(|part| !part.is_absent());
    if !present().any(|part| part.kind == PartKind::LeakDetector) {
        let why = "no leak detector was found: if the host has one, name it in `leak_sensors` of a vendor table";
        report.note_not_checked("sensors", why);
    }
    if !present().any(|part| part.is_gpu) {
        let remedy = match class {
            Class::Supermicro => "put `use: [supermicro-gpus]` into the site's vendor tables",
            _ => "name them in `gpus` of a vendor table",
        };
        report.note_not_checked("sensors", &format!("no GPU was found: if the host has any, {remedy}"));
    }
}

//! Words the report of a check for people.

use bmc::{
    Class,
    check::{Change, CheckReport, FirmwareSummary, SensorSummary},
    sensors::Fault,
};
use serde_json::Value;

use crate::output::{fields, table};

const NOT_KNOWN: &str = "not known";

pub(super) fn of(report: &CheckReport, never_lock: bool) -> String {
    let sections = [
        machine(report),
        faults(report),
        plan(report, never_lock),
        changes(report),
        list("BIOS settings that were not found, and would be skipped:", &report.setup.not_found),
        stays_open(report),
        list("Not checked:", &report.not_checked),
        lockdown_entry(report),
        verdict(report),
    ];
    sections.into_iter().filter(|section| !section.is_empty()).collect::<Vec<_>>().join("\n\n")
}

fn known(text: Option<String>) -> String {
    text.filter(|text| !text.is_empty()).unwrap_or_else(|| NOT_KNOWN.to_owned())
}

fn either(fact: Option<bool>, if_so: &str, if_not: &str) -> String {
    known(fact.map(|is_so| if is_so { if_so } else { if_not }.to_owned()))
}

fn is_dpu(report: &CheckReport) -> bool {
    report.vendor == Class::BlueField.name()
}

fn machine(report: &CheckReport) -> String {
    let mut lines = vec![
        ("vendor", report.vendor.clone()),
        ("model", known(Some(report.model.clone()))),
        ("vendor tables", report.vendor_tables.join(", ")),
        ("serial", known(report.serial.clone())),
        ("power", known(report.power.clone())),
        ("Secure Boot", either(report.secure_boot, "on", "off")),
        (if is_dpu(report) { "host's boot port" } else { "boot port" }, known(report.boot_mac.clone())),
    ];
    match &report.dpus {
        None if is_dpu(report) => {}
        None => lines.push(("DPUs", NOT_KNOWN.to_owned())),
        Some(dpus) if dpus.is_empty() => lines.push(("DPUs", "none listed".to_owned())),
        Some(dpus) => lines.extend(dpus.iter().map(|(serial, part)| ("DPU", format!("{serial} ({part})")))),
    }
    for (component, version) in report.firmware.iter().flat_map(|firmware| &firmware.versions) {
        lines.push(("firmware", format!("{component} {}", known(Some(version.clone())))));
    }
    if report.makes_firmware_accounts == Some(true) {
        let effect = "the BMC makes them for the host's firmware, which can cost a restart after each tenant";
        lines.push(("accounts", effect.to_owned()));
    }
    lines.push(("sensors", known(report.sensors.as_ref().map(sensors))));
    fields(&lines)
}

fn sensors(summary: &SensorSummary) -> String {
    let counts: Vec<_> = summary.parts.iter().map(|(kind, count)| format!("{kind} {count}")).collect();
    format!("faults: {}; GPUs: {}; parts read: {}", summary.faults.len(), summary.gpus, counts.join(", "))
}

fn faults(report: &CheckReport) -> String {
    let row = |fault: &Fault| [fault.class.name().to_owned(), fault.part.clone(), fault.message_with_location()];
    let rows = report.sensors.iter().flat_map(|summary| &summary.faults).map(row);
    table(["FAULT", "PART", "MESSAGE"], rows.collect(), "")
}

fn plan(report: &CheckReport, never_lock: bool) -> String {
    let setup = &report.setup;
    let step = |changes: &Option<Vec<Change>>, effect: &str| {
        either(changes.as_ref().map(Vec::is_empty), "needs no change", effect)
    };
    let lockdown = match report.has_lockdown {
        Some(false) => "the vendor tables have none for it".to_owned(),
        _ if never_lock => "would be left open".to_owned(),
        _ if report.lockdown_entry.is_some() => "cannot be completed".to_owned(),
        _ => step(&setup.lockdown, "would be turned on"),
    };
    let boot_order =
        if is_dpu(report) { String::new() } else { step(&setup.boot_order, "would begin with HTTP on the boot port") };
    let login = if report.has_factory_login {
        "is the vendor's default, and would be changed to the one that you give for the host"
    } else {
        "would stay until you rotate it"
    };
    let uefi_password = "would be set to the site's, which fails if the machine has another";
    fields(&[
        ("BIOS", step(&setup.bios, "would be set up, with a restart")),
        ("boot order", boot_order),
        ("lockdown", lockdown),
        ("BMC password", login.to_owned()),
        ("UEFI password", either(report.takes_uefi_password, uefi_password, "cannot be set")),
        ("firmware", known(report.firmware.as_ref().map(updates))),
    ])
}

fn updates(firmware: &FirmwareSummary) -> String {
    let source = match (firmware.by_upload, firmware.by_url) {
        (true, true) => "a file or a URL",
        (true, false) => "a file",
        (false, true) => "a URL",
        (false, false) => return "cannot be updated through this BMC".to_owned(),
    };
    format!("would be updated only if your catalogue asks for it, from {source}")
}

fn changes(report: &CheckReport) -> String {
    let row =
        |(step, change): (&str, &Change)| [step.to_owned(), setting(change), value(&change.is), value(&change.becomes)];
    table(["STEP", "SETTING", "IS", "WOULD BE"], report.setup.changes().into_iter().map(row).collect(), "")
}

/// A property such as `InterfaceEnabled` says little without its resource.
fn setting(change: &Change) -> String {
    let below_manager = change.resource.split_once("/Managers/").and_then(|(_, rest)| rest.split_once('/'));
    match below_manager {
        _ if change.pointer.is_empty() => format!("action {}", change.name()),
        Some((_, resource)) if !change.pointer.starts_with("/Attributes/") => format!("{resource}{}", change.pointer),
        _ => change.name(),
    }
}

fn value(json: &Value) -> String {
    match json {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(items) => match items.as_slice() {
            [] => String::new(),
            [only] => value(only),
            [first, ..] => format!("{}, …", value(first)),
        },
        other => other.to_string(),
    }
}

fn list(heading: &str, items: &[String]) -> String {
    if items.is_empty() {
        return String::new();
    }
    let lines: Vec<_> = items.iter().map(|item| format!("  {}", types::one_line(item))).collect();
    format!("{heading}\n{}", lines.join("\n"))
}

fn stays_open(report: &CheckReport) -> String {
    const HEADING: &str = "Left open between the host and its BMC:";
    match report.stays_open.as_deref() {
        None if is_dpu(report) => String::new(),
        None => format!("{HEADING} {NOT_KNOWN}"),
        Some([]) => format!("{HEADING} no way that is known"),
        Some(lines) => list(HEADING, lines),
    }
}

fn lockdown_entry(report: &CheckReport) -> String {
    let Some(entry) = &report.lockdown_entry else { return String::new() };
    format!(
        "To accept what is left open and keep the rest of the lockdown, give this file as --vendor-tables:\n\n{entry}"
    )
}

fn verdict(report: &CheckReport) -> String {
    if report.needs_power_on && report.missing.len() == 1 {
        "Verdict: turn the host on, and check again".to_owned()
    } else if !report.would_work {
        list("Verdict: would not work as it is", &report.missing)
    } else if report.not_checked.is_empty() {
        "Verdict: would work".to_owned()
    } else {
        "Verdict: would work, as far as it was checked".to_owned()
    }
}

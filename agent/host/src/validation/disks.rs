//! The test `disks`: SMART's verdict, wear, and reads of samples.

use anyhow::{Result, ensure};
use proto::hardware::TestResult;
use serde_json::Value;
use types::validation::{Outcome, WEAR_PERCENT};

use super::result::{ending, result, tail};
use crate::{
    blocks::Blocks,
    disks::{self, Disk},
    machine::{Machine, QUERY_SECS},
    pci,
};

/// Bits of smartctl's exit status.
const CANNOT_OPEN: i32 = 0b0010;
const COMMAND_FAILED: i32 = 0b0100;
const FAILING: i32 = 0b1000;
/// ATA attributes whose value counts down from 100, as smartctl's database names them.
const LIFE_LEFT: [&str; 4] =
    ["Wear_Leveling_Count", "Media_Wearout_Indicator", "SSD_Life_Left", "Percent_Lifetime_Remain"];

pub(super) fn test(machine: &Machine) -> Vec<TestResult> {
    disks::settle(machine);
    // Its disks are not tested, and may be sound.
    let hidden = pci::storage_without_driver(machine).into_iter().map(|fault| result("", Outcome::Error, fault));
    let one = |disk: Disk| {
        let part = if disk.serial.is_empty() { &disk.name } else { &disk.serial };
        let found = check(machine, &disk).unwrap_or_else(|error| result("", Outcome::Error, format!("{error:#}")));
        TestResult { part: part.clone(), ..found }
    };
    hidden.chain(disks::list(machine).into_iter().map(one)).collect()
}

fn check(machine: &Machine, disk: &Disk) -> Result<TestResult> {
    let arguments = ["--json", "--health", "--attributes", &machine.device(&disk.name)];
    let output = machine.output_within(QUERY_SECS, "smartctl", &arguments)?;
    let (smart, text) = (serde_json::from_slice::<Value>(&output.stdout).unwrap_or_default(), tail(&output));
    // For a RAID volume it cannot open the device, and advises `-d megaraid,N` or the like.
    let is_unread = output.status.is_none_or(|status| status & CANNOT_OPEN != 0 && !text.contains("-d "));
    let mut found = match read_samples(machine, disk) {
        _ if output.status.is_some_and(|status| status & FAILING != 0) => {
            result("", Outcome::Failed, "fails its SMART health check")
        }
        Err(error) => result("", Outcome::Failed, format!("{error:#}")),
        Ok(()) if is_unread => result("", Outcome::Error, format!("smartctl {}", ending(&output))),
        Ok(()) if smart["smart_status"].is_null() => {
            let has_failed = output.status.is_some_and(|status| status & COMMAND_FAILED != 0);
            let gap = if has_failed { "gives no answer to SMART commands" } else { "has no SMART" };
            result("", Outcome::Passed, format!("{gap}: only reads were tested"))
        }
        Ok(()) => result("", Outcome::Passed, ""),
    };
    found.numbers.extend(wear(&smart).map(|wear| (WEAR_PERCENT.to_owned(), wear)));
    if Outcome::named(&found.outcome) != Outcome::Passed {
        found.output = text;
    }
    Ok(found)
}

fn read_samples(machine: &Machine, disk: &Disk) -> Result<()> {
    let volumes = disk.volumes(machine);
    ensure!(!volumes.is_empty(), "has no namespace");
    volumes.iter().try_for_each(|volume| Blocks::open(machine, volume, false)?.read_samples())
}

fn wear(smart: &Value) -> Option<i64> {
    let of_ata = || {
        let mut table = smart["ata_smart_attributes"]["table"].as_array()?.iter();
        let left = table.find(|row| row["name"].as_str().is_some_and(|name| LIFE_LEFT.contains(&name)))?;
        Some((100 - left["value"].as_i64()?).max(0))
    };
    let used = [
        &smart["nvme_smart_health_information_log"]["percentage_used"],
        &smart["scsi_percentage_used_endurance_indicator"],
    ];
    used.into_iter().find_map(Value::as_i64).or_else(of_ata)
}

//! Gives the BMCs of a development site the faults and the parts that files ask for.

use std::{collections::BTreeMap, fs, io, path::Path, time::Duration};

use simulator::{FAULT_DIRECTORIES, VendorBmc};

/// This directory has a file for each host whose drive fails.
pub(super) const FAILING_DRIVE: &str = "failing-drive";
const LEAK: &str = "leak";
/// This directory has a file for each host whose BMC has an account of a tenant.
const NEW_ACCOUNT: &str = "new-account";
/// This directory has a file for each host whose firmware gets new accounts at each boot.
const FIRMWARE_ACCOUNTS: &str = "uefi-accounts";
/// A host's file in these directories lists the serial numbers that its BMC shows.
const GPU_SERIALS: &str = "gpu-serials";
const ADAPTER_SERIALS: &str = "ib-serials";
const DIRECTORIES: [&str; 6] = [FAILING_DRIVE, LEAK, NEW_ACCOUNT, FIRMWARE_ACCOUNTS, GPU_SERIALS, ADAPTER_SERIALS];

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The texts of the files, by their directory and their host's name.
type Files = BTreeMap<(&'static str, String), String>;

/// Follows the files of these hosts, for as long as the runtime lasts.
pub(super) fn follow(site: &Path, hosts: Vec<(String, VendorBmc)>) -> io::Result<()> {
    for directory in DIRECTORIES.into_iter().chain(FAULT_DIRECTORIES) {
        fs::create_dir_all(site.join(directory))?;
    }
    let site = site.to_owned();
    tokio::spawn(async move {
        let mut before = Files::new();
        loop {
            let now = read(&site);
            if now != before {
                for (name, bmc) in &hosts {
                    set_faults(bmc, name, &before, &now);
                }
            }
            before = now;
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    });
    Ok(())
}

fn read(site: &Path) -> Files {
    let mut files = Files::new();
    for directory in DIRECTORIES {
        for file in fs::read_dir(site.join(directory)).into_iter().flatten().flatten() {
            let host = file.file_name().to_string_lossy().into_owned();
            files.insert((directory, host), fs::read_to_string(file.path()).unwrap_or_default());
        }
    }
    files
}

fn set_faults(bmc: &VendorBmc, host: &str, before: &Files, now: &Files) {
    let has = |directory| now.contains_key(&(directory, host.to_owned()));
    bmc.set_leak(has(LEAK));
    bmc.set_drive_failing(has(FAILING_DRIVE));
    bmc.set_intruder(has(NEW_ACCOUNT));
    bmc.set_firmware_accounts(has(FIRMWARE_ACCOUNTS));

    let new_serials = |directory| {
        let file = (directory, host.to_owned());
        if now.get(&file) == before.get(&file) {
            return None;
        }
        Some(Vec::from_iter(now.get(&file).into_iter().flat_map(|text| text.split_whitespace())))
    };
    if let Some(serials) = new_serials(GPU_SERIALS) {
        bmc.show_gpus(&serials);
    }
    if let Some(serials) = new_serials(ADAPTER_SERIALS) {
        bmc.show_adapters(&serials);
    }
}

//! Wipes of fake drives.
//!
//! NVMe data follows the NVMe Base Specification. The texts of hdparm are those of its version 9.65. The error
//! messages of the programs are guesses; only their exit status is read.

use std::fs;

use proto::hardware::DiskWipe;

use crate::{
    fake::{DISK_BYTES, Host, fails, prints},
    machine::Output,
};

fn wiped(host: &Host, respond: impl FnMut(&str) -> Output + Send + 'static) -> DiskWipe {
    let mut results = super::all(&host.machine(respond));
    assert_eq!(results.len(), 1);
    let result = results.remove(0);
    assert_eq!(result.error.is_empty(), result.verified_samples >= 100, "{result:?}");
    result
}

fn identify(oacs: u8, sanicap: u8, fna: u8, total: u64, unallocated: u64) -> Output {
    let mut data = vec![0_u8; 4096];
    (data[78], data[256], data[328], data[524]) = (7, oacs, sanicap, fna);
    data[280..288].copy_from_slice(&total.to_le_bytes());
    data[296..304].copy_from_slice(&unallocated.to_le_bytes());
    prints(data)
}

fn sanitize_log(status: u8) -> Output {
    prints(vec![0xff_u8, 0xff, status, 1])
}

#[test]
fn an_nvme_drive_is_erased_by_the_strongest_method_that_it_offers() {
    for (oacs, sanicap, fna, method, command) in [
        (2, 7, 4, "nvme-sanitize-crypto", "sanitize /dev/nvme0 --sanact=4"),
        (2, 6, 4, "nvme-sanitize-block", "sanitize /dev/nvme0 --sanact=2"),
        (2, 4, 4, "nvme-sanitize-overwrite", "sanitize /dev/nvme0 --sanact=3 --owpass=1"),
        (2, 0, 4, "nvme-format-crypto", "--ses=2"),
        // As QEMU's.
        (10, 0, 0, "nvme-format-user-data", "--ses=1"),
        (0, 0, 0, "overwrite", "none"),
    ] {
        let host = Host::new();
        host.nvme("nvme0", "N1", &["nvme0n1", "nvme0n2"]);
        let (drive, mut busy) = (host.clone(), 0);
        let result = wiped(&host, move |line| match line.split(' ').collect::<Vec<_>>()[1..] {
            ["id-ctrl", ..] => identify(oacs, sanicap, fna, 0, 0),
            ["format", device, ..] if line.contains(command) => drive.scramble(device.trim_start_matches("/dev/")),
            ["sanitize", ..] if line.contains(command) => {
                busy = 3;
                prints("")
            }
            ["sanitize-log", ..] if busy > 0 => {
                busy -= 1;
                if busy == 0 {
                    drive.scramble("nvme0n1");
                    drive.scramble("nvme0n2");
                }
                sanitize_log(2)
            }
            ["sanitize-log", ..] => sanitize_log(1),
            _ => panic!("unexpected: {line}"),
        });
        assert_eq!((result.method.as_str(), result.error.as_str()), (method, ""));
        assert!(!host.has_old_data("nvme0n1") && !host.has_old_data("nvme0n2"), "{method}");
    }
}

#[test]
fn a_drive_that_only_claims_to_erase_is_overwritten() {
    let host = Host::new();
    host.nvme("nvme0", "N1", &["nvme0n1"]);
    let result = wiped(&host, |line| if line.contains("id-ctrl") { identify(2, 3, 4, 0, 0) } else { sanitize_log(1) });
    assert_eq!((result.method.as_str(), result.error.as_str()), ("overwrite", ""));
    assert_eq!((host.ran("--sanact").len(), host.ran("--ses").len()), (2, 2));
    assert!(fs::read(host.path("dev/nvme0n1")).unwrap() == vec![0_u8; DISK_BYTES as usize]);
}

#[test]
fn detached_and_deleted_namespaces_are_merged_before_the_erase() {
    for creation_works in [true, false] {
        let host = Host::new();
        host.nvme("nvme0", "N1", &[]);
        let (drive, mut ids) = (host.clone(), vec![2]);
        let result = wiped(&host, move |line| match line.split(' ').nth(1).unwrap() {
            "id-ctrl" => identify(10, 0, 0, DISK_BYTES, if ids.is_empty() { DISK_BYTES } else { 512 }),
            "list-ns" => {
                let list: Vec<_> = ids.iter().map(|id| serde_json::json!({ "nsid": id })).collect();
                prints(serde_json::json!({ "nsid_list": list }).to_string())
            }
            "delete-ns" => {
                ids.clear();
                prints("")
            }
            "create-ns" if creation_works => {
                ids.push(1);
                prints("")
            }
            "ns-rescan" => {
                drive.volume("nvme0n1", "N1");
                prints("")
            }
            "attach-ns" => prints(""),
            "format" => drive.scramble("nvme0n1"),
            _ => fails(1, "Invalid Field in Command"),
        });
        if creation_works {
            assert_eq!((result.method.as_str(), result.error.as_str()), ("nvme-format-user-data", ""));
            let expected = [
                "nvme delete-ns /dev/nvme0 --namespace-id=2",
                "nvme attach-ns /dev/nvme0 --namespace-id=1 --controllers=7",
            ];
            assert_eq!(host.ran("--namespace-id"), expected);
            assert_eq!(host.ran("create-ns"), ["nvme create-ns /dev/nvme0 --nsze=2049 --ncap=2049 --block-size=512"]);
        } else {
            assert!(result.error.starts_with("cannot make one namespace"), "{result:?}");
        }
    }
}

fn hdparm_identify(commands: &str, enabled: bool, frozen: bool, enhanced: bool) -> Output {
    let not = |is: bool| if is { "" } else { "not" };
    prints(format!(
        "Commands/features:\n\tEnabled\tSupported:\n\t   *\t{commands}\nSecurity: \n\tMaster password revision code = 65534\n\
         \t\tsupported\n\t{}\tenabled\n\tnot\tlocked\n\t{}\tfrozen\n\tnot\texpired: security count\n\
         \t{}\tsupported: enhanced erase\nChecksum: correct\n",
        not(enabled),
        not(frozen),
        not(enhanced)
    ))
}

#[test]
fn a_sata_drive_is_erased_by_the_strongest_method_that_it_allows() {
    for (commands, frozen, enhanced, hidden, method, error) in [
        ("BLOCK_ERASE_EXT command\n\t   *\tCRYPTO_SCRAMBLE_EXT command", true, true, false, "ata-sanitize-crypto", ""),
        ("BLOCK_ERASE_EXT command", false, true, true, "ata-sanitize-block", ""),
        ("SMART feature set", false, true, true, "ata-secure-erase-enhanced", ""),
        ("SMART feature set", false, false, false, "ata-secure-erase", ""),
        ("SMART feature set", true, true, false, "overwrite", ""),
        ("SMART feature set", true, true, true, "", "has a host protected area, and no method that erases it"),
    ] {
        let host = Host::new();
        host.sata("sda", "S1");
        let drive = host.clone();
        let result = wiped(&host, move |line| match line.split(' ').nth(1).unwrap() {
            "-I" => hdparm_identify(commands, false, frozen, enhanced),
            "-N" if hidden => prints(" max sectors   = 2049/4096, HPA is enabled"),
            "-N" if frozen => prints(" max sectors   = 0/1, HPA is enabled"),
            "-N" => prints(" max sectors   = 2049/2049, HPA is disabled"),
            "--sanitize-status" => {
                prints("State:    SD0 Sanitize Idle\n    Last Sanitize Operation Completed Without Error")
            }
            _ if line.contains("--security-set-pass") => prints(""),
            _ => drive.scramble("sda"),
        });
        assert_eq!((result.method.as_str(), result.error.as_str()), (method, error));
        assert_eq!(host.has_old_data("sda"), !error.is_empty());
    }
}

#[test]
fn the_password_of_an_interrupted_erase_is_removed_and_a_tenants_fails_the_wipe() {
    for (is_ours, error) in [(true, ""), (false, "has an ATA password that cannot be removed")] {
        let host = Host::new();
        host.sata("sda", "S1");
        let (drive, mut enabled) = (host.clone(), true);
        let result = wiped(&host, move |line| {
            enabled &= !(is_ours && line.contains("--security-disable rackgate"));
            match line {
                "hdparm -I /dev/sda" => hdparm_identify("", enabled, false, true),
                _ if line.contains("--security-erase") => drive.scramble("sda"),
                _ => prints(""),
            }
        });
        assert_eq!(result.error, error);
    }
}

#[test]
fn a_disk_that_cannot_be_verified_fails_and_the_others_are_wiped() {
    let host = Host::new();
    host.scsi("sda", "GOOD");
    host.scsi("sdb", "DEAD");
    host.scsi("sdc", "RECOVERS");
    host.write("sys/block/sdb/size", "0");
    fs::remove_file(host.path("dev/sdc")).unwrap();
    let drive = host.clone();
    let results = super::all(&host.machine(move |line| match line.strip_prefix("sg_sanitize --quick --block /dev/") {
        Some(name) => drive.scramble(name),
        None => fails(5, "Illegal request"),
    }));
    let summary: Vec<_> = results
        .iter()
        .map(|wipe| (wipe.disk.as_ref().unwrap().serial.as_str(), wipe.method.as_str(), wipe.verified_samples > 0))
        .collect();
    let block = "scsi-sanitize-block";
    assert_eq!(summary, [("GOOD", block, true), ("DEAD", "overwrite", false), ("RECOVERS", block, true)]);
    assert!(results[1].error.contains("sdb has no capacity"), "{results:?}");
}

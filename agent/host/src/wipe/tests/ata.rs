//! SATA drives. The texts are those of hdparm 9.65's source; its error messages are guesses.

use proto::hardware::WipeOrder;

use super::{all, outcome, refused, wiped, wiped_by, with_known_limit};
use crate::{
    fake::{Host, fails, prints},
    machine::Output,
};

fn identify(commands: &str, enabled: bool, frozen: bool, enhanced: bool) -> Output {
    let not = |is: bool| if is { "" } else { "not" };
    prints(format!(
        "\tLBA48  user addressable sectors:        2049\nCommands/features:\n\tEnabled\tSupported:\n\t   *\t{commands}\nSecurity: \n\tMaster password revision code = 65534\n\
         \t\tsupported\n\t{}\tenabled\n\tnot\tlocked\n\t{}\tfrozen\n\tnot\texpired: security count\n\
         \t{}\tsupported: enhanced erase\n\t2min for SECURITY ERASE UNIT.\nChecksum: correct\n",
        not(enabled),
        not(frozen),
        not(enhanced)
    ))
}

/// Returns the identification of a drive that lets the host address only so many sectors.
fn with_sectors(identification: &Output, sectors: u64) -> Output {
    prints(String::from_utf8_lossy(&identification.stdout).replace("2049", &sectors.to_string()))
}

fn host() -> Host {
    let host = Host::new();
    host.sata("sda", "S1");
    host
}

#[test]
fn a_drive_is_erased_by_the_strongest_method_that_it_allows() {
    for (commands, frozen, enhanced, hidden, method, error) in [
        ("BLOCK_ERASE_EXT command\n\t   *\tCRYPTO_SCRAMBLE_EXT command", true, true, false, "ata-sanitize-crypto", ""),
        ("BLOCK_ERASE_EXT command", false, true, true, "ata-sanitize-block", ""),
        ("SMART feature set", false, true, true, "ata-secure-erase-enhanced", ""),
        ("SMART feature set", false, false, false, "ata-secure-erase", ""),
        ("SMART feature set", true, true, false, "overwrite", ""),
        ("SMART feature set", true, false, true, "", "has a host protected area, and no method erases hidden capacity"),
    ] {
        let host = host();
        let drive = host.clone();
        let result = wiped(&host, move |line| match line.split(' ').nth(1).unwrap() {
            "-I" => identify(commands, false, frozen, enhanced),
            "-N" if hidden => prints(" max sectors   = 2049/4096, HPA is enabled"),
            "-N" if frozen => prints(" max sectors   = 0/1, HPA is enabled"),
            "-N" => prints(" max sectors   = 2049/2049, HPA is disabled"),
            "--binary" => fails(9, "Invalid command operation code"),
            "--sanitize-status" => {
                prints("State:    SD0 Sanitize Idle\n    Last Sanitize Operation Completed Without Error")
            }
            _ if line.contains("--security-set-pass") => prints(""),
            _ => drive.scramble("sda"),
        });
        assert_eq!(outcome(&result), (method, error));
        assert_eq!(host.has_old_data("sda"), !error.is_empty());
        let frozen_out: &[&str] = &["ata-secure-erase-enhanced", "ata-secure-erase"];
        assert_eq!(refused(&result), if method == "overwrite" { frozen_out } else { &[] });
    }
}

#[test]
fn a_drive_that_does_not_tell_its_size_is_only_sanitized_unless_its_model_is_known_for_that() {
    const AREA: &str = "Host Protected Area feature set";
    const OVERLAY: &str = "Device Configuration Overlay feature set";
    const WHOLE: &str = " max sectors   = 2049/2049, HPA is disabled";
    const NO_REGISTERS: &str = " max sectors   = 2049/1, HPA setting seems invalid (buggy kernel device driver?)";
    for (features, counts, is_known, method) in [
        (Some(AREA), None, false, ""),
        (Some("unknown 119[8]"), None, false, ""),
        (Some(AREA), Some(NO_REGISTERS), false, ""),
        (Some(OVERLAY), Some(WHOLE), false, ""),
        (None, None, false, ""),
        (Some("Host Protected Area feature set\n\t   *\tBLOCK_ERASE_EXT command"), None, false, "ata-sanitize-block"),
        (Some("SMART feature set"), None, false, "overwrite"),
        (Some(AREA), Some(NO_REGISTERS), true, "overwrite"),
        (None, None, true, "overwrite"),
    ] {
        let host = host();
        let drive = host.clone();
        let order = with_known_limit(&host, is_known, 0);
        let result = wiped_by(&host, order, move |line| match (line.split(' ').nth(1).unwrap(), features, counts) {
            ("-I", Some(features), _) => identify(features, false, true, false),
            ("-N", _, Some(counts)) => prints(counts),
            ("--binary", ..) => fails(9, "Invalid command operation code"),
            ("--sanitize-status", ..) => prints("Last Sanitize Operation Completed Without Error"),
            _ if line.contains("--sanitize-block-erase") => drive.scramble("sda"),
            _ => fails(5, "Input/output error"),
        });
        assert_eq!((result.method.as_str(), host.has_old_data("sda")), (method, method.is_empty()), "{result:?}");
        assert_eq!(result.error.starts_with("does not tell whether it hides capacity"), method.is_empty());
        assert!(result.unknown[0].starts_with("whether it hides capacity (hdparm"), "{result:?}");
    }
}

#[test]
fn an_identification_that_is_empty_or_cut_off_is_no_answer() {
    let whole = String::from_utf8(identify("SMART feature set", false, true, false).stdout).unwrap();
    let zeros = "ATA device, with non-removable media\nStandards:\n\tLikely used: 1\n";
    for printed in ["\n/dev/sda:\n", zeros, whole.split_once("Security:").unwrap().0] {
        let host = host();
        let printed = printed.to_owned();
        let result = wiped(&host, move |line| match line {
            "hdparm -I /dev/sda" => prints(printed.as_str()),
            _ => fails(9, "Invalid command operation code"),
        });
        assert!(result.error.starts_with("does not tell whether it hides capacity"), "{result:?}");
        assert!(host.has_old_data("sda"));
    }
}

#[test]
fn a_drive_that_an_earlier_try_has_made_whole_is_not_overwritten_while_the_kernel_has_its_former_size() {
    for features in ["Host Protected Area feature set", "Device Configuration Overlay feature set"] {
        let host = host();
        host.write("sys/block/sda/size", "2040");
        let result = wiped(&host, move |line| match line {
            "hdparm -I /dev/sda" => identify(features, false, true, false),
            "hdparm -N /dev/sda" => prints(" max sectors   = 2049/2049, HPA is disabled"),
            "hdparm --dco-identify /dev/sda" => prints("\tReal max sectors: 2049\n"),
            _ => fails(9, "Invalid command operation code"),
        });
        assert_eq!(result.error, "has 4608 bytes that the kernel does not show, and no method erases hidden capacity");
    }
}

#[test]
fn a_size_that_the_drive_reports_counts_even_if_its_other_answers_are_missing_or_excused() {
    for (features, is_known) in [("SMART feature set", false), ("Host Protected Area feature set", true)] {
        let host = host();
        host.write("sys/block/sda/size", "2040");
        let result = wiped_by(&host, with_known_limit(&host, is_known, 0), move |line| match line {
            "hdparm -I /dev/sda" => identify(features, false, true, false),
            _ => fails(9, "Invalid command operation code"),
        });
        assert!(result.error.starts_with("has 4608 bytes that the kernel does not show"), "{result:?}");
    }
}

#[test]
fn any_one_probe_that_shows_more_than_the_kernel_fails_a_model_that_need_not_answer() {
    for (probe, answer) in [
        ("hdparm -I /dev/sda", "\tLBA    user addressable sectors:        2049\n"),
        ("hdparm -N /dev/sda", " max sectors   = 1024/2049, HPA is enabled"),
        ("hdparm -N /dev/sda", " max sectors   = 2049/1, HPA setting seems invalid (buggy kernel device driver?)"),
        ("hdparm --dco-identify /dev/sda", "\tReal max sectors: 2049\n"),
    ] {
        let host = host();
        host.write("sys/block/sda/size", "1024");
        let drive = move |line: &str| if line == probe { prints(answer) } else { fails(9, "Input/output error") };
        let result = wiped_by(&host, with_known_limit(&host, true, 0), drive);
        assert!(result.error.starts_with("has ") && host.has_old_data("sda"), "{probe}: {result:?}");
    }
}

#[test]
fn a_drive_without_protected_areas_passes_by_what_it_says_of_its_overlay() {
    let result = wiped(&host(), |line| match line {
        "hdparm -I /dev/sda" => identify("Device Configuration Overlay feature set", false, true, false),
        "hdparm --dco-identify /dev/sda" => prints("\tReal max sectors: 2049\n"),
        _ => fails(9, "Invalid command operation code"),
    });
    assert_eq!((outcome(&result), result.unknown.len()), (("overwrite", ""), 0));
}

#[test]
fn a_removed_limit_that_the_kernel_does_not_show_yet_is_named_so_at_the_first_try() {
    for (feature, removal) in [("Host Protected Area", "-N p2049"), ("Device Configuration Overlay", "--dco-restore")] {
        let host = host();
        host.write("sys/block/sda/size", "1024");
        let mut sectors = 1024;
        let result = wiped(&host, move |line| match line {
            "hdparm -I /dev/sda" => with_sectors(&identify(feature, false, true, false), sectors),
            "hdparm -N /dev/sda" if removal.starts_with("-N") => prints(" max sectors   = 1024/2049, HPA is enabled"),
            "hdparm --dco-identify /dev/sda" => prints("\tReal max sectors: 2049\n"),
            _ if line.contains(removal) => {
                sectors = 2049;
                prints("")
            }
            _ => fails(9, "Invalid command operation code"),
        });
        assert!(result.error.contains("that the kernel does not show"), "{result:?}");
    }
}

#[test]
fn hidden_sectors_are_given_back_and_overwritten() {
    for (native, command) in [(2049, "hdparm -N p2049 /dev/sda"), (1024, "--dco-restore")] {
        let host = host();
        host.write("sys/block/sda/size", "1024");
        let drive = host.clone();
        let result = wiped(&host, move |line| match line {
            "hdparm -I /dev/sda" => identify("Device Configuration Overlay feature set", false, true, false),
            "hdparm -N /dev/sda" => prints(format!(" max sectors   = 1024/{native}, HPA is enabled")),
            "hdparm --dco-identify /dev/sda" => prints("\tReal max sectors: 2049\n"),
            _ if line.starts_with("sg_raw") => fails(9, "Invalid command operation code"),
            _ if line.contains(command) => {
                drive.write("sys/block/sda/size", "2049");
                prints("")
            }
            _ => panic!("unexpected: {line}"),
        });
        assert_eq!((outcome(&result), host.has_old_data("sda")), (("overwrite", ""), false));
    }
}

#[test]
fn a_known_password_is_removed_and_a_tenants_fails_the_wipe_and_none_is_logged() {
    for (opener, error) in [
        ("u --security-disable rackgate", ""),
        ("u --security-disable NULL", ""),
        ("m --security-disable NULL", ""),
        ("m --security-erase-enhanced NULL", ""),
        ("nothing", "has an ATA password that cannot be removed"),
    ] {
        let host = host();
        let drive = host.clone();
        let mut enabled = true;
        let machine = host.machine(move |line| {
            enabled &= !line.contains(opener);
            match line {
                "hdparm -I /dev/sda" => identify("", enabled, false, true),
                _ if enabled => Output { stdout: line.into(), ..fails(5, "SECURITY_UNLOCK: Input/output error") },
                _ if line.contains("--security-erase") => drive.scramble("sda"),
                _ => prints(""),
            }
        });
        assert_eq!(all(&machine, WipeOrder::default())[0].error, error);
        assert!(!machine.unsent_log.oldest(usize::MAX).0.concat().contains("rackgate"));
    }
}

#[test]
fn a_sanitize_without_progress_fails_its_disk() {
    let result = wiped(&host(), |line| match line {
        "hdparm -I /dev/sda" => identify("BLOCK_ERASE_EXT command", false, false, false),
        _ => prints("    State:    SD2 Sanitize operation In Process\n    Progress: 0x4000 (25%)\n"),
    });
    assert_eq!(result.error, "an earlier sanitize: has made no progress for 1800 s: stays at 25 %");
}

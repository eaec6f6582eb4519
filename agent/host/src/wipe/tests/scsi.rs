//! SCSI disks. Outputs and exit statuses are those of sg3_utils 1.48's source; the error messages are guesses.

use std::fs;

use proto::hardware::WipeOrder;

use super::{all, outcome, refused, wiped, wiped_by, with_known_limit};
use crate::fake::{Host, fails, prints};

const CRYPTO: (&str, &str) = ("scsi-sanitize-crypto", "");
const WHOLE: &str = "   Last LBA=2048 (0x800), Number of logical blocks=2049\n   Logical block length=512 bytes\n";

fn sas(names: &[&str]) -> Host {
    let host = Host::new();
    for name in names {
        host.scsi(name, "S1");
        host.write(&format!("sys/block/{name}/device/sas_address"), "0x5000c500");
        host.write(&format!("sys/block/{name}/device/wwid"), "naa.5000c500");
    }
    host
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
    let machine = host.machine(move |line| match line.strip_prefix("sg_sanitize --quick --block --early /dev/") {
        Some(name) => drive.scramble(name),
        None if line.starts_with("sg_turs") => prints(""),
        None => fails(5, "Illegal request"),
    });
    let results = all(&machine, WipeOrder::default());
    let summary: Vec<_> = results
        .iter()
        .map(|wipe| (wipe.disk.as_ref().unwrap().serial.as_str(), wipe.method.as_str(), wipe.verified_samples > 0))
        .collect();
    let block = "scsi-sanitize-block";
    assert_eq!(summary, [("GOOD", block, true), ("DEAD", "overwrite", false), ("RECOVERS", block, true)]);
    assert!(results[1].error.contains("sdb has no capacity"), "{results:?}");
    assert_eq!(refused(&results[0]), [CRYPTO.0]);
}

#[test]
fn a_command_that_the_disk_does_not_know_is_not_refused() {
    let drive = |line: &str| if line.starts_with("sg_readcap") { prints(WHOLE) } else { fails(9, "Invalid opcode") };
    let result = wiped(&sas(&["sda"]), drive);
    assert_eq!((outcome(&result), result.refused.len()), (("overwrite", ""), 0));
}

#[test]
fn a_sas_drive_is_overwritten_only_if_the_kernel_shows_the_size_that_the_drive_reports() {
    for (kernels_sectors, capacity, error) in [
        ("2049", WHOLE, ""),
        ("2040", WHOLE, "has 4608 bytes that the kernel does not show"),
        ("2049", "Read Capacity results:\n", "does not tell whether it hides capacity"),
    ] {
        let host = sas(&["sda"]);
        host.write("sys/block/sda/size", kernels_sectors);
        let result = wiped(&host, move |line| match line.split(' ').next().unwrap() {
            "sg_readcap" => prints(capacity),
            "sg_format" => prints(""),
            _ => fails(9, "Invalid opcode"),
        });
        assert_eq!((result.error.split(',').next(), host.has_old_data("sda")), (Some(error), !error.is_empty()));
    }
}

#[test]
fn a_model_that_need_not_answer_is_still_held_to_the_size_that_it_reports() {
    for probe in ["sg_readcap /dev/sda", "sg_readcap --long /dev/sda"] {
        let host = sas(&["sda"]);
        host.write("sys/block/sda/size", "2040");
        let drive = move |line: &str| if line == probe { prints(WHOLE) } else { fails(5, "Illegal request") };
        let result = wiped_by(&host, with_known_limit(&host, true, 0), drive);
        assert!(result.error.starts_with("has 4608 bytes that the kernel does not show"), "{result:?}");
    }
}

#[test]
fn a_command_is_repeated_after_a_unit_attention() {
    let mut has_news = false;
    let result = wiped(&sas(&["sda"]), move |line| {
        has_news = !has_news;
        match line.split(' ').next().unwrap() {
            _ if has_news => fails(6, "Unit attention"),
            "sg_readcap" => prints(WHOLE),
            _ => fails(9, "Invalid opcode"),
        }
    });
    assert_eq!((outcome(&result), result.unknown.len()), (("overwrite", ""), 0));
}

#[test]
fn the_record_of_a_raid_volume_says_that_its_drives_were_not_asked() {
    let host = Host::new();
    host.scsi("sda", "S1");
    let result = wiped(&host, |_| fails(9, "Invalid opcode"));
    assert_eq!(outcome(&result), ("overwrite", ""));
    assert!(result.unknown[0].starts_with("whether it hides capacity"), "{result:?}");
}

#[test]
fn a_sas_drive_that_refuses_its_whole_size_is_not_overwritten() {
    let host = sas(&["sda"]);
    let result =
        wiped(
            &host,
            |line| if line.contains("--resize") { fails(5, "Illegal request") } else { fails(9, "Invalid opcode") },
        );
    assert!(result.error.starts_with("does not tell whether it hides capacity, and no method"), "{result:?}");
    assert!(host.has_old_data("sda"));
}

#[test]
fn a_sas_drive_gets_plain_sectors() {
    for (length, protection, takes, formats) in [
        (512, 0, 512, 0),
        (520, 0, 512, 1),
        (512, 1, 512, 1),
        (4096, 0, 512, 1),
        (4096, 0, 4096, 1),
        (4160, 0, 4096, 2),
    ] {
        let host = sas(&["sda"]);
        host.write("sys/block/sda/size", if length % 512 == 0 { "2048" } else { "0" });
        let drive = host.clone();
        let mut busy = 0;
        let result = wiped(&host, move |line| match line.split(' ').next().unwrap() {
            "sg_readcap" => prints(format!(
                "   Protection: prot_en={protection}, p_type=0, p_i_exponent=0\n   Logical block length={length} bytes\n"
            )),
            "sg_format" if line.contains(&format!("--size={takes} ")) => {
                drive.write("sys/block/sda/size", "2048");
                busy = 3;
                prints("")
            }
            "sg_turs" if busy > 0 => {
                busy -= 1;
                prints(format!("Progress indication: {}.05% done\n", 90 - busy))
            }
            "sg_turs" => prints(""),
            "sg_sanitize" if busy == 0 => drive.scramble("sda"),
            _ => fails(5, "Illegal request"),
        });
        assert_eq!((outcome(&result), host.ran("--format").len()), (CRYPTO, formats), "{length}");
        assert!(!host.ran("sg_format --resize --count=-1").is_empty());
    }
}

#[test]
fn write_protection_and_reservations_are_removed_or_named() {
    for can_clear in [true, false] {
        let host = sas(&["sda"]);
        host.write("sys/block/sda/ro", "1");
        let drive = host.clone();
        let result = wiped(&host, move |line| match line.split(' ').next().unwrap() {
            "sdparm" if can_clear => {
                drive.write("sys/block/sda/ro", "0");
                prints("")
            }
            "sg_format" => prints(""),
            "sg_readcap" => prints(WHOLE),
            "sg_persist" => prints("  PR generation=0x1, 1 registered reservation key follows:\n    0xabc\n"),
            _ => fails(7, "Data protect"),
        });
        assert_eq!(result.error.contains("is write-protected"), !can_clear, "{result:?}");
        assert_eq!((host.has_old_data("sda"), host.ran("--out --clear").len()), (!can_clear, 1));
    }
}

#[test]
fn a_drive_with_two_paths_is_wiped_once_and_two_drives_never_pass_for_one() {
    for is_one in [true, false] {
        let host = sas(&["sda", "sdb"]);
        if is_one {
            fs::remove_file(host.path("dev/sdb")).unwrap();
            fs::hard_link(host.path("dev/sda"), host.path("dev/sdb")).unwrap();
        }
        let drive = host.clone();
        let result =
            wiped(&host, move |line| if line.contains("sanitize") { drive.scramble("sda") } else { prints("") });
        assert_eq!(result.error.contains("sdb has the same serial and WWID, but is another drive"), !is_one);
        assert_eq!((host.ran("sg_sanitize").len(), host.has_old_data("sdb")), (usize::from(is_one), !is_one));
    }
}

#[test]
fn a_sanitize_without_progress_fails_its_disk() {
    let result = wiped(&sas(&["sda"]), |_| prints("Progress indication: 12.34% done\n"));
    assert_eq!(result.error, "an earlier sanitize or format: has made no progress for 1800 s: stays at 12 %");
}

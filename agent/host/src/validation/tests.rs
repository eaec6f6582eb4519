//! The tests against files in place of sysfs. stressapptest, curl, tar and the sites' programs are real.

use std::{fs, os::unix::fs::symlink, path::Path, process::Command};

use data_encoding::HEXLOWER;
use proto::hardware::{TestOrder, TestResult};
use sha2::{Digest as _, Sha256};

use super::run;
use crate::{
    fake::{Host, fails, prints},
    machine::{Machine, Output},
};

fn order(kind: &str) -> TestOrder {
    TestOrder { name: kind.into(), kind: kind.into(), seconds: 2, timeout_secs: 120, ..Default::default() }
}

fn lines(results: &[TestResult]) -> Vec<String> {
    results
        .iter()
        .map(|result| format!("{} {} {}", result.part, result.outcome, result.message).trim().to_owned())
        .collect()
}

/// A machine whose files are the host's, and whose programs are this machine's.
fn with_real_programs(host: &Host) -> Machine {
    Machine::real_below(host.path(""))
}

#[test]
fn each_disk_has_its_result_and_one_without_smart_is_still_read() {
    let host = Host::new();
    let serials = ["GOOD", "FAILING", "UNREADABLE", "RAID", "CLOSED", "WORN", "MUTE"];
    for (name, serial) in ["sda", "sdb", "sdc", "sdd", "sde", "sdf", "sdg"].into_iter().zip(serials) {
        host.sata(name, serial);
    }
    host.write("dev/sdc", "");
    // Exit statuses as in smartctl(8); the advice for a RAID volume is that of smartmontools' os_linux.cpp.
    let machine = host.machine(|line| match line.rsplit('/').next() {
        Some("sdb") => fails(8, ""),
        Some("sdd") => fails(2, "DELL or MegaRaid controller, please try adding '-d megaraid,N'"),
        Some("sde") => fails(2, "No such device"),
        Some("sdg") => fails(4, "SMART Status command failed"),
        Some("sdf") => prints(
            r#"{"smart_status": {"passed": true}, "nvme_smart_health_information_log": {"percentage_used": 120}}"#,
        ),
        _ => prints(r#"{"smart_status": {"passed": true}}"#),
    });
    let results = run(&machine, &order("disks"));
    let mut found = lines(&results);
    assert!(found.remove(2).starts_with("UNREADABLE failed cannot read sdc at byte 0"), "{results:?}");
    let expected = [
        "GOOD passed",
        "FAILING failed fails its SMART health check",
        "RAID passed has no SMART: only reads were tested",
        "CLOSED error smartctl has ended with status 2",
        "WORN passed",
        "MUTE passed gives no answer to SMART commands: only reads were tested",
    ];
    assert_eq!(found, expected);
    assert_eq!(results[5].numbers["wear_percent"], 120);
    assert!(host.has_old_data("sda"));
}

/// A GPU below ports, each with its present and its greatest width.
fn gpu(host: &Host, way: &[(&str, u32, u32)]) {
    let mut directory = "devices/pci0000:00".to_owned();
    fs::create_dir_all(host.path("sys/bus/pci/devices")).unwrap();
    for (address, current, max) in way {
        directory = format!("{directory}/{address}");
        for (file, value) in [("current_link_width", current), ("max_link_width", max)] {
            host.write(&format!("sys/{directory}/{file}"), value.to_string());
        }
        symlink(Path::new("../../..").join(&directory), host.path(&format!("sys/bus/pci/devices/{address}"))).unwrap();
    }
    host.write(&format!("sys/{directory}/class"), "0x030200");
    host.write(&format!("sys/{directory}/current_link_speed"), "2.5 GT/s PCIe");
}

#[test]
fn a_link_is_compared_with_the_lesser_of_its_ends_up_to_the_root() {
    let host = Host::new();
    let machine = host.machine(|line| panic!("ran {line}"));
    assert_eq!(lines(&run(&machine, &order("pcie"))), ["skipped the host has no such part"]);
    gpu(&host, &[("0000:00:01.0", 16, 16), ("0000:01:00.0", 16, 16)]);
    gpu(&host, &[("0000:00:02.0", 8, 8), ("0000:02:00.0", 8, 16)]);
    gpu(&host, &[("0000:00:03.0", 8, 16), ("0000:03:00.0", 8, 16)]);
    gpu(&host, &[("0000:00:04.0", 4, 16), ("0000:04:00.0", 4, 16), ("0000:05:01.0", 16, 16), ("0000:06:00.0", 16, 16)]);
    gpu(&host, &[("0000:00:05.0", 0, 255), ("0000:07:00.0", 0, 255)]);
    let expected = [
        "0000:01:00.0 passed",
        "0000:02:00.0 passed",
        "0000:03:00.0 failed the link of 0000:03:00.0 has x8, and both ends x16",
        "0000:06:00.0 failed the link of 0000:04:00.0 has x4, and both ends x16",
    ];
    assert_eq!(lines(&run(&machine, &order("pcie"))), expected);
}

#[test]
fn a_listed_device_that_does_not_answer_fails() {
    let host = Host::new();
    gpu(&host, &[("0000:00:01.0", 0, 16), ("0000:01:00.0", 63, 63)]);
    gpu(&host, &[("0000:00:02.0", 0, 16), ("0000:02:00.0", 0, 16)]);
    gpu(&host, &[("0000:00:03.0", 0, 16), ("0000:03:00.0", 0, 255)]);
    fs::write(host.path("sys/bus/pci/devices/0000:03:00.0/config"), [0xff; 64]).unwrap();
    gpu(
        &host,
        &[("0000:00:04.0", 0, 16), ("0000:04:00.0", 63, 16), ("0000:05:01.0", 63, 16), ("0000:06:00.0", 63, 16)],
    );
    let expected = [
        "0000:01:00.0 failed 0000:01:00.0 does not answer",
        "0000:02:00.0 failed the link of 0000:02:00.0 has x0, and both ends x16",
        "0000:03:00.0 failed 0000:03:00.0 does not answer",
        "0000:06:00.0 failed 0000:04:00.0 does not answer",
    ];
    assert_eq!(lines(&run(&host.machine(|line| panic!("ran {line}")), &order("pcie"))), expected);
}

#[test]
fn speed_is_judged_for_adapters_and_drives_but_not_for_gpus() {
    let slow = |speed: &str| format!("failed the link of 0000:01:00.0 has {speed}, and both ends 32 GT/s");
    for (class, current, of_slot, expected) in [
        ("0x020700", "2.5 GT/s PCIe", "32.0 GT/s PCIe", slow("2.5 GT/s")),
        ("0x010802", "8 GT/s", "64.0 GT/s PCIe", slow("8 GT/s")),
        ("0x020000", "Unknown", "32.0 GT/s PCIe", slow("no known speed")),
        ("0x020000", "16.0 GT/s PCIe", "16.0 GT/s PCIe", "passed".to_owned()),
        ("0x030200", "2.5 GT/s PCIe", "32.0 GT/s PCIe", "passed".to_owned()),
    ] {
        let host = Host::new();
        gpu(&host, &[("0000:00:01.0", 16, 16), ("0000:01:00.0", 16, 16)]);
        host.write("sys/bus/pci/devices/0000:00:01.0/max_link_speed", of_slot);
        for (file, value) in [("class", class), ("current_link_speed", current), ("max_link_speed", "32.0 GT/s PCIe")] {
            host.write(&format!("sys/bus/pci/devices/0000:01:00.0/{file}"), value);
        }
        let results = run(&host.machine(|line| panic!("ran {line}")), &order("pcie"));
        assert_eq!(lines(&results), [format!("0000:01:00.0 {expected}")]);
    }
}

fn with_memory(mib: u64) -> Host {
    let host = Host::new();
    host.write("proc/meminfo", format!("MemTotal: {0} kB\nMemAvailable: {0} kB", mib << 10));
    host
}

#[test]
#[ignore = "needs stressapptest"]
fn needs_stressapptest_forced_errors_fail_and_a_run_without_memory_is_an_error() {
    let host = with_memory(170);
    let outcome = |arguments: &[&str]| {
        let arguments = arguments.iter().map(ToString::to_string).collect();
        run(&with_real_programs(&host), &TestOrder { arguments, ..order("memory") }).remove(0)
    };
    assert_eq!(outcome(&[]).outcome, "passed");
    let forced = outcome(&["--force_errors"]);
    assert!(forced.outcome == "failed" && forced.output.contains("Hardware Error"), "{forced:?}");
    assert_eq!(outcome(&["-M", "100000000"]).outcome, "error");
}

#[test]
fn memory_keeps_a_reserve_and_counts_edac_and_a_run_that_ends_early_does_not_pass() {
    for (ran, uncorrected, expected) in [("2.01", "0", "passed"), ("0.40", "0", "error"), ("2.01", "1", "failed")] {
        let host = with_memory(1 << 20);
        let count = |host: &Host, corrected: &str, uncorrected: &str| {
            host.write("sys/devices/system/edac/mc/mc1/ce_count", corrected);
            host.write("sys/devices/system/edac/mc/mc1/ue_count", uncorrected);
        };
        count(&host, "5", "0");
        let during = host.clone();
        let machine = host.machine(move |_| -> Output {
            count(&during, "8", uncorrected);
            prints(format!("Stats: Completed: 17218.00M in {ran}s 3436.45MB/s\nStatus: PASS"))
        });
        let found = run(&machine, &order("memory")).remove(0);
        assert_eq!((found.outcome.as_str(), found.numbers["corrected_errors"]), (expected, 3));
        assert_eq!(host.ran("stressapptest"), ["stressapptest -M 1027476 -s 2"]);
    }
}

fn program(host: &Host, file: &Path, arguments: &[&str]) -> TestResult {
    let (url, sha256) =
        (format!("file://{}", file.display()), HEXLOWER.encode(&Sha256::digest(fs::read(file).unwrap())));
    let arguments = arguments.iter().map(ToString::to_string).collect();
    run(&with_real_programs(host), &TestOrder { url, sha256, arguments, ..order("program") }).remove(0)
}

#[test]
#[ignore = "needs curl"]
fn needs_curl_a_sites_program_runs_only_with_its_checksum_and_its_status_is_the_outcome() {
    let host = Host::new();
    host.write("own/run", "#!/bin/sh\necho \"said $2\"\nexit \"$1\"\n");
    let file = host.path("own/run");
    for (status, expected) in [("0", "passed"), ("1", "failed"), ("77", "skipped"), ("2", "error")] {
        let found = program(&host, &file, &[status, "$(reboot); x"]);
        assert_eq!((found.outcome.as_str(), found.output.as_str()), (expected, "said $(reboot); x\n"));
    }
    assert!(
        Command::new("tar")
            .args(["-czf", "../own.tar.gz", "--mode=755", "run"])
            .current_dir(host.path("own"))
            .status()
            .unwrap()
            .success()
    );
    assert_eq!(program(&host, &host.path("own.tar.gz"), &["0", ""]).outcome, "passed");

    let other = TestOrder { url: format!("file://{}", file.display()), sha256: "0".repeat(64), ..order("program") };
    for (test, words) in
        [(other, "not that of the site file"), (TestOrder { url: "file:///none".into(), ..order("program") }, "curl")]
    {
        let found = run(&with_real_programs(&host), &test).remove(0);
        assert!(found.outcome == "error" && found.message.contains(words) && found.output.is_empty(), "{found:?}");
    }
}

/// dcgmi is a stand-in: its statuses and JSON are those of DCGM 72fa3fe, `dcgmi/Diag.cpp` and `dcgm_structs.h`.
#[test]
fn the_example_for_dcgm_passes_only_tests_that_have_run() {
    let result = |status: &str| format!(r#"{{"results" : [ {{ "entity_id" : 0, "status" : "{status}" }} ]}}"#);
    for (gpus, printed, status, expected) in [
        (true, result("Pass"), 0, 0),
        (true, result("Fail"), 226, 1),
        (true, result("Skip"), 0, 2),
        (true, format!("{}\n{}", result("Pass"), result("Skip")), 0, 2),
        (true, r#"{"runtime_error": "already running"}"#.to_owned(), 217, 2),
        (true, String::new(), 127, 2),
        (false, String::new(), 0, 77),
    ] {
        let host = Host::new();
        host.pci("0000:01:00.0", if gpus { "0x030200" } else { "0x020000" }, "0x10de", "0x2330");
        let script = format!(
            "dcgmi() {{ echo '{printed}'; return {status}; }}; . {}/examples/dcgm-diag",
            env!("CARGO_MANIFEST_DIR")
        );
        let mut shell = Command::new("sh");
        let ended = shell.args(["-c", &script]).env("PCI_DEVICES", host.path("sys/bus/pci/devices")).output().unwrap();
        assert_eq!(ended.status.code(), Some(expected), "{printed}: {ended:?}");
    }
}

//! NVMe drives in the states that tenants and tools leave.

use std::{fs, time::Duration};

use proto::hardware::{DiskWipe, WipeOrder};

use super::{
    Wipes, accepting,
    nvme_drive::{Drive, Namespace, PLAIN},
    outcome, refused, wiped, wiped_by, with_known_limit,
};
use crate::{
    disks,
    fake::{DISK_BYTES, Host, fails},
};

const CRYPTO: (&str, &str) = ("nvme-sanitize-crypto", "");
const USER_DATA: (&str, &str) = ("nvme-format-user-data", "");
const DETACHED: Namespace = Namespace { is_attached: false, ..PLAIN };

fn wipe(drive: Drive) -> (Host, DiskWipe) {
    let host = Host::new();
    let result = wiped(&host, drive.plug(&host));
    (host, result)
}

/// Returns the size and the sector size of each volume.
fn volumes(host: &Host) -> Vec<(u64, u64)> {
    let machine = host.machine(|_| fails(1, ""));
    disks::list(&machine)[0].volumes(&machine).iter().map(|volume| (volume.bytes, volume.sector_bytes)).collect()
}

/// Returns a drive that behaves like that of QEMU 7.2.
fn qemu(namespaces: &[Namespace]) -> Drive {
    Drive {
        oacs: 0x0a,
        sanicap: 0,
        tnvmcap: 0,
        formats: [512, 4096].into_iter().flat_map(|sector| [0, 8, 16, 64].map(|metadata| (sector, metadata))).collect(),
        namespaces: (1..).zip(namespaces.iter().copied()).collect(),
        refuses: vec!["delete-ns", "create-ns"],
        ..Drive::default()
    }
}

#[test]
fn a_drive_is_erased_by_the_strongest_method_that_it_offers() {
    for (oacs, sanicap, fna, method, command) in [
        (2, 7, 4, "nvme-sanitize-crypto", "sanitize /dev/nvme0 --sanact=4"),
        (2, 6, 4, "nvme-sanitize-block", "sanitize /dev/nvme0 --sanact=2"),
        (2, 4, 4, "nvme-sanitize-overwrite", "sanitize /dev/nvme0 --sanact=3 --owpass=1"),
        (2, 0, 4, "nvme-format-crypto", "format /dev/nvme0n2 --ses=2"),
        (10, 0, 0, "nvme-format-user-data", "format /dev/nvme0n2 --ses=1"),
        (0, 0, 0, "overwrite", "list-ns"),
    ] {
        let (host, result) = wipe(Drive { oacs, sanicap, fna, ..qemu(&[PLAIN; 2]) });
        assert_eq!((outcome(&result), result.refused.len(), host.ran(command).len()), ((method, ""), 0, 1));
        assert!(!host.has_old_data("nvme0n1") && !host.has_old_data("nvme0n2"), "{method}");
    }
}

#[test]
fn methods_that_are_refused_or_only_claimed_are_named() {
    let refusing = Drive { fna: 4, refuses: vec!["sanitize ", "format /"], ..Drive::default() };
    for (drive, reason) in [(refusing, "0x4286"), (Drive { fna: 4, lies: true, ..Drive::default() }, "old data")] {
        let (host, result) = wipe(drive);
        assert_eq!(outcome(&result), ("overwrite", ""));
        assert_eq!(refused(&result), [CRYPTO.0, "nvme-sanitize-block", "nvme-format-crypto", USER_DATA.0]);
        assert!(result.refused.iter().all(|refused| refused.reason.contains(reason)), "{result:?}");
        assert!(fs::read(host.path("dev/nvme0n1")).unwrap() == vec![0_u8; DISK_BYTES as usize]);
    }
}

#[test]
fn only_the_methods_that_the_site_accepts_are_tried() {
    for (accepted, method, error, commands) in [
        ("nvme-format", USER_DATA.0, "", 1),
        ("nvme-sanitize", "nvme-sanitize-block", "no method is left, as the site does not accept nvme-format-", 2),
        ("ata", "", "offers no method that the site accepts, only nvme-sanitize-crypto, ", 0),
    ] {
        let host = Host::new();
        let drive = Drive { refuses: vec!["sanitize "], ..Drive::default() };
        let result = wiped_by(&host, accepting(&[accepted]), drive.plug(&host));
        assert!(result.error.starts_with(error) && result.error.is_empty() == error.is_empty(), "{result:?}");
        assert_eq!((result.method.as_str(), host.ran("--sanact").len() + host.ran("--ses").len()), (method, commands));
    }
}

#[test]
fn sectors_become_plain_and_of_512_bytes_where_the_drive_can() {
    let with = |format| Drive { namespaces: [(1, Namespace { format, ..PLAIN })].into(), ..Drive::default() };
    for (drive, expected, sector) in [
        (with(1), CRYPTO, 512),
        (qemu(&[Namespace { format: 4, ..PLAIN }]), USER_DATA, 512),
        (qemu(&[Namespace { format: 1, ..PLAIN }, Namespace { format: 7, ..PLAIN }]), USER_DATA, 512),
        (Drive { formats: vec![(4096, 0), (512, 0)], sanicap: 0, fna: 1, ..with(0) }, USER_DATA, 512),
        (Drive { refuses: vec!["format /"], ..with(1) }, CRYPTO, 512),
        (Drive { refuses: vec!["format /", "delete-ns"], ..with(1) }, CRYPTO, 4096),
        (Drive { formats: vec![(4096, 0), (4096, 64)], ..with(1) }, CRYPTO, 4096),
    ] {
        let (host, result) = wipe(drive);
        assert_eq!((outcome(&result), u64::from(result.disk.as_ref().unwrap().sector_bytes)), (expected, sector));
        assert!(volumes(&host).iter().all(|volume| volume.1 == sector));
    }
}

#[test]
fn any_namespaces_become_one_of_all_capacity() {
    let small = Namespace { bytes: 1 << 18, ..PLAIN };
    for namespaces in [&[][..], &[small], &[DETACHED], &[small, Namespace { is_attached: false, ..small }, small]] {
        let (host, result) =
            wipe(Drive { namespaces: (2..).zip(namespaces.iter().copied()).collect(), ..Drive::default() });
        assert_eq!((outcome(&result), volumes(&host)), (CRYPTO, vec![(DISK_BYTES, 512)]));
    }
}

#[test]
fn a_drive_that_cannot_allocate_all_its_capacity_gets_nearly_what_it_can() {
    // These are the capacities of an Intel P4510 of 2 TB.
    let tnvmcap = 2_000_398_934_016;
    let p4510 = 2_000_381_018_112;
    for (allocatable, earlier, least, deletions) in
        [(p4510, &[p4510][..], p4510, 0), (p4510, &[p4510 / 2; 2], p4510, 2), (p4510, &[], p4510 - (64 << 20), 0)]
    {
        let namespaces = (1..).zip(earlier.iter().map(|bytes| Namespace { bytes: *bytes, ..PLAIN })).collect();
        let (host, result) = wipe(Drive { sanicap: 0, tnvmcap, allocatable, namespaces, ..Drive::default() });
        assert_eq!((outcome(&result), host.ran("delete-ns").len()), (USER_DATA, deletions));
        assert!(matches!(volumes(&host)[..], [(bytes, 512)] if bytes >= least), "{:?}", volumes(&host));
    }
    let (_, result) = wipe(Drive { allocatable: 0, namespaces: [].into(), ..Drive::default() });
    assert!(result.error.starts_with("cannot make a namespace of any size: nvme ended"), "{result:?}");
}

#[test]
fn a_drive_without_a_capacity_keeps_its_namespaces_and_none_escapes() {
    let (host, result) = wipe(qemu(&[PLAIN, DETACHED]));
    assert_eq!((outcome(&result), volumes(&host).len(), host.ran("delete-ns").len()), (USER_DATA, 2, 0));
    assert!(!host.has_old_data("nvme0n2"));
    let stubborn = Drive { refuses: vec!["attach-ns"], ..qemu(&[PLAIN, DETACHED]) };
    let error = "has a namespace that cannot be attached or read, and no method erases hidden capacity";
    assert_eq!(wipe(stubborn.clone()).1.error, error);
    assert_eq!(outcome(&wipe(Drive { sanicap: 1, ..stubborn }).1), CRYPTO);
    assert_eq!(wipe(qemu(&[])).1.error, "has no namespace, and tells no capacity for a new one");
}

#[test]
fn capacity_that_cannot_be_had_back_needs_a_sanitize() {
    let drive = Drive { tnvmcap: 2 * DISK_BYTES, refuses: vec!["delete-ns"], ..Drive::default() };
    assert_eq!(outcome(&wipe(drive.clone()).1), CRYPTO);
    assert!(wipe(Drive { sanicap: 0, ..drive }).1.error.contains("bytes outside its namespaces, and no method"));
}

#[test]
fn a_namespace_that_the_kernel_shows_too_small_needs_a_sanitize() {
    let too_small = "has 4096 bytes that the kernel does not show, and no method erases hidden capacity";
    for (sanicap, error) in [(0, too_small), (1, "")] {
        let host = Host::new();
        let mut programs = Drive { sanicap, ..Drive::default() }.plug(&host);
        let kernel = host.clone();
        let result = wiped(&host, move |line| {
            let output = programs(line);
            kernel.write("sys/block/nvme0n1/size", ((DISK_BYTES - 4096) / 512).to_string());
            output
        });
        assert_eq!(result.error, error);
    }
}

#[test]
fn a_drive_that_allows_only_a_small_namespace_is_sanitized_or_known_for_that() {
    let small = Drive { tnvmcap: 4 * DISK_BYTES, allocatable: DISK_BYTES, ..Drive::default() };
    let (_, result) = wipe(small.clone());
    assert_eq!((outcome(&result), result.disk.as_ref().unwrap().size_bytes), (CRYPTO, DISK_BYTES));
    for (usable_bytes, is_wiped) in [(0, false), (2 * DISK_BYTES, false), (DISK_BYTES, true)] {
        let host = Host::new();
        let programs = Drive { sanicap: 0, ..small.clone() }.plug(&host);
        let result = wiped_by(&host, with_known_limit(&host, true, usable_bytes), programs);
        assert_eq!(result.error.contains("bytes outside its namespaces"), !is_wiped, "{result:?}");
        assert_eq!(result.error.is_empty(), is_wiped);
    }
}

#[test]
fn a_real_drive_that_manages_namespaces_has_to_tell_its_capacity() {
    let host = Host::new();
    let programs = qemu(&[PLAIN]).plug(&host);
    host.write("sys/class/nvme/nvme0/model", "Another");
    assert!(wiped(&host, programs).error.starts_with("does not tell whether it hides capacity"));
}

#[test]
fn write_protection_is_removed_or_named() {
    let drive = Drive { namespaces: [(1, Namespace { is_protected: true, ..DETACHED })].into(), ..Drive::default() };
    assert_eq!(outcome(&wipe(drive.clone()).1), CRYPTO);
    let (_, result) = wipe(Drive { refuses: vec!["set-feature"], ..drive });
    assert!(result.error.starts_with("the namespace 1 is write-protected until a power cycle"), "{result:?}");
}

#[test]
fn a_reservation_is_cleared_whoever_holds_it() {
    for is_of_this_host in [false, true] {
        let (_, result) = wipe(Drive { reservation: Some(is_of_this_host), ..Drive::default() });
        assert_eq!((outcome(&result), result.refused.len()), (CRYPTO, 0));
    }
}

#[test]
fn an_earlier_sanitize_is_awaited_and_its_failure_is_left() {
    // It takes longer than the limit on time without progress.
    let running = (0..2000).map(|progress| (2, progress));
    for (last, accepted, expected) in [(1, "nvme", CRYPTO), (3, "nvme", CRYPTO), (3, "nvme-format", USER_DATA)] {
        let host = Host::new();
        let sanitize_log = running.clone().chain([(last, 0xffff)]).collect();
        let drive = Drive { sanitize_log, tnvmcap: 2 * DISK_BYTES, ..Drive::default() };
        let result = wiped_by(&host, accepting(&[accepted]), drive.plug(&host));
        assert_eq!((outcome(&result), volumes(&host)), (expected, vec![(2 * DISK_BYTES, 512)]));
    }
}

#[test]
fn a_sanitize_without_progress_fails_its_disk() {
    let stall = "has made no progress for 1800 s: stays at 1 %";
    let (host, result) = wipe(Drive { sanitize_course: vec![(2, 655)], ..Drive::default() });
    assert_eq!(outcome(&result), (CRYPTO.0, format!("nvme-sanitize-crypto: {stall}").as_str()));
    assert_eq!((host.ran("--sanact").len(), result.refused.len()), (1, 0));
    let (_, result) = wipe(Drive { sanitize_log: [(2, 655)].into(), ..Drive::default() });
    assert_eq!(result.error, format!("an earlier sanitize: {stall}"));
}

#[test]
fn a_running_sanitize_tells_its_progress() {
    let host = Host::new();
    let mut respond = Drive::default().plug(&host);
    let drive = host.clone();
    let machine = host.machine(move |line| {
        let output = respond(line);
        if line.contains("sanitize-log") && output.stdout[..3] == [0, 0x80, 2] {
            drive.hang_at("sanitize-log");
        }
        output
    });
    let mut wipes = Wipes::new(&machine, WipeOrder::default());
    let half = (0..200).find_map(|_| {
        assert!(wipes.go_on(Duration::from_millis(1)).is_none());
        wipes.progress().pop().filter(|progress| progress.percent == Some(50))
    });
    assert_eq!(half.unwrap().method, CRYPTO.0);
}

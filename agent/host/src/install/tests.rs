//! Installations on a fake host. The outputs are shortened from those of sfdisk 2.41 and efibootmgr 18, and curl's exit
//! statuses are those of its manual.

use std::fs;

use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256};
use types::installer::{FailureCause, Install};

use super::failure::Failure;
use crate::{
    blocking::finish,
    fake::{Host, fails, prints},
};

const URL: &str = "https://user:secret@images.example/disk?signature=secret";
const PARTITIONS: &str = r#"{"partitiontable": {"label": "gpt", "partitions": [
    {"node": "/dev/sdb1", "type": "0FC63DAF-8483-4772-8E79-3D69D8477DE4"},
    {"node": "/dev/sdb14", "type": "21686148-6449-6E6F-744E-656564454649"},
    {"node": "/dev/sdb15", "type": "C12A7328-F81F-11D2-BA4B-00A0C93EC93B"}]}}"#;
const ENTRIES: &str = "BootCurrent: 0002\nBootOrder: 0002,0001,0000\nBoot0001* UEFI Disk\tPciRoot(0x0)\n\
                       Boot0002* UEFI HTTPv4\tPciRoot(0x0)\nBoot0004* Rackgate instance\tHD(15,GPT)\n";
const DEBIAN: [&str; 7] = [
    "etc/cloud/cloud.cfg",
    "EFI/BOOT/BOOTX64.EFI",
    "EFI/BOOT/BOOTAA64.EFI",
    "EFI/debian/grubx64.efi",
    "EFI/debian/grubaa64.efi",
    "EFI/debian/shimx64.efi",
    "EFI/debian/shimaa64.efi",
];

fn raw(bytes: usize) -> Vec<u8> {
    let mut image = vec![0; bytes];
    image[512..520].copy_from_slice(b"EFI PART");
    image
}

/// A header of version 3 for a disk of 64 KiB, with the byte at `offset` set to `value`.
fn qcow2(offset: usize, value: u8) -> Vec<u8> {
    let mut image = vec![0; 512];
    image[..8].copy_from_slice(b"QFI\xfb\0\0\0\x03");
    image[29] = 1;
    image[offset] = value;
    image
}

/// A host whose written disk has `files`. Of its two small disks, `sdb` has the lower serial.
fn host(files: &[&str]) -> Host {
    let host = Host::new();
    host.write("proc/meminfo", "MemAvailable: 1146880 kB");
    for (name, serial) in [("sda", "S3"), ("sdb", "S2"), ("sdc", "S1")] {
        host.sata(name, serial);
    }
    host.write("sys/block/sdc/size", "4096");
    for file in files {
        host.write(&format!("run/target/{file}"), "");
    }
    host
}

/// `download` is the file, or curl's exit status with the HTTP status.
fn install(host: &Host, download: Result<Vec<u8>, (i32, &'static str)>, sha256: Option<&str>) -> Result<(), Failure> {
    let actual = HEXLOWER.encode(&Sha256::digest(download.clone().unwrap_or_default()));
    let task = Install { attempt: 1, url: URL.to_owned(), sha256: sha256.map_or(actual, str::to_owned) };
    let files = host.clone();
    let machine = host.machine(move |line| match (line.split(' ').collect::<Vec<_>>().as_slice(), &download) {
        (["curl", ..], Ok(image)) => {
            assert!(fs::read_to_string(files.path("run/install/curl.conf")).unwrap().contains(URL));
            files.write("run/install/image", image);
            prints("200")
        }
        (["curl", ..], Err((status, http))) => {
            crate::machine::Output { stdout: http.as_bytes().to_vec(), ..fails(*status, URL) }
        }
        (["qemu-img", "dd", ..], _) => {
            files.write("run/install/head", raw(8192));
            prints("")
        }
        (["sfdisk", "--json", ..], _) => prints(PARTITIONS),
        (["mount", .., "/dev/sdb14", _], _) => fails(255, "Invalid argument"),
        (["efibootmgr", ..], _) => prints(ENTRIES),
        _ => prints(""),
    });
    let result = finish(super::run(&machine, &task, "http://dpu", "02:00:5E:00:00:01".parse().unwrap(), |_| async {}));
    assert!(host.ran("secret").is_empty() && !format!("{result:?}").contains("secret"), "{result:?}");
    result
}

#[test]
fn an_image_goes_to_the_smallest_disk_and_boots_after_the_network() {
    for (image, format) in [(raw(65_536), "raw"), (qcow2(100, 0), "qcow2")] {
        let host = host(&DEBIAN);
        install(&host, Ok(image), None).unwrap();
        assert_eq!(
            host.ran("convert"),
            [format!("qemu-img convert -n -t none -f {format} -O raw /run/install/image /dev/sdb")]
        );
        assert_eq!(host.ran("--disk /dev/sdb --part 15 --loader \\EFI\\debian\\shim").len(), 1);
        assert_eq!(host.ran("--bootnum"), ["efibootmgr --bootnum 0004 --delete-bootnum"]);
        assert_eq!(host.ran("--bootorder"), ["efibootmgr --bootorder 0002,0004,0001,0000"]);
        assert_eq!(host.ran("umount").len(), 2);
        let config = fs::read_to_string(host.path("run/target/etc/cloud/cloud.cfg.d/99-rackgate.cfg")).unwrap();
        for part in ["macaddress: \"02:00:5e:00:00:01\"", "url: \"http://dpu/latest/meta-data/phone_home\""] {
            assert!(config.contains(part), "{config}");
        }
    }
}

#[test]
fn a_bad_download_or_image_is_explained_and_touches_no_disk() {
    use FailureCause::{Checksum, DiskTooSmall, Download, InvalidImage};
    for (download, sha256, cause, detail, tries) in [
        (Err((22, "404")), None, Download, "the server responds with HTTP 404", 1),
        (Err((22, "503")), None, Download, "the server responds with HTTP 503", 5),
        (Err((7, "000")), None, Download, "the server cannot be reached", 5),
        (Err((63, "200")), None, Download, "larger than the host's free memory of 1024 MiB", 1),
        (Ok(raw(1024)), Some("00"), Checksum, ", not 00", 1),
        (Ok(raw(3 << 20)), None, DiskTooSmall, "the image needs 3 MiB, and the largest disk has 2 MiB", 1),
        (Ok(qcow2(27, 1)), None, DiskTooSmall, "the image needs 4097 MiB", 1),
        (Ok(b"<html>".to_vec()), None, InvalidImage, "not an uncompressed raw or qcow2 image", 1),
        (Ok(b"QFI\xfb".to_vec()), None, InvalidImage, "header is cut off", 1),
        (Ok(qcow2(14, 1)), None, InvalidImage, "it has a backing file", 1),
        (Ok(qcow2(79, 4)), None, InvalidImage, "it has an external data file", 1),
        (Ok(qcow2(35, 2)), None, InvalidImage, "it is encrypted", 1),
        (Ok([vec![0; 3584], raw(1024)].concat()), None, InvalidImage, "made for sectors of 4096 bytes", 1),
    ] {
        let host = host(&DEBIAN);
        let failure = install(&host, download, sha256).unwrap_err();
        assert!(failure.cause == cause && failure.detail.contains(detail), "{failure:?}, not {detail}");
        assert_eq!((host.ran("curl ").len(), host.ran("/dev/").len()), (tries, 0), "{detail}");
    }
}

#[test]
fn a_system_that_could_not_boot_or_call_home_is_refused() {
    for (files, detail) in [(&DEBIAN[..1], "no EFI system partition"), (&DEBIAN[1..], "no cloud-init")] {
        let failure = install(&host(files), Ok(raw(1024)), None).unwrap_err();
        assert!(failure.cause == FailureCause::InvalidImage && failure.detail.contains(detail), "{failure:?}");
    }
}

//! Disks as people leave them.

use types::installer::{Setup, SystemDisk};

use super::real::{DISK_BYTES, Real, first_setup};

fn again(system: Option<&str>) -> Setup {
    let mut setup = first_setup();
    setup.is_first = false;
    setup.system_disk = system.map(|serial| SystemDisk::new(serial.into(), String::new(), DISK_BYTES));
    setup
}

fn with_image(has_lvm: bool) -> Real {
    let real = Real::new();
    real.make_image(has_lvm);
    real.shell("zstd <image >file");
    real
}

#[test]
#[ignore = "needs root and the programs of tests/install"]
fn needs_cloud_init_a_data_disk_is_written_only_if_it_is_named() {
    let real = with_image(false);
    real.host.write("sys/block/sda/size", "0");
    let mut setup = again(Some("A"));
    for data in ["printf x | dd of=dev/sdb bs=1K seek=$((127 << 10)) conv=notrunc", "mke2fs -qF dev/sdb"] {
        real.shell(data);
        let failure = real.install("file", Some(&setup)).unwrap_err();
        assert!(failure.detail.contains("the disk B has data") && failure.detail.contains("--disk serial=B"));
    }
    (setup.disk, setup.may_overwrite) = (Some("serial=B".parse().unwrap()), true);
    real.install("file", Some(&setup)).unwrap();
}

#[test]
#[ignore = "needs root and the programs of tests/install"]
fn needs_cloud_init_a_system_for_the_metadata_service_is_installed_and_later_recognised() {
    let real = with_image(false);
    real.install("file", None).unwrap();
    let settings = real.shell("debugfs -R 'cat etc/cloud/cloud.cfg.d/99-rackgate.cfg' 'dev/sda?offset=6291456'");
    for part in ["[ Ec2 ]", "macaddress: \"02:00:5e:00:00:01\"", "/flat/TOKEN/latest/meta-data/phone_home\""] {
        assert!(settings.contains(part), "{settings}");
    }
    real.shell("mv dev/sda dev/sdb; truncate -s 128M dev/sda; mke2fs -qF dev/sda");
    let before = real.last_writes();
    real.install("file", Some(&again(None))).unwrap();
    assert!(real.last_writes()[0] == before[0] && real.last_writes()[1] != before[1]);
}

#[test]
#[ignore = "needs root and the programs of tests/install"]
fn needs_cloud_init_a_disk_that_could_be_taken_for_the_systems_is_named() {
    let real = with_image(true);
    for (other, shared) in [
        ("dd if=image of=dev/sdb conv=notrunc,sparse bs=1M", "LVM volume group rocky"),
        ("echo uuid=$(sfdisk --part-uuid image 1) | sfdisk -X gpt dev/sdb", "partition UUID"),
        ("mke2fs -qF -U $(blkid -p -O 6M -o value -s UUID image) dev/sdb", "file system UUID"),
        (
            "echo , | sfdisk dev/sdb; mke2fs -qF -L cloudimg-rootfs -E offset=1048576 dev/sdb 8M",
            "label cloudimg-rootfs",
        ),
        ("mkfs.fat -n cidata dev/sdb", "a config drive"),
    ] {
        real.shell(&format!("truncate -s 0 dev/sdb; truncate -s 128M dev/sdb; {other}"));
        let detail = real.install("file", Some(&first_setup())).unwrap_err().detail;
        assert!(detail.starts_with("the disk B has") && detail.contains(shared), "{detail}");
    }
}

#[test]
#[ignore = "needs root and the programs of tests/install"]
fn needs_cloud_init_no_old_signature_survives_on_the_target() {
    let real = with_image(false);
    // RAID and ZFS have theirs near the ends of a disk or partition.
    real.shell(
        "printf ',49M\n,30M\n' | sfdisk -X gpt dev/sda; mke2fs -qF -E offset=$((50 << 20)) dev/sda 30M
         for kib in $((50 * 1024 - 8)) $((80 * 1024 - 256)) $((100 * 1024)) $((128 * 1024 - 64)); do
             printf OLD-SIGNATURE | dd of=dev/sda bs=1K seek=$kib conv=notrunc
         done",
    );
    real.install("file", Some(&again(Some("A")))).unwrap();
    let found =
        real.shell("blkid -p -O 50M dev/sda || true; tr -d '\\0' <dev/sda | grep -aoE 'OLD-SIGNATURE|EFI PART'");
    assert_eq!(found, "EFI PART\nEFI PART\n");
}

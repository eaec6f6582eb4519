//! Images as people have them.

use types::installer::FailureCause::{DiskTooSmall, InvalidImage};

use super::real::{LOADER, Real, first_setup};
use crate::install::{Outcome, settings};

#[test]
#[ignore = "needs root and the programs of tests/install"]
fn needs_cloud_init_each_format_is_installed_with_room_for_the_root_to_grow() {
    let real = Real::new();
    real.make_image(true);
    for make in [
        "xz -0 <image >file",
        "gzip -1 <image >file",
        "zstd <image >file",
        "qemu-img convert -c -O qcow2 image file",
        "qemu-img convert -O qcow2 image plain; xz -0 <plain >file",
        "head -c 38M image | zstd >file",
        // A copy of an installed disk, with its config drive.
        "zstd <dev/sda >file",
    ] {
        real.shell(&format!("{make}; truncate -s 0 dev/sda; truncate -s 128M dev/sda"));
        assert_eq!(real.install("file", Some(&first_setup())).unwrap(), Outcome::Installed { is_silent: false });
        let found = real.shell(
            "sgdisk --verify dev/sda; partx -rgo NR,START,NAME dev/sda; blkid -p -O 119M -o export dev/sda
             debugfs -R 'ls etc/cloud/cloud.cfg.d' 'dev/sda?offset=6291456'",
        );
        for part in ["No problems found", "\n2 243712 CIDATA\n15 ", "\nLABEL=CIDATA", "zz-rackgate.cfg"] {
            assert!(found.contains(part), "{make}: {found}");
        }
    }
    let grown = real.shell(r#""$ROOT/usr/bin/growpart" dev/sda 1 >&2; partx -rgo END -n 1 dev/sda"#);
    assert_eq!(grown.trim(), "243711");
}

#[test]
#[ignore = "needs root and the programs of tests/install"]
fn needs_cloud_init_an_image_that_cannot_work_is_refused_before_the_first_write() {
    let real = Real::new();
    real.host.write("tree/text", (0..200_000).map(|number| number.to_string()).collect::<String>());
    real.make_image(false);
    real.shell("qemu-img convert -c -O qcow2 image qcow2");
    let edit = |edit: &str| format!("cp image copy; {edit}; zstd <copy >file");
    let patch = |offset: &str, bytes: &str| {
        format!("cp qcow2 file; printf '{bytes}' | dd of=file bs=1 seek={offset} conv=notrunc")
    };
    for (make, cause, detail) in [
        ("echo '<html>' >file".to_owned(), InvalidImage, "not a raw or qcow2 image"),
        (edit("echo 'label: dos' | sfdisk --wipe always copy"), InvalidImage, "GPT"),
        (edit("truncate -s 20M copy"), InvalidImage, "cut off: it has 20 MiB, and its partitions need 38 MiB"),
        (edit("sfdisk --delete copy 15"), InvalidImage, "no EFI system partition with a boot loader"),
        (edit(&format!("mren -i copy@@1M ::EFI/{LOADER} shimia32.efi")), InvalidImage, "its boot loader is for x86,"),
        (
            edit("truncate -s 128M copy; sfdisk --relocate gpt-bak-std copy; echo 40MiB | sfdisk -a copy"),
            DiskTooSmall,
            "needs 136 MiB",
        ),
        ("head -c 200M /dev/zero | zstd -1 >file".into(), DiskTooSmall, "larger than the largest disk"),
        ("{ yes || true; } | head -c 128M | zstd -1 >file".into(), InvalidImage, "larger than the host's free memory"),
        ("xz -0 <qcow2 >file; truncate -s -99 file".into(), InvalidImage, "cannot be unpacked as xz"),
        ("gzip -1 <qcow2 >file; truncate -s -99 file".into(), InvalidImage, "cannot be unpacked as gzip"),
        ("head -c -200K qcow2 >file".into(), InvalidImage, "cut off or damaged"),
        (patch("$(($(stat -c %s qcow2) - 150000))", "%080000d"), InvalidImage, "it is damaged"),
        ("head -c 20 qcow2 >file".into(), InvalidImage, "header is cut off"),
        (patch("14", r"\1"), InvalidImage, "it has a backing file"),
        (patch("79", r"\4"), InvalidImage, "it has an external data file"),
        (patch("35", r"\2"), InvalidImage, "it is encrypted"),
    ] {
        real.shell(&make);
        let failure = real.install("file", Some(&first_setup())).expect_err(&make);
        assert!(failure.cause == cause && failure.detail.contains(detail), "{make}: {failure:?}");
    }
}

#[test]
#[ignore = "needs root and the programs of tests/install"]
fn needs_cloud_init_an_image_without_it_is_silent_unless_it_can_hide() {
    let real = Real::new();
    let mut setup = first_setup();
    setup.seed.user_data = Some("machine: {}".into());
    real.shell(&format!(r#"mkdir -p tree/usr/bin; "$TESTS/make-image" image tree {LOADER}; zstd <image >file"#));
    assert_eq!(real.install("file", Some(&setup)).unwrap(), Outcome::Installed { is_silent: true });
    assert_eq!(real.shell("mtype -i dev/sda@@119M ::user-data"), "machine: {}");

    // The header of LUKS.
    real.shell(
        r"head -c 4K /dev/zero | dd of=image bs=1M seek=6 conv=notrunc; truncate -s 0 dev/sda; truncate -s 128M dev/sda
                 printf 'LUKS\272\276\0\1' | dd of=image bs=1M seek=6 conv=notrunc; zstd <image >file",
    );
    assert_eq!(real.install("file", Some(&setup)).unwrap(), Outcome::Installed { is_silent: false });
    let files = real.shell("mtype -i dev/sda@@119M ::user-data; mtype -i dev/sda@@119M ::vendor-data");
    assert!(files.starts_with("machine: {}#cloud-boothook"), "{files}");
}

#[test]
fn kernel_arguments_that_keep_cloud_init_away_are_renamed() {
    for (old, new) in [
        (
            "\tlinux /vmlinuz ro ds=nocloud\\;s=http://packer/ x\n",
            "\tlinux /vmlinuz ro was-ds=nocloud\\;s=http://packer/ x\n",
        ),
        ("GRUB_CMDLINE_LINUX=\"cloud-init=disabled\"", "GRUB_CMDLINE_LINUX=\"was-cloud-init=disabled\""),
        ("options mds=full\nset ds=1\n", "options mds=full\nset ds=1\n"),
    ] {
        assert_eq!(settings::with_kernel_arguments(old, None), new);
    }
}

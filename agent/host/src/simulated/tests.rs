//! What the real steps make of a fake machine and its faults.

use std::{fs::File, os::unix::fs::FileExt as _};

use proto::forge::{
    forge_agent_control_response::{Action, Reset},
    machine_cleanup_info::CleanupResult,
};
use tempfile::TempDir;
use types::installer::{FailureCause, Install, Report, Task};

use super::{
    FakeMachine, Fault, Image, Request,
    hardware::{DRIVES, LARGE_VOLUME_BYTES},
};
use crate::{Call, blocks::END_BYTES, fake::ID};

fn machine(directory: &TempDir, fault: Option<Fault>) -> FakeMachine {
    let machine = FakeMachine::new(directory.path().join("host"), ID, "", "02:00:5e:00:00:01");
    machine.set_fault(fault);
    machine
}

#[test]
fn a_cleaning_tells_what_has_happened_to_the_drives() {
    let sanitize = "nvme-sanitize-crypto";
    for (fault, result, methods, is_blank) in [
        (None, CleanupResult::Ok, &[sanitize, sanitize][..], true),
        (Some(Fault::LyingDrive), CleanupResult::Ok, &["overwrite", sanitize], true),
        (Some(Fault::BrokenDrive), CleanupResult::Error, &["", sanitize], false),
        (Some(Fault::WornDrive), CleanupResult::Error, &["overwrite", sanitize], false),
        (Some(Fault::MuteDrive), CleanupResult::Error, &["", sanitize], false),
        (Some(Fault::HiddenDrive), CleanupResult::Ok, &[sanitize], false),
    ] {
        let directory = TempDir::new().unwrap();
        let machine = machine(&directory, fault).with_large_drives();
        let mut image = Image::discovery(&machine, ID.parse().unwrap(), true).unwrap();
        let cleaned = (0..10).find_map(|_| match image.go_on() {
            Request::Controller(Call::Cleaned(cleaned), _) => Some(cleaned),
            Request::Controller(_, answer) => answer.send(Ok(Some(Action::Reset(Reset::default())))).ok().and(None),
            _ => None,
        });
        let cleaned = cleaned.unwrap();
        let used: Vec<_> = cleaned.wipe.iter().flat_map(|wipe| &wipe.disks).map(|disk| disk.method.as_str()).collect();
        assert_eq!((cleaned.result(), &used[..], machine.is_blank()), (result, methods, is_blank), "{fault:?}");
    }
}

#[test]
fn zeros_over_the_ends_leave_the_data_of_a_large_drive() {
    let directory = TempDir::new().unwrap();
    let machine = machine(&directory, None).with_large_drives();
    machine.fill().unwrap();
    let zeros = vec![0; usize::try_from(END_BYTES).unwrap()];
    for drive in DRIVES {
        let volume = File::options().write(true).open(directory.path().join(format!("host/dev/{drive}n1"))).unwrap();
        volume.write_all_at(&zeros, 0).unwrap();
        volume.write_all_at(&zeros, LARGE_VOLUME_BYTES - END_BYTES).unwrap();
    }
    assert!(!machine.is_blank());
}

#[test]
fn an_installation_tells_whether_the_image_is_on_a_drive() {
    for (fault, url, expected) in [
        (None, "http://images/disk", None),
        (None, "http://images/missing", Some(FailureCause::Download)),
        (Some(Fault::CorruptDownload), "http://images/disk", Some(FailureCause::Checksum)),
        (Some(Fault::BrokenDrive), "http://images/disk", Some(FailureCause::Disk)),
    ] {
        let directory = TempDir::new().unwrap();
        let machine = machine(&directory, fault);
        let task = Task::Install(Install { attempt: 1, url: url.to_owned(), sha256: "a".repeat(64) });
        let mut image = Image::installer(&machine).unwrap();
        let cause = (0..20).find_map(|_| match image.go_on() {
            Request::Relayed(Some(Report::Installed { .. }), _) => Some(None),
            Request::Relayed(Some(Report::Failed { cause, .. }), _) => Some(Some(cause)),
            Request::Relayed(_, answer) => answer.send(Ok(serde_json::to_string(&task).unwrap())).ok().and(None),
            _ => None,
        });
        assert_eq!((cause, machine.has_image()), (Some(expected), expected.is_none()), "{fault:?} {url}");
    }
}

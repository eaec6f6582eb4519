//! Wipes of fake drives.

mod ata;
mod nvme;
mod nvme_drive;
mod opal;
mod scsi;

use std::{fs::File, os::unix::fs::FileExt, time::Duration};

use proto::hardware::{DiskWipe, KnownLimit, WipeOrder};

use super::Wipes;
use crate::{
    disks,
    fake::{Host, fails},
    machine::{Machine, Output},
};

fn accepting(methods: &[&str]) -> WipeOrder {
    WipeOrder { accepted_methods: methods.iter().map(|method| (*method).to_owned()).collect(), ..Default::default() }
}

/// Returns an order that accepts a known limit of the host's first disk.
fn with_known_limit(host: &Host, unanswered: bool, usable_bytes: u64) -> WipeOrder {
    let machine = host.machine(|_| fails(1, ""));
    let model = disks::list(&machine)[0].describe_by_kernel(&machine).model.to_lowercase();
    WipeOrder { known_limits: vec![KnownLimit { model, unanswered, usable_bytes }], ..Default::default() }
}

/// Wipes all disks, and checks what holds for each result.
fn all(machine: &Machine, order: WipeOrder) -> Vec<DiskWipe> {
    let results = Wipes::new(machine, order).go_on(Duration::from_secs(120)).unwrap();
    for (result, disk) in results.iter().zip(disks::list(machine)) {
        assert_eq!(result.error.is_empty(), result.verified_samples >= 100, "{result:?}");
        if !result.error.is_empty() {
            continue;
        }
        assert_eq!(
            result.disk.as_ref().unwrap().size_bytes,
            disk.volumes(machine).iter().map(|one| one.bytes).sum::<u64>()
        );
        for volume in disk.volumes(machine) {
            let file = File::open(machine.device(&volume.name)).unwrap();
            let length = volume.bytes.min(1 << 20);
            for offset in [0, volume.bytes - length] {
                let mut end = vec![1; length as usize];
                file.read_exact_at(&mut end, offset).unwrap();
                assert!(end == vec![0; end.len()], "{} is not blank at {offset}", volume.name);
            }
        }
    }
    results
}

/// Wipes a host's only disk, and returns its result.
fn wiped_by(host: &Host, order: WipeOrder, respond: impl FnMut(&str) -> Output + Send + 'static) -> DiskWipe {
    let mut results = all(&host.machine(respond), order);
    assert_eq!(results.len(), 1);
    results.remove(0)
}

fn wiped(host: &Host, respond: impl FnMut(&str) -> Output + Send + 'static) -> DiskWipe {
    wiped_by(host, WipeOrder::default(), respond)
}

fn outcome(result: &DiskWipe) -> (&str, &str) {
    (&result.method, &result.error)
}

fn refused(result: &DiskWipe) -> Vec<&str> {
    result.refused.iter().map(|refused| refused.method.as_str()).collect()
}

#[test]
fn a_disk_that_appears_during_the_wipe_is_wiped_too() {
    let host = Host::new();
    host.scsi("sda", "EARLY");
    let bay = host.clone();
    let machine = host.machine(move |line| {
        if line.contains("--crypto --early /dev/sda") {
            bay.scsi("sdb", "LATE");
        }
        fails(9, "")
    });
    let results = all(&machine, WipeOrder::default());
    assert_eq!(results.iter().map(outcome).collect::<Vec<_>>(), [("overwrite", ""); 2]);
    assert!(!host.has_old_data("sdb"));
}

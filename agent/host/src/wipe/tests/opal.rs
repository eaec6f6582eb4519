//! Drives with TCG locking.

use proto::hardware::WipeOrder;

use super::{
    nvme_drive::{Drive, discovery},
    wiped_by,
};
use crate::fake::{Host, fails, prints};

const SUPPORTED: u8 = 0b1001;
const ENABLED: u8 = 0b1011;
const LOCKED: u8 = 0b1111;

#[test]
fn locking_that_is_turned_on_fails_the_drive_where_the_site_says_so() {
    for (flags, refuses_locking, error) in [
        (SUPPORTED, true, ""),
        (ENABLED, false, ""),
        (ENABLED, true, "has TCG Opal locking turned on"),
        (LOCKED, true, "is locked by TCG Opal"),
    ] {
        let host = Host::new();
        let order = WipeOrder { refuses_locking, ..Default::default() };
        let result = wiped_by(&host, order, Drive { locking: Some(flags), ..Drive::default() }.plug(&host));
        assert_eq!(result.error.split(':').next(), Some(error));
    }
}

#[test]
fn a_drive_that_has_not_answered_is_asked_again_and_does_not_count_as_unlocked() {
    let sanitizing = Drive { sanitize_log: [(2, 0), (1, 0xffff)].into(), ..Drive::default() };
    let silent = Drive { locking: Some(ENABLED), refuses: vec!["--secp=1"], ..Drive::default() };
    let with_other_protocol = Drive { oacs: 0x0f, ..Drive::default() };
    for (drive, refuses_locking, error, unknown) in [
        (Drive { locking: Some(ENABLED), ..sanitizing.clone() }, true, "has TCG Opal locking turned on", 0),
        (Drive { locking: Some(SUPPORTED), ..sanitizing }, true, "", 0),
        (silent.clone(), true, "does not tell whether TCG Opal locking is turned on", 1),
        (silent, false, "", 1),
        (with_other_protocol, true, "", 0),
    ] {
        let host = Host::new();
        let result = wiped_by(&host, WipeOrder { refuses_locking, ..Default::default() }, drive.plug(&host));
        assert_eq!((result.error.split(':').next(), result.unknown.len()), (Some(error), unknown));
    }
}

#[test]
fn a_lock_is_named_as_the_cause_of_a_failure_on_any_site() {
    let host = Host::new();
    host.sata("sda", "S1");
    let drive = |line: &str| {
        if line.starts_with("sg_raw") { prints(discovery(LOCKED)) } else { fails(5, "Input/output error") }
    };
    let result = wiped_by(&host, WipeOrder::default(), drive);
    assert!(result.error.starts_with("is locked by TCG Opal: revert it with the PSID on its label"), "{result:?}");
}

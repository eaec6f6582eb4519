//! A stand-in for `mstflint` on SuperNICs. Its texts are those in Debian's mstflint 4.21; no card has confirmed them.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use crate::machine::{Output, fails, prints};

/// One SuperNIC.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct FakeCard {
    /// With which it is locked.
    pub key: Option<String>,
    /// Its firmware cannot be locked.
    pub lacks_lock: bool,
}

/// Cards by PCI address.
#[derive(Debug, Clone, Default)]
pub(super) struct FakeCards(Arc<Mutex<BTreeMap<String, FakeCard>>>);

impl FakeCards {
    pub(super) fn all(&self) -> MutexGuard<'_, BTreeMap<String, FakeCard>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The status 1 of each failure, and the text for a wrong key, are guesses.
    pub(super) fn mstflint(&self, address: &str, arguments: &[&str]) -> Output {
        let mut all = self.all();
        let Some(card) = all.get_mut(address) else { return fails(1, "-E- Cannot open Device") };
        match (arguments, card.key.as_deref()) {
            (["query"], None) => prints("Image type: FS4"),
            (["query"], Some(_)) => fails(1, "-E- HW access is disabled on the device."),
            _ if card.lacks_lock => fails(1, "-E- Secure host mode is not enabled in this FW."),
            (["hw_access", "disable", _], Some(_)) => prints("-I- HW access already disabled"),
            (["hw_access", "enable", _], None) => prints("-I- HW access already enabled"),
            (["hw_access", "disable", key], None) => {
                card.key = Some((*key).to_owned());
                prints("-I- Secure Host was enabled successfully on the device.")
            }
            (["hw_access", "enable", key], Some(own)) if *key == own => {
                card.key = None;
                prints("-I- Secure Host was disabled successfully on the device.")
            }
            _ => fails(1, "-E- Failed to enable HW access: bad key"),
        }
    }
}

/// The address of a card, and its files below that: a ConnectX-7 with this serial number, of at most 100 bytes.
pub(super) fn files(number: usize, serial: &str) -> (String, [(&'static str, Vec<u8>); 4]) {
    let length = u8::try_from(serial.len()).unwrap_or(0);
    let vpd = [&[0x82, 0, 0, 0x90, length + 3, 0, b'S', b'N', length], serial.as_bytes()].concat();
    let files = [("class", "0x020000".into()), ("vendor", "0x15b3".into()), ("device", "0x1021".into()), ("vpd", vpd)];
    (format!("0000:{:02x}:00.0", 0x60 + number), files)
}

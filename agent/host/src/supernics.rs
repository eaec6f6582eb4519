//! Locks and unlocks ConnectX and BlueField adapters with `mstflint`. Only its query counts.

use anyhow::{Result, bail, ensure};
use proto::hardware::{SuperNic, SuperNicKeys};

use crate::{
    machine::{Machine, QUERY_SECS, shortened},
    pci,
};

const MELLANOX: &str = "15b3";
/// What a query of a locked card fails with.
const LOCKED: &str = "HW access is disabled";

/// All cards, as their queries show them.
pub(crate) fn cards(machine: &Machine) -> Vec<SuperNic> {
    let is_card = |device: &pci::Device| {
        device.vendor == MELLANOX && device.class.starts_with("02") && device.address.ends_with(".0")
    };
    let card = |device: pci::Device| {
        let state = is_locked(machine, &device.address);
        SuperNic {
            serial: serial_in(&machine.read(&device.file("vpd"))).unwrap_or_default(),
            is_bluefield: device.device.starts_with("a2"),
            is_locked: matches!(state, Ok(true)),
            fault: state.err().map(|error| error.to_string()).unwrap_or_default(),
            address: device.address,
        }
    };
    pci::devices(machine).into_iter().filter(is_card).map(card).collect()
}

/// Uses the keys, and returns all cards as they are then.
pub(crate) fn apply(machine: &Machine, keys: &[SuperNicKeys]) -> Vec<SuperNic> {
    let faults: Vec<_> = keys.iter().filter_map(|card| Some((&card.address, change(machine, card).err()?))).collect();
    let mut all = cards(machine);
    for (address, fault) in faults {
        all.iter_mut().filter(|card| card.address == *address).for_each(|card| card.fault = fault.to_string());
    }
    all
}

/// Locking a locked card succeeds and leaves it its key, so it is opened first.
fn change(machine: &Machine, card: &SuperNicKeys) -> Result<()> {
    let send = |verb: &str, key: &str| {
        let output = machine.output_within(QUERY_SECS, "mstflint", &["-d", &card.address, "hw_access", verb, key])?;
        let said = format!("{} {}", String::from_utf8_lossy(&output.stdout), output.stderr);
        anyhow::Ok(shortened(&said.replace(key, "KEY"), 200))
    };
    for key in &card.unlock {
        if is_locked(machine, &card.address)? {
            send("enable", key)?;
        }
    }
    ensure!(!is_locked(machine, &card.address)?, "it is locked, and no key of the site opens it");
    if !card.lock.is_empty() {
        let said = send("disable", &card.lock)?;
        ensure!(is_locked(machine, &card.address)?, "it does not read as locked: {said}");
    }
    Ok(())
}

fn is_locked(machine: &Machine, address: &str) -> Result<bool> {
    let output = machine.output_within(QUERY_SECS, "mstflint", &["-d", address, "query"])?;
    let said = format!("{} {}", String::from_utf8_lossy(&output.stdout), output.stderr);
    match output.status {
        Some(0) => Ok(false),
        _ if said.contains(LOCKED) => Ok(true),
        _ => bail!("its query fails: {}", shortened(&said, 200)),
    }
}

/// The keyword `SN` of a PCI device's vital product data: a name, then read-only keywords, each with its length.
fn serial_in(vpd: &[u8]) -> Option<String> {
    fn resource(bytes: &[u8], tag: u8) -> Option<(&[u8], &[u8])> {
        let [found, low, high, rest @ ..] = bytes else { return None };
        rest.split_at_checked(u16::from_le_bytes([*low, *high]).into()).filter(|_| *found == tag)
    }
    let (mut keywords, _) = resource(resource(vpd, 0x82)?.1, 0x90)?;
    while let [first, second, length, rest @ ..] = keywords {
        let (value, rest) = rest.split_at_checked((*length).into())?;
        if [*first, *second] == *b"SN" {
            return Some(String::from_utf8_lossy(value).trim_matches([' ', '\0']).to_uppercase());
        }
        keywords = rest;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::serial_in;

    #[test]
    fn the_serial_number_is_a_keyword_and_not_any_two_letters() {
        let vpd = b"\x82\x04\0SN\x01x\x90\x12\0PN\x03SN\x01SN\x09mt2301x  \x78";
        assert_eq!(serial_in(vpd).as_deref(), Some("MT2301X"));
        for length in 0..vpd.len() - 1 {
            assert_eq!(serial_in(&vpd[..length]), None, "{length}");
        }
    }
}

//! The test `pcie`: the links from each GPU, NIC and NVMe drive to the processor. Speeds are not judged, as an idle
//! device lowers its own.

use proto::hardware::TestResult;
use types::validation::{NARROW_LINKS, Outcome};

use super::result::result;
use crate::{machine::Machine, pci};

/// NVMe, network, display, InfiniBand, and accelerators.
const CLASSES: [&str; 5] = ["0108", "02", "03", "0c06", "12"];

pub(super) fn test(machine: &Machine) -> Vec<TestResult> {
    // The functions of a card share its link.
    let is_tested = |device: &pci::Device| {
        device.address.ends_with(".0") && CLASSES.iter().any(|class| device.class.starts_with(class))
    };
    pci::devices(machine).into_iter().filter(is_tested).filter_map(|device| check(machine, &device)).collect()
}

/// `None` if no link on its way tells its width, as in a virtual machine.
fn check(machine: &Machine, device: &pci::Device) -> Option<TestResult> {
    let width = |address: &str, file: &str| {
        let width = machine.text(format!("sys/bus/pci/devices/{address}/{file}_link_width")).parse::<i64>().ok();
        width.filter(|width| (1..=32).contains(width))
    };
    let path = machine.path(device.file("")).canonicalize().ok()?;
    let names = path.iter().rev().filter_map(|name| name.to_str());
    let way: Vec<&str> = names.take_while(|name| name.contains('.') && name.matches(':').count() == 2).collect();
    // Inside a switch, between the pairs, there is no link.
    let links: Vec<_> = way
        .as_chunks()
        .0
        .iter()
        .filter_map(|[below, above]| {
            Some((*below, width(below, "current")?, width(below, "max")?.min(width(above, "max")?)))
        })
        .collect();
    let narrow: Vec<_> = links.iter().filter(|(_, lanes, most)| lanes < most).collect();
    let words: Vec<_> = narrow
        .iter()
        .map(|(at, lanes, most)| format!("the link of {at} has x{lanes}, and both ends x{most}"))
        .collect();
    let mut found =
        result(&device.address, if narrow.is_empty() { Outcome::Passed } else { Outcome::Failed }, words.join("; "));
    found.numbers.insert("lanes".to_owned(), links.iter().map(|(_, lanes, _)| *lanes).min()?);
    found
        .numbers
        .extend((!narrow.is_empty()).then(|| (NARROW_LINKS.to_owned(), narrow.len().try_into().unwrap_or(i64::MAX))));
    Some(found)
}

//! The test `pcie` checks that each GPU, NIC and NVMe drive answers, and the links from it to the processor.

use std::{fs::File, io::Read as _};

use proto::hardware::TestResult;
use types::validation::{NARROW_LINKS, Outcome};

use super::result::result;
use crate::{machine::Machine, pci};

/// NVMe drives, network adapters and InfiniBand adapters keep the speed of their links.
const STEADY_CLASSES: [&str; 3] = ["0108", "02", "0c06"];
/// GPUs and accelerators lower the speed while they are idle, so it is not judged.
const IDLING_CLASSES: [&str; 2] = ["03", "12"];
const MAX_LANES: i64 = 32;
/// Every register of a device that does not answer reads as all ones. That gives this width and this vendor id.
const WIDTH_WITHOUT_ANSWER: &str = "63";
const VENDOR_WITHOUT_ANSWER: [u8; 2] = [0xff; 2];

pub(super) fn test(machine: &Machine) -> Vec<TestResult> {
    // The functions of a card share its link.
    let is_tested = |device: &pci::Device| {
        device.address.ends_with(".0") && (is_of(device, &STEADY_CLASSES) || is_of(device, &IDLING_CLASSES))
    };
    pci::devices(machine).into_iter().filter(is_tested).filter_map(|device| check(machine, &device)).collect()
}

fn is_of(device: &pci::Device, classes: &[&str]) -> bool {
    classes.iter().any(|class| device.class.starts_with(class))
}

/// Returns `None` if the device answers and no link on its way has a width, as in a virtual machine.
fn check(machine: &Machine, device: &pci::Device) -> Option<TestResult> {
    let Ok(path) = machine.path(device.file("")).canonicalize() else {
        return Some(result(&device.address, Outcome::Failed, "has left the bus"));
    };
    let names = path.iter().rev().filter_map(|name| name.to_str());
    let addresses = names.take_while(|name| name.contains('.') && name.matches(':').count() == 2);
    let way: Vec<Port<'_>> = addresses.map(|address| Port { machine, address }).collect();
    // A silent switch silences all below it, so the one nearest to the processor is named.
    if let Some(silent) = way.iter().rfind(|port| port.is_silent()) {
        return Some(result(&device.address, Outcome::Failed, format!("{} does not answer", silent.address)));
    }

    let mut faults = Vec::new();
    let mut widths = Vec::new();
    let mut narrow_links = 0;
    // Inside a switch, between the pairs, there is no link.
    for [below, above] in way.as_chunks::<2>().0 {
        let Some(most) = below.lanes("max").min(above.lanes("max")) else { continue };
        let lanes = below.lanes("current").unwrap_or(0);
        widths.push(lanes);
        if lanes < most {
            narrow_links += 1;
            faults.push(format!("the link of {} has x{lanes}, and both ends x{most}", below.address));
        }
        if is_of(device, &STEADY_CLASSES) {
            faults.extend(speed_fault(below, above));
        }
    }
    let outcome = if faults.is_empty() { Outcome::Passed } else { Outcome::Failed };
    let mut found = result(&device.address, outcome, faults.join("; "));
    found.numbers.insert("lanes".to_owned(), widths.into_iter().min()?);
    if narrow_links > 0 {
        found.numbers.insert(NARROW_LINKS.to_owned(), narrow_links);
    }
    Some(found)
}

fn speed_fault(below: &Port<'_>, above: &Port<'_>) -> Option<String> {
    let most = below.speed("max")?.min(above.speed("max")?);
    let speed = match below.speed("current") {
        Some(speed) if speed >= most => return None,
        Some(speed) => format!("{speed} GT/s"),
        None => "no known speed".to_owned(),
    };
    Some(format!("the link of {} has {speed}, and both ends {most} GT/s", below.address))
}

/// A port is one end of a link: a device, or a bridge above it.
struct Port<'a> {
    machine: &'a Machine,
    address: &'a str,
}

impl Port<'_> {
    fn file(&self, name: &str) -> String {
        format!("sys/bus/pci/devices/{}/{name}", self.address)
    }

    /// The kernel still lists a device that has fallen off the bus, with the ids that it read at the start.
    fn is_silent(&self) -> bool {
        if self.machine.text(self.file("current_link_width")) == WIDTH_WITHOUT_ANSWER {
            return true;
        }
        let Ok(mut registers) = File::open(self.machine.path(self.file("config"))) else { return false };
        let mut vendor = [0; 2];
        registers.read_exact(&mut vendor).is_ok() && vendor == VENDOR_WITHOUT_ANSWER
    }

    /// Returns the `current` or the `max` width.
    fn lanes(&self, which: &str) -> Option<i64> {
        let lanes = self.machine.text(self.file(&format!("{which}_link_width"))).parse().ok();
        lanes.filter(|lanes| (1..=MAX_LANES).contains(lanes))
    }

    /// Returns the `current` or the `max` speed in GT/s.
    fn speed(&self, which: &str) -> Option<f64> {
        let text = self.machine.text(self.file(&format!("{which}_link_speed")));
        text.split_whitespace().next()?.parse().ok()
    }
}

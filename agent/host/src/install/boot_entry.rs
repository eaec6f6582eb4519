//! The UEFI boot entry of an installed system. It comes after the network's, so the site still decides what boots.

use anyhow::{Context, Result, ensure};

use super::{failure::Failure, loader::Loader};
use crate::machine::Machine;

const LABEL: &str = "Rackgate instance";

/// Fails if the entry cannot be placed, unless the firmware finds the disk without it.
pub(super) fn ensure(machine: &Machine, device: &str, loader: &Loader) -> Result<(), Failure> {
    let before = machine.logged("list the boot entries", machine.run("efibootmgr", &[])).unwrap_or_default();
    let before = Listing::parse(&before);
    match create(machine, device, loader, &before) {
        Err(error) if loader.has_fallback && !before.ends_in_shell() => {
            machine.log(format_args!("the disk has to boot without a boot entry: {error:#}"));
            Ok(())
        }
        result => result.map_err(|error| Failure::other(error.context("cannot create a UEFI boot entry"))),
    }
}

/// Replaces the entry of an earlier installation.
fn create(machine: &Machine, device: &str, loader: &Loader, before: &Listing<'_>) -> Result<()> {
    for old in before.own() {
        machine.logged("remove an old boot entry", machine.run("efibootmgr", &["--bootnum", old, "--delete-bootnum"]));
    }
    let (partition, path) = (loader.partition.to_string(), &loader.path);
    let arguments = ["--create-only", "--disk", device, "--part", &partition, "--loader", path, "--label", LABEL];
    let order = Listing::parse(&machine.run("efibootmgr", &arguments)?).new_order()?;
    let after = machine.run("efibootmgr", &["--bootorder", &order])?;
    let after = Listing::parse(&after);
    ensure!(after.own().any(|own| after.order.contains(&own)), "the firmware does not keep the boot order {order}");
    Ok(())
}

/// What efibootmgr prints.
struct Listing<'a> {
    current: &'a str,
    order: Vec<&'a str>,
    /// Numbers, with labels and device paths.
    entries: Vec<(&'a str, &'a str)>,
}

impl<'a> Listing<'a> {
    fn parse(text: &'a str) -> Self {
        let value = |key: &str| text.lines().find_map(|line| line.strip_prefix(key)).unwrap_or_default().trim();
        let entries = text.lines().filter_map(|line| line.strip_prefix("Boot")?.split_at_checked(4));
        Self {
            current: value("BootCurrent:"),
            order: value("BootOrder:").split(',').filter(|number| !number.is_empty()).collect(),
            entries: entries.filter(|(number, _)| u16::from_str_radix(number, 16).is_ok()).collect(),
        }
    }

    fn entry(&self, number: &str) -> Option<&'a str> {
        self.entries.iter().find(|(own, _)| *own == number).map(|(_, text)| *text)
    }

    fn own(&self) -> impl Iterator<Item = &'a str> {
        let is_own = |text: &str| text.trim_start_matches(['*', ' ']).split('\t').next() == Some(LABEL);
        self.entries.iter().filter(move |(_, text)| is_own(text)).map(|(number, _)| *number)
    }

    fn is_network(&self, number: &str) -> bool {
        self.entry(number).is_some_and(|text| ["MAC(", "PXE", "HTTP"].iter().any(|sign| text.contains(sign)))
    }

    /// Whether the firmware goes from the network to its shell, which never returns.
    fn ends_in_shell(&self) -> bool {
        let others = self.order.iter().filter(|number| **number != self.current && !self.is_network(number));
        let mut active = others.filter_map(|number| self.entry(number)).filter(|text| text.starts_with('*'));
        active.find(|text| !text.contains(LABEL)).is_some_and(|text| text.to_lowercase().contains("shell"))
    }

    /// The order with the own entry directly after the one that has booted this image, or else after the first of a
    /// network, or else last. efibootmgr refuses numbers without an entry, and numbers that come twice.
    fn new_order(&self) -> Result<String> {
        let own = self.own().last().context("the firmware does not list the new boot entry")?;
        let is_lost = self.order.contains(&self.current) && self.entry(self.current).is_none();
        ensure!(!is_lost, "the network's boot entry {} is not listed, and would be lost", self.current);
        let mut order: Vec<&str> = Vec::new();
        for number in self.order.iter().filter(|number| **number != own && self.entry(number).is_some()) {
            if !order.contains(number) {
                order.push(number);
            }
        }
        let network = order.iter().position(|number| *number == self.current);
        let network = network.or_else(|| order.iter().position(|number| self.is_network(number)));
        order.insert(network.map_or(order.len(), |index| index + 1), own);
        Ok(order.join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake::{Host, fails, prints};

    /// Shortened from the output of efibootmgr 18.
    const ENTRIES: &str = "Boot0001* UEFI HTTPv4\tPciRoot(0x0)/Pci(0x1,0x0)/MAC(02005e000001,1)/IPv4(0.0.0.0)/Uri()\n\
                           Boot0002* UEFI: Built-in EFI Shell\tVenMedia(5023b95c)\nBoot0003* UEFI Disk\tPciRoot(0x0)\n\
                           Boot0004* Rackgate instance\tHD(15,GPT)\n";

    fn listing(current: &str, order: &str) -> String {
        format!("BootCurrent: {current}\nBootOrder: {order}\n{ENTRIES}")
    }

    #[test]
    fn the_entry_follows_the_networks_whatever_the_order_has() {
        for (current, order, expected) in [
            ("0001", "0001,0002,2004", Some("0001,0004,0002")),
            ("0001", "0004,0003,0001,0003", Some("0003,0001,0004")),
            ("0009", "0001,0002", Some("0001,0004,0002")),
            ("0009", "0003", Some("0003,0004")),
            ("2004", "2004,0003", None),
        ] {
            assert_eq!(Listing::parse(&listing(current, order)).new_order().ok().as_deref(), expected, "{order}");
        }
    }

    #[test]
    fn an_entry_that_is_not_placed_is_logged_and_fails_if_the_disk_would_not_boot() {
        for (order, has_fallback, boots) in
            [("0001,0003,0002", true, true), ("0001,0003,0002", false, false), ("0001,0002,0003", true, false)]
        {
            for is_refused in [true, false] {
                let machine = Host::new().machine(move |line| match line.contains("--bootorder") && is_refused {
                    true => fails(8, "Could not set BootOrder"),
                    false => prints(listing("0001", order)),
                });
                let result = ensure(&machine, "disk", &Loader { partition: 1, path: String::new(), has_fallback });
                assert_eq!(result.is_ok(), boots, "{order}");
                let said = result.map_or_else(|failure| failure.detail, |()| machine.unsent_log.oldest(999).0.concat());
                assert!(said.contains(if is_refused { "Could not set" } else { "does not keep" }), "{said}");
            }
        }
    }
}

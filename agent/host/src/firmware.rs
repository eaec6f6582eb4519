//! What a tenant can leave in the host's firmware: UEFI load options, and the time of the hardware clock.

use std::fs;

use anyhow::Result;

use crate::machine::{Machine, QUERY_SECS};

/// The label of the installer's boot entries.
const OWN_LABEL: &str = "Rackgate instance";
const BOOT_NEXT: &str = "sys/firmware/efi/efivars/BootNext-8be4df61-93ca-11d2-aa0d-00e098032b8c";

/// Failures are only logged: the disks are what holds a tenant's data.
pub(crate) fn clean(machine: &Machine) {
    if let Some(listing) = machine.logged("list the boot entries", efibootmgr(machine, &[])) {
        if listing.lines().any(|line| line.starts_with("BootNext:")) {
            machine.logged("remove BootNext", remove_boot_next(machine));
        }
        let current = listing.lines().find_map(|line| line.strip_prefix("BootCurrent:")).unwrap_or_default().trim();
        let own_server =
            entries(&listing, "Boot").find(|entry| entry.number == current).and_then(|entry| entry.server());
        let is_left =
            |entry: &Entry| entry.is_for_disk() || entry.server().is_some_and(|server| Some(server) != own_server);
        for entry in entries(&listing, "Boot").filter(|entry| entry.number != current && is_left(entry)) {
            remove(machine, &[], &entry);
        }
    }
    // The firmware runs these before any boot entry.
    for (kind, option) in [("Driver", "--driver"), ("SysPrep", "--sysprep")] {
        let listing = machine.logged(format_args!("list the {kind} options"), efibootmgr(machine, &[option]));
        entries(&listing.unwrap_or_default(), kind).for_each(|entry| remove(machine, &[option], &entry));
    }
    // The system's clock has the boot service's time.
    machine.logged("set the hardware clock", machine.run_within(QUERY_SECS, "hwclock", &["-w", "-u"]));
}

fn efibootmgr(machine: &Machine, arguments: &[&str]) -> Result<String> {
    machine.run_within(QUERY_SECS, "efibootmgr", arguments)
}

/// efibootmgr 18 refuses it on a host that has no `Boot0001`.
fn remove_boot_next(machine: &Machine) -> Result<()> {
    if machine.logged("remove BootNext with efibootmgr", efibootmgr(machine, &["--delete-bootnext"])).is_none() {
        fs::remove_file(machine.path(BOOT_NEXT))?;
    }
    Ok(())
}

fn remove(machine: &Machine, options: &[&str], entry: &Entry) {
    let Entry { kind, number, label, .. } = entry;
    let removed = efibootmgr(machine, &[options, &["--bootnum", number, "--delete-bootnum"]].concat());
    if machine.logged(format_args!("remove {kind}{number}"), removed).is_some() {
        machine.log(format_args!("removed {kind}{number} ({label})"));
    }
}

/// A load option.
struct Entry<'a> {
    kind: &'a str,
    number: &'a str,
    label: &'a str,
    /// Its device path as text, and its data.
    path: &'a str,
}

impl<'a> Entry<'a> {
    /// The URL or storage target that it boots from. An entry without one goes where the site's DHCP says.
    fn server(&self) -> Option<&'a str> {
        let (path, nodes) = (self.path, ["Uri(", "iSCSI(", "NVMEoF("]);
        nodes.iter().find_map(|node| path.split_once(node)?.1.split(')').next()).filter(|server| !server.is_empty())
    }

    /// Whether it names a partition of a disk that is wiped, or a file on any disk. The firmware's entries for whole
    /// drives name neither.
    fn is_for_disk(&self) -> bool {
        let has = |node: &str| self.path.starts_with(node) || self.path.contains(&format!("/{node}"));
        let is_file = self.path.starts_with("File(") || self.path.starts_with('\\');
        self.label == OWN_LABEL || is_file || (has("HD(") && !has("USB(") && !has("Usb"))
    }
}

/// The entries of a `kind` in the output of efibootmgr.
fn entries<'a>(listing: &'a str, kind: &'a str) -> impl Iterator<Item = Entry<'a>> {
    listing.lines().filter_map(move |line| {
        let (number, rest) = line.strip_prefix(kind)?.split_at_checked(4)?;
        let rest = rest.trim_start_matches(['*', ' ']);
        let (label, path) = rest.rsplit_once('\t').unwrap_or((rest, ""));
        number.bytes().all(|digit| digit.is_ascii_hexdigit()).then_some(Entry { kind, number, label, path })
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake::{Host, fails, prints};

    /// In the layout of efibootmgr 18's `show_vars`. The entries are invented.
    const LISTING: &str = "BootNext: 0003\nBootCurrent: 0002\nBootOrder: 0003,0002,2004\n\
        Boot0002* UEFI HTTPv4\tPciRoot(0x0)/Pci(0x1,0x0)/MAC(02005e000001,1)/IPv4(0.0.0.0)/Uri()\n\
        Boot0003* ubuntu\tHD(15,GPT,9f2c,0x2800,0x35000)/File(\\EFI\\ubuntu\\shimx64.efi)\n\
        Boot0004* UEFI: Built-in EFI Shell\tVenMedia(5023b95c-db26-429b-a648-bd47664c8012)\n\
        Boot0005* UEFI QEMU NVMe Ctrl\tPciRoot(0x0)/Pci(0x3,0x0)/NVMe(0x1,00-00-00-00-00-00-00-00)\n\
        Boot0006* Virtual media\tPciRoot(0x0)/Pci(0x14,0x0)/USB(13,0)/HD(1,MBR,0x1,0x800,0x800)\n\
        Boot0007* PXE\tPciRoot(0x0)/Pci(0x2,0x0)/MAC(02005e000002,1)\n\
        Boot000A  PXE\tMAC(1)\tPciRoot(0x0)/Pci(0x3,0x0)/Sata(0,65535,0)/HD(1,GPT,77aa,0x800,0x800)/\\a.efi\n\
        Boot000B* Rackgate instance\n\
        Boot000C* any disk\tFile(\\EFI\\evil.efi)\n\
        Boot000D* UEFI HTTPv4\tPciRoot(0x0)/Pci(0x1,0x0)/MAC(02005e000001,1)/IPv4(0.0.0.0)/Uri(http://192.0.2.9/a.efi)\n\
        Boot000E* SAN\tPciRoot(0x0)/Pci(0x1,0x0)/MAC(02005e000001,1)/IPv4(192.0.2.9)/iSCSI(iqn.2026-01.example:a,1)\n\
        Boot000F* UEFI HTTPv4\tPciRoot(0x0)/Pci(0x2,0x0)/MAC(02005e000002,1)/IPv4(0.0.0.0)/Uri()\n";

    #[test]
    fn what_a_tenant_has_left_goes_and_the_firmwares_entries_stay() {
        let host = Host::new();
        host.write(BOOT_NEXT, "");
        let machine = host.machine(|line| match line.trim() {
            "efibootmgr" => prints(LISTING),
            "efibootmgr --driver" => prints("DriverOrder: 0000\nDriver0000* x\tHD(1,GPT,77aa,0x800,0x800)\n"),
            "efibootmgr --sysprep" => prints("No SysPrepOrder is set\nSysPrep0001* y\tFile(\\y.efi)\n"),
            "efibootmgr --delete-bootnext" => fails(17, "Boot entry 0001 does not exist"),
            "efibootmgr --bootnum 0003 --delete-bootnum" => fails(15, "Could not delete variable"),
            _ => prints(""),
        });
        clean(&machine);
        let removed = host.ran("--delete-bootnum").join(",").replace("efibootmgr ", "").replace("--bootnum ", "");
        assert_eq!(
            removed.replace(" --delete-bootnum", ""),
            "0003,000A,000B,000C,000D,000E,--driver 0000,--sysprep 0001"
        );
        assert!(!host.path(BOOT_NEXT).exists());
        assert_eq!(host.ran("hwclock"), ["hwclock -w -u"]);
        let log = machine.unsent_log.oldest(usize::MAX).0.join("\n");
        assert!(log.contains("cannot remove Boot0003: efibootmgr ended with status 15"), "{log}");
    }
}

//! The boot loader in an image.

use super::{failure::Failure, layout::Layout, medium::Medium};

/// Processors, and how the names of UEFI programs for them end.
const PROCESSORS: [(&str, &str); 4] = [("x86_64", "x64"), ("aarch64", "aa64"), ("x86", "ia32"), ("riscv64", "riscv64")];

/// What the firmware has to start.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Loader {
    pub(super) partition: u32,
    /// With backslashes.
    pub(super) path: String,
    /// Whether the firmware also finds a loader without a boot entry.
    pub(super) has_fallback: bool,
}

impl Loader {
    /// That for this processor on the first EFI system partition that has one.
    pub(super) fn find(medium: &Medium<'_>, layout: &Layout) -> Result<Self, Failure> {
        let (own, mut foreign) = (std::env::consts::ARCH, None);
        let partitions = layout.areas.iter().filter_map(|area| Some((area.extent, area.partition.as_ref()?)));
        for (extent, partition) in partitions.filter(|(_, partition)| partition.is_esp) {
            medium.load(extent).map_err(Failure::invalid)?;
            let place = format!("{}@@{}", medium.path, extent.start);
            let listing = medium.machine.run("mdir", &["-i", &place, "-/", "-a", "-b", "::"]);
            let listing = medium.machine.logged("read an EFI system partition", listing).unwrap_or_default();
            for (processor, ending) in PROCESSORS {
                match Self::among(&listing, partition.number, ending) {
                    Some(loader) if processor == own => return Ok(loader),
                    Some(_) => foreign = foreign.or(Some(processor)),
                    None => {}
                }
            }
        }
        Err(Failure::invalid(match foreign {
            Some(other) => format!("its boot loader is for {other}, and the host's processor is {own}"),
            None => format!("it has no EFI system partition with a boot loader for {own}"),
        }))
    }

    /// Prefers the distribution's own loader: shim in the fallback path puts the disk first in the boot order.
    fn among(listing: &str, partition: u32, ending: &str) -> Option<Self> {
        let find = |name: &str, in_fallback: bool| {
            listing.lines().filter_map(|line| line.strip_prefix("::")).find(|path| {
                let path = path.to_lowercase();
                matches!(path.split('/').collect::<Vec<_>>()[..], ["", "efi", vendor, file]
                    if file == format!("{name}{ending}.efi") && (vendor == "boot") == in_fallback)
            })
        };
        let fallback = find("boot", true);
        let path = ["shim", "grub", "systemd-boot"].into_iter().find_map(|name| find(name, false)).or(fallback)?;
        Some(Self { partition, path: path.replace('/', "\\"), has_fallback: fallback.is_some() })
    }
}

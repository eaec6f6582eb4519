//! Rules and switches of release 3892588, the first one.
//!
//! Its shipped pack does not load any more, and would not drive hosts: it offers no work orders. Unedited, it stands for
//! the pack of release 4a98ad9f. That never changes, so the directory that still has the old files does not become a
//! new offer with each later release. An edited pack needs `sitectl rules upgrade`.

use rules::{HardwareHealth, Reported, Site};
use store::PackFile;

use super::{paths::is_script, shipped::ShippedPack};

const RELEASE: &str = "3892588";
const NEXT_RELEASE: &str = "4a98ad9f";
/// Content hashes of their shipped packs.
pub(super) const HASH: &str = "83e4936671bbc618d66d4f3cd241d490633a65bcadc0c889ff359f300a877da6";
pub(super) const SUCCESSOR_HASH: &str = "4f9352981cc41d3077c68da7fc057bb89cc82b09a6a398ce722da7b2fb019123";

pub(super) const REPLACED: &str =
    "the unedited rules of release 3892588 cannot be used any more: those of release 4a98ad9f take their place";

/// The pack that takes the place of `files`, if their rules are the unedited ones of the first release.
pub(super) fn successor(files: &[PackFile]) -> Option<Vec<PackFile>> {
    let scripts = |files: &[PackFile]| {
        let mut scripts: Vec<PackFile> = files.iter().filter(|file| is_script(&file.path)).cloned().collect();
        scripts.sort_by(|one, other| one.path.cmp(&other.path));
        scripts
    };
    let is_unedited = scripts(files) == scripts(&ShippedPack::of_release(RELEASE)?.files());
    if is_unedited { ShippedPack::of_release(NEXT_RELEASE).map(ShippedPack::files) } else { None }
}

/// Turns off the switches that a site has to set today, and that were off in the first release unless it set them.
/// Returns a warning if there were any.
pub fn turn_unset_switches_off(site: &mut Site) -> Option<String> {
    let mut lines = Vec::new();
    for (name, switch) in [
        ("attestation", &mut site.attestation),
        ("bom_validation", &mut site.bom_validation),
        ("dpf", &mut site.dpf),
        ("infiniband", &mut site.infiniband),
        ("nvlink", &mut site.nvlink),
        ("spdm", &mut site.spdm),
        ("supernics", &mut site.supernics),
    ] {
        if switch.known().is_none() {
            *switch = Reported::Known(false);
            lines.push(format!("{name} = false"));
        }
    }
    if site.hardware_health.known().is_none() {
        site.hardware_health = Reported::Known(HardwareHealth::Disabled);
        lines.push("hardware_health = \"disabled\"".to_owned());
    }
    (!lines.is_empty()).then(|| {
        format!(
            "the site comes from release {RELEASE}, so what [site] does not set stays off, and hosts are not checked \
             for it; set each to what the site has: {}",
            lines.join(", ")
        )
    })
}

#[cfg(test)]
mod tests {
    use super::{super::files::load_pack_files, *};

    #[test]
    fn only_the_unedited_pack_has_a_successor() {
        let mut files = ShippedPack::of_release(RELEASE).unwrap().files();
        files.retain(|file| is_script(&file.path));
        assert_eq!(load_pack_files(successor(&files).unwrap()).unwrap().hash(), SUCCESSOR_HASH);
        files.push(PackFile { path: "own.rhai".into(), text: String::new() });
        assert_eq!(successor(&files), None);
    }

    #[test]
    fn only_unset_switches_are_turned_off() {
        let mut site = Site { spdm: true.into(), ..Site::default() };
        let warning = turn_unset_switches_off(&mut site).unwrap();
        assert!(warning.contains("attestation = false") && !warning.contains("spdm"), "{warning}");
        assert_eq!(site.spdm.known(), Some(&true));
        let rules = load_pack_files(ShippedPack::current().files()).unwrap();
        assert_eq!(rules.unset_switches(&site), []);
        assert_eq!(turn_unset_switches_off(&mut site), None);
    }
}

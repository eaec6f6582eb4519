//! The firmware of hosts: which files there are, which each host has, and what has become of them.

mod board;
mod catalogue;
mod files;
mod measurements;
mod passwords;

use std::collections::{BTreeMap, BTreeSet};

use types::measured_boot::{Bundle, Policy};

pub(crate) use self::{
    board::{Board, Upload},
    catalogue::Catalogue,
    files::{Component, File, Flaw, Maker},
    measurements::{evidence, pcr0},
    passwords::Passwords,
};

/// What the world knows of firmware beyond each host's [`Board`]. Hosts are named by their index.
#[derive(Debug)]
pub(crate) struct Firmware {
    pub(crate) catalogue: Catalogue,
    /// The site file approves these.
    pub(crate) bundles: Vec<Bundle>,
    /// How far each file has ever come on any host.
    pub(crate) stages: BTreeMap<File, Stage>,
    /// What has happened to each file since it was last published.
    pub(crate) trials: BTreeMap<File, Trial>,
    /// The controller reads these from the catalogue at its next pass.
    pub(crate) just_published: Vec<File>,
    /// An operator has asked for the update of these hosts.
    pub(crate) requested: BTreeSet<usize>,
    /// These hosts were on offer when the judge last looked.
    pub(crate) last_offered: Vec<usize>,
    /// The images of these hosts have yet to enrol with the token from their boot script.
    pub(crate) tokens: BTreeMap<usize, String>,
}

/// How far a file has come on a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stage {
    /// The BMC shows its version.
    Active,
    Booted,
    /// The host has booted, and a bundle approves its UEFI.
    Rentable,
}

/// The first updates with a file.
#[derive(Debug, Default)]
pub(crate) struct Trial {
    /// These hosts were in an update when the file was published.
    pub(crate) overtaken: BTreeSet<usize>,
    /// These hosts were sent the file unasked, since an operator last resumed its updates.
    pub(crate) recipients: BTreeSet<usize>,
}

/// A new site has approved the firmware with which its hosts were delivered.
impl Default for Firmware {
    fn default() -> Self {
        Self {
            catalogue: Catalogue::default(),
            bundles: Maker::ALL.map(|maker| measurements::bundle(&File::delivered(maker, Component::Uefi))).into(),
            stages: BTreeMap::new(),
            trials: BTreeMap::new(),
            just_published: Vec::new(),
            requested: BTreeSet::new(),
            last_offered: Vec::new(),
            tokens: BTreeMap::new(),
        }
    }
}

impl Firmware {
    /// Returns the part `attestation` of the site file.
    pub(crate) fn policy(&self) -> Policy {
        let mut policy = Policy::default();
        policy.bundles.clone_from(&self.bundles);
        policy
    }

    pub(crate) fn is_approved(&self, uefi: &File) -> bool {
        let measured = pcr0(uefi);
        self.bundles.iter().any(|bundle| bundle.pcr0 == measured)
    }

    /// Adds the bundle of a UEFI that no host of the site needs to have booted.
    pub(crate) fn approve(&mut self, uefi: &File) {
        self.bundles.push(measurements::bundle(uefi));
    }

    /// Notes how far the files of a host have come.
    pub(crate) fn note_stages(&mut self, board: &Board, has_booted: bool) {
        let files = [&board.bmc, &board.uefi];
        // An approval also counts if the host has begun another restart by now.
        let has_booted = has_booted || files.iter().all(|file| self.stages.get(*file) >= Some(&Stage::Booted));
        for file in files {
            let known = self.stages.get(file).copied();
            if known == Some(Stage::Rentable) {
                continue;
            }
            let stage = if !has_booted {
                Stage::Active
            } else if self.is_approved(&board.uefi) {
                Stage::Rentable
            } else {
                Stage::Booted
            };
            if known < Some(stage) {
                self.stages.insert(file.clone(), stage);
            }
        }
    }

    /// Whether a BMC has ever shown the version of a file, with whichever file.
    pub(crate) fn was_version_shown(&self, file: &File) -> bool {
        self.stages.keys().any(|other| other.sound() == file.sound())
    }
}

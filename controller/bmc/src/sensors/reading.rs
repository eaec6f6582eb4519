//! What a pass has read, and which faults that ends. Pure.

use sha2::{Digest as _, Sha256};

use super::{
    faults::{Fault, FaultClass, class_of, faults},
    part::{Part, PartKind},
};

/// Where a BMC has what a quick pass reads.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Layout {
    pub(super) systems: String,
    pub(super) chassis: String,
    /// These are the paths of collections.
    pub(super) leak_detectors: Vec<String>,
    /// These resources are ordinary sensors that detect leaks, or have such sensors in their lists.
    pub(super) leak_sensors: Vec<String>,
    /// A search for leak detectors has been completed.
    pub(super) is_searched: bool,
    pub(super) expand: Option<&'static str>,
}

impl Layout {
    /// Whether it leads to leak detectors.
    #[must_use]
    pub fn has_leak_detectors(&self) -> bool {
        !self.leak_detectors.is_empty() || !self.leak_sensors.is_empty()
    }

    /// Adds the leak sensors of another layout. Only a full pass finds those whose paths do not say what they are.
    pub fn add_leak_sensors_of(&mut self, other: &Self) {
        for resource in &other.leak_sensors {
            self.add_leak_sensor(resource);
        }
    }

    pub(super) fn add_leak_sensor(&mut self, resource: &str) {
        if !self.leak_sensors.iter().any(|known| known == resource) {
            self.leak_sensors.push(resource.to_owned());
        }
    }

    /// Has the next quick pass look for leak detectors again, after it has read the known ones.
    pub fn search_again(&mut self) {
        self.is_searched = false;
    }
}

/// Returns what stands for a path. It is stored, so it must never change.
pub(super) fn digest(path: &str) -> u32 {
    Sha256::digest(path).first_chunk().copied().map_or(0, u32::from_be_bytes)
}

/// What one pass has read.
#[derive(Debug, Clone, Default, PartialEq)]
#[non_exhaustive]
pub struct Reading {
    /// Each once.
    pub parts: Vec<Part>,
    /// Why some resources could not be read. If there are any, a part that is not listed may still be there.
    pub unread: Vec<String>,
    /// The BMC links to these resources, but does not have them. Some BMCs always have a few such links.
    pub dead_links: Vec<String>,
    /// The labels of parts that the machine has had and now lacks. A caller that knows its past fills them in.
    pub missing: Vec<String>,
    /// A system is not on, so its BMC may call parts absent, or not list them.
    pub is_off: bool,
    /// The power of the host's own system, if the BMC has shown that.
    pub power: Option<crate::PowerState>,
    /// For the next quick pass; `None` if that has to find it out again.
    pub layout: Option<Layout>,
    /// The BMC has been asked for these resources, and has not handed them out.
    pub refused: Vec<String>,
    /// Those of them that it has handed out before. [`super::EverRead`] fills them in.
    pub lost: Vec<String>,
    /// The passes before it were incomplete too. A caller that knows them fills this in.
    pub is_gap_lasting: bool,
    /// These are the entries of `unread`, if `refused` explains all of them.
    pub(super) refusals: Vec<String>,
    /// These are the digests of the paths that were read.
    pub(super) read: Vec<u32>,
    /// A list of active faults may not have been read.
    pub(super) lacks_events: bool,
}

impl Reading {
    /// Whether all has been read that the BMC shows.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.unread.is_empty() && !self.parts.is_empty()
    }

    /// Whether all has been read but resources that have never been readable, such as those that need a licence.
    #[must_use]
    pub fn has_all_that_is_readable(&self) -> bool {
        !self.parts.is_empty() && self.lost.is_empty() && self.unread.iter().all(|why| self.refusals.contains(why))
    }

    /// Whether it shows all that this BMC will show of a host that is on. A resource that has never been readable does not
    /// count against that for good.
    #[must_use]
    pub fn shows_all_parts(&self) -> bool {
        !self.is_off && (self.is_complete() || (self.is_gap_lasting && self.has_all_that_is_readable()))
    }

    /// Returns the name and the serial number of each GPU that shows one.
    pub fn gpu_serials(&self) -> impl Iterator<Item = (&str, &str)> {
        let gpus = self.parts.iter().filter(|part| part.is_gpu && !part.is_absent());
        gpus.filter_map(|part| Some((part.name.as_str(), part.serial.as_deref()?)))
    }

    /// Returns an entry for each adapter that can have InfiniBand ports, with its serial number if it shows one. Adapters
    /// on one board share theirs.
    #[must_use]
    pub fn adapter_serials(&self) -> Vec<Option<String>> {
        let adapters = self.parts.iter().filter(|part| part.may_be_infiniband && !part.is_absent());
        adapters.map(|part| part.serial.clone()).collect()
    }

    /// Returns the faults of its parts, followed by one for each missing part.
    #[must_use]
    pub fn faults(&self) -> Vec<Fault> {
        let mut all = faults(&self.parts);
        all.extend(self.missing.iter().cloned().map(Fault::of_missing_part));
        all
    }

    /// Whether it speaks for the end of an earlier fault that is not among its own. A part that is missing, out of order
    /// or without a verdict does not.
    #[must_use]
    pub fn shows_end_of(&self, fault: &Fault) -> bool {
        if fault.is_of_missing_part() {
            return self.shows_all_parts();
        }
        let Some(part) = self.part_with(fault) else {
            // An entry of a list of active faults has no other way to end.
            return fault.is_of(PartKind::Event)
                && self.has_all_that_is_readable()
                && !self.lacks_events
                && !self.is_off;
        };
        // A BMC that has yet to find its parts has nothing bad to sum up.
        let sums_up = matches!(part.kind, PartKind::System | PartKind::Chassis);
        if sums_up && !self.has_all_that_is_readable() {
            return false;
        }
        part.is_judged() && class_of(part) != Some(FaultClass::Broken)
    }

    fn part_with(&self, fault: &Fault) -> Option<&Part> {
        // A member of a list such as `Thermal` gets another place when one before it goes.
        let resource = fault.path.split('#').next();
        // A stored fault can name a leak sensor as an ordinary sensor.
        let was_sensor = |part: &Part| part.is_leak_sensor && fault.part == format!("sensor {}", part.name);
        let is_namesake =
            |part: &&Part| part.path.split('#').next() == resource && (part.label() == fault.part || was_sensor(part));
        let namesakes: Vec<&Part> = self.parts.iter().filter(is_namesake).collect();
        match namesakes.as_slice() {
            // The pass that has found the fault may have read only the part's second listing.
            [] => self.parts.iter().find(|part| part.other_paths.contains(&fault.path)),
            [only] => Some(*only),
            several => several.iter().copied().find(|part| part.path == fault.path),
        }
    }
}

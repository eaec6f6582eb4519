//! What a pass has read, and which faults that ends. Pure.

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
    /// A search for leak detectors has been completed.
    pub(super) is_searched: bool,
    pub(super) expand: Option<&'static str>,
}

impl Layout {
    /// Whether it leads to a collection of leak detectors.
    #[must_use]
    pub fn has_leak_detectors(&self) -> bool {
        !self.leak_detectors.is_empty()
    }

    /// Has the next quick pass look for leak detectors again, after it has read the known ones.
    pub fn search_again(&mut self) {
        self.is_searched = false;
    }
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
    /// For the next quick pass; `None` if that has to find it out again.
    pub layout: Option<Layout>,
}

impl Reading {
    /// Whether all has been read that the BMC shows.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.unread.is_empty() && !self.parts.is_empty()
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
            return self.is_complete() && !self.is_off;
        }
        let Some(part) = self.part_with(fault) else {
            // An entry of a list of active faults has no other way to end.
            return fault.is_of(PartKind::Event) && self.is_complete() && !self.is_off;
        };
        // A BMC that has yet to find its parts has nothing bad to sum up.
        let sums_up = matches!(part.kind, PartKind::System | PartKind::Chassis);
        if sums_up && !self.is_complete() {
            return false;
        }
        part.is_judged() && class_of(part) != Some(FaultClass::Broken)
    }

    fn part_with(&self, fault: &Fault) -> Option<&Part> {
        // A member of a list such as `Thermal` gets another place when one before it goes.
        let resource = fault.path.split('#').next();
        let is_namesake = |part: &&Part| part.path.split('#').next() == resource && part.label() == fault.part;
        let namesakes: Vec<&Part> = self.parts.iter().filter(is_namesake).collect();
        match namesakes.as_slice() {
            // The pass that has found the fault may have read only the part's second listing.
            [] => self.parts.iter().find(|part| part.other_paths.contains(&fault.path)),
            [only] => Some(*only),
            several => several.iter().copied().find(|part| part.path == fault.path),
        }
    }
}

//! Resolves what a whole pack says about itself: `based_on` and `enforces_reservations`.

use std::sync::Arc;

use super::resolver::Resolver;
use crate::{
    ir::{diagnostic::Place, release_line::stated_releases},
    lang::declare::Declarations,
};

impl Resolver<'_> {
    /// Returns the release that the pack states. Only the controller knows which releases there are, and checks the name.
    pub(super) fn based_on(&mut self, declarations: &Declarations) -> Option<(Arc<str>, Place)> {
        let (first, others) = declarations.based_on.split_first()?;
        for other in others {
            let message = format!("{} states the pack's release already", first.place);
            self.diagnostics.error("based-on", &other.place, message, "keep one `based_on` in the pack");
        }
        let text = self.sources.get(&first.place.file);
        if text.and_then(|text| stated_releases(text).next()) != Some(&first.name) {
            let message = "an upgrade would not find this release in the file's text";
            self.diagnostics.error("based-on", &first.place, message, "put `based_on(\"…\");` on a line of its own");
        }
        Some((first.name.clone(), first.place.clone()))
    }

    /// Packs from before 0.7.0 have neither of the two verbs. Their releases enforced reservations if any file had the name
    /// of the fact, so that still counts for a pack that states no release.
    pub(super) fn enforces_reservations(&self, declarations: &Declarations) -> bool {
        if !declarations.enforces_reservations.is_empty() {
            return true;
        }
        declarations.based_on.is_empty() && self.sources.values().any(|text| text.contains("reserved_for"))
    }
}

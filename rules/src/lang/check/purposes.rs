//! Finds the purposes that nothing in a pack has. They are warnings, as packs from before `purpose(…)` have to load.

use crate::ir::{
    diagnostic::{Diagnostic, Place},
    pack::Pack,
    purpose::Purpose,
};

/// No site can serve tenants without these, so an empty declaration does not end their warning.
const ESSENTIAL: [Purpose; 3] = [Purpose::Free, Purpose::Assigned, Purpose::InUse];

impl Pack {
    /// Returns a warning for each purpose that no state, probe or classification has, unless the pack declares it empty.
    #[must_use]
    pub fn missing_purposes(&self) -> Vec<Diagnostic> {
        let mut warnings = Vec::new();
        for purpose in Purpose::all() {
            let is_optional = !ESSENTIAL.contains(&purpose);
            let is_declared = self.purposes.declared.contains_key(&purpose);
            if (is_optional && is_declared) || !self.names_for(purpose).is_empty() {
                continue;
            }
            let name = purpose.name();
            let kind = purpose.kind().name();
            let or_none = if is_optional { ", or with `[]` if the pack needs none" } else { "" };
            warnings.push(Diagnostic {
                place: Place { file: "".into(), line: 0, column: 0 },
                check: "no-purpose",
                message: format!("no {kind} has the purpose `{name}`: \"{}\"", purpose.meaning()),
                hint: format!("declare `purpose(\"{name}\", …)` with the {kind} that has it{or_none}"),
            });
        }
        warnings
    }
}

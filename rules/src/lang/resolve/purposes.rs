//! Resolves `purpose`. Only a declaration can be an error: a pack without any always loads.

use std::sync::Arc;

use super::resolver::Resolver;
use crate::{
    ir::{
        diagnostic::{Place, did_you_mean},
        purpose::{Purpose, PurposeKind},
        purposes::Purposes,
    },
    lang::declare::Declarations,
};

/// A host in a state for one of these may have somebody's data. If the state were `free` too, a host that is added in it
/// would skip its first wipe.
const NEVER_FREE: [Purpose; 4] = [Purpose::Assigned, Purpose::Failed, Purpose::PhaseSetup, Purpose::PhaseCleaning];

/// How many patterns one purpose can have. The controller compares a host's state with each.
const MAX_PATTERNS: usize = 256;

impl Resolver<'_> {
    pub(super) fn purposes(&mut self, declarations: &Declarations) -> Purposes {
        let mut purposes = Purposes::default();
        let errors_before = self.diagnostics.0.len();
        for line in &declarations.purposes {
            let Some(purpose) = Purpose::all().find(|purpose| purpose.name() == &*line.name) else {
                let known = Purpose::all().map(Purpose::name);
                self.diagnostics.unknown("unknown-purpose", &line.place, "purpose", &line.name, known);
                continue;
            };
            let patterns = purposes.declared.entry(purpose).or_default();
            for pattern in &line.value {
                if patterns.len() == MAX_PATTERNS {
                    let message = format!("purpose `{}` has more than {MAX_PATTERNS} names", line.name);
                    self.diagnostics.error("limit", &line.place, message, "write `Group/*` for a group of states");
                    return purposes;
                }
                self.check_pattern(purpose, pattern, &line.place);
                patterns.push(Arc::from(pattern.as_str()));
            }
        }
        // A misspelt name would show as a contradiction, too.
        if self.diagnostics.0.len() == errors_before {
            self.check_contradictions(&purposes, declarations);
            self.check_reported_classifications(&purposes, declarations);
        }
        purposes
    }

    /// Reports a pattern that matches no name of the pack.
    fn check_pattern(&mut self, purpose: Purpose, pattern: &str, place: &Place) {
        let (check, known) = match purpose.kind() {
            PurposeKind::State => ("unknown-state", &self.names.states),
            PurposeKind::Probe => ("unknown-probe", &self.names.probes),
            PurposeKind::Classification => ("unknown-classification", &self.names.classifications),
        };
        let is_known = |pattern: &str| known.keys().any(|name| purpose.matches(pattern, name));
        if is_known(pattern) {
            return;
        }
        let kind = purpose.kind().name();
        let after_rename = format!("name the {kind} that has the purpose `{}` now, or remove the name", purpose.name());
        let hint = if is_known(&format!("{pattern}/*")) {
            format!("write `{pattern}/*` for all states of the group")
        } else if purpose.is_default_of(pattern) {
            // A default is no misspelling: the pack has renamed it, and a similar name would be a wrong guess.
            after_rename
        } else {
            did_you_mean(pattern, known.keys().map(|name| &**name), || after_rename)
        };
        self.diagnostics.error(check, place, format!("unknown {kind} `{pattern}`"), hint);
    }

    /// Reports a purpose whose classifications lack the default one. Agents and monitors go on reporting that name, so a
    /// pack that has replaced it would let hosts past their alerts.
    fn check_reported_classifications(&mut self, purposes: &Purposes, declarations: &Declarations) {
        for purpose in Purpose::all().filter(|purpose| purpose.kind() == PurposeKind::Classification) {
            let mut lines = declarations.purposes.iter().filter(|line| &*line.name == purpose.name());
            let Some(line) = lines.find(|line| !line.value.is_empty()) else { continue };
            for reported in purpose.defaults().iter().filter(|name| !purposes.includes(purpose, name)) {
                let message = format!("purpose `{}` lacks `{reported}`, which agents and monitors report", line.name);
                let hint = "keep that name here and in the gates, and add your own beside it";
                self.diagnostics.error("purpose", &line.place, message, hint);
            }
        }
    }

    /// Reports purposes that contradict each other, at the last line that declares one of the two.
    fn check_contradictions(&mut self, purposes: &Purposes, declarations: &Declarations) {
        let states = || self.names.states.keys();
        let mut report = |both: [Purpose; 2], message: String, hint: &str| {
            let names = both.map(Purpose::name);
            if let Some(line) = declarations.purposes.iter().rfind(|line| names.contains(&&*line.name)) {
                self.diagnostics.error("purpose", &line.place, message, hint);
            }
        };
        for other in NEVER_FREE {
            let mut free = states().filter(|state| purposes.includes(Purpose::Free, state));
            if let Some(state) = free.find(|state| purposes.includes(other, state)) {
                let message = format!("state `{state}` cannot have both purposes `free` and `{}`", other.name());
                report([Purpose::Free, other], message, "declare one of them without this state");
            }
        }
        let mut in_use = states().filter(|state| purposes.includes(Purpose::InUse, state));
        if let Some(state) = in_use.find(|state| !purposes.includes(Purpose::Assigned, state)) {
            let message = format!("state `{state}` has the purpose `in_use`, but not `assigned`");
            report([Purpose::InUse, Purpose::Assigned], message, "add it to `purpose(\"assigned\", …)`");
        }
    }
}

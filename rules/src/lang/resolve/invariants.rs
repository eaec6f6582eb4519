//! Resolves `never`. A name with a slip would make an invariant hold for nothing, so each has to be declared.

use super::resolver::Resolver;
use crate::{
    ir::{
        invariant::{Event, Invariant},
        view::{BootTarget, ScoutTask},
    },
    lang::declare::{EventDecl, InvariantDecl, Named},
};

impl Resolver<'_> {
    /// Adds invariants to those that are resolved.
    pub(super) fn add_invariants(&mut self, declared: &[Named<InvariantDecl>], all: &mut Vec<Invariant>) {
        for decl in declared {
            if decl.value.events.is_empty() {
                let hint =
                    "add `.does(…)`, `.interrupts()`, `.destroys()`, `.enters(…)`, `.boots(…)` or `.allocates()`";
                self.diagnostics.error("no-event", &decl.place, "this does not say what must never happen", hint);
            }
            if all.iter().any(|other| other.name == decl.name) {
                self.diagnostics.error(
                    "duplicate",
                    &decl.place,
                    "another invariant has these words",
                    "tell them apart",
                );
            }
            let events = decl.value.events.iter().filter_map(|event| self.event(event)).collect();
            let conditions = decl
                .value
                .conditions
                .iter()
                .filter_map(|(guard, polarity)| Some((self.host_guard(guard)?, *polarity)))
                .collect();
            all.push(Invariant { name: decl.name.clone(), place: decl.place.clone(), events, conditions });
        }
    }

    fn event(&mut self, event: &EventDecl) -> Option<Event> {
        match event {
            EventDecl::Plain(event) => Some(event.clone()),
            EventDecl::Enters(state) => self.prefixes(std::slice::from_ref(state)).pop().map(Event::Enters),
            EventDecl::Boots(target) => {
                let what = ("unknown-boot-target", "boot target");
                self.one_of(BootTarget::ALL, BootTarget::name, what, &target.name, &target.place).map(Event::Boots)
            }
            EventDecl::Does(action) => {
                let tasks = ScoutTask::ALL.map(ScoutTask::action);
                let known = self.names.actions.keys().map(|name| &**name).chain(tasks.iter().map(String::as_str));
                if !known.clone().any(|known| *known == *action.name) {
                    self.diagnostics.unknown("unknown-action", &action.place, "action", &action.name, known);
                }
                Some(Event::Does(action.name.clone()))
            }
        }
    }
}

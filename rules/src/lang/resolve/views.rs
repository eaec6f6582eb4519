//! Resolves `tenant_sees`, `scout_task`, `boots`, `console`, `infiniband_member`, `pins_firmware`, and what alerts prevent.

use std::sync::Arc;

use super::resolver::Resolver;
use crate::{
    ir::{
        diagnostic::Place,
        view::{BootTarget, BootView, ConsoleUse, Prevented, ScoutTask, ScoutView, TenantState, TenantView, Views},
    },
    lang::declare::Declarations,
};

impl Resolver<'_> {
    pub(super) fn views(&mut self, declarations: &Declarations) -> Views {
        let mut tenant = Vec::new();
        for decl in &declarations.tenant_views {
            let what = ("unknown-tenant-state", "state of an instance");
            let state = self.one_of(TenantState::ALL, TenantState::name, what, &decl.name, &decl.place);
            let guard = self.host_guard(&decl.value.guard);
            if let (Some(state), Some(guard)) = (state, guard) {
                tenant.push(TenantView { state, guard, detail: decl.value.detail.as_str().into() });
            }
        }
        let mut scout = Vec::new();
        for decl in &declarations.scout_tasks {
            let what = ("unknown-task", "task of the discovery image");
            let task = self.one_of(ScoutTask::ALL, ScoutTask::name, what, &decl.name, &decl.place);
            let guard = self.guard(&decl.value);
            scout.extend(task.zip(guard).map(|(task, guard)| ScoutView { task, guard }));
        }
        let mut prevents: Vec<(Prevented, Arc<str>)> = Vec::new();
        for classification in &declarations.classifications {
            for what in &classification.value {
                let words = ("unknown-prevented", "thing to prevent");
                let known = self.one_of(Prevented::ALL, Prevented::name, words, &what.name, &what.place);
                prevents.extend(known.map(|known| (known, classification.name.clone())));
            }
        }
        let mut consoles = Vec::new();
        for decl in &declarations.consoles {
            let what = ("unknown-console-use", "use of a console");
            let used = self.one_of(ConsoleUse::ALL, ConsoleUse::name, what, &decl.name, &decl.place);
            consoles.extend(used.zip(self.host_guard(&decl.value)));
        }
        Views {
            tenant,
            scout,
            boots: self.boots(declarations),
            consoles,
            infiniband_members: declarations
                .infiniband_members
                .iter()
                .filter_map(|decl| self.host_guard(decl))
                .collect(),
            pins: declarations.pins.iter().filter_map(|decl| self.host_guard(decl)).collect(),
            prevents,
            judged_by: self.judged_by(declarations),
        }
    }

    fn boots(&mut self, declarations: &Declarations) -> Vec<BootView> {
        let mut lines = Vec::new();
        for decl in &declarations.boots {
            let what = ("unknown-boot-target", "boot target");
            let target = self.one_of(BootTarget::ALL, BootTarget::name, what, &decl.name, &decl.place);
            let guard = self.host_guard(&decl.value);
            lines.extend(target.zip(guard).map(|(target, guard)| BootView { target, guard }));
        }
        lines
    }

    /// Finds the value that a pack names. `what` is the name of the check, and the kind of the value, for the error if
    /// there is none.
    pub(super) fn one_of<T: Copy, const N: usize>(
        &mut self,
        all: [T; N],
        word: fn(T) -> &'static str,
        what: (&'static str, &str),
        name: &str,
        place: &Place,
    ) -> Option<T> {
        let found = all.into_iter().find(|one| word(*one) == name);
        if found.is_none() {
            self.diagnostics.unknown(what.0, place, what.1, name, all.map(word));
        }
        found
    }

    /// Number of the report whose alerts count for `prevents`.
    fn judged_by(&mut self, declarations: &Declarations) -> Option<usize> {
        let prevents = declarations.classifications.iter().flat_map(|classification| &classification.value).next();
        match (declarations.judged_by.as_slice(), prevents) {
            ([], None) => None,
            ([], Some(first)) => {
                let message = "the pack does not say in which report alerts prevent this";
                self.diagnostics.error("judged-by", &first.place, message, "add `judged_by(\"report\")` to one file");
                None
            }
            ([one], _) => match self.names.reports.get(&one.name) {
                Some((number, false)) => Some(*number),
                Some((_, true)) => {
                    self.diagnostics.error(
                        "type",
                        &one.place,
                        "a host is judged by a report of the host, not of a DPU",
                        "name a `report`, not a `dpu_report`",
                    );
                    None
                }
                None => {
                    let known = self.names.reports.keys().map(|name| &**name).collect::<Vec<_>>();
                    self.diagnostics.unknown("unknown-report", &one.place, "report", &one.name, known);
                    None
                }
            },
            ([_, second, ..], _) => {
                self.diagnostics.error(
                    "judged-by",
                    &second.place,
                    "a host is judged by one report only",
                    "remove all but one `judged_by`",
                );
                None
            }
        }
    }
}

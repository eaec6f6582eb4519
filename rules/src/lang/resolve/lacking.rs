//! Reports the facts that a site's line reads although they say nothing at its place.

use super::resolver::Resolver;
use crate::{
    ir::{diagnostic::Place, expr::Expr},
    lang::declare::{Declarations, Named},
};

/// A `lacks` line names the conditions of `withhold` lines by this, as if they had a place.
pub(super) const WITHHOLD: &str = "withhold";

/// The facts that say nothing at one place, each with a hint. A name that ends with `*` stands for a whole area.
pub(super) struct Lacking<'d> {
    place: &'d str,
    facts: Vec<&'d Named<String>>,
}

impl<'d> Lacking<'d> {
    pub(super) fn at(place: &'d str, declarations: &'d Declarations) -> Self {
        let of_place = declarations.places.iter().filter(|known| *known.name == *place);
        let of_lines = declarations.lacks.iter().filter(|line| *line.name == *place);
        let facts = of_place.flat_map(|known| &known.value.lacks).chain(of_lines.map(|line| &line.value));
        Self { place, facts: facts.collect() }
    }

    fn hint_for(&self, fact: &str) -> Option<&str> {
        let is_named = |name: &str| name.strip_suffix('*').map_or(name == fact, |area| fact.starts_with(area));
        self.facts.iter().find(|lacking| is_named(&lacking.name)).map(|lacking| lacking.value.as_str())
    }
}

impl Resolver<'_> {
    /// Reports a `lacks` line that names no place of the pack.
    pub(super) fn check_lacks_lines(&mut self, declarations: &Declarations) {
        let known = || declarations.places.iter().map(|place| &*place.name).chain([WITHHOLD]);
        for line in declarations.lacks.iter().filter(|line| known().all(|name| *name != *line.name)) {
            self.diagnostics.unknown("unknown-place", &line.place, "place", &line.name, known());
        }
    }

    /// Reports each fact of the expression that says nothing there, so that a condition on it would never change.
    pub(super) fn check_facts(&mut self, expr: &Expr, place: &Place, lacking: &Lacking<'_>) {
        expr.walk(&mut |part| {
            let Expr::Fact(read) = part else { return };
            let fact = read.fact.id.name();
            let Some(hint) = lacking.hint_for(fact) else { return };
            let message = match lacking.place {
                WITHHOLD => format!("`{fact}` says nothing in a `{WITHHOLD}`"),
                at => format!("`{fact}` says nothing at the place `{at}`"),
            };
            self.diagnostics.error("step", place, message, hint);
        });
    }
}

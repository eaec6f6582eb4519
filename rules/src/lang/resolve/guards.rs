//! Lowers closures of declarations to guards and time limits.

use std::sync::Arc;

use super::{
    resolver::Resolver,
    source::{closure, parenthesised},
};
use crate::{
    ir::{
        diagnostic::Place,
        expr::Expr,
        guard::{Guard, TimeLimit},
        operators::Kind,
        read_set::ReadSet,
    },
    lang::{
        declare::GuardDecl,
        lower::{Lowerer, Symbols, names::Function},
    },
};

impl Resolver<'_> {
    /// A guard with one parameter, the host.
    pub(super) fn host_guard(&mut self, decl: &GuardDecl) -> Option<Guard> {
        let guard = self.guard(decl)?;
        if guard.of_dpu {
            self.diagnostics.error("type", &decl.place, "this guard takes the host alone", "write `|h| …`");
            return None;
        }
        Some(guard)
    }

    /// A guard with one parameter, the host, or two, the host and a DPU.
    pub(super) fn guard(&mut self, decl: &GuardDecl) -> Option<Guard> {
        let (function, parameters) = self.closure(decl)?;
        if !(1..=2).contains(&parameters) {
            let message = "a guard takes the host, or the host and a DPU";
            self.diagnostics.error("type", &decl.place, message, "write `|h| …` or `|h, d| …`");
            return None;
        }
        let (expr, lintable) = self.lowerer(&function).answer(&function, decl.closure.curry(), Kind::Bool);
        Some(Guard {
            place: decl.place.clone(),
            text: self.source_text(&decl.place),
            of_dpu: parameters == 2,
            lintable,
            reads: ReadSet::of(&expr),
            expr: Arc::new(expr),
        })
    }

    /// A placeholder for a guard with errors.
    pub(super) fn placeholder(&self, decl: &GuardDecl) -> Guard {
        Guard {
            place: decl.place.clone(),
            text: "".into(),
            of_dpu: false,
            expr: Arc::new(Expr::Bool(false)),
            reads: ReadSet::default(),
            lintable: false,
        }
    }

    /// The time limit of a state.
    pub(super) fn time_limit(&mut self, decl: &GuardDecl) -> Option<TimeLimit> {
        let (function, own) = self.closure(decl)?;
        if own != 1 {
            self.diagnostics.error("type", &decl.place, "a time limit takes the host alone", "write `|h| …`");
            return None;
        }
        let (expr, _) = self.lowerer(&function).answer(&function, decl.closure.curry(), Kind::Int);
        let text = self.source_text(&decl.place);
        Some(TimeLimit { reads: ReadSet::of(&expr), expr, text: Some(text) })
    }

    /// The value of an argument that is read from the host.
    pub(super) fn value_of_host(&mut self, decl: &GuardDecl, kind: Kind) -> Option<Expr> {
        let (function, own) = self.closure(decl)?;
        if own != 1 {
            self.diagnostics.error("type", &decl.place, "an argument is read from the host alone", "write `|h| …`");
            return None;
        }
        let errors_before = self.diagnostics.0.len();
        let (expr, _) = self.lowerer(&function).answer(&function, decl.closure.curry(), kind);
        if self.diagnostics.0.len() > errors_before { None } else { Some(expr) }
    }

    /// Refuses a time that is written with numbers alone: whoever writes `30` rarely means seconds.
    pub(super) fn check_unit(&mut self, place: &Place, seconds: i64) {
        let text = self.source_text(place);
        let number = text.rsplit('|').next().unwrap_or_default().trim();
        if seconds > 0 && !number.is_empty() && !number.contains(|letter: char| letter.is_alphabetic() || letter == '"')
        {
            let hint = format!("write `seconds({number})`, `minutes({number})` or `hours({number})`");
            self.diagnostics.error("no-unit", place, format!("the time `{number}` has no unit"), hint);
        }
    }

    fn closure(&mut self, decl: &GuardDecl) -> Option<(Function, usize)> {
        let Some(function) = self.functions.closure(&decl.place.file, decl.closure.fn_name()).cloned() else {
            self.diagnostics.error("type", &decl.place, "expected a closure literal", "write `|h| …`");
            return None;
        };
        let own = function.params.len().checked_sub(decl.closure.curry().len())?;
        Some((function, own))
    }

    pub(super) fn lowerer(&mut self, function: &Function) -> Lowerer<'_> {
        let reports = self.reports.as_deref();
        let known = Symbols { names: &self.names, functions: self.functions, builtins: self.builtins, reports };
        Lowerer::new(known, self.diagnostics, &mut self.budget, function)
    }

    /// The source of the guard in the parentheses after `place`, with normalised white space.
    fn source_text(&self, place: &Place) -> Arc<str> {
        let rest = self.from_lines.get(&*place.file).and_then(|lines| lines.get(place.line.saturating_sub(1)));
        let Some(rest) = rest else { return "".into() };
        let skipped = rest.char_indices().nth(place.column.saturating_sub(1)).map_or(0, |(at, _)| at);
        closure(&parenthesised(&rest[skipped..])).into()
    }
}

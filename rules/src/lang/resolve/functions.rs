//! Checks functions of the pack: none may have the name of a verb, and names in unused functions have to exist as well.

use std::collections::HashSet;

use rhai::{ASTNode, Expr, Stmt};

use super::resolver::Resolver;
use crate::{
    ir::{
        diagnostic::{Place, did_you_mean},
        members::{OF_REPORTS, QUANTIFIERS, RECORDS, UNITS},
        operators::OPERATORS,
    },
    lang::{
        declare::Use,
        lower::names::{Function, Layer},
    },
};

/// Released packs were free to give these names to functions, and guards cannot call these verbs.
const LATER_VERBS: [&str; 31] = [
    "asks_for",
    "at",
    "based_on",
    "callable",
    "counts_again_after",
    "enforces_reservations",
    "every",
    "example",
    "extends",
    "kept_for",
    "lacks",
    "offers",
    "on_refusal",
    "once",
    "only_requests",
    "orders",
    "passes_at_limit",
    "passes_when",
    "periodic",
    "pins_firmware",
    "place",
    "purpose",
    "remembers_until",
    "repeats",
    "replaceable",
    "shared_with_tenants",
    "site_step",
    "site_steps",
    "times",
    "withhold",
    "withholdings",
];

/// Names of the rule language that guards can call.
fn of_guards() -> impl Iterator<Item = &'static str> {
    let records = RECORDS.iter().map(|(name, ..)| *name);
    let reports = OF_REPORTS.iter().map(|member| member.name);
    let units = UNITS.iter().map(|(name, _)| *name);
    let operators = OPERATORS.iter().map(|operator| operator.name);
    records.chain(reports).chain(units).chain(operators).chain(QUANTIFIERS).chain(["timeout", "limit"])
}

/// Functions that a function calls.
fn calls(function: &Function) -> Vec<String> {
    let mut calls = Vec::new();
    for statement in function.body.iter() {
        statement.walk(&mut Vec::new(), &mut |path: &[ASTNode<'_>]| {
            if let Some(ASTNode::Stmt(Stmt::FnCall(call, _)) | ASTNode::Expr(Expr::FnCall(call, _))) = path.last() {
                calls.push(call.name.to_string());
            }
            true
        });
    }
    calls
}

impl Resolver<'_> {
    pub(super) fn check_functions(&mut self, mut verbs: HashSet<String>) {
        verbs.extend(of_guards().map(str::to_owned));
        verbs.retain(|verb| !LATER_VERBS.contains(&verb.as_str()));
        let functions = self.functions;
        let calls_of_layer = |(_, function): (_, &Function)| {
            let layer = functions.layer_of(&function.file);
            calls(function).into_iter().map(move |name| (layer, name))
        };
        let called: HashSet<(Layer, String)> = functions.all().flat_map(calls_of_layer).collect();
        for (name, function) in functions.of_pack() {
            if verbs.contains(name) {
                let place = self.declared(name, function);
                let hint = "a guard would call the verb: choose another name";
                self.diagnostics.error("duplicate", &place, format!("`{name}` is a verb"), hint);
            }
            let layer = functions.layer_of(&function.file);
            if called.contains(&(layer, name.to_owned())) {
                continue;
            }
            // No guard may inline it, and then nothing else checks its names.
            self.lowerer(function).check_names(function);
            if layer == Layer::Site {
                self.check_replacement(name, function);
            }
        }
    }

    /// Reports a function that the pack offers, and does not have.
    pub(super) fn check_offered(&mut self, offered: &Use) {
        if self.functions.of_pack().all(|(name, _)| *name != *offered.name) {
            let known = self.functions.of_pack().map(|(name, _)| name);
            self.diagnostics.unknown("unknown-verb", &offered.place, "function", &offered.name, known);
        }
    }

    /// Reports a site's function that none of its files calls, unless it replaces one. Its author means it to.
    fn check_replacement(&mut self, name: &str, function: &Function) {
        let functions = self.functions;
        let mut of_pack = functions.of_pack().filter(|(_, one)| functions.layer_of(&one.file) == Layer::Pack);
        let shipped = of_pack.find(|(known, _)| *known == name).map(|(_, shipped)| shipped);
        let offered = || functions.replaceable.iter().map(|name| &**name);
        let all_offered = || format!("a site's file can replace {}", Vec::from_iter(offered()).join(", "));
        let (message, hint) = match shipped {
            Some(_) if !functions.replaceable.contains(name) => {
                (format!("the shipped pack does not let a site replace `{name}`"), all_offered())
            }
            Some(shipped) if shipped.params.len() != function.params.len() => {
                let hint = format!("write `fn {name}({})`", shipped.params.join(", "));
                (format!("the shipped `{name}` has other parameters"), hint)
            }
            Some(_) => return,
            None => {
                let message = format!("nothing calls `{name}`, and it replaces no shipped function");
                (message, did_you_mean(name, offered(), all_offered))
            }
        };
        self.diagnostics.error("site-file", &self.declared(name, function), message, hint);
    }

    /// Where a function is declared.
    pub(super) fn declared(&self, name: &str, function: &Function) -> Place {
        let text = self.sources.get(&function.file).map_or("", |text| text);
        let head = format!("fn {name}(");
        let found = text.lines().enumerate().find_map(|(line, text)| Some((line + 1, text.find(&head)? + 1)));
        let (line, column) = found.unwrap_or_default();
        Place { file: function.file.clone(), line, column }
    }
}

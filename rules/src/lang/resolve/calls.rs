//! Resolves the actions that an arm or a step calls, and checks their arguments.

use std::{collections::BTreeMap, sync::Arc};

use super::{resolved::Calls, resolver::Resolver};
use crate::{
    ir::{
        decision::{Action, Argument, OnFailure},
        diagnostic::did_you_mean,
        expr::Expr,
        operators::Kind,
        pack::{ComputedArgument, Pack},
        signature::{ArgumentType, Signature},
        site::SITE_ORDERS,
        state_path::StatePath,
    },
    lang::declare::{ActionDecl, GuardDecl, Named, OnFailureDecl},
};

/// An action, with the names and expressions of its arguments that depend on the host.
type Call = (Action, Vec<(Arc<str>, Expr)>);

fn constant(expr: &Expr) -> Option<Argument> {
    match expr {
        Expr::Bool(value) => Some(Argument::Bool(*value)),
        Expr::Int(value) => Some(Argument::Int(*value)),
        Expr::Text(value) => Some(Argument::Text(value.clone())),
        _ => None,
    }
}

impl Resolver<'_> {
    pub(super) fn calls(&mut self, declared: &[ActionDecl], rules: &Pack) -> Calls {
        let mut calls = Calls::default();
        for (action, computed) in declared.iter().filter_map(|decl| self.action(decl, rules)) {
            let position = calls.actions.len();
            calls.computed.extend(computed.into_iter().map(|(name, expr)| ComputedArgument {
                action: position,
                name,
                expr,
            }));
            calls.actions.push(action);
        }
        calls
    }

    fn action(&mut self, decl: &ActionDecl, rules: &Pack) -> Option<Call> {
        let Some(signature) = rules.actions.get(&decl.name.name) else {
            let known = rules.actions.keys().map(|name| &**name);
            self.diagnostics.unknown("unknown-action", &decl.name.place, "action", &decl.name.name, known);
            return None;
        };
        let mut args = BTreeMap::new();
        for argument in &decl.args {
            self.check_argument(argument, signature);
            args.insert(argument.name.clone(), argument.value.clone());
        }
        let mut computed = Vec::new();
        for argument in &decl.computed {
            let Some(expr) = self.computed(argument, signature) else { continue };
            match constant(&expr) {
                Some(value) => {
                    let argument = Named { name: argument.name.clone(), place: argument.place.clone(), value };
                    self.check_argument(&argument, signature);
                    args.insert(argument.name, argument.value);
                }
                None if decl.name.name.starts_with(SITE_ORDERS) => computed.push((argument.name.clone(), expr)),
                None => {
                    let message =
                        format!("argument `{}` of `{}` cannot depend on the host", argument.name, decl.name.name);
                    self.diagnostics.error(
                        "type",
                        &argument.place,
                        message,
                        "only a site's own work orders read facts",
                    );
                }
            }
        }
        for (name, _) in signature {
            if !args.contains_key(name) && decl.computed.iter().all(|argument| argument.name != *name) {
                let message = format!("action `{}` needs an argument `{name}`", decl.name.name);
                self.diagnostics.error("type", &decl.name.place, message, format!("add `#{{ {name}: … }}`"));
            }
        }
        let on_failure = match &decl.on_failure {
            OnFailureDecl::Stay => OnFailure::Stay,
            OnFailureDecl::Ignore => OnFailure::Ignore,
            OnFailureDecl::Go(state) => {
                self.state_number(state)?;
                OnFailure::Go(StatePath::from(&*state.name))
            }
        };
        Some((Action { name: decl.name.name.clone(), args, dpus: Vec::new(), on_failure }, computed))
    }

    fn computed(&mut self, argument: &Named<GuardDecl>, signature: &Signature) -> Option<Expr> {
        let kind = match self.type_of(argument, signature)? {
            ArgumentType::Bool => Kind::Bool,
            ArgumentType::Int => Kind::Int,
            ArgumentType::Texts | ArgumentType::Classifications => Kind::Texts,
            ArgumentType::Text | ArgumentType::Probe | ArgumentType::Source | ArgumentType::OneOf(_) => Kind::Text,
        };
        let expr = self.value_of_host(&argument.value, kind)?;
        let reports = self.reports.clone().unwrap_or_default();
        if expr.can_be_unknown(&|report| reports.can_be_unknown(report))
            || expr.can_fail(&|report| reports.can_fail(report))
        {
            let message = format!("argument `{}` has to have a value for every host", argument.name);
            let hint = "give a fact that can be unknown a default with `.or(…)`, and do not calculate";
            self.diagnostics.error("type", &argument.place, message, hint);
            return None;
        }
        Some(expr)
    }

    fn type_of<'s, T>(&mut self, argument: &Named<T>, signature: &'s Signature) -> Option<&'s ArgumentType> {
        let found = signature.iter().find(|(name, _)| *name == argument.name);
        if found.is_none() {
            let name = &argument.name;
            let hint = did_you_mean(name, signature.iter().map(|(name, _)| &**name), || {
                format!("remove it, or declare it with the action: `action(\"…\", #{{ {name}: \"text\" }})`")
            });
            self.diagnostics.error("unknown-argument", &argument.place, format!("unknown argument `{name}`"), hint);
        }
        found.map(|(_, kind)| kind)
    }

    fn check_argument(&mut self, argument: &Named<Argument>, signature: &Signature) {
        let Some(kind) = self.type_of(argument, signature) else { return };
        match (&argument.value, kind) {
            (Argument::Bool(_), ArgumentType::Bool)
            | (Argument::Int(_), ArgumentType::Int)
            | (Argument::Text(_), ArgumentType::Text)
            | (Argument::Texts(_), ArgumentType::Texts) => {}
            (Argument::Text(probe), ArgumentType::Probe) => self.check_probe(probe, &argument.place),
            (Argument::Text(source), ArgumentType::Source) => self.check_source(source, &argument.place),
            (Argument::Texts(classes), ArgumentType::Classifications) => {
                for class in classes {
                    self.check_classification(class, &argument.place);
                }
            }
            (Argument::Text(word), ArgumentType::OneOf(words)) => {
                if !words.iter().any(|known| **known == **word) {
                    let known = words.iter().map(String::as_str);
                    self.diagnostics.unknown("unknown-word", &argument.place, &argument.name, word, known);
                }
            }
            _ => {
                let message = format!("argument `{}` has another type than the action declares", argument.name);
                self.diagnostics.error("type", &argument.place, message, format!("pass {}", kind.describe()));
            }
        }
    }
}

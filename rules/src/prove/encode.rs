//! Guards as formulas about a host in one state. It follows `eval::evaluate`, unknown facts and errors included.

use std::{cell::RefCell, collections::HashMap, sync::Arc};

use super::{
    logic::{Atom, Bit, Logic, NO, YES},
    operators::{Answer, Value},
    term::{Bound, DpuNumber, Filter, ITEM, Named, OWN_DPUS, Term, UNBOUND, Unknown, Unmodelled, What},
};
use crate::ir::{
    expr::{DEPTH, Expr, FactRef, Owner, Quantifier, Query, Record},
    guard::{Guard, Polarity},
    operators::Op,
    pack::{DeclaredState, Pack},
    read_set::ReadSet,
    snapshot::{Dpu, FactId, FactType, Host, Instance, Site, State, Tenancy, fact_by_id},
};

/// What all states of a pack share.
#[derive(Clone, Copy)]
pub(super) struct Subject<'a> {
    pub(super) logic: &'a Logic,
    pub(super) pack: &'a Pack,
    /// One source of health reports for each kind that the packs in question tell apart.
    pub(super) sources: &'a [Arc<str>],
    /// Tells the pack's reports from other ones with the same numbers.
    pub(super) reports_tag: u8,
}

/// The hosts that an [`Encoder`] speaks of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Hosts {
    InState,
    /// The same, once each has got an instance.
    WithInstance,
    /// The same, before a tenant has asked for them.
    WithoutTenant,
    /// Those with a DPU in the state, which may be ahead of the others.
    WithDpuInState,
}

pub(super) struct Encoder<'a> {
    pub(super) subject: Subject<'a>,
    pub(super) logic: &'a Logic,
    state: &'a DeclaredState,
    hosts: Hosts,
    path: Value,
    guards: RefCell<HashMap<(*const Expr, Bound), Answer, ahash::RandomState>>,
}

impl Logic {
    /// A fact of the host, or of a DPU.
    pub(super) fn fact(&self, id: FactId, dpu: Option<DpuNumber>) -> Term {
        let fact = fact_by_id(id);
        fact.map_or(Term::Absent, |fact| Term::Unknown(Unknown { dpu, what: What::Fact(Named(fact)) }))
    }

    /// A fact of the host that is always true or false.
    pub(super) fn holds(&self, id: FactId) -> Bit {
        if id == Tenancy::unwiped {
            return self.or(self.holds(Host::cleaning_due), self.awaits_first_wipe());
        }
        self.atom(Atom::True(self.fact(id, None)))
    }

    /// The host is new, and the boot service can wipe it.
    pub(super) fn awaits_first_wipe(&self) -> Bit {
        self.and(self.holds(Host::is_new), self.holds(Site::boot_service))
    }
}

pub(super) fn bind(mut bound: Bound, depth: u8, dpu: DpuNumber) -> Bound {
    bound[usize::from(depth) % DEPTH] = dpu;
    bound
}

pub(super) fn at(bound: Bound, depth: u8) -> DpuNumber {
    bound[usize::from(depth) % DEPTH]
}

impl<'a> Encoder<'a> {
    pub(super) fn new(subject: Subject<'a>, state: &'a DeclaredState, hosts: Hosts) -> Self {
        let (logic, text) = (subject.logic, |state: &DeclaredState| Term::Text(state.path.as_str().into()));
        let mut path = Value::from(text(state));
        if hosts == Hosts::WithDpuInState {
            // The host is in the state of its least advanced DPU, which can be another one.
            let mut rest = !logic.atom(Atom::Leads);
            path.cases.clear();
            for other in subject.pack.states.iter().filter(|other| other.of_dpu && other.path != state.path) {
                let is_there = logic.is(&logic.fact(State::path, None), &other.path.as_str().into());
                path.cases.push((logic.and(rest, is_there), text(other)));
                rest = logic.and(rest, !is_there);
            }
            path.cases.push((logic.or(logic.atom(Atom::Leads), rest), text(state)));
        }
        Self { subject, logic, state, hosts, path, guards: RefCell::default() }
    }

    pub(super) fn guard(&self, guard: &Guard, bound: Bound) -> Answer {
        let key = (Arc::as_ptr(&guard.expr), bound);
        if let Some(known) = self.guards.borrow().get(&key) {
            return *known;
        }
        let answer = self.truth(&guard.expr, bound);
        self.guards.borrow_mut().insert(key, answer);
        answer
    }

    pub(super) fn conditions(&self, conditions: &[(Guard, Polarity)], bound: Bound) -> Answer {
        self.logic.both(conditions.iter().map(|(guard, polarity)| match polarity {
            Polarity::When => self.guard(guard, bound),
            Polarity::Unless => self.guard(guard, bound).negated(),
        }))
    }

    pub(super) fn truth(&self, expr: &Expr, bound: Bound) -> Answer {
        let (logic, parts) = (self.logic, expr.children().iter().map(|part| self.truth(part, bound)));
        match (expr, expr.children()) {
            _ if !logic.spend(1) => Answer::of(NO),
            (Expr::Apply(Op::And, _), _) => logic.both(parts),
            (Expr::Apply(Op::Or, _), _) => logic.either(parts),
            (Expr::Apply(Op::Not, _), [part]) => self.truth(part, bound).negated(),
            (Expr::Each(Quantifier::Any, depth, _), [body]) => {
                self.any_dpu(bound, *depth, false, |bound| self.truth(body, bound))
            }
            (Expr::Each(Quantifier::All, depth, _), [body]) => {
                self.any_dpu(bound, *depth, false, |bound| self.truth(body, bound).negated()).negated()
            }
            (Expr::Each(Quantifier::Any | Quantifier::All, ..), _) => {
                if let Some(value) = self.of_members(expr) {
                    return logic.answer(&value);
                }
                let Value { cases, error } = self.opaque(expr, bound, Unmodelled::List);
                let is = |wanted| {
                    logic.any(
                        cases
                            .iter()
                            .map(|(case, term)| logic.and(*case, logic.atom(Atom::True(term.clone())).is(wanted))),
                    )
                };
                Answer { yes: is(true), no: is(false), error }
            }
            (Expr::Report(report, Query::Missing), _) => {
                self.search(report.at.report, report.at.dpu, &Query::Missing, bound).negated()
            }
            (Expr::Report(report, query), _) => self.search(report.at.report, report.at.dpu, query, bound),
            _ => logic.answer(&self.value(expr, bound)),
        }
    }

    pub(super) fn value(&self, expr: &Expr, bound: Bound) -> Value {
        let logic = self.logic;
        match (expr, expr.children()) {
            (Expr::Bool(value), _) => Term::Bool(*value).into(),
            (Expr::Int(value), _) => Term::Int(*value).into(),
            (Expr::Text(text), _) => Term::Text(Arc::clone(text)).into(),
            (Expr::TextList(words), _) => Term::TextList(Arc::clone(words)).into(),
            (Expr::IntList(numbers), _) => Term::IntList(Arc::clone(numbers)).into(),
            (Expr::Fact(fact), _) => self.fact(fact, bound),
            (Expr::Record(owner, record, name), _) => self.record(*owner, *record, name, bound),
            (Expr::Dpus, _) => {
                self.count(|_| Answer::of(YES), &Term::Unknown(Unknown { dpu: None, what: What::Dpus }).into())
            }
            (Expr::Each(Quantifier::Count, depth, _), [body]) => self
                .count(|dpu| self.truth(body, bind(bound, *depth, dpu)), &self.opaque(expr, bound, Unmodelled::Dpus)),
            (Expr::Each(Quantifier::Count, ..), _) => {
                self.of_members(expr).unwrap_or_else(|| self.opaque(expr, bound, Unmodelled::List))
            }
            (Expr::Item(_), _) => ITEM.into(),
            (Expr::Report(_, Query::Alerts), _) => self.opaque(expr, bound, Unmodelled::Alerts),
            (Expr::Each(..) | Expr::Report(..) | Expr::Apply(Op::And | Op::Or, _), _)
            | (Expr::Apply(Op::Not, _), [_]) => self.truth(expr, bound).into(),
            (Expr::If(parts), _) => {
                let condition = self.truth(&parts[0], bound);
                let mut value = Value { error: condition.error, ..Value::NONE };
                for (holds, part) in [(condition.yes, &parts[1]), (condition.no, &parts[2])] {
                    logic.add_cases(
                        &mut value,
                        holds,
                        &if holds == NO { Value::NONE } else { self.value(part, bound) },
                    );
                }
                value
            }
            (Expr::Apply(op, _), parts) => {
                let mut values: Vec<_> = parts.iter().map(|part| self.value(part, bound)).collect();
                if let (Op::Known | Op::OrElse, Some(first)) = (op, values.first_mut()) {
                    let unknown = logic.and(!logic.is_given(first), !first.error);
                    logic.add_cases(first, unknown, &Term::Absent.into());
                }
                logic.apply(*op, &values)
            }
        }
    }

    fn fact(&self, at: &FactRef, bound: Bound) -> Value {
        let (fact, logic) = (at.fact, self.logic);
        // DPUs lose their own states when their host leaves those.
        if at.is_path() || (fact.id == Dpu::state && !self.state.of_dpu) {
            return self.path.clone();
        } else if fact.id == Instance::present && self.hosts == Hosts::WithInstance {
            return Term::Bool(true).into();
        } else if fact.id == Instance::tenant && self.hosts == Hosts::WithoutTenant {
            return Term::Text("".into()).into();
        }
        if fact.id == Tenancy::unwiped {
            return Answer::of(logic.holds(fact.id)).into();
        }
        let unknown = Unknown { dpu: at.dpu().map(|depth| self::at(bound, depth)), what: What::Fact(Named(fact)) };
        let known = if fact.reported || fact.optional { logic.atom(Atom::Known(unknown.clone())) } else { YES };
        let (mut value, term) = (Value::NONE, Term::Unknown(unknown));
        let given: Value =
            if fact.kind == FactType::Bool { Answer::of(logic.atom(Atom::True(term))).into() } else { term.into() };
        logic.add_cases(&mut value, known, &given);
        if !fact.reported {
            logic.add_cases(&mut value, !known, &Term::Absent.into());
        }
        value
    }

    fn record(&self, owner: Owner, record: Record, name: &Arc<str>, bound: Bound) -> Value {
        let term = |what: fn(Arc<str>) -> What| {
            Term::Unknown(Unknown { dpu: owner.dpu().map(|depth| at(bound, depth)), what: what(Arc::clone(name)) })
        };
        let has_status = |status: &str| self.logic.is(&term(What::Status), &status.into());
        let if_tried = |what, otherwise| Value {
            cases: vec![(!has_status(""), term(what)), (has_status(""), otherwise)],
            error: NO,
        };
        match record {
            Record::Counter => term(What::Counter).into(),
            Record::Note => term(What::Note).into(),
            Record::Done => Answer::of(has_status("done")).into(),
            Record::Failed => Answer::of(has_status("failed")).into(),
            Record::Running => Answer::of(has_status("running")).into(),
            Record::Tries => if_tried(What::Tries, Term::Int(0)),
            Record::Age => if_tried(What::Age, Term::Absent),
        }
    }

    /// How many DPUs satisfy a condition; with further DPUs, `otherwise`.
    fn count(&self, holds: impl Fn(DpuNumber) -> Answer, otherwise: &Value) -> Value {
        let (logic, mut sum, mut value) = (self.logic, Value::from(Term::Int(0)), Value::NONE);
        for dpu in 0..OWN_DPUS {
            let counts = logic.both([Answer::of(logic.has_dpu(dpu)), holds(dpu)]);
            let one = Value { cases: vec![(counts.yes, Term::Int(1)), (counts.no, Term::Int(0))], error: counts.error };
            sum = logic.apply(Op::Add, &[sum, one]);
        }
        logic.add_cases(&mut value, !logic.has_dpu(OWN_DPUS), &sum);
        logic.add_cases(&mut value, logic.has_dpu(OWN_DPUS), otherwise);
        value
    }

    /// Encodes `any`, `all` or `count` of a list of texts. Returns `None` if the condition is no [`Filter`], or can fail,
    /// so that the order of the members matters.
    fn of_members(&self, expr: &Expr) -> Option<Value> {
        let logic = self.logic;
        let Expr::Each(quantifier, depth, parts) = expr else { return None };
        let [body, lists] = &**parts else { return None };
        if !expr.dpus().is_empty() || has_item_in_closure(body, *depth) {
            return None;
        }
        let body = self.truth(body, UNBOUND);
        if body.error != NO {
            return None;
        }
        let lists = self.value(lists, UNBOUND);
        let mut value = Value { error: lists.error, ..Value::NONE };
        for (case, list) in &lists.cases {
            let list = list.list()?;
            let some = |condition| logic.has_some(Filter { list, condition });
            let any = |body: Answer| Answer { yes: some(body.yes), no: !some(!body.no), error: NO };
            match quantifier {
                Quantifier::Any => logic.add_cases(&mut value, *case, &any(body).into()),
                Quantifier::All => logic.add_cases(&mut value, *case, &any(body.negated()).negated().into()),
                Quantifier::Count => {
                    let is_known = !some(logic.and(!body.yes, !body.no));
                    let count = match body.yes {
                        NO => Term::Int(0).into(),
                        condition => logic.counted(Term::Unknown(Filter { list, condition }.count())),
                    };
                    logic.add_cases(&mut value, logic.and(*case, is_known), &count);
                }
            }
        }
        Some(value)
    }

    /// An expression of which nothing is known but that it depends on the host alone.
    fn opaque(&self, expr: &Expr, bound: Bound, what: Unmodelled) -> Value {
        let (logic, reports) = (self.logic, &self.subject.pack.reports);
        let hosts = match self.hosts {
            Hosts::WithInstance => Hosts::WithInstance,
            Hosts::WithoutTenant if may_read_tenant(expr, self.subject.pack) => Hosts::WithoutTenant,
            _ => Hosts::InState,
        };
        let name = format!("{expr:?} {} {hosts:?}", self.subject.reports_tag);
        logic.spend(name.len() as u64 / 16);
        let flag = |can: bool, kind: &str| {
            if can { logic.atom(Atom::True(Term::Opaque(format!("{name} {kind}").into(), bound, what))) } else { NO }
        };
        let error = flag(expr.can_fail(&|report| reports.can_fail(report)), "fails");
        let unknown = flag(expr.can_be_unknown(&|report| reports.can_be_unknown(report)), "is unknown");
        Value { cases: vec![(logic.and(!error, !unknown), Term::Opaque(name.into(), bound, what))], error }
    }

    /// Whether a condition holds for some DPU. The search ends at the first for which it holds or fails, and if
    /// `ends_at_unknown`, also at one for which it is unknown. The DPUs' order is left open.
    pub(super) fn any_dpu(
        &self,
        bound: Bound,
        depth: u8,
        ends_at_unknown: bool,
        holds: impl Fn(Bound) -> Answer,
    ) -> Answer {
        let logic = self.logic;
        let further = (OWN_DPUS..).find(|dpu| !bound.contains(dpu)).unwrap_or(OWN_DPUS);
        let own: Vec<_> = (0..OWN_DPUS).map(|dpu| (logic.has_dpu(dpu), holds(bind(bound, depth, dpu)))).collect();
        let of_further = holds(bind(bound, depth, further));
        let some = |part: &dyn Fn(&Answer) -> Bit| {
            logic.any(
                own.iter()
                    .map(|(exists, answer)| logic.and(*exists, part(answer)))
                    .chain([logic.further(further, part(&of_further))]),
            )
        };
        let (yes, error) = (some(&|answer| answer.yes), some(&|answer| answer.error));
        let unknown =
            if ends_at_unknown { some(&|answer| logic.all([!answer.yes, !answer.no, !answer.error])) } else { NO };
        let first = |one: Bit, other: Bit| {
            if one == NO || other == NO {
                one
            } else {
                logic.and(one, logic.or(!other, logic.atom(Atom::Before(one, other))))
            }
        };
        let yes = first(yes, logic.or(error, unknown));
        Answer { yes, no: !some(&|answer| !answer.no), error: logic.and(!yes, first(error, unknown)) }
    }
}

/// True if an `any`, `all` or `count` within an expression reads the text that is bound at this depth.
fn has_item_in_closure(expr: &Expr, depth: u8) -> bool {
    let mut found = false;
    expr.walk(&mut |part| {
        if matches!(part, Expr::Each(..)) {
            part.walk(&mut |inner| found |= *inner == Expr::Item(depth));
        }
    });
    found
}

/// True if an expression reads `instance.tenant`, or a report of a pack in which some report does.
fn may_read_tenant(expr: &Expr, pack: &Pack) -> bool {
    let mut reads = ReadSet::of(expr);
    if !reads.reports.is_empty() {
        for part in pack.reports.reports.iter().flat_map(|report| &report.parts) {
            part.when.iter().chain(&part.unclassified).for_each(|guard| reads.add(&guard.reads));
        }
    }
    reads.facts.iter().any(|fact| fact.id == Instance::tenant)
}

//! Compiles guards to closures. A guard that cannot fail and reads the host and at most one DPU becomes one closure; other
//! guards keep their structure and are evaluated as trees. Without this a decision takes three to four times as long
//! (`cargo bench -p rules`).

use std::sync::Arc;

use crate::{
    eval::{
        alert_query::AlertQuery,
        conjunction::{Conjunct, Conjunction, one_depth},
        env::Env,
        reported::Unknown,
    },
    ir::{
        expr::{Expr, FactRef, NamedReport, Quantifier, Query},
        health::Reports,
        line::Compare,
        operators::Op,
        snapshot::{Dpu, FieldGetter, Snapshot, predicate::FactPredicate},
    },
};

impl Expr {
    pub(crate) fn compile(&self, reports: &Arc<Reports>) -> Conjunction {
        if let Some((fact, predicate)) = self.predicate() {
            return Conjunction::predicate(fact.dpu(), (fact.fact.compile)(predicate));
        }
        if let Some(conjunct) = self.reported(reports) {
            return Conjunction::one(conjunct);
        }
        match self {
            Self::Bool(true) => Conjunction::default(),
            Self::Bool(false) => Conjunction::one(Conjunct::Never),
            Self::Apply(Op::And, parts) => Conjunction::all(parts.iter().map(|part| part.compile(reports))),
            Self::Apply(Op::Or, parts) => Conjunction::one_of(parts.iter().map(|part| part.compile(reports)).collect()),
            Self::Apply(Op::Not, parts) if parts.len() == 1 => parts[0].compile(reports).not(),
            Self::Each(Quantifier::Any, depth, parts) if parts.len() == 1 => {
                parts[0].compile(reports).for_any_dpu(*depth)
            }
            Self::Each(Quantifier::All, depth, parts) if parts.len() == 1 => {
                parts[0].compile(reports).for_all_dpus(*depth)
            }
            Self::Report(NamedReport { at, .. }, Query::Has { probe, class }) => {
                match AlertQuery::prepare(reports, *at, probe.clone(), class.clone()) {
                    Some(query) => Conjunction::predicate(at.dpu, Box::new(move |host, dpu| query.found(host, dpu))),
                    None => self.tree(reports),
                }
            }
            other => other.of_two_values().or_else(|| other.of_one_dpu(reports)).unwrap_or_else(|| other.tree(reports)),
        }
    }

    /// Compiles a condition on facts that can be unknown. Conjunctions are excluded, as their parts are compiled one by
    /// one.
    fn reported(&self, reports: &Arc<Reports>) -> Option<Conjunct> {
        if matches!(self, Self::Apply(Op::And, _)) || self.fails(reports) || self.always_answers(reports) {
            return None;
        }
        let answers = |wanted| self.answers(wanted, Unknown::No, reports);
        let (yes, no) = (answers(true)?, answers(false)?);
        Some(Conjunct::Reported(yes, no, Box::new(self.clone())))
    }

    fn tree(&self, reports: &Reports) -> Conjunction {
        Conjunction::one(Conjunct::Tree(Box::new(self.clone()), self.fails(reports)))
    }

    fn fails(&self, reports: &Reports) -> bool {
        self.can_fail(&|report| reports.can_fail(report))
    }

    /// Whether it has a value for every host.
    pub(crate) fn always_answers(&self, reports: &Reports) -> bool {
        !self.fails(reports) && !self.can_be_unknown(&|report| reports.can_be_unknown(report))
    }

    /// As a predicate of one fact, if it is one and always has a value.
    fn predicate(&self) -> Option<(FactRef, FactPredicate)> {
        let (fact, predicate) = self.predicate_of_known()?;
        let says_what_unknown_means = match self {
            // The inside of a negation has passed this check.
            Self::Apply(Op::Known | Op::OrElse | Op::Not, _) => true,
            Self::Apply(_, parts) => matches!(parts.first(), Some(Self::Apply(Op::OrElse | Op::Known, _))),
            _ => false,
        };
        (!fact.fact.reported || says_what_unknown_means).then_some((fact, predicate))
    }

    pub(crate) fn predicate_of_known(&self) -> Option<(FactRef, FactPredicate)> {
        let Self::Apply(op, parts) = self else {
            return match self {
                Self::Fact(fact) => Some((*fact, FactPredicate::Is(true))),
                _ => None,
            };
        };
        match (op, &**parts) {
            (Op::Known, [Self::Fact(fact)]) => Some((*fact, FactPredicate::Known(true))),
            (Op::OrElse, [Self::Fact(fact), Self::Bool(unknown)]) => {
                Some((*fact, FactPredicate::Told { value: true, unknown: *unknown }))
            }
            (Op::Equal, [Self::Apply(Op::OrElse, known), Self::Text(text)]) => {
                let [Self::Fact(fact), Self::Text(default)] = &**known else { return None };
                Some((
                    *fact,
                    FactPredicate::OneOf { words: [text.clone()].into(), among: true, absent: default == text },
                ))
            }
            (Op::Not, [inner]) => {
                let (fact, predicate) = inner.predicate()?;
                Some((fact, predicate.not()?))
            }
            (Op::Equal, [Self::Fact(fact), Self::Text(text)] | [Self::Text(text), Self::Fact(fact)]) => {
                let absent = text.is_empty() && !fact.fact.optional;
                Some((*fact, FactPredicate::OneOf { words: [text.clone()].into(), among: true, absent }))
            }
            (Op::Contains, [Self::TextList(words), Self::Fact(fact)]) => {
                let absent = words.iter().any(|word| word.is_empty()) && !fact.fact.optional;
                Some((*fact, FactPredicate::OneOf { words: (**words).into(), among: true, absent }))
            }
            (Op::Within, [Self::Fact(fact), Self::Text(prefix)]) => {
                Some((*fact, FactPredicate::Within(prefix.clone(), true)))
            }
            (op, [Self::Fact(fact), Self::Int(number)]) => {
                let compare = op.compare()?;
                let absent = compare.holds(0, *number) && !fact.fact.optional;
                Some((*fact, between(compare, *number, absent)))
            }
            (op, [Self::Apply(Op::OrElse, known), Self::Int(number)]) => {
                let [Self::Fact(fact), Self::Int(default)] = &**known else { return None };
                let compare = op.compare()?;
                Some((*fact, between(compare, *number, compare.holds(*default, *number))))
            }
            _ => None,
        }
    }

    /// A comparison of two facts of at most one DPU, or with the number of DPUs.
    fn of_two_values(&self) -> Option<Conjunction> {
        let Self::Apply(op, parts) = self else { return None };
        let compare = op.compare()?;
        match &**parts {
            [Self::Fact(a), Self::Fact(b)] if compare == Compare::Equal => {
                let depth = one_depth(a.dpu(), b.dpu())?;
                match ((a.fact.typed)(), (b.fact.typed)()) {
                    (FieldGetter::Bool(left), FieldGetter::Bool(right)) => Some(Conjunction::predicate(
                        depth,
                        Box::new(move |host, dpu| left(host, dpu) == right(host, dpu)),
                    )),
                    (FieldGetter::Version(left), FieldGetter::Version(right)) => {
                        let same = move |host: &Snapshot, dpu: &Dpu| {
                            let left = left(host, dpu);
                            left.is_some() && left == right(host, dpu)
                        };
                        Some(Conjunction::predicate(depth, Box::new(same)))
                    }
                    _ => None,
                }
            }
            [Self::Dpus, Self::Fact(fact)] => {
                let FieldGetter::Int(field) = (fact.fact.typed)() else { return None };
                let dpus = move |host: &Snapshot, dpu: &Dpu| compare.holds(dpus(host), *field(host, dpu));
                Some(Conjunction::predicate(fact.dpu(), Box::new(dpus)))
            }
            [Self::Dpus, Self::Int(number)] => {
                let number = *number;
                Some(Conjunction::predicate(None, Box::new(move |host, _| compare.holds(dpus(host), number))))
            }
            _ => None,
        }
    }

    /// Any expression that cannot fail and reads at most one DPU.
    fn of_one_dpu(&self, reports: &Arc<Reports>) -> Option<Conjunction> {
        let depths = self.dpus();
        if !self.always_answers(reports) || depths.len() > 1 {
            return None;
        }
        let (expr, reports) = (self.clone(), reports.clone());
        let predicate = move |host: &Snapshot, dpu: &Dpu| expr.holds(&Env::of_dpu(host, dpu, &reports)) == Ok(true);
        Some(Conjunction::predicate(depths.first().copied(), Box::new(predicate)))
    }
}

fn between(compare: Compare, number: i64, absent: bool) -> FactPredicate {
    let (least, most) = compare.range(number);
    FactPredicate::Between { least, most, absent }
}

fn dpus(host: &Snapshot) -> i64 {
    i64::try_from(host.dpus.len()).unwrap_or(i64::MAX)
}

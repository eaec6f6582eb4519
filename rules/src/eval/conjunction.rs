//! Compiled conditions: closures where possible, else expression trees. Made by [`crate::eval::compile`].

use crate::{
    eval::env::Env,
    ir::{
        answer::{Evaluated, any_holds},
        expr::Expr,
        snapshot::{Dpu, Snapshot, predicate::Predicate},
    },
};

/// Compiled predicates, all of which have to hold.
#[derive(Debug, Default)]
pub(crate) struct Conjunction {
    /// Evaluated first: most arms end here.
    predicates: Box<[BoundPredicate]>,
    others: Box<[Conjunct]>,
}

/// A predicate of the host, and of the DPU bound at a depth if `of_dpu`.
struct BoundPredicate {
    of_dpu: bool,
    /// Meaningless for predicates of the host alone.
    depth: u8,
    predicate: Predicate,
}

/// A condition that is not a single closure.
pub(super) enum Conjunct {
    Never,
    Not(Conjunction),
    /// One of them holds.
    Or(Box<[Conjunction]>),
    /// It holds for some DPU, bound at a depth.
    Any(u8, Conjunction),
    /// It holds for every DPU, bound at a depth.
    All(u8, Conjunction),
    /// It depends on facts that can be unknown. The first condition: it holds for certain. The second: it does not hold
    /// for certain. Otherwise the tree finds what is unknown.
    Reported(Conjunction, Conjunction, Box<Expr>),
    /// Any other expression, and whether it can fail.
    Tree(Box<Expr>, bool),
}

impl std::fmt::Debug for BoundPredicate {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Predicate")
    }
}

impl std::fmt::Debug for Conjunct {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Conjunct")
    }
}

impl Conjunction {
    /// All of several hold. Closures go first because they are faster, but never before a part that can fail.
    pub(crate) fn all(parts: impl IntoIterator<Item = Conjunction>) -> Self {
        let (mut predicates, mut others) = (Vec::new(), Vec::new());
        for part in parts {
            if others.iter().any(Conjunct::can_fail) {
                others.push(Conjunct::Or(Box::new([part])));
            } else if part.is_never() {
                return part;
            } else {
                predicates.extend(part.predicates);
                others.extend(part.others);
            }
        }
        Self { predicates: predicates.into(), others: others.into() }
    }

    pub(crate) fn not(self) -> Self {
        let depth = self.depth().flatten();
        match self.into_predicate() {
            Ok(predicate) => Self::predicate(depth, Box::new(move |host, dpu| !predicate(host, dpu))),
            Err(conjunction) => Self::one(Conjunct::Not(conjunction)),
        }
    }

    /// One of several holds, evaluated in this order.
    pub(crate) fn one_of(mut parts: Vec<Self>) -> Self {
        parts.retain(|part| !part.is_never());
        if parts.is_empty() {
            return Self::one(Conjunct::Never);
        }
        let depth = parts.iter().try_fold(None, |depth, part| one_depth(depth, part.depth()?));
        match depth {
            Some(depth) if parts.iter().all(|part| part.others.is_empty()) => {
                // A part without predicates always holds.
                if parts.iter().any(|part| part.predicates.is_empty()) {
                    return Self::default();
                }
                Self::predicate(depth, alternatives(parts.into_iter().map(|part| part.predicates)))
            }
            _ => Self::one(Conjunct::Or(parts.into())),
        }
    }

    /// It holds for some DPU, bound at `depth`.
    pub(crate) fn for_any_dpu(self, depth: u8) -> Self {
        if !self.is_predicate_of(depth) {
            return Self::one(Conjunct::Any(depth, self));
        }
        Self::predicate(None, Box::new(move |host, _| host.dpus.iter().any(|dpu| hold(&self.predicates, host, dpu))))
    }

    pub(crate) fn for_all_dpus(self, depth: u8) -> Self {
        if !self.is_predicate_of(depth) {
            return Self::one(Conjunct::All(depth, self));
        }
        Self::predicate(None, Box::new(move |host, _| host.dpus.iter().all(|dpu| hold(&self.predicates, host, dpu))))
    }

    /// Whether it consists of predicates that read no other DPU than that at `depth`.
    fn is_predicate_of(&self, depth: u8) -> bool {
        self.others.is_empty() && self.depth().is_some_and(|of| of.is_none_or(|of| of == depth))
    }

    pub(super) fn one(conjunct: Conjunct) -> Self {
        Self { predicates: Box::default(), others: Box::new([conjunct]) }
    }

    pub(crate) fn predicate(depth: Option<u8>, predicate: Predicate) -> Self {
        let bound = BoundPredicate { of_dpu: depth.is_some(), depth: depth.unwrap_or(0), predicate };
        Self { predicates: Box::new([bound]), others: Box::default() }
    }

    pub(crate) fn is_never(&self) -> bool {
        matches!(*self.others, [Conjunct::Never])
    }

    /// The depth of the DPU that all predicates read, if they read one; none if they read several.
    fn depth(&self) -> Option<Option<u8>> {
        self.predicates
            .iter()
            .try_fold(None, |depth, predicate| one_depth(depth, predicate.of_dpu.then_some(predicate.depth)))
    }

    /// As one closure, if it consists of predicates of the host and one DPU.
    fn into_predicate(self) -> Result<Predicate, Self> {
        if self.depth().is_none() || !self.others.is_empty() {
            return Err(self);
        }
        Ok(match <[BoundPredicate; 1]>::try_from(Vec::from(self.predicates)) {
            Ok([only]) => only.predicate,
            Err(predicates) => Box::new(move |host, dpu| hold(&predicates, host, dpu)),
        })
    }

    /// As one closure of the host and the DPU at `depth`, if it reads no other DPU.
    pub(crate) fn into_dpu_predicate(self, depth: u8) -> Result<Predicate, Self> {
        if self.is_predicate_of(depth) { self.into_predicate() } else { Err(self) }
    }

    #[inline]
    pub(crate) fn hold(&self, env: &Env<'_>) -> Evaluated<bool> {
        for bound in &self.predicates {
            if !(bound.predicate)(env.host, env.dpu(bound.depth)) {
                return Ok(false);
            }
        }
        if self.others.iter().all(|conjunct| conjunct.surely_holds(env)) { Ok(true) } else { self.others_hold(env) }
    }

    /// A separate function, because predicates decide most conjunctions.
    #[inline(never)]
    fn others_hold(&self, env: &Env<'_>) -> Evaluated<bool> {
        any_holds(self.others.iter().map(|conjunct| conjunct.holds(env).map(|holds| !holds))).map(|fails| !fails)
    }

    fn some_dpu(&self, depth: u8, wanted: bool, env: &Env<'_>) -> Evaluated<bool> {
        let mut bound = *env;
        any_holds(env.host.dpus.iter().map(|dpu| {
            bound.bind(depth, dpu);
            self.hold(&bound).map(|holds| holds == wanted)
        }))
    }
}

/// Whether all predicates of one of several groups hold. The groups are flattened into one list, each predicate with
/// the number of those after it in its group: nested boxes take twice as long.
fn alternatives(groups: impl Iterator<Item = Box<[BoundPredicate]>>) -> Predicate {
    let numbered = |group: Box<[BoundPredicate]>| {
        let left = (0..group.len()).rev();
        group.into_iter().map(|bound| bound.predicate).zip(left).collect::<Vec<_>>()
    };
    let row: Vec<(Predicate, usize)> = match <[_; 2]>::try_from(groups.flat_map(numbered).collect::<Vec<_>>()) {
        // The most common case needs no loop.
        Ok([(one, 0), (other, _)]) => return Box::new(move |host, dpu| one(host, dpu) || other(host, dpu)),
        Ok(row) => row.into(),
        Err(row) => row,
    };
    Box::new(move |host, dpu| {
        let mut at = 0;
        while let Some((predicate, left)) = row.get(at) {
            match (predicate(host, dpu), left) {
                (true, 0) => return true,
                (true, _) => at += 1,
                (false, left) => at += 1 + left,
            }
        }
        false
    })
}

fn hold(predicates: &[BoundPredicate], host: &Snapshot, dpu: &Dpu) -> bool {
    predicates.iter().all(|bound| (bound.predicate)(host, dpu))
}

impl Conjunct {
    #[inline]
    fn holds(&self, env: &Env<'_>) -> Evaluated<bool> {
        match self {
            Self::Never => Ok(false),
            Self::Not(inner) => inner.hold(env).map(|answer| !answer),
            Self::Or(parts) => any_holds(parts.iter().map(|part| part.hold(env))),
            Self::Any(depth, body) => body.some_dpu(*depth, true, env),
            Self::All(depth, body) => body.some_dpu(*depth, false, env).map(|some_fails| !some_fails),
            Self::Reported(yes, no, expr) => {
                if yes.hold(env)? {
                    Ok(true)
                } else if no.hold(env)? {
                    Ok(false)
                } else {
                    expr.holds(env)
                }
            }
            Self::Tree(expr, _) => expr.holds(env),
        }
    }

    /// Whether it holds for every value of the unknown facts, as far as predicates can tell.
    #[inline]
    fn surely_holds(&self, env: &Env<'_>) -> bool {
        let predicates_hold = |bound: &BoundPredicate| (bound.predicate)(env.host, env.dpu(bound.depth));
        matches!(self, Self::Reported(yes, ..) if yes.others.is_empty() && yes.predicates.iter().all(predicates_hold))
    }

    fn can_fail(&self) -> bool {
        let some = |conjunction: &Conjunction| conjunction.others.iter().any(Self::can_fail);
        match self {
            Self::Never | Self::Reported(..) => false,
            Self::Not(inner) | Self::Any(_, inner) | Self::All(_, inner) => some(inner),
            Self::Or(parts) => parts.iter().any(some),
            Self::Tree(_, can_fail) => *can_fail,
        }
    }
}

/// The common depth of two predicates, either of which may read no DPU; none if they read different DPUs.
pub(super) fn one_depth(a: Option<u8>, b: Option<u8>) -> Option<Option<u8>> {
    match (a, b) {
        (Some(a), Some(b)) => (a == b).then_some(Some(a)),
        (a, b) => Some(a.or(b)),
    }
}

//! Tests of a text against a constant: `starts_with`, `ends_with` and `contains`.

use super::term::Term;
use crate::ir::operators::Op;

/// The statement that a text has a constant part.
pub(super) struct PartTest<'a> {
    op: Op,
    text: &'a Term,
    part: &'a str,
}

impl<'a> PartTest<'a> {
    pub(super) fn of(term: &'a Term) -> Option<Self> {
        let Term::Apply(op @ (Op::StartsWith | Op::EndsWith | Op::Contains), parts) = term else { return None };
        match &**parts {
            [text, Term::Text(part)] if !text.is_list() => Some(Self { op: *op, text, part }),
            _ => None,
        }
    }

    /// True if every text that passes this test passes the other.
    pub(super) fn implies(&self, other: &Self) -> bool {
        let follows = match (self.op, other.op) {
            (Op::StartsWith, Op::StartsWith) => self.part.starts_with(other.part),
            (Op::EndsWith, Op::EndsWith) => self.part.ends_with(other.part),
            (_, Op::Contains) => self.part.contains(other.part),
            _ => false,
        };
        follows && self.text == other.text
    }

    /// True if no text passes both tests.
    pub(super) fn excludes(&self, other: &Self) -> bool {
        let is_same_end = self.text == other.text && self.op == other.op && self.op != Op::Contains;
        is_same_end && !self.implies(other) && !other.implies(self)
    }
}

/// Returns a text that passes all tests unless they exclude each other. It has `filler` around its inner parts.
pub(super) fn passing(tests: &[PartTest<'_>], filler: &str) -> String {
    let parts = |op: Op| tests.iter().filter(move |test| test.op == op).map(|test| test.part);
    let longest = |op: Op| parts(op).max_by_key(|part| part.len()).unwrap_or_default();
    let mut all = vec![longest(Op::StartsWith)];
    all.extend(parts(Op::Contains));
    all.push(longest(Op::EndsWith));
    all.join(filler)
}

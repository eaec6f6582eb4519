//! The name of a formula. `logic` keeps the formulas themselves.

use std::ops::Not;

/// A formula, or its negation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Bit(pub(super) u32);

pub(super) const NO: Bit = Bit(0);
pub(super) const YES: Bit = Bit(1);

impl Not for Bit {
    type Output = Self;

    fn not(self) -> Self {
        Self(self.0 ^ 1)
    }
}

impl Bit {
    pub(super) fn is_negated(self) -> bool {
        self.0 & 1 == 1
    }

    /// Without its negation.
    pub(super) fn plain(self) -> Self {
        Self(self.0 & !1)
    }

    pub(super) fn is(self, wanted: bool) -> Self {
        if wanted { self } else { !self }
    }
}

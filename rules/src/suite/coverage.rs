//! Notes which arms the tests reach.

use crate::ir::trace::{ArmResult, Decided};

/// Marks the arms that a decision covers. A gate counts as covered only if it was closed.
pub(super) fn mark(decided: &Decided, reached: &mut [bool]) {
    for step in &decided.trace.steps {
        if matches!(step.result, ArmResult::Taken | ArmResult::Blocked | ArmResult::Failed)
            && let Some(reached) = reached.get_mut(step.arm as usize)
        {
            *reached = true;
        }
    }
}

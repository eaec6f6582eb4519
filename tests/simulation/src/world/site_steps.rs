//! What the service of the site's own steps has done.

use std::{collections::BTreeSet, time::Duration};

/// What becomes of an order.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Answer {
    #[default]
    Done,
    Failed,
    Refused,
    /// An operator passes its step.
    Passed,
}

#[derive(Debug, Default)]
pub(crate) struct SiteSteps {
    pub(crate) down_until: Duration,
    pub(crate) next_answer: Answer,
    /// The ids of the instances that it has refused.
    pub(crate) refused: BTreeSet<String>,
    /// The ids of the instances that it has approved, or that an operator has let through.
    pub(crate) approved: BTreeSet<String>,
    /// The ids of the instances whose disks it has archived.
    pub(crate) archived: BTreeSet<String>,
}

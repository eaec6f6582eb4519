//! What an operator does to the rules. Each edit is applied on top of the earlier ones, unless the site refuses it.

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "snake_case", deny_unknown_fields)]
pub(crate) enum RuleEditsEvent {
    /// The pack gets a line that is tried before its own.
    AddLine {
        line: String,
        /// The site has run the resulting pack before, and so accepts it even if it is harmful.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        ran_before: bool,
    },
    /// A line of the pack loses a condition, has it negated, or gets another target. The seed chooses which.
    Slip { seed: u32 },
    /// These hosts get the label `KEY=yes`, and the others lose it.
    Label { key: String, hosts: Vec<usize> },
    /// The operator rolls back to the unedited pack, and then looks after the hosts that the edits have stranded.
    TakeBack,
}

//! This module changes what all DPUs share: after a plan, in stages, and with a way back.
//!
//! A *fleet configuration* consists of the site file's `network`, the templates and the agent's build. One
//! configuration is *active*. A *rollout* gives hosts another, its *target*, and is *open* until the target is active
//! or no host has it any more. A host that has been given the target is *reached*.
//!
//! # Invariant
//!
//! At most one rollout is open. A host is served the target if it has that rollout's mark, and the active configuration
//! otherwise. The mark is set or replaced in the same transaction that raises the host's network version, so a DPU's
//! confirmation of the former configuration cannot count for the new one.
//!
//! # The failure that it prevents
//!
//! A bad setting, template or agent that reached all DPUs at once could cut off every tenant, and with them the
//! controller's way to undo it.
//!
//! # Order of steps
//!
//! 1. An operator (`control`) or an edited site file (`startup`) proposes a configuration (`config`).
//! 2. `plan` lists what would change, by a `comparison` of sample DPUs. A fault refuses the rollout. An *opening*, by
//!    which tenants gain a way to each other or to the site, needs an operator's consent. So does a way that the
//!    settings permit, and that is lost by a template or `between_stages`.
//! 3. `advance` begins a stage: `next_hosts` follows the rollout's `course`, by default with `stages` that grow among
//!    the `candidates`. Each chosen host gets the mark (`findings/rollout.rs`).
//! 4. `watch` judges the reports of the reached DPUs. If too many have got worse, all hosts go back. Otherwise the next
//!    stage begins once this one has soaked.
//! 5. When no candidate is left, all other hosts get the target, which becomes the active configuration.
//!
//! `stored` keeps the state in the database, `fleet` keeps it in memory, and `rollouts` keeps the two in step. `status`
//! and `plan_lines` show it to operators, and a DPU counts only with its `confirmation`. A `rollback` goes to a
//! configuration of the `history`.
//!
//! # Limits
//!
//! Only DPUs' reports count, so a change that drops tenants' traffic unnoticed goes through. A rollout or rollback
//! ends without waiting for the last DPUs, so that a dead one cannot block the next. The status names them.

mod advance;
mod between_stages;
mod candidates;
mod claims;
mod comparison;
mod config;
mod confirmation;
mod control;
mod course;
mod dpu_counts;
mod driver;
mod fleet;
mod history;
mod next_hosts;
mod plan;
mod plan_lines;
mod progress;
mod public_addresses;
mod rollback;
mod rollouts;
mod servers;
mod stages;
mod startup;
mod status;
mod stored;
mod walls;
mod watch;

pub(crate) use self::{
    config::{AgentBuild, FleetConfig},
    control::Consent,
    course::{Course, Pace},
    rollouts::RolloutError,
};
pub use self::{
    plan::{Inspector, SampleProofs},
    plan_lines::{outside_warning, plan_lines},
    progress::dpus_on_target,
    rollouts::Rollouts,
    startup::Started,
};

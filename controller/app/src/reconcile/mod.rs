//! The reconciler: only it changes a host's state.
//!
//! Events mark hosts. Each marked host is evaluated once, never twice at the same time, and several hosts in parallel.
//! An evaluation reads the host, asks the rules, runs the actions and commits. A host that moved is evaluated again at
//! once. A waiting host is evaluated again when something about it changes, when a time guard of its state is due, and
//! when a sweep finds that an event was lost, which so costs a delay and never a stuck host. An evaluation that waits
//! for a BMC gives up its permit meanwhile, so that hosts with dead BMCs do not delay others.
//!
//! ```text
//! reconciler, event_loop      run the scheduler's jobs as tasks
//! worker                      one evaluation of one host: upkeep, decide, schedule. Read this first
//! upkeep                      writes that no rule decides
//! observe                     facts that only a BMC knows
//! interlocking, retirement    ask the interlocks, and count against their budgets
//! update_slots, turns         limit how many hosts are updated or in periodic work
//! evaluation, action, commit  carry out a decision
//! step_memory, stuck          what a site's steps remember, and those that run beside a stuck host's decision
//! circles                     notices a host that goes round the same states
//! last_decisions, settled     spare hosts that wait for the same thing another decision
//! schedule                    which host is next: queue, timers, sweep. No I/O and no clock
//! ```

mod action;
mod circles;
mod commit;
mod context;
mod counters;
mod evaluation;
mod event_loop;
mod free_share;
mod gauges;
mod interlocking;
mod last_decisions;
mod look_ahead;
mod observe;
mod permits;
mod power;
mod preconditions;
mod reconciler;
mod relock;
mod retirement;
mod schedule;
mod settings;
mod settled;
mod start_grace;
mod step_memory;
mod stuck;
mod turns;
mod update_slots;
mod upkeep;
mod worker;

pub use counters::{CycleFigures, ReconcileCounters, ReconcileFigures};
pub use gauges::HostGauges;
pub use observe::{BmcOverview, BmcQuery};
pub use reconciler::Reconciler;
pub use schedule::{Evaluated, Hosts, Job, Outcome, Scheduler};
pub use settings::ReconcileSettings;

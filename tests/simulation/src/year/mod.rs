//! A year of a site with every feature on, judged by its machines.
//!
//! ```text
//! plan, script, outcome   what is lived through, and what came of it
//! episodes                draws the episodes of a seed
//! life                    lets time pass: ticks, rounds of the judge, rest and jumps
//! offers, idleness        judge which hosts can be rented, and which should be
//! operator                reads the alerts, and follows their runbooks
//! topics                  lists the topics, each of which has a folder with its events' effects and its checks
//! topic, events, shown    what a topic is, what can happen, and what the product says of its hosts
//! ```

mod episodes;
mod events;
mod fabric;
mod firmware;
mod hardware;
mod idleness;
mod life;
mod offers;
mod operator;
mod outcome;
mod plan;
mod recovery;
mod rollouts;
mod rule_edits;
mod script;
mod shown;
mod tenants;
mod topic;
mod topics;
mod visits;

pub use outcome::YearOutcome;
pub use plan::{Course, YearPlan};

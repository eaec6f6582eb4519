//! A year of a site with every feature on, judged by its machines.
//!
//! ```text
//! plan, script, outcome   what is lived through, and what came of it
//! stream, scene           draw the events of a seed, from the kinds that the topics list
//! life                    lets time pass: ticks, rounds of the judge, rest and jumps
//! offers, idleness        judge which hosts can be rented, and which should be
//! details                 judges what tenants are told, against the troubles of all topics
//! refusals                judges whether requests get through
//! operator                reads the alerts, and follows their runbooks
//! topics                  lists the topics, each of which has a folder with its events' effects and its checks
//! topic, events, shown    what a topic is, what can happen, and what the product says of its hosts
//! ```

mod details;
mod disks;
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
#[cfg(test)]
mod planted;
mod recovery;
mod refusals;
mod rollouts;
mod rule_edits;
mod scene;
mod script;
mod shown;
mod site_steps;
mod stream;
mod tenants;
mod topic;
mod topics;

pub use outcome::YearOutcome;
pub use plan::{Course, YearPlan};

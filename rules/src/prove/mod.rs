//! What a pack can do to any host: whether its invariants hold, and what an edit changes. `docs/invariants.md` says what a
//! proof assumes.
//!
//! ```text
//! term        the unknowns of a host, and the statements about them
//! bit, logic  formulas over those statements
//! lists, texts   how statements about one list, or about the parts of one text, depend on each other
//! solver      whether a formula can hold, and what that takes
//! operators   operators on terms
//! encode      guards as formulas
//! health      questions to health reports as formulas
//! effect      what rules can make happen, and what the real evaluator makes happen to one host
//! behaviour   when each of that happens in a state
//! conditions  the conditions of the interlocks as formulas
//! tenancy     when the controller changes what it remembers of a tenant
//! memory      the states that a host can reach, with what is remembered between them
//! sketch      a host as a test case
//! values, members   its facts and its lists
//! doubt       why none was found
//! witness     a host for which a formula holds, confirmed by the real evaluator
//! circles     a host that goes round the same states while its facts stay as they are
//! source, edits   the lines in which two packs differ
//! violation   the way to a forbidden effect, and the edit on it
//! vacuity     invariants that can never apply
//! idle_lines  a site's steps and withholdings that can never act, or never end
//! lost_alerts the alerts that an edit takes away
//! change, declared, comparison   what can differ between two packs
//! blame       the edit that causes each difference
//! new_harms   the harms that an edit newly allows
//! invariants, compare   the two questions
//! harms       whether a pack can do what the interlocks forbid
//! ```
//!
//! Every real host satisfies some assignment of the statements. So "cannot hold" is certain, while "can hold" counts only
//! with a host that the real evaluator confirms.

mod behaviour;
mod bit;
mod blame;
mod change;
mod circles;
mod compare;
mod comparison;
mod conditions;
mod declared;
mod doubt;
mod edits;
mod effect;
mod encode;
mod harms;
mod health;
mod idle_lines;
mod inherited;
mod invariants;
mod lists;
mod logic;
mod lost_alerts;
mod members;
mod memory;
mod new_harms;
mod operators;
mod sketch;
mod solver;
mod source;
mod tenancy;
mod term;
mod texts;
mod vacuity;
mod values;
mod violation;
mod witness;

pub use compare::compare;
pub use comparison::{Cause, Comparison, Consequence, Sameness};
pub use effect::ImpactOf;
pub use harms::{HarmProof, HarmSite, Safety};
pub use invariants::{Proof, Verdict};
pub use lost_alerts::lost_alerts;
pub use violation::{Violation, WayStep};

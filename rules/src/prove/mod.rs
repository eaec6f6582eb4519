//! What a pack can do to any host: whether its invariants hold, and what an edit changes. `docs/invariants.md` says what a
//! proof assumes.
//!
//! ```text
//! term        the unknowns of a host, and the statements about them
//! logic       formulas over those statements
//! solver      whether a formula can hold, and what that takes
//! operators   operators on terms
//! encode      guards as formulas
//! health      questions to health reports as formulas
//! effect      what rules can make happen, and what the real evaluator makes happen to one host
//! behaviour   when each of that happens in a state
//! memory      the states that a host can reach, with what is remembered between them
//! sketch      a host as a test case
//! witness     a host for which a formula holds, confirmed by the real evaluator
//! invariants, compare   the two questions
//! ```
//!
//! Every real host satisfies some assignment of the statements. So "cannot hold" is certain, while "can hold" counts only
//! with a host that the real evaluator confirms.

mod behaviour;
mod compare;
mod effect;
mod encode;
mod health;
mod invariants;
mod logic;
mod memory;
mod operators;
mod sketch;
mod solver;
mod term;
mod witness;

pub use compare::{Comparison, Consequence, Sameness, compare};
pub use effect::ImpactOf;
pub use invariants::{Proof, Verdict, Violation};

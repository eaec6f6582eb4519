//! The one definition of harm, which the controller's interlocks and the prover share.
//!
//! **Invariant.** The interlocks `tenant` and `wipe` hold a deed exactly if a row of [`risks`] applies to the host. The
//! prover looks for a reachable host to which the same row applies.
//!
//! **The failure that this prevents.** With a definition of its own, the prover would call packs safe that the
//! interlocks then hold, or that harm tenants.
//!
//! ```text
//! kinds       the harms, in words
//! condition   conditions on facts as data, so that they can be evaluated and proved
//! deed        what an action, a move or a boot does to a host
//! risks       for which hosts each deed is which harm
//! ```

pub(crate) mod condition;
pub(crate) mod deed;
pub(crate) mod kinds;
pub(crate) mod risks;

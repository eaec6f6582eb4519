//! What no rule can do. One pure function, [`check`], is asked before every action, boot script and order of the
//! discovery image. It reads a host's record and the site's [`Circumstances`], both from memory.
//!
//! ```text
//! check       the five questions
//! intent      what the rules want to do, by its effect on a tenant
//! tenancy     whether a tenant has the host, and what has been requested
//! ignorance   whether the database may not know of a tenant
//! pass        what an operator has let through
//! hold        why a host is held, in words and as it is stored
//! ```

mod check;
mod hold;
mod ignorance;
mod intent;
mod pass;
mod tenancy;

pub(crate) use check::{Circumstances, Permitted, Refusal, check, tenant_hold};
pub(crate) use hold::{Cause, Hold};
pub use hold::{Held, Interlock};
pub(crate) use ignorance::{has_reported_since, ignorance, is_doubt_settled};
pub(crate) use intent::{Effect, Intent};
pub(crate) use pass::Pass;
pub(crate) use tenancy::{Tenancy, is_handed_over, is_undisturbed};

//! Interlocks: checks in Rust that no rule, setting or `--force` can turn off.
//!
//! **Invariant.** Whatever the rules decide, a tenant loses neither its host nor its data unless somebody has asked
//! for that, and no tenant gets a disk with the data of another.
//!
//! **The failure that this prevents.** Operators edit the rules, and one wrong line can send every rented host to be
//! erased. An old backup can do the same under correct rules, because it shows rented hosts as free.
//!
//! **Steps.**
//!
//! 1. The caller describes each action, boot script or order for the discovery image as an [`Intent`].
//! 2. [`check`] judges the intent by the host's record and its [`Circumstances`]. Both are in memory, and nothing in
//!    this folder does I/O. What counts as a [`rules::Harm`] is defined in the rule engine, whose prover uses it too.
//! 3. If an intent is refused, the reconciler carries out no part of the decision. It stores the [`Hold`] as the
//!    host's outcome, which operators see as [`Held`].
//! 4. The host goes on when the cause is gone, or when an operator lets it pass.
//!
//! ```text
//! check            the interlocks, in the order in which they are asked
//! pass             an action that an operator has let through once
//! retirement       what cannot be undone on a host, and so needs a request or a budget
//! kept_disks       the steps that keep a host's disks, also once the rules have lost them
//! intent           what the rules want to do, by its effect on a tenant
//! custody          whose a host is: the one reader of the findings that the next four modules store
//! tenancy          that a tenant uses the host, and what has been agreed to
//! tenant_system    whether a tenant's system may run on the host
//! unknown_tenant   whether a host may have a tenant that the database does not know
//! lost_hand_over   whether a restore has lost that a tenant has got the host
//! hold             why a host is held, in words and as it is stored
//! unreadable       stored findings that cannot be read
//! declared         the findings that this crate declares, in one list
//! ```

mod check;
mod custody;
mod declared;
mod hold;
mod intent;
mod kept_disks;
pub(crate) mod lost_hand_over;
mod other_instance;
mod pass;
mod retirement;
mod served;
mod tenancy;
pub(crate) mod tenant_system;
mod unknown_tenant;
mod unreadable;
mod witness;

pub(crate) use check::{Circumstances, Permitted, Refusal, check, hand_over_hold, tenant_hold};
pub(crate) use custody::{Custody, Possession, Stage, may_have_booted_for_tenant, tenancy_facts};
pub(crate) use declared::{DECLARED_FINDINGS, declared_findings};
pub(crate) use hold::{Cause, Hold};
pub use hold::{Held, Interlock};
pub(crate) use intent::Intent;
pub(crate) use kept_disks::KeptDisks;
pub(crate) use other_instance::{
    LOST_RELEASE, OTHER_INSTANCE, has_instance_ended, has_instance_left_dpus, is_instance_connected, is_instance_gone,
    lost_instance, runs_other_instance,
};
pub(crate) use pass::OperatorPass;
pub(crate) use retirement::Retirement;
pub(crate) use served::Served;
pub(crate) use tenancy::{RETURN, Tenancy};
pub(crate) use unknown_tenant::{
    Doubt, FENCED_QUARANTINE, has_reported_since, is_doubt_settled, is_quarantine_for_fenced, unknown_tenant_risk,
};
pub(crate) use unreadable::Unreadable;
pub(crate) use witness::{is_contradicted, is_refused_as_fenced};

//! A host's power: who wants it off, what its BMC has shown, and what the controller does about the difference. Pure.
//!
//! **Invariant.** Nothing but an operator's request turns on a host that an operator has turned off.
//!
//! **The failure that this prevents.** A tenant's start, a release or a due password would give power to a host that
//! leaks, or whose chassis is open. Nearly all work on a host can turn it on, so no single rule can guard against that.
//!
//! **Steps.**
//!
//! 1. An operation stores a request, which this module reads as an order.
//! 2. Before it asks the rules, the reconciler takes the step that this module names. That carries out a due order, and
//!    stores who wants the host off.
//! 3. While somebody wants that, the host rests, and its rules do not run. Only a forced deletion passes an operator.
//!
//! ```text
//! step      what the reconciler does next
//! order     a request for power, and when it is due
//! wish      who wants the host off, and why
//! reading   what the BMC has shown, and whether that is current
//! ```

mod order;
mod reading;
mod step;
mod wish;

pub use order::{GRACE_PERIOD, IN_BULK, KEEP_STOPPED, is_flashing, passes_restore};
pub(crate) use order::{Order, grace_period, is_without_bmc};
pub(crate) use reading::{
    SWITCH_LIMIT, Watch, current_state, last_command, old_reading, power_word, powered_on_at, started_at,
};
pub use reading::{is_off, is_watched};
pub(crate) use step::{
    PowerStep, RulesView, SHUT_DOWN, action_passes_restore, awaits_power, has_begun_power_off, has_begun_power_on,
    has_come_on, is_kept_off, is_off_unasked, order_passes_restore, own_power_off, why_kept_off,
};
pub(crate) use wish::{OFF_BY_OPERATOR, OFF_BY_TENANT, Owner, Wish, wanted_off_by, was_found_off};

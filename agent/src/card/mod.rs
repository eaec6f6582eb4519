//! Finds out whether the agent would work on a card, for the command `check`. It needs no controller.
//!
//! NVUE gets each built-in sample as a pending revision, which is dropped again. Only on request are the samples
//! applied, and the card's own configuration is then put back.

mod applying;
mod assumptions;
mod capture;
mod dhcp;
mod masking;
mod offers;
mod parts;
mod report;
mod samples;
mod survey;
mod workplace;

pub use capture::{capture, capture_card};
pub use report::{CardReport, CardRow, CardVerdict, RowOutcome};
pub use survey::{CardDepth, check_card};
pub use workplace::CardError;

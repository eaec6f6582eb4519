//! Who may reach whom: sites go through the real controller and the real renderer, and the rendered access lists are
//! compared with known cases and with the controller's own answer.

#![allow(clippy::unwrap_used, clippy::panic, reason = "helpers of tests, which end by panicking")]

mod admitted;
mod cases;
mod drawn;
mod limits;
mod seeds;
mod site;

//! The agent's loop, pass by pass, on a simulated DPU and against a controller that speaks the real protocol. Most of it is
//! told as scenarios; what needs another program, certificates or a clock is plain tests.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "helpers of tests, which end by panicking")]

mod answers;
mod authority;
mod capturing;
mod checking_a_card;
mod cutting_off;
mod forms;
mod hostile_templates;
mod installing;
mod looking;
mod lost_controller;
mod lost_ways;
mod metadata;
mod notifications;
mod process;
mod public_addresses;
mod rebooting;
mod relocating;
mod renewal;
mod scenario;
mod sim;
mod stories;
mod tenants;
mod transport;
mod updating;

// These tests spend much of their time allocating. Linking mimalloc replaces `malloc`.
use mimalloc as _;

//! What a response of the controller becomes on a DPU: pure functions from one to the other, and the command that shows it.

#![allow(clippy::unwrap_used, clippy::panic, reason = "helpers of tests, which end by panicking")]

mod choices;
mod cli;
mod dhcp;
mod generated;
mod golden;
mod ipv6;
mod laws;
mod lists;
mod pairs;
mod proof;
mod public_addresses;
mod responses;
mod vpc_dns;
mod ways;

// These tests spend much of their time allocating. Linking mimalloc replaces `malloc`.
use mimalloc as _;

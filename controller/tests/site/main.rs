//! The controller through its public interface: agents, tenants and operators as the protocols see them, hosts that move,
//! the store, and the files that operators write. `support` is the one site that all rooms stand on.
#![allow(clippy::unwrap_used, clippy::panic, reason = "helpers of tests, which end by panicking")]

#[macro_use]
mod support;

mod access;
mod agents;
mod backup;
mod bmc_keys;
mod boot;
mod bounds;
mod careful_commands;
mod consoles;
mod costs;
mod costs_of_changes;
mod daemon;
mod discover;
mod discovery_image;
mod drivers;
mod evidence;
mod files;
mod fuzz;
mod hardware;
mod http_api;
mod infiniband;
mod interlocks;
mod labels;
mod lists;
mod login_file;
mod management_dhcp;
mod network;
mod nico_agent;
mod operations;
mod packs;
mod reconcile;
mod replication;
mod right_machine;
mod rollouts;
mod scheduled_backups;
mod secrets;
mod sitectl;
mod standby;
mod store;
mod tenants;
mod ui;

// These tests spend much of their time allocating. Linking mimalloc replaces `malloc`.
use mimalloc as _;

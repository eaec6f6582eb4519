//! Real parts for tests: routers, DHCP servers, a database, a BMC.
//!
//! `tests/install` installs them. A test that needs one is `#[ignore]`d, has `needs_PART` in its name, and calls
//! [`require`]. Everything that a test starts runs in a [`Lab`]: its own network namespaces and directory, which are
//! removed when the lab is dropped, even after a panic. Nothing leaves the machine.

#![allow(clippy::expect_used, clippy::panic, reason = "a harness fails the test that it works for")]

mod agent;
mod dhcp;
mod disk;
mod fabric;
mod frr;
mod guest;
mod lab;
mod parts;
mod postgres;
mod redfish;
mod scripted;
mod supervisor;

use crate::Process;

pub use agent::{AgentProcess, AgentSetup, DPU_ID, parsed};
pub use dhcp::{DhcpService, HostClient, Lease, ServerKind};
pub use disk::{DiskFiller, SmallDisk};
pub use fabric::{DPU_LOOPBACK, Fabric, ROUTE_SERVER};
pub use frr::Router;
pub use guest::in_guest;
pub use lab::Lab;
pub use parts::{Part, api_client_program, missing, oidc_packages, require, validator_program};
pub use postgres::{Postgres, SITE_TEST_POSTGRES, shared_postgres};
pub use redfish::{Emulator, EmulatorSettings};
pub use scripted::{Listener, Script, ScriptedController, admin_answer};
pub use supervisor::Supervisor;

/// Starts a process.
///
/// # Panics
/// If it does not start.
fn started(mut process: Process) -> Process {
    process.start().expect("a program that starts");
    process
}

/// Fails the test if a process has ended, with what it printed.
///
/// # Panics
/// If it has ended.
fn must_run(process: &mut Process) {
    assert!(process.is_running(), "it has ended:\n{}", process.tail(usize::MAX));
}

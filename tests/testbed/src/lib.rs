//! Test environment of all crates and the demo: simulated DPUs and hosts, everything else is real.
//!
//! [`DpuDir`] is a simulated DPU, whose `nv`, `vtysh` and `supervisorctl` are programs of this crate. [`SimBmc`] is a
//! BMC in the test's own process, [`VendorBmc`] that of a certain vendor, [`serve_bmcs`] runs a rack of hosts and their
//! BMCs. [`Site`] starts the real controller and agents with them. [`real`] has real routers, DHCP servers, a database
//! and a BMC. [`Process`] runs a program, [`until`] waits, and [`host_id`] and similar functions name the machines.
//! [`check_no_password_in`] searches files for passwords, and a [`TestDir`] its own. [`reference_fixture`] reads test
//! data of other projects.

mod access_lists;
mod changes;
mod cpu;
mod crypto;
mod dpu;
mod fixtures;
mod metadata;
mod names;
mod passwords;
mod ports;
mod process;
pub mod real;
mod reports;
mod site;
mod tls_front;
mod traces;
mod wait;

pub use access_lists::{AccessLists, Probe};
pub use changes::changed;
pub use cpu::{assert_cpu_below, cpu_time};
pub use crypto::install_crypto_provider;
pub use dpu::{
    Answer, BgpScenario, ContainerScenario, DHCP_PROGRAM, DPU_DIR, Daemon, DpuDir, Effect, Fault, HANGS, HostSide,
    NvAnswers, NvArgs, NvScenario, POLICY_DIR, Program, ProgramState, Refusal, Revisions, Scenario, Services, Session,
    Step, Tree, Trials, run_acltool, run_crictl, run_kea, run_nv, run_supervisorctl, run_vtysh, serve_nvue, sessions,
};
pub use fixtures::{SITE_TEST_FIXTURES, reference_fixture, reference_fixtures};
pub use metadata::MetadataClient;
pub use names::{dpu_id, host_id};
pub use passwords::{check_no_password, check_no_password_in, marked_password};
pub use ports::reserved_address;
pub use process::Process;
pub use reports::{acknowledgement, healthy};
pub use simulator::{
    BMC_PASSWORD, BMC_USER, BmcFaults, BmcView, DpuCard, Mutation, Power, RecordedBmc, SimBmc, SimHostConfig,
    SystemConfig, UEFI_PASSWORD, VendorBmc, VendorFaults, dpu_name, host_name, inventory_report, mutated_bytes,
    mutated_json, mutated_text,
    passwords::{PASSWORD_MARK, SITE_TEST_RECORDS},
    serve_bmcs,
};
pub use site::{
    Binaries, DevSite, DpuPlan, HostPlan, SECS, Site, SitePlan, is_acknowledged, is_current, on_prepared, on_site,
    workspace,
};
pub use tls_front::TlsFront;
pub use traces::{TestDir, record_log, recorded_log, test_dir};
pub use wait::{block_until, until};

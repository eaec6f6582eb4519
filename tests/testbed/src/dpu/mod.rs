//! A simulated DPU: stand-ins for the commands of HBN that an agent runs.
//!
//! All state of a DPU is in files of one directory (`DPU_DIR`), so the commands are short-lived processes like the real
//! ones, and tests and people can see what a DPU runs. `scenario.toml` in that directory defines faults. NVUE itself
//! cannot be redistributed; the stand-in keeps revisions, validates, applies and fails with NVUE's messages.

mod acltool;
mod bgp;
mod container;
mod dir;
mod faults;
mod host_side;
mod nv_answers;
mod nvue;
mod scenario;
mod services;

use std::io::{self, Write as _};

pub use acltool::run_acltool;
pub use bgp::run_vtysh;
pub use container::{ContainerScenario, run_crictl};
pub use dir::{DPU_DIR, DpuDir, POLICY_DIR};
pub use faults::{Effect, Fault, HANGS, Step};
pub use host_side::HostSide;
pub use nv_answers::{NvAnswers, Refusal, Trials};
pub use nvue::{NvArgs, Revisions, Session, Tree, run_nv, serve_nvue, sessions};
pub use scenario::{BgpScenario, Daemon, NvScenario, Scenario};
pub use services::{DHCP_PROGRAM, Program, ProgramState, Services, run_kea, run_supervisorctl};

/// Output and exit status of a stand-in.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Answer {
    /// Text on standard output.
    pub stdout: String,
    /// Text on standard error.
    pub stderr: String,
    /// Exit status.
    pub code: u8,
}

impl Answer {
    /// Success with this output.
    pub fn says(stdout: impl Into<String>) -> Self {
        Self { stdout: stdout.into(), ..Self::default() }
    }

    /// An error on standard output, where NVUE prints most errors.
    pub fn complains(stdout: impl Into<String>) -> Self {
        Self { stdout: stdout.into(), code: 1, ..Self::default() }
    }

    /// An error on standard error.
    pub fn fails(stderr: impl Into<String>) -> Self {
        Self { stderr: stderr.into(), code: 1, ..Self::default() }
    }

    /// Prints the output and returns the exit status for `main`.
    ///
    /// # Errors
    /// If standard output or standard error is closed.
    pub fn print(&self) -> io::Result<std::process::ExitCode> {
        io::stdout().write_all(self.stdout.as_bytes())?;
        io::stderr().write_all(self.stderr.as_bytes())?;
        Ok(std::process::ExitCode::from(self.code))
    }
}

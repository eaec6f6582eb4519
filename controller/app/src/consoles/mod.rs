//! Hosts' serial consoles. All who watch one share a session at its BMC, which lasts for one tenancy at most.
//!
//! ```text
//! program   `ipmitool` or `ssh` as a child process
//! line      such a program, or the port of a simulated host
//! text      what is typed and what is recorded. Pure
//! session   one session: from the BMC to its viewers and its recording
//! sessions  all of them, and the driver `consoles`, which keeps those open that are recorded
//! viewer    one who watches and types
//! ```

mod line;
mod plain_text;
mod program;
mod session;
mod sessions;
mod text;
mod viewer;

pub use self::{line::SimulatedPorts, sessions::Consoles, viewer::Viewer};

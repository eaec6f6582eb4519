//! Hosts' serial consoles. All who watch one share a session at its BMC, which lasts for one tenancy at most.
//!
//! ```text
//! program   `ipmitool` or `ssh` as a child process
//! text      what is typed and what is recorded. Pure
//! session   one session: from the BMC to its viewers and its recording
//! sessions  all of them, and the driver `consoles`, which keeps those open that are recorded
//! viewer    one who watches and types
//! ```

mod plain_text;
mod program;
mod session;
mod sessions;
mod text;
mod viewer;

pub use self::{sessions::Consoles, viewer::Viewer};

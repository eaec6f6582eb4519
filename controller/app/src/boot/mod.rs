//! What the boot service answers: which script a client gets, and its text. The operations call it; the daemon has HTTP.
//!
//! ```text
//! service    the settings, the CA and the templates of a running service
//! scripts    the templates of iPXE scripts
//! served     the digests of the files that hosts boot
//! plan       which script a host gets, and whether with an identity
//! ```

mod plan;
mod scripts;
mod served;
mod service;

pub(crate) use plan::{Plan, Request, Route, has_no_tenant, plan};
pub use scripts::ScriptError;
pub use service::{BootScript, BootService, FILES_PATH, GrpcServer};

//! NVUE: revisions, validation, and its two interfaces, `nv` and REST, with their messages.

mod check;
mod command;
mod daemon;
mod generated;
mod https;
mod refusals;
mod rest;
mod revisions;
mod schema;
mod sessions;
mod show;
mod tree;

pub use command::{NvArgs, run_nv};
pub use https::serve_nvue;
pub use revisions::Revisions;
pub(crate) use sessions::FAMILIES;
pub use sessions::{Session, sessions};
pub use tree::Tree;

//! NVUE: revisions, validation, and its two interfaces, `nv` and REST, with their messages.

mod answers;
mod check;
mod command;
mod daemon;
mod https;
mod rest;
mod revisions;
mod schema;
mod show;
mod tree;

pub use answers::{NvAnswers, Trials};
pub use command::{NvArgs, run_nv};
pub use https::serve_nvue;
pub use revisions::Revisions;
pub use tree::Tree;

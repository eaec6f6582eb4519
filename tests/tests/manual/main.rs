//! The manual is true: its references are generated from the product, its links resolve, and its commands work.
//!
//! `UPDATE_REFERENCE=1 cargo test --workspace --test manual` rewrites the pages in `docs/reference/`.

mod commands;
mod generated;
mod help;
mod links;
mod metrics;
mod page;
mod rule_pack;
mod runbooks;
mod settings;
mod site_file;
mod tasks;
mod tokens;
mod transcript;

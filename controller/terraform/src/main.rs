//! The provider for OpenTofu and Terraform. Its manual is docs/opentofu.md.
//!
//! - `plugin` answers OpenTofu's calls.
//! - `plan` compares a configuration with the state, and `state` compares the state with the site. Both are pure, and
//!   follow a resource's `schema`.
//! - `apply` carries out a plan, and waits for its effect.
//! - `resources` has the schema and the requests of each kind of `resource`, and `data_sources` has the lists.
//! - `api` sends requests to the site, and repeats them.

mod api;
mod apply;
mod check;
mod data_sources;
mod error;
mod object;
mod owner;
mod plan;
mod plugin;
mod resource;
mod resources;
mod schema;
mod state;
mod validate;

use std::process::ExitCode;

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    match plugin::serve().await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("terraform-provider-rackgate {}: {}", env!("CARGO_PKG_VERSION"), error::with_causes(&error));
            ExitCode::FAILURE
        }
    }
}

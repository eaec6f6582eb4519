//! The plugin protocol, by which OpenTofu and Terraform call a provider.
//!
//! This does not use the crate `tf-provider`. Its version 0.2 listens on a TCP port and demands no client certificate, so
//! every user of the machine could act with the tenant's token. It also does not tell a resource of an interruption.

mod process;
mod service;
mod wire;

pub(crate) use process::serve;

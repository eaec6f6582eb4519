//! The programs in an empty folder, without a checkout.

mod dev;
mod init;
mod instance_states;
mod one_host;
mod programs;
mod recovery;
mod replacement;
mod tasks;

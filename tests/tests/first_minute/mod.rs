//! The programs in an empty folder, without a checkout.

mod dev;
mod init;
mod programs;
mod tasks;

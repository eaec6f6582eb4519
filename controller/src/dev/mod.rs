//! `site-controller dev`: the real controller and the real agents in one process, with simulated hosts, BMCs and DPUs
//! around them. It listens and calls only on loopback, and keeps its files in a temporary directory.

mod daemon;
mod dhcp;
mod faults;
mod files;
mod greeting;
mod machines;
mod measured_boot;
mod options;
mod prepare;
mod run;
mod seed;
mod signals;

pub use options::Options;
pub use run::run;

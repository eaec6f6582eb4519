//! Background work. A [`Driver`] is a name and one idempotent pass; the [`Runner`] decides when that runs, and survives
//! whatever it does. The [`DriverBoard`] has each driver's last run and error.
//!
//! A driver lives with its topic. [`SiteDrivers`] lists them all.

mod board;
mod of_site;
mod runner;

pub use board::{BoardEntry, DriverBoard, DriverState, DriverStatus};
pub use of_site::{SiteDrivers, of_site};
pub use runner::Runner;

pub use crate::{
    driver::{Driver, Needs, PassError, Schedule, StaticDriver},
    infiniband::Infiniband,
    rule_packs::CanaryWatch,
    site_file::firmware_reload::read_catalogue,
};

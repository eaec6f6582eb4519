//! Background work. A [`Driver`] is a name and one idempotent pass; the [`Runner`] decides when that runs, and survives
//! whatever it does. The [`DriverBoard`] has each driver's last run and error.

mod board;
mod canary;
mod database;
mod discovery;
mod driver;
mod firmware;
mod infiniband;
mod management_dhcp;
mod of_site;
mod rollout;
mod runner;

pub use board::{BoardEntry, DriverBoard, DriverState, DriverStatus};
pub use canary::CanaryWatch;
pub use driver::{Driver, Needs, PassError, Schedule};
pub use firmware::read_catalogue;
pub use infiniband::Infiniband;
pub use of_site::of_site;
pub use runner::Runner;

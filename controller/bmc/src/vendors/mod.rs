//! The settings of each class of BMCs, as tables in the vendors' spelling, and the models that differ from them.

mod ami;
mod built_in;
pub(crate) mod dell;
mod entry;
mod file;
mod hpe;
mod lenovo;
mod model;
mod nvidia;
mod paths;
mod supermicro;
mod tables;

pub(crate) use built_in::{account, bios, defaults, lockdown, login, password_name};
pub(crate) use entry::entry_without;
pub use file::{VendorTables, VendorTablesError};
pub(crate) use model::ModelEntry;
pub(crate) use paths::{PartPaths, PathPattern};
pub(crate) use tables::{Attribute, Opening, Part, Place, Tables};

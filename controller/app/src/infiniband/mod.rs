//! The InfiniBand fabric as the controller has it in memory. The driver `infiniband` connects it with the records.

mod contested;
mod cuts;
mod driver;
mod examined;
mod exchange;
mod keys;
mod lacking_keys;
mod managers;
mod notes;
mod overview;
mod reports;
mod state;

pub(crate) use cuts::{KeyChanges, cuts_by_resume, keys_by_port};
pub use driver::Infiniband;
pub use exchange::Exchange;
pub(crate) use keys::{is_free_key, next_key};
pub(crate) use lacking_keys::{LackingKeys, lacking_keys};
pub(crate) use notes::{freed_keys, known_managers, put_known_managers};
pub use overview::{quarantine_leaves_open, quarantine_wait};

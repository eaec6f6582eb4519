//! The InfiniBand fabric as the controller has it in memory. The driver `infiniband` connects it with the records.

mod driver;
mod exchange;
mod overview;

pub use driver::Infiniband;
pub use exchange::Exchange;
pub use overview::quarantine_wait;

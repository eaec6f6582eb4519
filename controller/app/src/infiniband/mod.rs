//! The InfiniBand fabric as the controller has it in memory. The driver `infiniband` connects it with the records.

mod exchange;
mod overview;

pub use exchange::Exchange;
pub use overview::quarantine_wait;

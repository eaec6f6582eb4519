//! The health of hosts' parts, from their BMCs. Readings stay in memory; only a change of faults is stored.
//!
//! ```text
//! turns      when each host is due for a pass. Pure
//! watch      the driver `sensors`, which runs the passes
//! storing    stores faults, unread BMCs and the leaks of racks
//! on_request what operators ask a BMC for
//! ```

mod on_request;
mod storing;
mod turns;
mod watch;

pub use self::{
    on_request::SensorQuery,
    watch::{SensorFigures, SensorWatch},
};

//! The health of hosts' parts, from their BMCs. Readings stay in memory; only a change of faults is stored.
//!
//! Each turn of a host ends in a reading, also if the host is skipped or its BMC is silent: that reading is empty, and
//! says why. So a host has either been read completely, or is noted as unread.
//!
//! ```text
//! account       whether a host has been read completely of late. Pure
//! turns         when each host is due for a pass. Pure
//! admission     whether a host's BMC may be read
//! false_alarms  which faults the rules ignore. Pure
//! power         what a pass has to store of a host's power. Pure
//! watch         the driver `sensors`, which runs the passes
//! storing       stores faults, detectors, unread BMCs and the leaks of racks
//! identities    the driver `bmc_identity`, which reads BMCs whose address or key is new
//! on_request    what operators ask a BMC for
//! ```

mod account;
mod admission;
mod false_alarms;
mod identities;
mod lost_parts;
mod on_request;
mod power;
mod storing;
mod turns;
mod watch;

pub(crate) use self::admission::admit;
pub use self::{
    identities::IdentityWatch,
    on_request::SensorQuery,
    watch::{SensorFigures, SensorWatch},
};

//! Hardware health, as a BMC judges it. Nothing here changes a BMC, and no reading is compared with a threshold.
//!
//! ```text
//! location   where a part sits. Pure
//! part       a resource's status and reading. Pure
//! faults     from all parts to what is wrong. Pure
//! part_list  the parts of a pass, each once. Pure
//! reading    what a pass has read, and which faults that ends. Pure
//! ever_read  which resources have ever been readable. Pure
//! reader     requests, within limits
//! walk       which resources a quick and a full pass read
//! log        the event logs
//! ```

mod ever_read;
mod faults;
mod location;
mod log;
mod part;
mod part_list;
mod reader;
mod reading;
mod walk;

use async_trait::async_trait;

pub use self::{
    ever_read::EverRead,
    faults::{Fault, FaultClass, faults},
    log::{Log, LogEntry},
    part::{Health, Part, PartKind},
    reader::Pace,
    reading::{Layout, Reading},
};
use crate::{Access, BmcError, Redfish};

/// Reads the hardware's health from BMCs. A call fails only if the BMC cannot be reached or refuses the login: a single
/// resource that cannot be read is listed as unread.
#[async_trait]
pub trait Sensors: Send + Sync {
    /// Systems, chassis and leak detectors. `layout` is that of an earlier reading, and saves most requests.
    async fn quick(&self, access: &Access, layout: Option<Layout>, pace: &Pace) -> Result<Reading, BmcError>;

    /// All parts, and the active faults.
    async fn full(&self, access: &Access, pace: &Pace) -> Result<Reading, BmcError>;

    /// The newest entries of the event logs.
    async fn log(&self, access: &Access, pace: &Pace) -> Result<Log, BmcError>;
}

#[async_trait]
impl Sensors for Redfish {
    async fn quick(&self, access: &Access, layout: Option<Layout>, pace: &Pace) -> Result<Reading, BmcError> {
        walk::quick(self, access, layout, pace).await
    }

    async fn full(&self, access: &Access, pace: &Pace) -> Result<Reading, BmcError> {
        walk::full(self, access, pace).await
    }

    async fn log(&self, access: &Access, pace: &Pace) -> Result<Log, BmcError> {
        log::read(&self.call(access, "reading its logs")?, pace).await
    }
}

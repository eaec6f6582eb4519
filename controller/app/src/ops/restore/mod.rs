//! What keeps tenants safe while the database may be older than the site.
//!
//! ```text
//! fencing    a DPU that is ahead of the database keeps what it runs
//! holdings   what such a DPU uses goes to nobody else
//! accept     an operator decides against what one DPU runs
//! survey     where each DPU stands, and what an operator's decisions would open and cut
//! resume     the end of the pause
//! ```

mod accept;
pub(super) mod fencing;
pub(super) mod holdings;
mod partition_repair;
mod resume;
mod survey;
pub(super) mod system_disk;

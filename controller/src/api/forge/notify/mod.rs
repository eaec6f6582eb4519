//! `WatchNetworkConfig`: tells each DPU to poll as soon as its poll would get another response.
//!
//! The cache records which DPUs a commit may affect. They wait in `queue`. At each turn, `notifier` compares the
//! digests of their responses with those that they have, and notifies those that differ on their `stream`.

mod notifier;
mod queue;
mod stream;

pub use notifier::Notifier;
pub(super) use stream::NotificationStream;

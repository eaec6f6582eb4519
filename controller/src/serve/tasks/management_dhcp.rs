//! Task `management_dhcp`: polls the DHCP server of BMCs and DPUs while this controller holds the leader lock.

use std::time::Duration;

use app::management_dhcp::DhcpManager;
use store::LeaderLease;

use crate::{metrics::Heartbeat, serve::error::ServeError};

/// Faults of the server are its status, and do not end the task.
pub(in crate::serve) async fn run(
    mut manager: DhcpManager,
    lead: LeaderLease,
    interval: Duration,
    heartbeat: Heartbeat,
) -> Result<(), ServeError> {
    loop {
        if lead.is_held() {
            manager.poll().await;
            heartbeat.beat();
        }
        tokio::time::sleep(interval).await;
    }
}

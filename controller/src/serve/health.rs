//! What the gRPC health service reports.

use proto::{forge::forge_server, site::site_server};
use tonic_health::{ServingStatus, server::HealthReporter};

/// Sets the status of each service, and of the empty name, which stands for the whole server.
pub(super) async fn set_serving(health: &HealthReporter, serving: bool) {
    let status = if serving { ServingStatus::Serving } else { ServingStatus::NotServing };
    for service in ["", forge_server::SERVICE_NAME, site_server::SERVICE_NAME] {
        health.set_service_status(service, status).await;
    }
}

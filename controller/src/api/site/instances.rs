//! The history of instances.

use proto::site;
use tonic::Status;

use super::{SiteService, answer::from_store};
use crate::{InstanceId, store::InstanceChange};

impl SiteService {
    pub(super) async fn instance_history(&self, request: site::InstanceRef) -> Result<site::InstanceHistory, Status> {
        let id: InstanceId =
            request.instance_id.parse().map_err(|error| Status::invalid_argument(format!("instance_id: {error}")))?;
        let mut tx = self.store.read_for_list().await.map_err(from_store)?;
        let history = tx.instance_history(id).await.map_err(from_store)?;
        if history.is_empty() {
            return Err(Status::not_found(format!("nothing is known of an instance {id}")));
        }
        let changes = history.into_iter().map(view).collect::<Result<_, _>>()?;
        Ok(site::InstanceHistory { changes })
    }
}

fn view(change: InstanceChange) -> Result<site::InstanceChange, Status> {
    Ok(site::InstanceChange {
        at: change.at.to_string(),
        addresses: change.addresses.iter().map(ToString::to_string).collect(),
        cause: change.cause,
        author: change.author,
        config_version: change.config_version.to_string(),
        network_config_version: change.desired_instance_version.to_string(),
        config: serde_json::to_string(&change.config).map_err(|error| Status::internal(error.to_string()))?,
    })
}

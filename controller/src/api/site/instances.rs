//! The history of an instance on the wire.

use app::ops::OpError;
use fleet::ImageUrl;
use proto::{forge::instance_operating_system_config::Variant, site};
use store::InstanceChange;

pub(super) fn instance_history_to_proto(history: Vec<InstanceChange>) -> Result<site::InstanceHistory, OpError> {
    Ok(site::InstanceHistory { changes: history.into_iter().map(change_to_proto).collect::<Result<_, _>>()? })
}

fn change_to_proto(mut change: InstanceChange) -> Result<site::InstanceChange, OpError> {
    // The stored URL has its path, for the tenant of a released instance.
    if let Some(Variant::Image(image)) = change.config.os.as_mut().and_then(|os| os.variant.as_mut()) {
        image.url = ImageUrl::outline(&image.url);
    }
    Ok(site::InstanceChange {
        at: change.at.to_string(),
        addresses: change.addresses.iter().map(ToString::to_string).collect(),
        cause: change.cause,
        author: change.author,
        config_version: change.config_version.to_string(),
        network_config_version: change.desired_instance_version.to_string(),
        config: serde_json::to_string(&change.config).map_err(|error| OpError::Internal(error.to_string()))?,
    })
}

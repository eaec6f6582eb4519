//! What `sitectl ib status` shows.

use anyhow::Result;
use proto::site::{Fabric, GetFabricRequest, site_server::Site as _};
use tonic::Request;

use crate::site::Site;

/// Returns the status with the ports of one host, or with the troubled ones of all if the name is empty.
pub(super) async fn status(site: &Site, host: &str) -> Result<Fabric> {
    let request = Request::new(GetFabricRequest { host: host.to_owned() });
    Ok(site.watch(site.controller.operators.get_fabric(request)).await?.into_inner())
}

/// Whether the status has neither a fault nor an opening.
pub(super) async fn is_clean(site: &Site) -> Result<bool> {
    let status = status(site, "").await?;
    Ok(status.fault.is_empty() && status.openings.is_empty())
}

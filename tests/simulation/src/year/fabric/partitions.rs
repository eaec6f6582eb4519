//! Tenants create and delete their partitions.

use anyhow::Result;
use proto::forge::{
    IbPartitionConfig, IbPartitionCreationRequest, IbPartitionDeletionRequest, IbPartitionSearchFilter,
    forge_server::Forge as _,
};

use crate::{site::Site, year::tenants::as_tenant};

/// Each tenant has a partition of this name all year.
pub(super) const PERMANENT: &str = "train";

pub(super) async fn create(site: &mut Site, tenant: &str, name: &str) -> Result<()> {
    if site.controller.database.is_killed() {
        return Ok(());
    }
    let config = IbPartitionConfig { name: name.to_owned(), ..Default::default() };
    let request = as_tenant(tenant, IbPartitionCreationRequest { config: Some(config), ..Default::default() });
    let forge = site.controller.forge.clone();
    site.request(&format!("{tenant} creates the partition {name}"), forge.create_ib_partition(request)).await
}

pub(super) async fn delete(site: &mut Site, tenant: &str, name: &str) -> Result<()> {
    if site.controller.database.is_killed() {
        return Ok(());
    }
    let forge = site.controller.forge.clone();
    let filter = as_tenant(tenant, IbPartitionSearchFilter { name: Some(name.to_owned()), ..Default::default() });
    let found = site.watch(forge.find_ib_partition_ids(filter)).await?.into_inner();
    // Several have the name while the keys of deleted ones are not free yet.
    let deleting = async {
        let mut answer = Ok(tonic::Response::new(()));
        for id in found.ib_partition_ids {
            let request = as_tenant(tenant, IbPartitionDeletionRequest { id: Some(id) });
            if let Err(refusal) = forge.delete_ib_partition(request).await {
                answer = Err(refusal);
            }
        }
        answer
    };
    site.request(&format!("{tenant} deletes the partition {name}"), deleting).await
}

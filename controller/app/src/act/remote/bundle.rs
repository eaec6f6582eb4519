//! Begins a DPU's installation from the boot service.

use bmc::BmcClient;
use fleet::{Finding, FindingId};
use store::Store;
use types::Timestamp;
use uuid::Uuid;

use super::storage;
use crate::act::{
    ActionError,
    target::{NewFinding, Target},
};

/// Gives the installation a new id, which ends any earlier one, and tells the BMC where its bundle is.
pub(super) async fn install(
    bmc: &dyn BmcClient,
    store: &Store,
    boot_url: Option<&str>,
    dpu: &Target<'_>,
) -> Result<Vec<NewFinding>, ActionError> {
    let boot_url = boot_url.ok_or(ActionError::NoBundle)?.trim_end_matches('/');
    let id = Uuid::new_v4().simple().to_string();
    // The BMC can ask for the bundle before it has answered.
    let mut tx = store.write().await?;
    tx.put_finding(dpu.id, &Finding::new(FindingId::DPU_INSTALLATION, id.as_str(), Timestamp::now())).await?;
    tx.commit().await?;
    storage::install(bmc, dpu, &format!("{boot_url}/dpu/{}/{id}.bfb", dpu.id)).await
}

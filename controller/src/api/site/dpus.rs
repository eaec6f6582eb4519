//! Lists DPUs, and removes one from the site.

use proto::site;
use tonic::Status;

use super::{SiteService, answer::from_store, page::page, summary};
use crate::store::{HostRecord, StoreError};

impl SiteService {
    pub(super) async fn dpus(&self, request: site::ListDpusRequest) -> Result<site::ListDpusResponse, Status> {
        let cache = self.store.cached().await.map_err(from_store)?;
        let of_host = |record: &HostRecord| -> Vec<site::DpuStatus> {
            record.dpus.iter().map(|dpu| summary::dpu(record, dpu)).collect()
        };
        if !request.host.is_empty() {
            let missing = || from_store(StoreError::missing("host", request.host.escape_default()));
            let dpus = of_host(&cache.find_machine(&request.host).ok_or_else(missing)?);
            return Ok(site::ListDpusResponse { dpus, ..site::ListDpusResponse::default() });
        }
        let (hosts, next_page_token) = page(&cache, (&request.page_token, request.page_size), |_| true, of_host).await;
        Ok(site::ListDpusResponse { dpus: hosts.into_iter().flatten().collect(), next_page_token })
    }

    pub(super) async fn forget(&self, request: site::ForgetDpuRequest) -> Result<site::ForgetDpuResponse, Status> {
        let mut tx = self.store.write().await.map_err(from_store)?;
        let dpu = tx.find_dpu(&request.dpu).await.map_err(from_store)?;
        // Without this DPU, the confirmations of the others would be enough to release the instance's addresses.
        if let Some(instance) = tx.instance_on(&dpu.host).await.map_err(from_store)? {
            return Err(Status::failed_precondition(format!(
                "DPU {} carries instance {}: delete the instance first, or force-delete the host",
                dpu.name, instance.id
            )));
        }
        let seen = tx.observation(&dpu.id).await.map_err(from_store)?;
        let agent_version = seen.and_then(|seen| seen.agent_version).unwrap_or_default();
        tx.forget_dpu(&dpu.id).await.map_err(from_store)?;
        tx.describe(format!("forgot DPU {}", dpu.name));
        tx.commit().await.map_err(from_store)?;
        tracing::info!(dpu = %dpu.name, id = %dpu.id, "DPU forgotten");
        self.dirty.mark(dpu.host);
        Ok(site::ForgetDpuResponse { isolates: agent_version.starts_with(proto::AGENT), agent_version })
    }
}

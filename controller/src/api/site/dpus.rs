//! Lists DPUs.

use app::ops::{DetailedError, OpError};
use fleet::{Dpu, HostRecord, SiteCache};
use proto::site;
use store::StoreError;

use super::{service::SiteService, summary};

impl SiteService {
    pub(super) fn dpu(&self, site: &SiteCache, id_or_name: &str) -> Result<site::DpuStatus, OpError> {
        let is_meant = |dpu: &&Dpu| dpu.id.as_str() == id_or_name || dpu.name.eq_ignore_ascii_case(id_or_name);
        let record = site.find_by_dpu(id_or_name);
        let status =
            record.and_then(|record| Some(self.dpu_in_full(site, &record, record.dpus.iter().find(is_meant)?)));
        status.ok_or_else(|| StoreError::missing("DPU", id_or_name.escape_default()).into())
    }

    /// Adds what would take too long for a list of all DPUs.
    fn dpu_in_full(&self, site: &SiteCache, record: &HostRecord, dpu: &Dpu) -> site::DpuStatus {
        let accept_effects = self.ops.accept_effects(site, record, dpu);
        site::DpuStatus { accept_effects, ..summary::dpu(&self.ops, record, dpu) }
    }

    pub(super) async fn dpus(
        &self,
        cache: &SiteCache,
        request: site::ListDpusRequest,
    ) -> Result<site::ListDpusResponse, DetailedError> {
        let of_host = |record: &HostRecord| -> Vec<site::DpuStatus> {
            record.dpus.iter().map(|dpu| summary::dpu(&self.ops, record, dpu)).collect()
        };
        if !request.host.is_empty() {
            let missing = || OpError::Store(StoreError::missing("host", request.host.escape_default()));
            let record = cache.find_one_machine(&request.host).map_err(OpError::from)?.ok_or_else(missing)?;
            let dpus = record.dpus.iter().map(|dpu| self.dpu_in_full(cache, &record, dpu)).collect();
            return Ok(site::ListDpusResponse { dpus, ..site::ListDpusResponse::default() });
        }
        let view = |record: &HostRecord| cache.current(&record.host.id).as_ref().map(of_host);
        let (hosts, next_page_token) = self.page_by_name(cache, &request.page_token, request.page_size, view).await?;
        Ok(site::ListDpusResponse { dpus: hosts.into_iter().flatten().collect(), next_page_token })
    }
}

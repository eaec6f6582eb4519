//! The site protocol: gRPC calls of DPU agents, tenants and the discovery image. One file per call or group of calls.

mod allocate;
mod answer;
mod any_host;
mod dpu_answers;
mod dpu_status;
mod enrol;
mod extension_services;
mod fields;
mod find;
pub(super) mod health_reports;
mod held;
mod interface_view;
mod network_config;
mod nico_agent;
mod phone_home;
mod polls;
mod quarantine;
mod register;
mod release;
mod renew;
mod reports;
mod scout;
mod update;
mod view;
mod wishes;

use std::{collections::BTreeSet, sync::Arc};

pub(crate) use polls::ForgeWire;
use prost::Message as _;
use proto::{
    common,
    forge::{self, forge_server::Forge},
};
use rules::Prevented;
use tonic::{Request, Response, Status, async_trait};

use crate::{
    DirtyHosts, Judge, NicoAgent, OthersFulfil,
    access::{Caller, Issuer},
    listen::{PeerInfo, Rated},
    network::SiteNetwork,
    store::{HostRecord, Store},
};

/// The site protocol's server.
#[derive(Clone)]
pub struct ForgeService {
    store: Store,
    site: Option<Arc<SiteNetwork>>,
    judge: Judge,
    dirty: DirtyHosts,
    issuer: Option<Arc<Issuer>>,
    nico_agent: Arc<NicoAgent>,
    /// DPUs that were not registered, for the log.
    refusals: Arc<Rated>,
    others: Arc<BTreeSet<OthersFulfil>>,
    chosen: Arc<any_host::ChosenHosts>,
}

impl ForgeService {
    /// Serves from a database. Without network settings no DPU can be configured and no instance allocated.
    #[must_use]
    pub fn new(store: Store, site: Option<Arc<SiteNetwork>>, judge: Judge, dirty: DirtyHosts) -> Self {
        let (nico_agent, refusals, others, chosen) = Default::default();
        Self { store, site, judge, dirty, issuer: None, nico_agent, refusals, others, chosen }
    }

    /// Serves a site.
    #[must_use]
    pub fn of(site: &app::Site) -> Self {
        Self::new(site.store().clone(), site.network().cloned(), site.rule_queries(), site.dirty().clone())
    }

    /// Also signs machines' certificates, if there is an issuer.
    #[must_use]
    pub(crate) fn signing(self, issuer: Option<Arc<Issuer>>) -> Self {
        Self { issuer, ..self }
    }

    /// Also tells NICo's own agents what the site wants of them.
    #[must_use]
    pub fn with_nico_agent(self, settings: NicoAgent) -> Self {
        Self { nico_agent: Arc::new(settings), ..self }
    }

    /// Accepts wishes of tenants that others on the site fulfil.
    #[must_use]
    pub fn with_others(self, fulfil: BTreeSet<OthersFulfil>) -> Self {
        Self { others: Arc::new(fulfil), ..self }
    }

    /// Why a host is refused, in words for the caller: a tenants' service does not read the operators'.
    fn refusal_for(&self, caller: &Caller, record: &HostRecord, what: Prevented, refusal: String) -> String {
        if !matches!(caller, Caller::Tenant) {
            return refusal;
        }
        let told = self.judge.tenant_message(what, record).filter(|told| !told.is_empty());
        told.unwrap_or_else(|| "its state or its health prevents that now".to_owned())
    }

    fn site(&self) -> Result<&SiteNetwork, Status> {
        self.site.as_deref().ok_or_else(|| {
            Status::failed_precondition("the site has no network settings: give a site file with `network`")
        })
    }
}

type ForgeResult<T> = Result<Response<T>, Status>;

#[async_trait]
impl Forge for ForgeService {
    async fn version(&self, request: Request<forge::VersionRequest>) -> ForgeResult<forge::BuildInfo> {
        Ok(Response::new(forge::BuildInfo {
            build_version: env!("CARGO_PKG_VERSION").to_owned(),
            rust_version: env!("CARGO_PKG_RUST_VERSION").to_owned(),
            runtime_config: request.get_ref().display_config.then(|| self.runtime_config()),
            ..Default::default()
        }))
    }

    async fn get_managed_host_network_config(
        &self,
        request: Request<forge::ManagedHostNetworkConfigRequest>,
    ) -> ForgeResult<forge::ManagedHostNetworkConfigResponse> {
        let answer = self.network_config(&Caller::of(&request), request.get_ref(), request.metadata()).await?;
        let (metadata, encoded, extensions) = answer.into_parts();
        let config = forge::ManagedHostNetworkConfigResponse::decode(encoded);
        Ok(Response::from_parts(metadata, config.map_err(|error| Status::internal(error.to_string()))?, extensions))
    }

    async fn record_dpu_network_status(&self, request: Request<forge::DpuNetworkStatus>) -> ForgeResult<()> {
        self.record_status(&Caller::of(&request), request.into_inner()).await.map(Response::new)
    }

    async fn get_all_managed_host_network_status(
        &self,
        _: Request<forge::ManagedHostNetworkStatusRequest>,
    ) -> ForgeResult<forge::ManagedHostNetworkStatusResponse> {
        self.all_statuses().await.map(Response::new)
    }

    async fn allocate_instance(
        &self,
        request: Request<forge::InstanceAllocationRequest>,
    ) -> ForgeResult<forge::Instance> {
        let (caller, request) = (Caller::of(&request), request.into_inner());
        if request.machine_id.as_ref().is_some_and(|host| host.id == proto::ANY_HOST) {
            return Box::pin(self.allocate_any(&caller, request)).await.map(Response::new);
        }
        self.allocate(&caller, request).await.map(Response::new)
    }

    async fn allocate_instances(
        &self,
        request: Request<forge::BatchInstanceAllocationRequest>,
    ) -> ForgeResult<forge::BatchInstanceAllocationResponse> {
        self.allocate_all(&Caller::of(&request), request.into_inner()).await.map(Response::new)
    }

    async fn release_instance(
        &self,
        request: Request<forge::InstanceReleaseRequest>,
    ) -> ForgeResult<forge::InstanceReleaseResult> {
        self.release(&Caller::of(&request), request.into_inner()).await.map(Response::new)
    }

    async fn update_instance_config(
        &self,
        request: Request<forge::InstanceConfigUpdateRequest>,
    ) -> ForgeResult<forge::Instance> {
        self.update(&Caller::of(&request), request.into_inner()).await.map(Response::new)
    }

    async fn find_instance_ids(
        &self,
        request: Request<forge::InstanceSearchFilter>,
    ) -> ForgeResult<forge::InstanceIdList> {
        self.find_ids(request.into_inner()).await.map(Response::new)
    }

    async fn find_instances_by_ids(
        &self,
        request: Request<forge::InstancesByIdsRequest>,
    ) -> ForgeResult<forge::InstanceList> {
        self.find_by_ids(request.into_inner()).await.map(Response::new)
    }

    async fn list_machine_health_reports(
        &self,
        request: Request<common::MachineId>,
    ) -> ForgeResult<forge::ListHealthReportResponse> {
        self.list_reports(request.into_inner()).await.map(Response::new)
    }

    async fn insert_machine_health_report(
        &self,
        request: Request<forge::InsertMachineHealthReportRequest>,
    ) -> ForgeResult<()> {
        self.insert_report(request.into_inner()).await.map(Response::new)
    }

    async fn remove_machine_health_report(
        &self,
        request: Request<forge::RemoveMachineHealthReportRequest>,
    ) -> ForgeResult<()> {
        self.remove_report(request.into_inner()).await.map(Response::new)
    }

    async fn get_managed_host_quarantine_state(
        &self,
        request: Request<forge::GetManagedHostQuarantineStateRequest>,
    ) -> ForgeResult<forge::GetManagedHostQuarantineStateResponse> {
        self.quarantine(request.into_inner()).await.map(Response::new)
    }

    async fn set_managed_host_quarantine_state(
        &self,
        request: Request<forge::SetManagedHostQuarantineStateRequest>,
    ) -> ForgeResult<forge::SetManagedHostQuarantineStateResponse> {
        self.set_quarantine(request.into_inner()).await.map(Response::new)
    }

    async fn clear_managed_host_quarantine_state(
        &self,
        request: Request<forge::ClearManagedHostQuarantineStateRequest>,
    ) -> ForgeResult<forge::ClearManagedHostQuarantineStateResponse> {
        self.clear_quarantine(request.into_inner()).await.map(Response::new)
    }

    async fn update_instance_phone_home_last_contact(
        &self,
        request: Request<forge::InstancePhoneHomeLastContactRequest>,
    ) -> ForgeResult<forge::InstancePhoneHomeLastContactResponse> {
        self.phone_home(&Caller::of(&request), request.into_inner()).await.map(Response::new)
    }

    async fn renew_machine_certificate(
        &self,
        request: Request<forge::MachineCertificateRenewRequest>,
    ) -> ForgeResult<forge::MachineCertificateResult> {
        if request.metadata().contains_key(proto::ENROLMENT_TOKEN) {
            return self.enrol(request.extensions().get(), request.metadata()).await.map(Response::new);
        }
        self.renew(&Caller::of(&request), request.metadata()).await.map(Response::new)
    }

    async fn forge_agent_control(
        &self,
        request: Request<forge::ForgeAgentControlRequest>,
    ) -> ForgeResult<forge::ForgeAgentControlResponse> {
        self.scout_control(&Caller::of(&request), request.into_inner()).await.map(Response::new)
    }

    async fn discovery_completed(
        &self,
        request: Request<forge::MachineDiscoveryCompletedRequest>,
    ) -> ForgeResult<forge::MachineDiscoveryCompletedResponse> {
        self.scout_discovered(&Caller::of(&request), request.into_inner()).await.map(Response::new)
    }

    async fn cleanup_machine_completed(
        &self,
        request: Request<forge::MachineCleanupInfo>,
    ) -> ForgeResult<forge::MachineCleanupResult> {
        self.scout_cleaned(&Caller::of(&request), request.into_inner()).await.map(Response::new)
    }

    async fn reboot_completed(
        &self,
        request: Request<forge::MachineRebootCompletedRequest>,
    ) -> ForgeResult<forge::MachineRebootCompletedResponse> {
        self.scout_rebooted(&Caller::of(&request), request.into_inner()).await.map(Response::new)
    }

    async fn machine_validation_completed(
        &self,
        request: Request<forge::MachineValidationCompletedRequest>,
    ) -> ForgeResult<forge::MachineValidationCompletedResponse> {
        self.scout_validated(&Caller::of(&request), request.into_inner()).await.map(Response::new)
    }

    async fn report_forge_scout_error(
        &self,
        request: Request<forge::ForgeScoutErrorReport>,
    ) -> ForgeResult<forge::ForgeScoutErrorReportResult> {
        self.scout_error(&Caller::of(&request), request.into_inner()).await.map(Response::new)
    }
    async fn discover_machine(
        &self,
        request: Request<forge::MachineDiscoveryInfo>,
    ) -> ForgeResult<forge::MachineDiscoveryResult> {
        let (caller, peer) = (Caller::of(&request), request.extensions().get::<PeerInfo>().cloned());
        self.register(&caller, peer.as_ref(), request.into_inner()).await.map(Response::new)
    }

    async fn find_interfaces(
        &self,
        request: Request<forge::InterfaceSearchQuery>,
    ) -> ForgeResult<forge::InterfaceList> {
        self.interfaces(&Caller::of(&request), request.into_inner()).await.map(Response::new)
    }

    async fn dpu_agent_upgrade_check(
        &self,
        request: Request<forge::DpuAgentUpgradeCheckRequest>,
    ) -> ForgeResult<forge::DpuAgentUpgradeCheckResponse> {
        Ok(Response::new(self.upgrade_check(request.get_ref())))
    }

    async fn find_instance_by_machine_id(
        &self,
        request: Request<common::MachineId>,
    ) -> ForgeResult<forge::InstanceList> {
        self.find_by_machine(&Caller::of(&request), request.into_inner()).await.map(Response::new)
    }

    async fn sign_machine_identity(
        &self,
        _: Request<forge::MachineIdentityRequest>,
    ) -> ForgeResult<forge::MachineIdentityResponse> {
        Err(Status::unimplemented("this controller signs no identities for instances"))
    }

    async fn update_agent_reported_inventory(&self, _: Request<forge::DpuAgentInventoryReport>) -> ForgeResult<()> {
        Ok(Response::new(()))
    }

    async fn get_next_remediation_for_machine(
        &self,
        _: Request<forge::GetNextRemediationForMachineRequest>,
    ) -> ForgeResult<forge::GetNextRemediationForMachineResponse> {
        Ok(Response::new(forge::GetNextRemediationForMachineResponse::default()))
    }

    async fn remediation_applied(&self, _: Request<forge::RemediationAppliedRequest>) -> ForgeResult<()> {
        Ok(Response::new(()))
    }
}

//! The calls of the site protocol: each parses its request, calls one operation, and converts the result.

use app::ops::{OpError, instance_id, machine_id};
use prost::Message as _;
use proto::{
    MachineId, common, fabric,
    forge::{self, forge_server::Forge},
};
use tonic::{Request, Response, Status, async_trait, codegen::BoxStream};

use super::{
    dpu_status::parse_status,
    quarantine::{parse_host, parse_quarantine, quarantine_to_proto},
    scout::{supernic_task, task_to_proto},
    service::ForgeService,
};
use crate::api::{
    call::{Callers as _, forge_status, warned},
    health_reports::reports_to_proto,
};

type ForgeResult<T> = Result<Response<T>, Status>;

fn respond<T>(result: Result<T, OpError>) -> ForgeResult<T> {
    result.map(Response::new).map_err(forge_status)
}

fn parse_machine(field: &str, id: Option<&common::MachineId>) -> Result<MachineId, Status> {
    machine_id(field, id).map_err(forge_status)
}

#[async_trait]
impl Forge for ForgeService {
    async fn version(&self, request: Request<forge::VersionRequest>) -> ForgeResult<forge::BuildInfo> {
        // It has the prefixes of the site.
        let shows_config = request.get_ref().display_config && self.caller_of(&request).tenant().is_none();
        Ok(Response::new(forge::BuildInfo {
            build_version: env!("CARGO_PKG_VERSION").to_owned(),
            rust_version: env!("CARGO_PKG_RUST_VERSION").to_owned(),
            runtime_config: shows_config.then(|| self.runtime_config()),
            reads_os_images: true,
            reads_image_options: true,
            ..Default::default()
        }))
    }

    async fn get_managed_host_network_config(
        &self,
        request: Request<forge::ManagedHostNetworkConfigRequest>,
    ) -> ForgeResult<forge::ManagedHostNetworkConfigResponse> {
        let answer = self.network_config(&self.caller_of(&request), request.get_ref(), request.metadata()).await?;
        let (metadata, encoded, extensions) = answer.into_parts();
        let config = forge::ManagedHostNetworkConfigResponse::decode(encoded);
        Ok(Response::from_parts(metadata, config.map_err(|error| Status::internal(error.to_string()))?, extensions))
    }

    async fn watch_network_config(
        &self,
        request: Request<forge::NetworkConfigWatchRequest>,
    ) -> ForgeResult<BoxStream<forge::NetworkConfigNotification>> {
        let stream: BoxStream<_> = Box::pin(self.notifications(request)?);
        Ok(Response::new(stream))
    }

    async fn record_dpu_network_status(&self, request: Request<forge::DpuNetworkStatus>) -> ForgeResult<()> {
        let (caller, request) = self.split(request);
        let (observation, health) = parse_status(&caller, request).map_err(forge_status)?;
        respond(self.ops.report_dpu_status(&caller, observation, health).await)
    }

    async fn get_all_managed_host_network_status(
        &self,
        request: Request<forge::ManagedHostNetworkStatusRequest>,
    ) -> ForgeResult<forge::ManagedHostNetworkStatusResponse> {
        let (site, request) = self.for_reader(request).await?;
        respond(self.statuses(&site, &request).await)
    }

    async fn allocate_instance(
        &self,
        request: Request<forge::InstanceAllocationRequest>,
    ) -> ForgeResult<forge::Instance> {
        let key = request
            .metadata()
            .get(proto::IDEMPOTENCY_KEY)
            .map(|key| String::from_utf8_lossy(key.as_bytes()).into_owned());
        let (caller, request) = self.split(request);
        let warning = self.ops.allocation_warning(&caller, &request);
        warned(warning, respond(self.ops.allocate_once(&caller, key.as_deref(), request).await))
    }

    async fn allocate_instances(
        &self,
        request: Request<forge::BatchInstanceAllocationRequest>,
    ) -> ForgeResult<forge::BatchInstanceAllocationResponse> {
        let (caller, request) = self.split(request);
        let instances = self.ops.allocate_any_hosts(&caller, request.instance_requests).await;
        respond(instances.map(|instances| forge::BatchInstanceAllocationResponse { instances }))
    }

    async fn release_instance(
        &self,
        request: Request<forge::InstanceReleaseRequest>,
    ) -> ForgeResult<forge::InstanceReleaseResult> {
        let (caller, request) = self.split(request);
        respond(self.ops.release_instance(&caller, request).await.map(|()| forge::InstanceReleaseResult {}))
    }

    async fn update_instance_config(
        &self,
        request: Request<forge::InstanceConfigUpdateRequest>,
    ) -> ForgeResult<forge::Instance> {
        let (caller, request) = self.split(request);
        respond(self.ops.update_instance(&caller, request).await)
    }

    async fn invoke_instance_power(
        &self,
        request: Request<forge::InstancePowerRequest>,
    ) -> ForgeResult<forge::InstancePowerResult> {
        let (caller, request) = self.split(request);
        respond(self.ops.restart_instance(&caller, request).await.map(|()| forge::InstancePowerResult {}))
    }

    async fn get_agent_build_part(
        &self,
        request: Request<forge::AgentBuildPartRequest>,
    ) -> ForgeResult<forge::AgentBuildPartResponse> {
        let (caller, request) = self.split(request);
        respond(
            self.ops.agent_build_part(&caller, &request).await.map(|content| forge::AgentBuildPartResponse { content }),
        )
    }

    async fn relay_boot_request(
        &self,
        request: Request<forge::RelayedBootRequest>,
    ) -> ForgeResult<forge::RelayedBootResponse> {
        let (caller, request) = self.split(request);
        let content = self.ops.relay_boot_request(&caller, request).await;
        respond(content.map(|content| forge::RelayedBootResponse { content }))
    }

    async fn find_instance_ids(
        &self,
        request: Request<forge::InstanceSearchFilter>,
    ) -> ForgeResult<forge::InstanceIdList> {
        let (caller, request) = self.split(request);
        let ids = self.ops.find_instance_ids(&caller, &request).await;
        respond(ids.map(|ids| forge::InstanceIdList { instance_ids: ids.into_iter().map(Into::into).collect() }))
    }

    async fn find_instances_by_ids(
        &self,
        request: Request<forge::InstancesByIdsRequest>,
    ) -> ForgeResult<forge::InstanceList> {
        let (caller, request) = self.split(request);
        let instances = self.ops.find_instances(&caller, &request.instance_ids).await;
        respond(instances.map(|instances| forge::InstanceList { instances }))
    }

    async fn create_ib_partition(
        &self,
        request: Request<forge::IbPartitionCreationRequest>,
    ) -> ForgeResult<forge::IbPartition> {
        let (caller, request) = self.split(request);
        let warning =
            request.config.as_ref().and_then(|it| self.ops.new_tenant_warning(&caller, &it.tenant_organization_id));
        warned(warning, respond(self.ops.create_partition(&caller, request).await))
    }

    async fn update_ib_partition(
        &self,
        request: Request<forge::IbPartitionUpdateRequest>,
    ) -> ForgeResult<forge::IbPartition> {
        let (caller, request) = self.split(request);
        respond(self.ops.update_partition(&caller, request).await)
    }

    async fn delete_ib_partition(
        &self,
        request: Request<forge::IbPartitionDeletionRequest>,
    ) -> ForgeResult<forge::IbPartitionDeletionResult> {
        let (caller, request) = self.split(request);
        respond(
            self.ops.delete_partition(&caller, request.id.as_ref()).await.map(|()| forge::IbPartitionDeletionResult {}),
        )
    }

    async fn find_ib_partition_ids(
        &self,
        request: Request<forge::IbPartitionSearchFilter>,
    ) -> ForgeResult<forge::IbPartitionIdList> {
        let (caller, request) = self.split(request);
        let ids = self.ops.find_partition_ids(&caller, &request).await;
        respond(ids.map(|ib_partition_ids| forge::IbPartitionIdList { ib_partition_ids }))
    }

    async fn find_ib_partitions_by_ids(
        &self,
        request: Request<forge::IbPartitionsByIdsRequest>,
    ) -> ForgeResult<forge::IbPartitionList> {
        let (caller, request) = self.split(request);
        let found = self.ops.find_partitions(&caller, &request.ib_partition_ids).await;
        respond(found.map(|ib_partitions| forge::IbPartitionList { ib_partitions }))
    }

    async fn get_fabric_config(
        &self,
        request: Request<fabric::FabricConfigRequest>,
    ) -> ForgeResult<fabric::FabricConfig> {
        let (caller, request) = self.split(request);
        respond(self.ops.fabric_config(&caller, &request.known_version))
    }

    async fn record_fabric_status(&self, request: Request<fabric::FabricStatus>) -> ForgeResult<()> {
        let (caller, request) = self.split(request);
        respond(self.ops.report_fabric(&caller, request))
    }

    async fn list_machine_health_reports(
        &self,
        request: Request<common::MachineId>,
    ) -> ForgeResult<forge::ListHealthReportResponse> {
        let (caller, request) = self.split(request);
        let machine = parse_machine("id", Some(&request))?;
        respond(self.ops.machine_reports(&caller, &machine).await.map(reports_to_proto))
    }

    async fn insert_machine_health_report(
        &self,
        request: Request<forge::InsertMachineHealthReportRequest>,
    ) -> ForgeResult<()> {
        let (caller, request) = self.split(request);
        let machine = parse_machine("machine_id", request.machine_id.as_ref())?;
        respond(self.ops.insert_machine_report(&caller, &machine, request.health_report_entry).await)
    }

    async fn remove_machine_health_report(
        &self,
        request: Request<forge::RemoveMachineHealthReportRequest>,
    ) -> ForgeResult<()> {
        let (caller, request) = self.split(request);
        let machine = parse_machine("machine_id", request.machine_id.as_ref())?;
        respond(self.ops.remove_machine_report(&caller, &machine, &request.source).await)
    }

    async fn get_managed_host_quarantine_state(
        &self,
        request: Request<forge::GetManagedHostQuarantineStateRequest>,
    ) -> ForgeResult<forge::GetManagedHostQuarantineStateResponse> {
        let (caller, request) = self.split(request);
        let host = parse_host(request.machine_id.as_ref()).map_err(forge_status)?;
        let state = self.ops.quarantine(&caller, &host).await.map(quarantine_to_proto);
        respond(state.map(|quarantine_state| forge::GetManagedHostQuarantineStateResponse { quarantine_state }))
    }

    async fn set_managed_host_quarantine_state(
        &self,
        request: Request<forge::SetManagedHostQuarantineStateRequest>,
    ) -> ForgeResult<forge::SetManagedHostQuarantineStateResponse> {
        let (caller, request) = self.split(request);
        let (host, reason) = parse_quarantine(&request).map_err(forge_status)?;
        let prior = self.ops.set_quarantine(&caller, &host, reason).await.map(quarantine_to_proto);
        respond(prior.map(|prior| forge::SetManagedHostQuarantineStateResponse { prior_quarantine_state: prior }))
    }

    async fn clear_managed_host_quarantine_state(
        &self,
        request: Request<forge::ClearManagedHostQuarantineStateRequest>,
    ) -> ForgeResult<forge::ClearManagedHostQuarantineStateResponse> {
        let (caller, request) = self.split(request);
        let host = parse_host(request.machine_id.as_ref()).map_err(forge_status)?;
        let prior = self.ops.clear_quarantine(&caller, &host).await.map(quarantine_to_proto);
        respond(prior.map(|prior| forge::ClearManagedHostQuarantineStateResponse { prior_quarantine_state: prior }))
    }

    async fn update_instance_phone_home_last_contact(
        &self,
        request: Request<forge::InstancePhoneHomeLastContactRequest>,
    ) -> ForgeResult<forge::InstancePhoneHomeLastContactResponse> {
        let (caller, request) = self.split(request);
        let id = instance_id("instance_id", request.instance_id.as_ref()).map_err(forge_status)?;
        let at = self.ops.phone_home(&caller, id).await;
        respond(at.map(|at| forge::InstancePhoneHomeLastContactResponse { timestamp: Some(at.into()) }))
    }

    async fn renew_machine_certificate(
        &self,
        request: Request<forge::MachineCertificateRenewRequest>,
    ) -> ForgeResult<forge::MachineCertificateResult> {
        let caller = self.caller_of(&request);
        if request.metadata().contains_key(proto::ENROLMENT_TOKEN) {
            return respond(self.enrol(&caller, request.extensions().get(), request.metadata()).await);
        }
        respond(self.renew(&caller, request.metadata()).await)
    }

    async fn forge_agent_control(
        &self,
        request: Request<forge::ForgeAgentControlRequest>,
    ) -> ForgeResult<forge::ForgeAgentControlResponse> {
        let (caller, request) = self.split(request);
        let id = parse_machine("machine_id", request.machine_id.as_ref())?;
        let work = self.ops.take_image_task(&caller, &id).await.map_err(forge_status)?;
        if work.is_none()
            && let Some(id) = self.ops.supernic_task(&id).await.map_err(forge_status)?
        {
            return respond(Ok(supernic_task(id)));
        }
        respond(task_to_proto(&self.ops, work).await)
    }

    async fn discovery_completed(
        &self,
        request: Request<forge::MachineDiscoveryCompletedRequest>,
    ) -> ForgeResult<forge::MachineDiscoveryCompletedResponse> {
        let (caller, request) = self.split(request);
        let id = parse_machine("machine_id", request.machine_id.as_ref())?;
        respond(self.ops.image_discovered(&caller, &id).await.map(|()| forge::MachineDiscoveryCompletedResponse {}))
    }

    async fn cleanup_machine_completed(
        &self,
        request: Request<forge::MachineCleanupInfo>,
    ) -> ForgeResult<forge::MachineCleanupResult> {
        let (caller, request) = self.split(request);
        let id = parse_machine("machine_id", request.machine_id.as_ref())?;
        respond(self.ops.image_cleaned(&caller, &id, &request).await.map(|()| forge::MachineCleanupResult {}))
    }

    async fn reboot_completed(
        &self,
        request: Request<forge::MachineRebootCompletedRequest>,
    ) -> ForgeResult<forge::MachineRebootCompletedResponse> {
        let (caller, request) = self.split(request);
        let id = parse_machine("machine_id", request.machine_id.as_ref())?;
        respond(self.ops.image_rebooted(&caller, &id).await.map(|()| forge::MachineRebootCompletedResponse {}))
    }

    async fn machine_validation_completed(
        &self,
        request: Request<forge::MachineValidationCompletedRequest>,
    ) -> ForgeResult<forge::MachineValidationCompletedResponse> {
        let (caller, request) = self.split(request);
        let id = parse_machine("machine_id", request.machine_id.as_ref())?;
        let (validation, error) = (request.validation_id.as_ref(), request.machine_validation_error.as_deref());
        let done = self.ops.image_validated(&caller, &id, validation, error).await;
        respond(done.map(|()| forge::MachineValidationCompletedResponse {}))
    }

    async fn report_forge_scout_error(
        &self,
        request: Request<forge::ForgeScoutErrorReport>,
    ) -> ForgeResult<forge::ForgeScoutErrorReportResult> {
        let (caller, request) = self.split(request);
        let id = parse_machine("machine_id", request.machine_id.as_ref())?;
        respond(
            self.ops.image_failed(&caller, &id, &request.error).await.map(|()| forge::ForgeScoutErrorReportResult {}),
        )
    }

    async fn report_image_status(
        &self,
        request: Request<forge::ImageStatusRequest>,
    ) -> ForgeResult<forge::ImageStatusResponse> {
        let (caller, request) = self.split(request);
        let (id, status) =
            (parse_machine("machine_id", request.machine_id.as_ref())?, request.status.unwrap_or_default());
        respond(self.ops.report_image_status(&caller, &id, &status).await.map(|()| forge::ImageStatusResponse {}))
    }

    async fn attest_boot(&self, request: Request<forge::AttestBootRequest>) -> ForgeResult<forge::AttestBootResponse> {
        let (caller, request) = self.split(request);
        let id = parse_machine("machine_id", request.machine_id.as_ref())?;
        respond(self.ops.attest_boot(&caller, &id, request.step).await)
    }

    async fn report_super_nics(
        &self,
        request: Request<forge::SuperNicReport>,
    ) -> ForgeResult<proto::hardware::SuperNicOrder> {
        let (caller, request) = self.split(request);
        let id = parse_machine("machine_id", request.machine_id.as_ref())?;
        respond(self.ops.report_supernics(&caller, &id, request).await)
    }

    async fn report_test(&self, request: Request<forge::TestReport>) -> ForgeResult<()> {
        let (caller, request) = self.split(request);
        let id = parse_machine("machine_id", request.machine_id.as_ref())?;
        respond(self.ops.report_test(&caller, &id, &request).await)
    }

    async fn discover_machine(
        &self,
        request: Request<forge::MachineDiscoveryInfo>,
    ) -> ForgeResult<forge::MachineDiscoveryResult> {
        respond(self.register(&self.caller_of(&request), request.extensions().get(), request.get_ref()).await)
    }

    async fn find_interfaces(
        &self,
        request: Request<forge::InterfaceSearchQuery>,
    ) -> ForgeResult<forge::InterfaceList> {
        let (caller, request) = self.split(request);
        respond(self.interfaces(&caller, &request).await)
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
        let (caller, request) = self.split(request);
        let instance = self.ops.instance_of_machine(&caller, &parse_machine("id", Some(&request))?).await;
        respond(instance.map(|instance| forge::InstanceList { instances: instance.into_iter().collect() }))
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

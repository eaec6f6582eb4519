//! The calls of the operator interface: each parses its request, calls one operation or reads one view, and converts
//! the result.

use std::time::Duration;

use app::ops::{IssuedToken, OpError, Page, Permission, StoredReport, host_labels, invalid};
use fleet::{AppliedReport, ItemContent};
use proto::{
    site::{self, site_server::Site},
    tenants,
};
use store::{Author, CanaryOutcome};
use tonic::{Request, Response, Status, async_trait};

use super::{
    addresses::{address_page, all_addresses, parse_address},
    api_tokens::token_to_proto,
    canary::canary_to_proto,
    console::{self, ConsoleStream},
    discover::DiscoveryStream,
    extension_services::{service_to_proto, service_versions, services},
    follow::WorkStream,
    host_watch::HostStream,
    hosts::{audit_events_to_proto, deleted_hosts_to_proto, history_to_proto},
    instances::instance_history_to_proto,
    rule_packs::{canaries_to_proto, facts_to_proto, files_to_proto, replay_to_proto, verdict_to_proto},
    security_groups::{group_to_proto, update_group},
    service::SiteService,
    summary::time_text,
    vpcs::{peered_vpc_to_proto, segment_to_proto},
    wipes::wipes_to_proto,
    work::{work_page, work_to_proto},
};
use crate::{
    access::Admission,
    api::{
        call::{Callers as _, reasoned_status, site_status, warned},
        health_reports::reports_to_proto,
        issuer::no_issuer,
    },
};

type SiteResult<T> = Result<Response<T>, Status>;

fn respond<T>(result: Result<T, OpError>) -> SiteResult<T> {
    result.map(Response::new).map_err(site_status)
}

fn reasoned<T>(result: Result<T, OpError>) -> SiteResult<T> {
    result.map(Response::new).map_err(reasoned_status)
}

#[async_trait]
impl Site for SiteService {
    async fn add_hosts(&self, request: Request<site::AddHostsRequest>) -> SiteResult<site::AddHostsResponse> {
        let (caller, request) = self.split(request);
        let added = self.ops.add_hosts_with_warnings(&caller, &request.hosts).await;
        if let Some(explorer) = &self.explorer {
            explorer.wake();
        }
        respond(added)
    }

    async fn plan_hosts(&self, request: Request<site::AddHostsRequest>) -> SiteResult<site::HostsPlan> {
        let (caller, request) = self.split(request);
        respond(self.ops.plan_hosts(&caller, &request.hosts).await.map(|hosts| site::HostsPlan { hosts }))
    }

    async fn list_expected_hosts(
        &self,
        request: Request<site::ListExpectedHostsRequest>,
    ) -> SiteResult<site::ExpectedHosts> {
        let (caller, request) = self.split(request);
        let page = Page::new("expected-hosts", &request.page_token, request.page_size);
        let page = self.ops.expected_hosts(&caller).await.and_then(|all| page.select(all, |host| host.name.clone()));
        respond(page.map(|(hosts, next_page_token)| site::ExpectedHosts { hosts, next_page_token }))
    }

    async fn remove_expected_host(&self, request: Request<site::HostRef>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        respond(self.ops.remove_expected_host(&caller, &request.host).await)
    }

    async fn discover_hosts(&self, request: Request<site::DiscoverHostsRequest>) -> SiteResult<DiscoveryStream> {
        let admission = Admission::of(&request);
        let (caller, request) = self.split(request);
        respond(self.discover(caller, admission, request))
    }

    async fn list_hosts(&self, request: Request<site::ListHostsRequest>) -> SiteResult<site::ListHostsResponse> {
        let (site, request) = self.for_reader(request).await?;
        respond(self.list(&site, request).await)
    }

    async fn watch_hosts(&self, request: Request<site::ListHostsRequest>) -> SiteResult<HostStream> {
        respond(self.stream_hosts(self.caller_of(&request), request.get_ref(), Admission::of(&request)).await)
    }

    async fn list_deleted_hosts(&self, request: Request<()>) -> SiteResult<site::DeletedHosts> {
        let caller = self.caller_of(&request);
        respond(self.ops.deleted_hosts(&caller).await.map(deleted_hosts_to_proto))
    }

    async fn list_deleted_host_page(
        &self,
        request: Request<site::DeletedHostPageRequest>,
    ) -> SiteResult<site::DeletedHostPage> {
        let (caller, request) = self.split(request);
        let page = Page::new("deleted-hosts", &request.page_token, request.page_size);
        let all = self.ops.deleted_hosts(&caller).await.map(deleted_hosts_to_proto);
        let page = all.and_then(|all| page.select(all.hosts, |host| (host.name.clone(), host.machine_id.clone())));
        respond(page.map(|(hosts, next_page_token)| site::DeletedHostPage { hosts, next_page_token }))
    }

    async fn label_host(&self, request: Request<site::LabelHostRequest>) -> SiteResult<site::HostLabels> {
        let (caller, request) = self.split(request);
        let host = self.ops.label_host(&caller, &request).await;
        respond(host.map(|host| site::HostLabels { labels: host_labels(&host) }))
    }

    async fn search_hosts(&self, request: Request<site::SearchHostsRequest>) -> SiteResult<site::SearchHostsResponse> {
        let (caller, request) = self.split(request);
        respond(self.ops.search_hosts(&caller, &request).await)
    }

    async fn get_host(&self, request: Request<site::HostRef>) -> SiteResult<site::HostDetail> {
        let (caller, request) = self.split(request);
        let details = self.ops.host_details(&caller, &request.host).await.map_err(site_status)?;
        let hardware = self.ops.host_hardware(&caller, &details.record).await;
        respond(hardware.map(|hardware| site::HostDetail { hardware, ..self.details_to_proto(details) }))
    }

    async fn get_host_entry(&self, request: Request<site::HostRef>) -> SiteResult<site::HostSpec> {
        let (caller, request) = self.split(request);
        respond(self.ops.host_entry(&caller, &request.host).await)
    }

    async fn list_wipes(&self, request: Request<site::ListWipesRequest>) -> SiteResult<site::Wipes> {
        let (caller, request) = self.split(request);
        respond(self.ops.wipe_records(&caller, &request).await.map(wipes_to_proto))
    }

    async fn open_host_console(&self, request: Request<site::OpenHostConsoleRequest>) -> SiteResult<ConsoleStream> {
        let (admission, (caller, request)) = (Admission::of(&request), self.split(request));
        let viewer = self.consoles()?.open_host(&caller, &request).await;
        respond(viewer.map(|viewer| console::stream(viewer, admission, self.stop.clone())))
    }

    async fn open_instance_console(&self, request: Request<site::InstanceConsoleRequest>) -> SiteResult<ConsoleStream> {
        let (admission, (caller, request)) = (Admission::of(&request), self.split(request));
        let viewer = self.consoles()?.open_instance(&caller, &request.instance_id).await;
        respond(viewer.map(|viewer| console::stream(viewer, admission, self.stop.clone())))
    }

    async fn write_console(&self, request: Request<site::WriteConsoleRequest>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        respond(self.consoles()?.write(&caller, request).await)
    }

    async fn get_host_console_log(&self, request: Request<site::HostRef>) -> SiteResult<site::ConsoleLog> {
        let (caller, request) = self.split(request);
        respond(self.ops.host_console_log(&caller, &request.host).await)
    }

    async fn read_instance_console_log(
        &self,
        request: Request<site::InstanceConsoleRequest>,
    ) -> SiteResult<site::ConsoleLog> {
        let (caller, request) = self.split(request);
        respond(self.consoles()?.instance_log(&caller, &request.instance_id).await)
    }

    async fn get_host_sensors(&self, request: Request<site::HostRef>) -> SiteResult<site::HostSensors> {
        let (caller, request) = self.split(request);
        respond(self.sensors()?.sensors(&caller, &request.host).await)
    }

    async fn get_host_bmc_log(&self, request: Request<site::HostRef>) -> SiteResult<site::BmcLog> {
        let (caller, request) = self.split(request);
        respond(self.sensors()?.log(&caller, &request.host).await)
    }

    async fn get_image_log(&self, request: Request<site::HostRef>) -> SiteResult<site::ImageLog> {
        let (caller, request) = self.split(request);
        respond(self.ops.image_log(&caller, &request.host).await)
    }

    async fn get_host_attestation(&self, request: Request<site::HostRef>) -> SiteResult<site::HostAttestation> {
        let (caller, request) = self.split(request);
        respond(self.ops.host_attestation(&caller, &request.host).await)
    }

    async fn accept_tpm(&self, request: Request<site::HostRef>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        respond(self.ops.accept_tpm(&caller, &request.host).await)
    }

    async fn list_validations(&self, request: Request<site::HostRef>) -> SiteResult<site::Validations> {
        let (caller, request) = self.split(request);
        respond(self.ops.validations(&caller, &request.host).await)
    }

    async fn waive_test(&self, request: Request<site::WaiveTestRequest>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        respond(self.ops.waive_test(&caller, &request).await)
    }

    async fn forget_disk(&self, request: Request<site::ForgetDiskRequest>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        respond(self.ops.forget_disk(&caller, &request).await)
    }

    async fn get_host_bmcs(&self, request: Request<site::HostBmcsRequest>) -> SiteResult<site::HostBmcs> {
        let (site, request) = self.for_reader(request).await?;
        respond(self.bmcs(&site, request).await)
    }

    async fn explain_host(&self, request: Request<site::HostRef>) -> SiteResult<site::Explanation> {
        let (site, request) = self.for_reader(request).await?;
        respond(self.explain(&site, request).await)
    }

    async fn get_host_history(&self, request: Request<site::HostHistoryRequest>) -> SiteResult<site::HostHistory> {
        let (caller, request) = self.split(request);
        let (transitions, events) =
            self.ops.host_history(&caller, &request.host, request.limit).await.map_err(site_status)?;
        let cycles = self.ops.host_cycles(&caller, &request.host).await;
        respond(cycles.map(|cycles| history_to_proto(transitions, events, cycles, request.with_snapshots)))
    }

    async fn request_host(&self, request: Request<site::HostRequest>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        respond(self.ops.request_host(&caller, request, None).await)
    }

    async fn request_host_if(&self, request: Request<site::PlannedRequest>) -> SiteResult<()> {
        let (caller, mut plan) = self.split(request);
        respond(self.ops.request_host(&caller, plan.request.take().unwrap_or_default(), Some(&plan)).await)
    }

    async fn report_host_event(&self, request: Request<site::HostEvent>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        let kind = request.kind.clone();
        respond(self.ops.report_event(&caller, request).await.inspect_err(|error| self.log_stale_event(&kind, error)))
    }

    async fn list_work(&self, request: Request<site::ListWorkRequest>) -> SiteResult<site::ListWorkResponse> {
        let (caller, request) = self.split(request);
        respond(self.ops.open_work(&caller, &request.host).await.and_then(|orders| work_page(&orders, &request)))
    }

    async fn follow_work(&self, request: Request<site::ListWorkRequest>) -> SiteResult<WorkStream> {
        respond(self.follow(self.caller_of(&request), Admission::of(&request), request.into_inner().host).await)
    }

    async fn get_work(&self, request: Request<site::WorkRef>) -> SiteResult<site::WorkOrder> {
        let (caller, request) = self.split(request);
        respond(self.ops.work_order(&caller, &request.order).await.map(work_to_proto))
    }

    async fn take_work(&self, request: Request<site::TakeWorkRequest>) -> SiteResult<site::WorkOrder> {
        let (caller, request) = self.split(request);
        respond(self.ops.take_work(&caller, &request).await.map(work_to_proto))
    }

    async fn report_work(&self, request: Request<site::WorkReport>) -> SiteResult<site::WorkOrder> {
        let (caller, request) = self.split(request);
        respond(self.ops.report_work(&caller, request).await.map(work_to_proto))
    }

    async fn list_dpus(&self, request: Request<site::ListDpusRequest>) -> SiteResult<site::ListDpusResponse> {
        let (site, request) = self.for_reader(request).await?;
        respond(self.dpus(&site, request).await)
    }

    async fn get_dpu(&self, request: Request<site::DpuRef>) -> SiteResult<site::DpuStatus> {
        let (site, request) = self.for_reader(request).await?;
        respond(self.dpu(&site, &request.dpu))
    }

    async fn forget_dpu(&self, request: Request<site::ForgetDpuRequest>) -> SiteResult<site::ForgetDpuResponse> {
        let (caller, request) = self.split(request);
        let agent_version = self.ops.remove_dpu(&caller, &request.dpu).await.map_err(site_status)?;
        respond(Ok(site::ForgetDpuResponse { isolates: agent_version.starts_with(proto::AGENT), agent_version }))
    }

    async fn create_enrolment_token(
        &self,
        request: Request<site::CreateTokenRequest>,
    ) -> SiteResult<site::CreatedToken> {
        let (caller, request) = self.split(request);
        if !self.signs_certificates {
            return respond(Err(no_issuer()));
        }
        let (dpus, valid) = (request.dpus.unwrap_or_default(), Duration::from_secs(request.valid_seconds));
        let issued = self.ops.create_enrolment_token(&caller, &dpus, valid).await;
        respond(issued.map(|IssuedToken { token, expires_at, dpus }| site::CreatedToken {
            token: token.reveal(),
            expires_at: expires_at.to_string(),
            dpus,
        }))
    }

    async fn revoke_enrolment_tokens(&self, request: Request<site::DpuChoice>) -> SiteResult<site::RevokedTokens> {
        let (caller, request) = self.split(request);
        respond(self.ops.revoke_enrolment_tokens(&caller, &request).await.map(|dpus| site::RevokedTokens { dpus }))
    }

    async fn list_bmc_keys(&self, request: Request<site::ListBmcKeysRequest>) -> SiteResult<site::BmcKeys> {
        let (caller, request) = self.split(request);
        let page = Page::new("bmc-keys", &request.page_token, request.page_size);
        let all = self.ops.bmc_keys(&caller, &request).await;
        let page = all.and_then(|all| page.select(all, |key| (key.machine.clone(), key.url.clone())));
        respond(page.map(|(keys, next_page_token)| site::BmcKeys { keys, next_page_token }))
    }

    async fn accept_bmc_key(&self, request: Request<site::AcceptBmcKeyRequest>) -> SiteResult<site::BmcKey> {
        let (caller, request) = self.split(request);
        respond(self.ops.accept_bmc_key(&caller, &request).await)
    }

    async fn retry_bmc_actions(&self, request: Request<site::HostRef>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        respond(self.ops.retry_bmc_actions(&caller, &request.host).await)
    }

    async fn show_bmc_login(&self, request: Request<site::BmcLoginRequest>) -> SiteResult<site::BmcLogin> {
        let (caller, request) = self.split(request);
        respond(self.ops.bmc_login(&caller, &request.machine).await)
    }

    async fn accept_dpu(&self, request: Request<site::AcceptDpuRequest>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        respond(self.ops.accept_dpu(&caller, &request.dpu).await)
    }

    async fn restore_host(&self, request: Request<site::HostRef>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        respond(self.ops.restore_host(&caller, &request.host).await)
    }

    async fn resume_site(&self, request: Request<site::ResumeSiteRequest>) -> SiteResult<site::ResumeSiteResponse> {
        let (caller, request) = self.split(request);
        respond(self.ops.resume_site(&caller, &request).await)
    }

    async fn get_rollout(&self, request: Request<site::GetRolloutRequest>) -> SiteResult<site::Rollout> {
        respond(self.ops.rollout(&self.split(request).0).await)
    }

    async fn plan_rollout(&self, request: Request<site::RolloutRequest>) -> SiteResult<site::RolloutPlan> {
        let (caller, request) = self.split(request);
        respond(self.ops.plan_rollout(&caller, request).await)
    }

    async fn start_rollout(&self, request: Request<site::RolloutRequest>) -> SiteResult<site::Rollout> {
        let (caller, request) = self.split(request);
        respond(self.ops.start_rollout(&caller, request).await)
    }

    async fn pause_rollout(&self, request: Request<site::PauseRolloutRequest>) -> SiteResult<site::Rollout> {
        respond(self.ops.pause_rollout(&self.split(request).0, true).await)
    }

    async fn resume_rollout(&self, request: Request<site::ResumeRolloutRequest>) -> SiteResult<site::Rollout> {
        respond(self.ops.pause_rollout(&self.split(request).0, false).await)
    }

    async fn revert_rollout(&self, request: Request<site::RevertRolloutRequest>) -> SiteResult<site::Rollout> {
        let (caller, request) = self.split(request);
        respond(self.ops.revert_rollout(&caller, request.allow_openings).await)
    }

    async fn upload_agent_build(&self, request: Request<site::AgentBuildPart>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        respond(self.ops.upload_agent_build(&caller, &request).await)
    }

    async fn list_interlocks(&self, request: Request<site::ListInterlocksRequest>) -> SiteResult<site::Interlocks> {
        respond(self.ops.list_interlocks(&self.split(request).0).await)
    }

    async fn pass_interlock(&self, request: Request<site::PassInterlockRequest>) -> SiteResult<site::HeldHost> {
        let (caller, request) = self.split(request);
        respond(self.ops.pass_interlock(&caller, &request).await)
    }

    async fn return_host(&self, request: Request<site::HostRef>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        respond(self.ops.return_host(&caller, &request.host).await)
    }

    async fn resume_interruptions(&self, request: Request<site::ResumeInterruptionsRequest>) -> SiteResult<()> {
        respond(self.ops.resume_interruptions(&self.split(request).0).await)
    }

    async fn declare_new_site(&self, request: Request<site::DeclareNewSiteRequest>) -> SiteResult<()> {
        respond(self.ops.declare_new_site(&self.split(request).0).await)
    }

    async fn create_tenant(&self, request: Request<tenants::CreateTenantRequest>) -> SiteResult<tenants::Tenant> {
        let (caller, request) = self.split(request);
        warned(self.ops.block_warning(&request.blocks), reasoned(self.ops.create_tenant(&caller, request).await))
    }

    async fn list_tenants(&self, request: Request<tenants::ListTenantsRequest>) -> SiteResult<tenants::Tenants> {
        let (caller, request) = self.split(request);
        reasoned(self.ops.tenants(&caller, &request).await)
    }

    async fn get_tenant(&self, request: Request<tenants::TenantRef>) -> SiteResult<tenants::Tenant> {
        let (caller, request) = self.split(request);
        reasoned(self.ops.tenant(&caller, &request.tenant).await)
    }

    async fn update_tenant(&self, request: Request<tenants::UpdateTenantRequest>) -> SiteResult<tenants::Tenant> {
        let (caller, request) = self.split(request);
        warned(self.ops.block_warning(&request.add_blocks), reasoned(self.ops.update_tenant(&caller, request).await))
    }

    async fn delete_tenant(&self, request: Request<tenants::TenantRef>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        reasoned(self.ops.delete_tenant(&caller, &request.tenant).await)
    }

    async fn list_usage(&self, request: Request<tenants::ListUsageRequest>) -> SiteResult<tenants::UsageRecords> {
        let (caller, request) = self.split(request);
        reasoned(self.ops.usage(&caller, &request).await)
    }

    async fn list_instance_types(&self, request: Request<tenants::TenantRef>) -> SiteResult<tenants::InstanceTypes> {
        let (caller, request) = self.split(request);
        reasoned(self.ops.instance_types(&caller, &request.tenant).await.map(|types| tenants::InstanceTypes { types }))
    }

    async fn put_image(&self, request: Request<tenants::Image>) -> SiteResult<tenants::Image> {
        let (caller, request) = self.split(request);
        reasoned(self.ops.put_image(&caller, request).await)
    }

    async fn list_images(&self, request: Request<tenants::TenantRef>) -> SiteResult<tenants::Images> {
        let (caller, request) = self.split(request);
        reasoned(self.ops.images(&caller, &request.tenant).await.map(|images| tenants::Images { images }))
    }

    async fn delete_image(&self, request: Request<tenants::NamedRef>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        reasoned(self.ops.delete_item(&caller, ItemContent::IMAGE, &request).await)
    }

    async fn put_ssh_key(&self, request: Request<tenants::SshKey>) -> SiteResult<tenants::SshKey> {
        let (caller, request) = self.split(request);
        reasoned(self.ops.put_ssh_key(&caller, request).await)
    }

    async fn list_ssh_keys(&self, request: Request<tenants::TenantRef>) -> SiteResult<tenants::SshKeys> {
        let (caller, request) = self.split(request);
        reasoned(self.ops.ssh_keys(&caller, &request.tenant).await.map(|ssh_keys| tenants::SshKeys { ssh_keys }))
    }

    async fn delete_ssh_key(&self, request: Request<tenants::NamedRef>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        reasoned(self.ops.delete_item(&caller, ItemContent::SSH_KEY, &request).await)
    }

    async fn create_servers(&self, request: Request<tenants::CreateServersRequest>) -> SiteResult<tenants::Servers> {
        let (caller, request) = self.split(request);
        reasoned(
            self.renting
                .create_servers(&caller, &request)
                .await
                .map(|servers| tenants::Servers { servers, ..Default::default() }),
        )
    }

    async fn list_servers(&self, request: Request<tenants::ListServersRequest>) -> SiteResult<tenants::Servers> {
        let (caller, request) = self.split(request);
        reasoned(self.renting.list_servers(&caller, &request).await)
    }

    async fn get_server(&self, request: Request<tenants::ServerRef>) -> SiteResult<tenants::Server> {
        let (caller, request) = self.split(request);
        reasoned(self.renting.server(&caller, &request).await)
    }

    async fn update_server(&self, request: Request<tenants::UpdateServerRequest>) -> SiteResult<tenants::Server> {
        let (caller, request) = self.split(request);
        reasoned(self.renting.update_server(&caller, &request).await)
    }

    async fn stop_server(&self, request: Request<tenants::ServerRef>) -> SiteResult<tenants::Server> {
        let (caller, request) = self.split(request);
        reasoned(self.renting.set_server_power(&caller, &request, false).await)
    }

    async fn start_server(&self, request: Request<tenants::ServerRef>) -> SiteResult<tenants::Server> {
        let (caller, request) = self.split(request);
        reasoned(self.renting.set_server_power(&caller, &request, true).await)
    }

    async fn delete_server(&self, request: Request<tenants::ServerRef>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        reasoned(self.renting.delete_server(&caller, &request).await)
    }

    async fn create_vpc(&self, request: Request<site::CreateVpcRequest>) -> SiteResult<site::Vpc> {
        let (caller, request) = self.split(request);
        let warning = self.ops.new_tenant_warning(&caller, &request.tenant_organization_id);
        warned(
            warning,
            respond(self.ops.create_vpc(&caller, &request).await.map(|vpc| peered_vpc_to_proto((vpc, Vec::new())))),
        )
    }

    async fn list_vpcs(&self, request: Request<site::ListVpcsRequest>) -> SiteResult<site::ListVpcsResponse> {
        let (caller, request) = self.split(request);
        let page =
            self.ops.vpcs(&caller, &request.tenant, Page::new("vpcs", &request.page_token, request.page_size)).await;
        respond(page.map(|(vpcs, next_page_token)| site::ListVpcsResponse {
            vpcs: vpcs.into_iter().map(peered_vpc_to_proto).collect(),
            next_page_token,
        }))
    }

    async fn get_vpc(&self, request: Request<site::VpcRef>) -> SiteResult<site::Vpc> {
        let (caller, request) = self.split(request);
        respond(self.ops.vpc(&caller, &request.vpc).await.map(peered_vpc_to_proto))
    }

    async fn delete_vpc(&self, request: Request<site::DeleteVpcRequest>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        respond(self.ops.delete_vpc(&caller, &request.vpc).await)
    }

    async fn peer_vpcs(&self, request: Request<site::PeerVpcsRequest>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        respond(self.ops.peer_vpcs(&caller, &request).await)
    }

    async fn set_vpc_source_check(&self, request: Request<site::SetVpcSourceCheckRequest>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        respond(self.ops.set_source_check(&caller, &request).await)
    }

    async fn explain_reach(&self, request: Request<site::ReachRequest>) -> SiteResult<site::Reach> {
        let (caller, request) = self.split(request);
        respond(self.ops.explain_reach(&caller, request).await)
    }

    async fn put_security_group(&self, request: Request<site::SecurityGroup>) -> SiteResult<site::SecurityGroup> {
        let (caller, request) = self.split(request);
        let warning = self.ops.new_tenant_warning(&caller, &request.tenant_organization_id);
        warned(warning, respond(self.ops.put_security_group(&caller, request).await.map(group_to_proto)))
    }

    async fn update_security_group(
        &self,
        request: Request<site::UpdateSecurityGroupRequest>,
    ) -> SiteResult<site::SecurityGroup> {
        let (caller, request) = self.split(request);
        reasoned(update_group(&self.ops, &caller, &request).await)
    }

    async fn list_security_groups(
        &self,
        request: Request<site::ListSecurityGroupsRequest>,
    ) -> SiteResult<site::ListSecurityGroupsResponse> {
        let (caller, request) = self.split(request);
        let page = Page::new("security-groups", &request.page_token, request.page_size);
        respond(self.ops.security_groups(&caller, &request.tenant, page).await.map(|(groups, next_page_token)| {
            site::ListSecurityGroupsResponse {
                groups: groups.into_iter().map(group_to_proto).collect(),
                next_page_token,
            }
        }))
    }

    async fn get_security_group(&self, request: Request<site::SecurityGroupRef>) -> SiteResult<site::SecurityGroup> {
        let (caller, request) = self.split(request);
        respond(self.ops.security_group(&caller, &request.name).await.map(group_to_proto))
    }

    async fn delete_security_group(&self, request: Request<site::DeleteSecurityGroupRequest>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        respond(self.ops.delete_security_group(&caller, &request.name).await)
    }

    async fn attach_security_group(&self, request: Request<site::AttachSecurityGroupRequest>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        let group = Some(request.group.as_str()).filter(|name| !name.is_empty());
        respond(self.ops.attach_security_group(&caller, &request.vpc, group).await)
    }

    async fn create_segment(&self, request: Request<site::CreateSegmentRequest>) -> SiteResult<site::Segment> {
        let (caller, request) = self.split(request);
        respond(self.ops.create_segment(&caller, &request).await.map(|segment| segment_to_proto(&segment)))
    }

    async fn delete_segment(
        &self,
        request: Request<site::DeleteSegmentRequest>,
    ) -> SiteResult<site::DeleteSegmentResponse> {
        let (caller, request) = self.split(request);
        let held = self.ops.delete_segment(&caller, request).await;
        respond(held.map(|held| site::DeleteSegmentResponse { held: held.unwrap_or_default() }))
    }

    async fn put_extension_service(
        &self,
        request: Request<site::PutExtensionServiceRequest>,
    ) -> SiteResult<site::ExtensionService> {
        let (caller, request) = self.split(request);
        let warning = self.ops.new_tenant_warning(&caller, &request.tenant_organization_id);
        warned(
            warning,
            respond(self.ops.put_extension_service(&caller, request).await.map(|service| service_to_proto(&service))),
        )
    }

    async fn list_extension_services(
        &self,
        request: Request<site::ListExtensionServicesRequest>,
    ) -> SiteResult<site::ListExtensionServicesResponse> {
        let (site, request) = self.for_reader(request).await?;
        respond(services(&site, &request))
    }

    async fn get_extension_service(
        &self,
        request: Request<site::ExtensionServiceRef>,
    ) -> SiteResult<site::ListExtensionServicesResponse> {
        let (site, request) = self.for_reader(request).await?;
        respond(service_versions(&site, &request.service))
    }

    async fn delete_extension_service(&self, request: Request<site::DeleteExtensionServiceRequest>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        respond(self.ops.delete_extension_service(&caller, &request.service).await)
    }

    async fn put_report(&self, request: Request<site::PutReportRequest>) -> SiteResult<site::PutReportResponse> {
        let (caller, request) = self.split(request);
        let stored = self.ops.put_operator_report(&caller, request).await;
        respond(stored.map(|StoredReport { source, replaced, expires_at }| site::PutReportResponse {
            source,
            replaced,
            expires_at: time_text(expires_at),
        }))
    }

    async fn list_report_expiries(&self, request: Request<site::ReportSubject>) -> SiteResult<site::ReportExpiries> {
        let (caller, request) = self.split(request);
        let reports = self.ops.reports_on(&caller, &request.subject).await;
        let expiry = |AppliedReport { report, .. }| Some((report.source, report.expires_at?.to_string()));
        respond(
            reports
                .map(|reports| site::ReportExpiries { expires_at: reports.into_iter().filter_map(expiry).collect() }),
        )
    }

    async fn get_caller(&self, request: Request<()>) -> SiteResult<site::CallerTerms> {
        let caller = self.caller_of(&request);
        let Author { name, needs_reason, .. } = caller.author().cloned().unwrap_or_default();
        let terms = site::CallerTerms {
            name,
            needs_reason,
            tenant: caller.tenant().unwrap_or_default().to_owned(),
            ..Default::default()
        };
        if caller.role().is_for_tenants() {
            return respond(Ok(terms));
        }
        caller.require(Permission::Read).map_err(site_status)?;
        let (pause, development_directory) =
            (self.ops.pause_notice().unwrap_or_default(), self.development.to_string());
        respond(Ok(site::CallerTerms { pause, development_directory, ..terms }))
    }

    async fn insert_rack_report(&self, request: Request<site::InsertRackReportRequest>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        respond(self.ops.insert_rack_report(&caller, &request.rack, request.health_report_entry).await)
    }

    async fn remove_rack_report(&self, request: Request<site::RemoveRackReportRequest>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        respond(self.ops.remove_rack_report(&caller, &request.rack, &request.source).await)
    }

    async fn list_rack_reports(
        &self,
        request: Request<site::ListRackReportsRequest>,
    ) -> SiteResult<proto::forge::ListHealthReportResponse> {
        let (caller, request) = self.split(request);
        respond(self.ops.rack_reports(&caller, &request.rack).await.map(reports_to_proto))
    }

    async fn list_instances(
        &self,
        request: Request<site::ListInstancesRequest>,
    ) -> SiteResult<site::ListInstancesResponse> {
        let (caller, request) = self.split(request);
        respond(self.ops.list_instances(&caller, &request).await)
    }

    async fn get_instance_history(&self, request: Request<site::InstanceRef>) -> SiteResult<site::InstanceHistory> {
        let (caller, request) = self.split(request);
        let id = request.instance_id.parse().map_err(|error| site_status(invalid("instance_id", error)))?;
        respond(self.ops.instance_history(&caller, id).await.and_then(instance_history_to_proto))
    }

    async fn list_addresses(
        &self,
        request: Request<site::ListAddressesRequest>,
    ) -> SiteResult<site::ListAddressesResponse> {
        Ok(Response::new(all_addresses(&self.for_reader(request).await?.0)))
    }

    async fn list_address_page(&self, request: Request<site::AddressPageRequest>) -> SiteResult<site::AddressPage> {
        let (site, request) = self.for_reader(request).await?;
        respond(address_page(&site, &request))
    }

    async fn get_fabric(&self, request: Request<site::GetFabricRequest>) -> SiteResult<site::Fabric> {
        let (caller, request) = self.split(request);
        respond(self.ops.fabric_overview(&caller, &request.host).await)
    }

    async fn list_firmware(&self, request: Request<site::ListFirmwareRequest>) -> SiteResult<site::FirmwareVersions> {
        let mut versions = self.ops.firmware_versions(&self.split(request).0).await.map_err(site_status)?;
        let drivers = super::drivers::list(&self.drivers).drivers.into_iter();
        let refusals = drivers.filter(|driver| driver.name == "firmware" && driver.state == "failing");
        versions.faults.extend(refusals.map(|driver| driver.last_error));
        respond(Ok(versions))
    }

    async fn resume_firmware_updates(
        &self,
        request: Request<site::ResumeFirmwareUpdatesRequest>,
    ) -> SiteResult<site::ResumedFirmwareUpdates> {
        let (caller, request) = self.split(request);
        respond(self.ops.resume_firmware_updates(&caller, &request).await)
    }

    async fn list_drivers(&self, request: Request<site::ListDriversRequest>) -> SiteResult<site::ListDriversResponse> {
        self.for_reader(request).await?;
        respond(Ok(super::drivers::list(&self.drivers)))
    }

    async fn list_leases(&self, request: Request<site::ListLeasesRequest>) -> SiteResult<site::ListLeasesResponse> {
        let (site, request) = self.for_reader(request).await?;
        respond(self.leases(&site, &request))
    }

    async fn list_pools(&self, request: Request<site::ListPoolsRequest>) -> SiteResult<site::ListPoolsResponse> {
        let (site, request) = self.for_reader(request).await?;
        respond(self.pools(&site, &request))
    }

    async fn release_address(&self, request: Request<site::ReleaseAddressRequest>) -> SiteResult<()> {
        let (caller, request) = self.split(request);
        let address = parse_address(&request.address).map_err(site_status)?;
        respond(self.ops.release_address(&caller, address).await)
    }

    async fn list_rule_packs(
        &self,
        request: Request<site::ListRulePacksRequest>,
    ) -> SiteResult<site::ListRulePacksResponse> {
        let caller = self.caller_of(&request);
        respond(self.ops.pack_history(&caller).await.map(|(uses, canaries)| site::ListRulePacksResponse {
            packs: self.packs_to_proto(uses, true),
            canaries: canaries_to_proto(canaries),
        }))
    }

    async fn list_rule_pack_activations(
        &self,
        request: Request<site::ListRulePackActivationsRequest>,
    ) -> SiteResult<site::RulePackActivations> {
        let (caller, request) = self.split(request);
        respond(self.ops.pack_activations(&caller, &request).await.map(|(uses, next_page_token)| {
            let packs = self.packs_to_proto(uses, request.page_token.is_empty());
            site::RulePackActivations { packs, next_page_token }
        }))
    }

    async fn list_canaries(&self, request: Request<site::ListCanariesRequest>) -> SiteResult<site::Canaries> {
        let (caller, request) = self.split(request);
        let page = self.ops.canaries(&caller, &request).await;
        respond(
            page.map(|(page, next_page_token)| site::Canaries { canaries: canaries_to_proto(page), next_page_token }),
        )
    }

    async fn get_rule_pack(&self, request: Request<site::GetRulePackRequest>) -> SiteResult<site::RulePackFiles> {
        let (caller, request) = self.split(request);
        let pack = self.ops.pack_files(&caller, &self.packs, &request.hash).await;
        respond(pack.map(|(hash, files)| files_to_proto(hash, files)))
    }

    async fn login_to_page(&self, request: Request<site::PageLoginRequest>) -> SiteResult<site::PageLogin> {
        self.caller_of(&request).require(Permission::Read).map_err(site_status)?;
        respond(self.page_login(Admission::of(&request).credentials()))
    }

    async fn create_api_token(
        &self,
        request: Request<site::CreateApiTokenRequest>,
    ) -> SiteResult<site::CreatedApiToken> {
        let (caller, request) = self.split(request);
        let created = self.ops.create_api_token(&caller, request).await;
        respond(created.map(|(token, secret)| site::CreatedApiToken {
            token: Some(token_to_proto(token)),
            secret: secret.reveal(),
        }))
    }

    async fn list_api_tokens(&self, request: Request<site::ListApiTokensRequest>) -> SiteResult<site::ApiTokens> {
        let (caller, request) = self.split(request);
        let page = Page::new("tokens", &request.page_token, request.page_size);
        let all = self.ops.api_tokens(&caller).await;
        let page = all.and_then(|all| page.select(all.into_iter().map(token_to_proto), |token| token.name.clone()));
        respond(page.map(|(tokens, next_page_token)| site::ApiTokens { tokens, next_page_token }))
    }

    async fn revoke_api_token(&self, request: Request<site::ApiTokenRef>) -> SiteResult<site::RevokedApiTokens> {
        let (caller, request) = self.split(request);
        respond(self.ops.revoke_api_token(&caller, &request.name).await.map(|names| site::RevokedApiTokens { names }))
    }

    async fn list_facts(&self, request: Request<site::ListFactsRequest>) -> SiteResult<site::ListFactsResponse> {
        self.for_reader(request).await?;
        Ok(Response::new(facts_to_proto()))
    }

    async fn list_acts(&self, request: Request<site::ListActsRequest>) -> SiteResult<site::ListActsResponse> {
        let (caller, request) = self.split(request);
        let page = self.ops.audit_events(&caller, &request).await;
        respond(page.map(|(events, next_page_token)| site::ListActsResponse {
            acts: audit_events_to_proto(events),
            next_page_token,
        }))
    }

    async fn apply_rules(&self, request: Request<site::ApplyRulesRequest>) -> SiteResult<site::ApplyRulesResponse> {
        let (caller, request) = self.split(request);
        respond(self.ops.apply_rules(&caller, &self.packs, request).await.map(verdict_to_proto))
    }

    async fn replay_rules(&self, request: Request<site::ReplayRulesRequest>) -> SiteResult<site::ReplayRulesResponse> {
        let (caller, request) = self.split(request);
        let is_of_all_hosts = request.host.is_empty();
        let replayed = self.ops.replay_rules(&caller, &self.packs, self.decisions.as_ref(), request).await;
        respond(replayed.map(|replayed| replay_to_proto(replayed, is_of_all_hosts)))
    }

    async fn get_host_snapshot(&self, request: Request<site::HostRef>) -> SiteResult<site::HostSnapshot> {
        let (site, request) = self.for_reader(request).await?;
        respond(self.host_snapshot(&site, &request.host))
    }

    async fn rollback_rules(
        &self,
        request: Request<site::RollbackRulesRequest>,
    ) -> SiteResult<site::ApplyRulesResponse> {
        let (caller, request) = self.split(request);
        respond(self.ops.roll_back_rules(&caller, &self.packs, &request).await.map(verdict_to_proto))
    }

    async fn start_canary(&self, request: Request<site::StartCanaryRequest>) -> SiteResult<site::ApplyRulesResponse> {
        let (caller, request) = self.split(request);
        respond(self.ops.start_canary(&caller, &self.packs, request).await.map(verdict_to_proto))
    }

    async fn get_canary(&self, request: Request<site::CanaryRequest>) -> SiteResult<site::Canary> {
        let caller = self.caller_of(&request);
        respond(self.ops.canary(&caller, &self.packs).await.map(canary_to_proto))
    }

    async fn promote_canary(&self, request: Request<site::CanaryRequest>) -> SiteResult<site::Canary> {
        let caller = self.caller_of(&request);
        respond(self.ops.end_canary(&caller, &self.packs, CanaryOutcome::Promoted).await.map(canary_to_proto))
    }

    async fn abort_canary(&self, request: Request<site::CanaryRequest>) -> SiteResult<site::Canary> {
        let caller = self.caller_of(&request);
        respond(self.ops.end_canary(&caller, &self.packs, CanaryOutcome::Aborted).await.map(canary_to_proto))
    }
}

//! The operator interface. One file per topic.

mod accept;
mod acts;
mod addresses;
mod answer;
mod bmcs;
mod canary;
mod deleted;
mod dpus;
mod explain;
mod extension_services;
mod follow;
mod host_filter;
mod host_order;
mod host_watch;
mod hosts;
mod instances;
mod labels;
mod page;
mod page_login;
mod racks;
mod reach;
mod replay;
mod reports;
mod requests;
mod results;
mod resume;
mod rule_packs;
mod security_groups;
mod summary;
mod tokens;
mod vpcs;
mod work;

pub(crate) use page_login::PageEntrance;

use std::sync::Arc;

use answer::from_store;
use follow::{MAX_FOLLOWERS, WorkStream};
use host_watch::{HostStream, MAX_WATCHERS};
use proto::site::{self, site_server::Site};
use tokio::sync::{Semaphore, watch};
use tonic::{Request, Response, Status, async_trait};

use crate::{
    BmcQuery, DirtyHosts, Judge,
    access::{Admission, Caller},
    listen::{PeerInfo, Rated},
    network::SiteNetwork,
    rule_packs::{DecisionLog, RulePacks},
    store::{CanaryOutcome, Store, Tx},
};

/// The operator interface's server.
#[derive(Clone)]
pub struct SiteService {
    store: Store,
    network: Option<Arc<SiteNetwork>>,
    packs: Arc<RulePacks>,
    switches: rules::Site,
    dirty: DirtyHosts,
    /// Limits log lines about late events.
    ignored: Arc<Rated>,
    /// Permits for streams of work orders.
    followers: Arc<Semaphore>,
    /// Permits for streams of hosts.
    watchers: Arc<Semaphore>,
    /// `None` if this controller does not call BMCs.
    bmc_query: Option<BmcQuery>,
    /// Whether DPUs can get certificates from this controller.
    signs_certificates: bool,
    /// `None` if this controller serves no web page.
    page: Option<PageEntrance>,
    /// `None` if this controller records no decisions.
    decisions: Option<Arc<DecisionLog>>,
    stop: watch::Receiver<bool>,
}

impl SiteService {
    /// Serves from a database. `switches` are the site's switches that rules see, the same as the reconciler's.
    #[must_use]
    pub fn new(
        store: Store,
        network: Option<Arc<SiteNetwork>>,
        packs: Arc<RulePacks>,
        switches: rules::Site,
        dirty: DirtyHosts,
    ) -> Self {
        let followers = Arc::new(Semaphore::new(MAX_FOLLOWERS));
        let watchers = Arc::new(Semaphore::new(MAX_WATCHERS));
        let (_, stop) = watch::channel(false);
        Self {
            store,
            network,
            packs,
            switches,
            dirty,
            ignored: Arc::default(),
            followers,
            watchers,
            bmc_query: None,
            signs_certificates: false,
            page: None,
            decisions: None,
            stop,
        }
    }

    /// Serves a site.
    #[must_use]
    pub fn of(site: &app::Site) -> Self {
        let (network, packs) = (site.network().cloned(), Arc::clone(site.packs()));
        Self::new(site.store().clone(), network, packs, site.switches().clone(), site.dirty().clone())
    }

    /// Also reads from BMCs when operators request it.
    #[must_use]
    pub fn asking(self, bmc_query: BmcQuery) -> Self {
        Self { bmc_query: Some(bmc_query), ..self }
    }

    /// Also creates tokens for DPUs, if the controller signs their certificates.
    #[must_use]
    pub(crate) fn enrolling(self, signs_certificates: bool) -> Self {
        Self { signs_certificates, ..self }
    }

    /// Also replays the decisions of this log.
    #[must_use]
    pub fn replaying(self, decisions: Option<Arc<DecisionLog>>) -> Self {
        Self { decisions, ..self }
    }

    /// Ends open streams once `stop` is true.
    #[must_use]
    pub fn until(self, stop: watch::Receiver<bool>) -> Self {
        Self { stop, ..self }
    }

    fn judge(&self) -> Judge {
        Judge::new(Arc::clone(self.packs.rules()), self.switches.clone())
    }

    /// Commits a change that can affect instances, and marks the hosts that it has changed.
    async fn commit_for_tenants(&self, tx: Tx) -> Result<(), Status> {
        let hosts = tx.changed_machines();
        tx.commit().await.map_err(from_store)?;
        self.dirty.mark_many(hosts);
        Ok(())
    }
}

type SiteResult<T> = Result<Response<T>, Status>;

#[async_trait]
impl Site for SiteService {
    async fn add_hosts(&self, request: Request<site::AddHostsRequest>) -> SiteResult<site::AddHostsResponse> {
        self.add(request.into_inner()).await.map(Response::new)
    }

    async fn list_hosts(&self, request: Request<site::ListHostsRequest>) -> SiteResult<site::ListHostsResponse> {
        self.list(request.into_inner()).await.map(Response::new)
    }

    async fn watch_hosts(&self, request: Request<site::ListHostsRequest>) -> SiteResult<HostStream> {
        self.stream_hosts(request.get_ref(), Admission::of(&request)).map(Response::new)
    }

    async fn list_deleted_hosts(&self, _: Request<()>) -> SiteResult<site::DeletedHosts> {
        self.deleted().await.map(Response::new)
    }

    async fn label_host(&self, request: Request<site::LabelHostRequest>) -> SiteResult<site::HostLabels> {
        self.label(request.into_inner()).await.map(Response::new)
    }

    async fn get_host(&self, request: Request<site::HostRef>) -> SiteResult<site::HostDetail> {
        self.detail(request.into_inner()).await.map(Response::new)
    }

    async fn get_host_bmcs(&self, request: Request<site::HostBmcsRequest>) -> SiteResult<site::HostBmcs> {
        self.bmcs(request.into_inner()).await.map(Response::new)
    }

    async fn explain_host(&self, request: Request<site::HostRef>) -> SiteResult<site::Explanation> {
        self.explain(request.into_inner()).await.map(Response::new)
    }

    async fn get_host_history(&self, request: Request<site::HostHistoryRequest>) -> SiteResult<site::HostHistory> {
        self.history(request.into_inner()).await.map(Response::new)
    }

    async fn request_host(&self, request: Request<site::HostRequest>) -> SiteResult<()> {
        self.request(request.into_inner(), None).await.map(Response::new)
    }

    async fn request_host_if(&self, request: Request<site::PlannedRequest>) -> SiteResult<()> {
        let mut plan = request.into_inner();
        self.request(plan.request.take().unwrap_or_default(), Some(&plan)).await.map(Response::new)
    }

    async fn report_host_event(&self, request: Request<site::HostEvent>) -> SiteResult<()> {
        self.event(&Caller::of(&request), request.into_inner()).await.map(Response::new)
    }

    async fn list_work(&self, request: Request<site::ListWorkRequest>) -> SiteResult<site::ListWorkResponse> {
        self.works(&Caller::of(&request), request.get_ref()).await.map(Response::new)
    }

    async fn follow_work(&self, request: Request<site::ListWorkRequest>) -> SiteResult<WorkStream> {
        self.follow(Caller::of(&request), Admission::of(&request), request.into_inner()).await.map(Response::new)
    }

    async fn get_work(&self, request: Request<site::WorkRef>) -> SiteResult<site::WorkOrder> {
        self.work(&Caller::of(&request), &request.get_ref().order).await.map(Response::new)
    }

    async fn take_work(&self, request: Request<site::TakeWorkRequest>) -> SiteResult<site::WorkOrder> {
        self.take(&Caller::of(&request), request.into_inner()).await.map(Response::new)
    }

    async fn report_work(&self, request: Request<site::WorkReport>) -> SiteResult<site::WorkOrder> {
        self.report(&Caller::of(&request), request.into_inner()).await.map(Response::new)
    }

    async fn list_dpus(&self, request: Request<site::ListDpusRequest>) -> SiteResult<site::ListDpusResponse> {
        self.dpus(request.into_inner()).await.map(Response::new)
    }

    async fn forget_dpu(&self, request: Request<site::ForgetDpuRequest>) -> SiteResult<site::ForgetDpuResponse> {
        self.forget(request.into_inner()).await.map(Response::new)
    }

    async fn create_enrolment_token(
        &self,
        request: Request<site::CreateTokenRequest>,
    ) -> SiteResult<site::CreatedToken> {
        self.make_token(request.into_inner()).await.map(Response::new)
    }

    async fn revoke_enrolment_tokens(&self, request: Request<site::DpuChoice>) -> SiteResult<site::RevokedTokens> {
        self.remove_tokens(request.into_inner()).await.map(Response::new)
    }

    async fn accept_dpu(&self, request: Request<site::AcceptDpuRequest>) -> SiteResult<()> {
        self.accept(request.into_inner()).await.map(Response::new)
    }

    async fn restore_host(&self, request: Request<site::HostRef>) -> SiteResult<()> {
        self.restore(request.into_inner()).await.map(Response::new)
    }

    async fn resume_site(&self, request: Request<site::ResumeSiteRequest>) -> SiteResult<site::ResumeSiteResponse> {
        self.resume(request.into_inner()).await.map(Response::new)
    }

    async fn create_vpc(&self, request: Request<site::CreateVpcRequest>) -> SiteResult<site::Vpc> {
        self.make_vpc(request.into_inner()).await.map(Response::new)
    }

    async fn list_vpcs(&self, _: Request<site::ListVpcsRequest>) -> SiteResult<site::ListVpcsResponse> {
        self.vpcs().await.map(Response::new)
    }

    async fn delete_vpc(&self, request: Request<site::DeleteVpcRequest>) -> SiteResult<()> {
        self.remove_vpc(request.into_inner()).await.map(Response::new)
    }

    async fn peer_vpcs(&self, request: Request<site::PeerVpcsRequest>) -> SiteResult<()> {
        self.peer(request.into_inner()).await.map(Response::new)
    }

    async fn set_vpc_source_check(&self, request: Request<site::SetVpcSourceCheckRequest>) -> SiteResult<()> {
        self.check_sources(request.into_inner()).await.map(Response::new)
    }

    async fn explain_reach(&self, request: Request<site::ReachRequest>) -> SiteResult<site::Reach> {
        self.reach(request.into_inner()).await.map(Response::new)
    }

    async fn put_security_group(&self, request: Request<site::SecurityGroup>) -> SiteResult<site::SecurityGroup> {
        self.put_group(request.into_inner()).await.map(Response::new)
    }

    async fn list_security_groups(
        &self,
        _: Request<site::ListSecurityGroupsRequest>,
    ) -> SiteResult<site::ListSecurityGroupsResponse> {
        self.groups().await.map(Response::new)
    }

    async fn delete_security_group(&self, request: Request<site::DeleteSecurityGroupRequest>) -> SiteResult<()> {
        self.remove_group(request.into_inner()).await.map(Response::new)
    }

    async fn attach_security_group(&self, request: Request<site::AttachSecurityGroupRequest>) -> SiteResult<()> {
        self.attach_group(request.into_inner()).await.map(Response::new)
    }

    async fn create_segment(&self, request: Request<site::CreateSegmentRequest>) -> SiteResult<site::Segment> {
        self.make_segment(request.into_inner()).await.map(Response::new)
    }

    async fn delete_segment(
        &self,
        request: Request<site::DeleteSegmentRequest>,
    ) -> SiteResult<site::DeleteSegmentResponse> {
        self.remove_segment(request.into_inner()).await.map(Response::new)
    }

    async fn put_extension_service(
        &self,
        request: Request<site::PutExtensionServiceRequest>,
    ) -> SiteResult<site::ExtensionService> {
        self.put_service(request.into_inner()).await.map(Response::new)
    }

    async fn list_extension_services(
        &self,
        _: Request<site::ListExtensionServicesRequest>,
    ) -> SiteResult<site::ListExtensionServicesResponse> {
        self.services().await.map(Response::new)
    }

    async fn delete_extension_service(&self, request: Request<site::DeleteExtensionServiceRequest>) -> SiteResult<()> {
        self.remove_service(request.into_inner()).await.map(Response::new)
    }

    async fn put_report(&self, request: Request<site::PutReportRequest>) -> SiteResult<site::PutReportResponse> {
        self.put_own_report(request.into_inner()).await.map(Response::new)
    }

    async fn list_report_expiries(&self, request: Request<site::ReportSubject>) -> SiteResult<site::ReportExpiries> {
        self.expiries(&request.get_ref().subject).await.map(Response::new)
    }

    async fn get_caller(&self, _: Request<()>) -> SiteResult<site::CallerTerms> {
        Ok(Response::new(self.terms()))
    }

    async fn insert_rack_report(&self, request: Request<site::InsertRackReportRequest>) -> SiteResult<()> {
        self.put_on_rack(request.into_inner()).await.map(Response::new)
    }

    async fn remove_rack_report(&self, request: Request<site::RemoveRackReportRequest>) -> SiteResult<()> {
        self.remove_from_rack(request.into_inner()).await.map(Response::new)
    }

    async fn list_rack_reports(
        &self,
        request: Request<site::ListRackReportsRequest>,
    ) -> SiteResult<proto::forge::ListHealthReportResponse> {
        self.reports_of_rack(&request.get_ref().rack).await.map(Response::new)
    }

    async fn get_instance_history(&self, request: Request<site::InstanceRef>) -> SiteResult<site::InstanceHistory> {
        self.instance_history(request.into_inner()).await.map(Response::new)
    }

    async fn list_addresses(&self, _: Request<site::ListAddressesRequest>) -> SiteResult<site::ListAddressesResponse> {
        self.addresses().await.map(Response::new)
    }

    async fn list_pools(&self, _: Request<site::ListPoolsRequest>) -> SiteResult<site::ListPoolsResponse> {
        self.pools().await.map(Response::new)
    }

    async fn release_address(&self, request: Request<site::ReleaseAddressRequest>) -> SiteResult<()> {
        self.free_address(request.into_inner()).await.map(Response::new)
    }

    async fn list_rule_packs(&self, _: Request<site::ListRulePacksRequest>) -> SiteResult<site::ListRulePacksResponse> {
        self.rule_packs().await.map(Response::new)
    }

    async fn get_rule_pack(&self, request: Request<site::GetRulePackRequest>) -> SiteResult<site::RulePackFiles> {
        self.rule_pack(&request.get_ref().hash).await.map(Response::new)
    }

    async fn login_to_page(&self, request: Request<site::PageLoginRequest>) -> SiteResult<site::PageLogin> {
        self.page_login(request.extensions().get::<PeerInfo>()).map(Response::new)
    }

    async fn list_facts(&self, _: Request<site::ListFactsRequest>) -> SiteResult<site::ListFactsResponse> {
        Ok(Response::new(rule_packs::facts()))
    }

    async fn list_acts(&self, request: Request<site::ListActsRequest>) -> SiteResult<site::ListActsResponse> {
        self.acts(request.into_inner()).await.map(Response::new)
    }

    async fn apply_rules(&self, request: Request<site::ApplyRulesRequest>) -> SiteResult<site::ApplyRulesResponse> {
        self.apply(request.into_inner()).await.map(Response::new)
    }

    async fn replay_rules(&self, request: Request<site::ReplayRulesRequest>) -> SiteResult<site::ReplayRulesResponse> {
        self.replay(request.into_inner()).await.map(Response::new)
    }

    async fn get_host_snapshot(&self, request: Request<site::HostRef>) -> SiteResult<site::HostSnapshot> {
        self.host_snapshot(&request.get_ref().host).await.map(Response::new)
    }

    async fn rollback_rules(
        &self,
        request: Request<site::RollbackRulesRequest>,
    ) -> SiteResult<site::ApplyRulesResponse> {
        self.rollback(request.into_inner()).await.map(Response::new)
    }

    async fn start_canary(&self, request: Request<site::StartCanaryRequest>) -> SiteResult<site::ApplyRulesResponse> {
        self.begin_canary(request.into_inner()).await.map(Response::new)
    }

    async fn get_canary(&self, _: Request<site::CanaryRequest>) -> SiteResult<site::Canary> {
        self.canary().await.map(Response::new)
    }

    async fn promote_canary(&self, _: Request<site::CanaryRequest>) -> SiteResult<site::Canary> {
        self.end_canary(CanaryOutcome::Promoted).await.map(Response::new)
    }

    async fn abort_canary(&self, _: Request<site::CanaryRequest>) -> SiteResult<site::Canary> {
        self.end_canary(CanaryOutcome::Aborted).await.map(Response::new)
    }
}

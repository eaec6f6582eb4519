//! What operators do: they found the site's networks, block hosts, silence alerts, and take machines out and back.

use anyhow::{Context as _, Result};
use proto::{
    forge::{
        ClearManagedHostQuarantineStateRequest, HealthReportApplyMode, HealthReportEntry,
        InsertMachineHealthReportRequest, ManagedHostQuarantineState, RemoveMachineHealthReportRequest,
        SetManagedHostQuarantineStateRequest, forge_server::Forge as _,
    },
    health::{HealthProbeAlert, HealthReport},
    site::{
        CreateVpcRequest, DeleteVpcRequest, HostRequest, PeerVpcsRequest, ReleaseAddressRequest, site_server::Site as _,
    },
    tenants::CreateTenantRequest,
};
use tonic::{Request, Response, Status};

use crate::{
    site::Site,
    tenants::{QUOTAS, TENANTS},
};

/// Networks that tenants can have, with their virtualization. Some overlap, so only one of them can exist at a time.
const VPCS: [(&str, &str, &[&str], &str); 7] = [
    ("amber-1", TENANTS[0], &["10.20.0.0/29", "10.20.0.8/29"], "etv"),
    ("amber-2", TENANTS[0], &["10.20.1.0/29"], "etv"),
    ("amber-3", TENANTS[0], &["10.20.2.0/28"], "fnn"),
    ("blue-1", TENANTS[1], &["10.20.3.0/29"], "etv"),
    ("blue-2", TENANTS[1], &["10.20.1.0/28"], "etv"),
    ("blue-3", TENANTS[1], &["10.20.2.0/28"], "fnn"),
    ("cyan-1", TENANTS[2], &["10.20.4.0/29"], "etv"),
];

impl Site {
    /// The tenants and networks that exist from the beginning.
    pub(crate) async fn found(&mut self) -> Result<()> {
        for (name, hosts) in TENANTS.into_iter().zip(QUOTAS).filter(|_| self.careless.is_none()) {
            let tenant = CreateTenantRequest {
                name: name.into(),
                quota: [("untyped".into(), hosts)].into(),
                ..Default::default()
            };
            self.controller.operators.create_tenant(Request::new(tenant)).await.context("creating a tenant")?;
        }
        for index in [0, 1, 3, 5].into_iter().chain(self.careless.is_none().then_some(6)) {
            let operators = self.controller.operators.clone();
            operators.create_vpc(Request::new(vpc(index))).await.context("creating a VPC")?;
        }
        Ok(())
    }

    pub(crate) async fn request<T>(
        &mut self,
        what: &str,
        order: impl Future<Output = Result<Response<T>, Status>>,
    ) -> Result<()> {
        let answer = self.call(order).await?;
        self.was_operated = true;
        self.answered(what, answer).map(drop)
    }

    pub(crate) async fn operator_acts(&mut self) -> Result<()> {
        let at = self.rng.usize(..self.hosts.len());
        let (name, id) = (self.hosts[at].name.clone(), self.hosts[at].id.clone());
        let forge = self.controller.forge.clone();
        let machine_id = Some((&id).into());
        match self.rng.u32(..100) {
            0..=5 => {
                let state = ManagedHostQuarantineState { reason: Some("audit".to_owned()), ..Default::default() };
                let request = SetManagedHostQuarantineStateRequest { machine_id, quarantine_state: Some(state) };
                let order = async move { forge.set_managed_host_quarantine_state(Request::new(request)).await };
                self.request(&format!("{name} is quarantined"), order).await
            }
            6..=9 => self.end_quarantine(at).await,
            10..=14 => {
                let mode = if self.chance(50) { HealthReportApplyMode::Merge } else { HealthReportApplyMode::Replace };
                let classes = ["PreventAllocations", "PreventHostStateChanges"];
                let alert = HealthProbeAlert {
                    id: "StaleAgentVersion".to_owned(),
                    message: "simulated".to_owned(),
                    classifications: classes.map(str::to_owned).into(),
                    ..Default::default()
                };
                let alerts = if self.chance(50) { vec![alert] } else { Vec::new() };
                let what = format!("an operator overrides the health of {name}, {mode:?} {}", alerts.len());
                let report = HealthReport { source: "operator".to_owned(), alerts, ..Default::default() };
                let entry = HealthReportEntry { report: Some(report), mode: mode.into() };
                let request = InsertMachineHealthReportRequest { machine_id, health_report_entry: Some(entry) };
                let order = async move { forge.insert_machine_health_report(Request::new(request)).await };
                self.request(&what, order).await
            }
            15..=17 => {
                let dpu = self.rng.usize(..self.dpus.len());
                self.forget_dpu(dpu).await
            }
            18 | 19 => self.ask_for(at, "force_delete").await,
            20 => self.ask_for(at, "decommission").await,
            21..=23 => self.move_dpus(at).await,
            24..=26 => self.add_again(at).await,
            // Loading a pack takes as long as hundreds of steps.
            27 if self.chance(30) => self.swap_rules().await,
            28..=37 => self.change_vpcs().await,
            38..=44 => self.peer().await,
            45..=54 => self.free_addresses().await,
            55..=57 => self.operate_canary().await,
            58..=62 => self.operate_rollout().await,
            63..=66 => self.switch_power(at, false).await,
            _ => self.attend(at).await,
        }
    }

    pub(crate) async fn ask_for(&mut self, at: usize, kind: &str) -> Result<()> {
        let host = self.hosts[at].name.clone();
        if kind == "force_delete" {
            self.world.recovery.forced_deletions.insert(at);
        }
        let what = format!("an operator asks for {kind} of {host}");
        let request = HostRequest { host, kind: kind.to_owned(), ..Default::default() };
        let operators = self.controller.operators.clone();
        self.request(&what, async move { operators.request_host(Request::new(request)).await }).await
    }

    /// An operator does not wait for a host's state. For a host with an instance, that has to be approved.
    pub(crate) async fn switch_power(&mut self, at: usize, is_approved: bool) -> Result<()> {
        let host = self.hosts[at].name.clone();
        let operation = if self.chance(70) { "power_cycle" } else { "bmc_reset" };
        let what = format!("an operator asks for {operation} of {host}");
        let arguments =
            [("operation", operation), ("immediate", "true"), ("approved", if is_approved { "true" } else { "false" })];
        let arguments = arguments.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        let request = HostRequest { host, kind: "maintenance".to_owned(), arguments, ..Default::default() };
        let operators = self.controller.operators.clone();
        self.request(&what, async move { operators.request_host(Request::new(request)).await }).await
    }

    pub(crate) async fn end_quarantine(&mut self, at: usize) -> Result<()> {
        self.hosts[at].may_leave_quarantine = true;
        let request = ClearManagedHostQuarantineStateRequest { machine_id: Some((&self.hosts[at].id).into()) };
        let (what, forge) = (format!("{} is not quarantined", self.hosts[at].name), self.controller.forge.clone());
        let order = async move { forge.clear_managed_host_quarantine_state(Request::new(request)).await };
        self.request(&what, order).await
    }

    pub(crate) async fn end_override(&mut self, at: usize) -> Result<()> {
        let machine_id = Some((&self.hosts[at].id).into());
        let request = RemoveMachineHealthReportRequest { machine_id, source: "operator".to_owned() };
        let what = format!("no operator overrides the health of {}", self.hosts[at].name);
        let forge = self.controller.forge.clone();
        self.request(&what, async move { forge.remove_machine_health_report(Request::new(request)).await }).await
    }

    async fn change_vpcs(&mut self) -> Result<()> {
        // The last is the only one of its tenant.
        let index = self.rng.usize(..VPCS.len() - 1);
        let name = VPCS[index].0;
        if self.truth.vpcs.iter().any(|vpc| vpc.name == name) {
            return self.delete_vpc(name).await;
        }
        let operators = self.controller.operators.clone();
        let order = async move { operators.create_vpc(Request::new(vpc(index))).await };
        self.request(&format!("VPC {name} is created"), order).await
    }

    pub(crate) async fn delete_vpc(&mut self, name: &str) -> Result<()> {
        let (request, operators) = (DeleteVpcRequest { vpc: name.to_owned() }, self.controller.operators.clone());
        let order = async move { operators.delete_vpc(Request::new(request)).await };
        self.request(&format!("VPC {name} is deleted"), order).await
    }

    /// VPCs of one tenant.
    async fn peer(&mut self) -> Result<()> {
        let end = self.chance(50);
        let (vpc, peer) = if self.chance(50) { ("amber-1", "amber-2") } else { ("blue-1", "blue-2") };
        let what = format!("the peering of {vpc} and {peer} {}", if end { "ends" } else { "begins" });
        let request = PeerVpcsRequest { vpc: vpc.to_owned(), peer: peer.to_owned(), end };
        let operators = self.controller.operators.clone();
        self.request(&what, async move { operators.peer_vpcs(Request::new(request)).await }).await
    }

    /// Operators release the addresses of a forgotten instance once its DPUs have acknowledged something else.
    async fn free_addresses(&mut self) -> Result<()> {
        let forgotten = self.truth.addresses.iter().filter(|held| held.forgotten_at.is_some());
        let of_instances = forgotten.filter(|held| self.tenants.contains_key(&held.owner));
        let unused = of_instances.filter(|held| !self.dpus.iter().any(|dpu| dpu.may_serve(&held.owner)));
        for address in unused.map(|held| held.address.to_string()).collect::<std::collections::BTreeSet<_>>() {
            let (what, operators) = (format!("an operator frees {address}"), self.controller.operators.clone());
            let request = ReleaseAddressRequest { address };
            self.request(&what, async move { operators.release_address(Request::new(request)).await }).await?;
        }
        Ok(())
    }
}

fn vpc(index: usize) -> CreateVpcRequest {
    let (name, tenant, prefixes, virtualization) = VPCS[index];
    CreateVpcRequest {
        name: name.to_owned(),
        tenant_organization_id: tenant.to_owned(),
        prefixes: prefixes.iter().map(|&prefix| prefix.to_owned()).collect(),
        virtualization: virtualization.to_owned(),
        ..CreateVpcRequest::default()
    }
}

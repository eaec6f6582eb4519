//! Machines leave the site, come back and change places: what operators and the site's DHCP service do for that.

use anyhow::Result;
use proto::site::{AddHostsRequest, ForgetDpuRequest, HostEvent, HostRef, site_server::Site as _};
use tonic::Request;

use crate::{machines::System, records::DECOMMISSIONED, site::Site};

impl Site {
    pub(crate) async fn forget_dpu(&mut self, at: usize) -> Result<()> {
        let (dpu, operators) = (self.dpus[at].name.clone(), self.controller.operators.clone());
        let what = format!("{dpu} is taken out of the site");
        self.request(&what, async move { operators.forget_dpu(Request::new(ForgetDpuRequest { dpu })).await }).await
    }

    /// A host that was deleted, or lacks a DPU, is added again.
    pub(crate) async fn add_again(&mut self, at: usize) -> Result<()> {
        let (name, spec) = (self.hosts[at].name.clone(), self.specs[at].clone());
        let operators = self.controller.operators.clone();
        // A deletion has to be seen before the host is back.
        self.read_truth().await?;
        if self.truth.host(&self.hosts[at].id).is_none() {
            self.set_up(at);
            let (host, operators) = (HostRef { host: name.clone() }, operators.clone());
            let order = async move { operators.restore_host(Request::new(host)).await };
            self.request(&format!("{name} may come back"), order).await?;
            // A database that has gone back can lack a host without knowing of any deletion.
            self.expect_refusal("there is no deleted host");
        }
        let request = AddHostsRequest { hosts: vec![spec] };
        let order = async move { operators.add_hosts(Request::new(request)).await };
        self.request(&format!("{name} is added as the site file has it"), order).await
    }

    /// The site file says that hosts are ready, so they are installed and started by hand. Their disks stay as they are.
    fn set_up(&mut self, at: usize) {
        for dpu in self.dpus.iter().filter(|dpu| dpu.host == at) {
            self.machines.with(&dpu.bmc, crate::bmc::Machine::set_up);
        }
        self.machines.with(&self.hosts[at].bmc, crate::bmc::Machine::set_up);
        self.hosts[at].system = System::None;
    }

    /// Two free hosts exchange their second DPUs, which keep what they run.
    pub(crate) async fn move_dpus(&mut self, one: usize) -> Result<()> {
        let other = (one + 1) % self.hosts.len();
        let second = |host: usize| {
            let id = &self.specs[host].dpus.get(1)?.machine_id.as_ref()?.id;
            let record = self.truth.host(&self.hosts[host].id)?;
            let is_free = record.instance.is_none() && !record.life.state.as_str().starts_with("Decommissioning");
            self.dpus.iter().position(|dpu| dpu.id.as_str() == id && is_free)
        };
        let (Some(from_one), Some(from_other), 0) = (second(one), second(other), self.depth) else { return Ok(()) };
        self.forget_dpu(from_one).await?;
        self.forget_dpu(from_other).await?;
        self.read_truth().await?;
        if [from_one, from_other].iter().all(|at| self.truth.host_of_dpu(&self.dpus[*at].id).is_none()) {
            let [first, second] = self.specs.get_disjoint_mut([one, other])?;
            std::mem::swap(&mut first.dpus[1], &mut second.dpus[1]);
            (self.dpus[from_one].host, self.dpus[from_other].host) = (other, one);
            self.say(&format!("{} and {} change places", self.dpus[from_one].name, self.dpus[from_other].name), "");
            self.count("DPUs moved");
            self.boot_dpu(from_one)?;
            self.boot_dpu(from_other)?;
        }
        self.add_again(one).await?;
        self.add_again(other).await
    }

    /// An operator does what a host needs one for.
    pub(crate) async fn attend(&mut self, at: usize) -> Result<()> {
        let Some(record) = self.truth.host(&self.hosts[at].id).cloned() else { return self.add_again(at).await };
        let state = record.life.state.as_str();
        let is_leaving = state.starts_with("Decommissioning");
        // Machines lack their logins after a crash between deleting those and their rows.
        let has_logins =
            record.dpus.iter().map(|dpu| &dpu.bmc).chain([&record.host.bmc]).all(|bmc| !bmc.password.is_empty());
        let is_complete = has_logins && record.dpus.len() == self.specs[at].dpus.len();
        let is_released = record.instance.as_ref().is_some_and(|instance| instance.deletion_requested_at.is_some());
        match state {
            // Only a power operation fails without a cause.
            "Failed" if is_complete && record.life.failure.is_none() => self.switch_power(at, true).await,
            "Failed" if is_complete => self.ask_for(at, "retry").await,
            "Assigned/Failed" | DECOMMISSIONED => self.ask_for(at, "force_delete").await,
            _ if is_released && record.life.outcome.reason.contains("retry") => self.ask_for(at, "retry").await,
            _ if is_leaving && record.life.outcome.reason.contains("an operator is needed") => {
                self.ask_for(at, "force_delete").await
            }
            // Its DPUs cannot be added any more.
            _ if is_leaving && record.dpus.len() < self.specs[at].dpus.len() => self.ask_for(at, "force_delete").await,
            _ if !is_complete => self.add_again(at).await,
            _ if record.host.quarantine.is_some() => self.end_quarantine(at).await,
            _ => self.end_override(at).await,
        }
    }

    /// The site's DHCP service stops giving addresses to a host that leaves, and reports who still asks.
    pub(crate) async fn suppress_dhcp(&mut self, at: usize) -> Result<()> {
        let Some(record) = self.truth.host(&self.hosts[at].id).cloned() else { return Ok(()) };
        let orders = record.work.iter().map(|order| &order.line.name).filter(|name| name.starts_with("suppress."));
        let mut events: Vec<_> = orders.map(|name| ("work_done", "action", name)).collect();
        if record.life.state.as_str().ends_with("DhcpAcknowledgement") {
            let macs = record.dpus.iter().flat_map(|dpu| [&dpu.oob_mac, &dpu.bmc.mac]).chain([&record.host.bmc.mac]);
            events.extend(macs.map(|mac| ("dhcp_suppressed", "mac", mac)));
        }
        for (kind, name, value) in events {
            let (host, operators) = (record.host.name.clone(), self.controller.operators.clone());
            let what = format!("DHCP reports {kind} {value} for {host}");
            let event = HostEvent { host, kind: kind.to_owned(), arguments: [(name.to_owned(), value.clone())].into() };
            self.request(&what, async move { operators.report_host_event(Request::new(event)).await }).await?;
        }
        Ok(())
    }
}

//! A careless run: tenants come quickly, little else fails, and an operator makes mistakes in rules and sheets.

use std::time::Duration;

use anyhow::Result;
use app::Interlock;
use proto::{
    common::InstanceId,
    forge::{InstancePowerRequest, forge_server::Forge as _},
    site::{AddHostsRequest, HostSpec, LabelHostRequest, PassInterlockRequest, site_server::Site as _},
};
use tonic::Request;

use crate::{
    bmc::Machine,
    carelessness::Theme,
    edits::{Edited, LABELS},
    site::Site,
};

/// Time between two passes of an agent that is waited for.
const PERIOD: Duration = Duration::from_secs(30);

/// Turns after which an operator may notice a mistake.
const UNNOTICED_TURNS: u32 = 14;

impl Site {
    /// Who acts in a careless run. Operators wait for whoever else is in the middle of something.
    pub(crate) async fn act_carelessly(&mut self) -> Result<()> {
        self.hurry_agents();
        let is_free = |at: &usize| {
            let record = self.truth.host(&self.hosts[*at].id);
            record.is_some_and(|record| record.instance.is_none() && record.life.state.as_str() == "Ready")
        };
        let free: Vec<usize> = (0..self.hosts.len()).filter(is_free).collect();
        match (self.rng.u32(..100), self.rng.choice(free)) {
            (0..=11, _) if self.depth == 0 => self.careless_operator_acts().await,
            (12..=14, _) => self.running_tenant_acts().await,
            (15..=29, Some(at)) => self.allocate_host(at).await,
            _ => self.next_actor().await,
        }
    }

    /// Agents skip dull passes in a careless run, but not those that a host waits for.
    fn hurry_agents(&mut self) {
        for dpu in &mut self.dpus {
            let Some(record) = self.truth.host_of_dpu(&dpu.id) else { continue };
            let mut alerts = record.health.get(&dpu.id).into_iter().flatten().flat_map(|one| &one.report.alerts);
            if record.life.outcome.reason.contains("Waiting for all DPUs")
                || alerts.any(|alert| alert.id == "PostConfigCheckWait")
            {
                dpu.next_pass = dpu.next_pass.min(dpu.pass_began.max(dpu.disturbed_until) + PERIOD);
            }
        }
    }

    /// One of the running tenants' instances, with its host.
    fn some_running(&mut self) -> Option<(String, usize)> {
        let running: Vec<_> = self.careless.as_ref()?.running().map(|(id, one)| (id.clone(), one.host)).collect();
        self.rng.choice(running)
    }

    /// Mostly a host on which a tenant runs.
    fn some_host(&mut self) -> usize {
        let (any, running) = (self.rng.usize(..self.hosts.len()), self.some_running());
        running.filter(|_| self.chance(80)).map_or(any, |(_, at)| at)
    }

    async fn running_tenant_acts(&mut self) -> Result<()> {
        let (Some((id, at)), Some(careless)) = (self.some_running(), &self.careless) else { return Ok(()) };
        let is_known = careless.rentals.get(&id).is_some_and(|rental| !rental.is_forgotten);
        let has_image = careless.rentals.get(&id).is_some_and(|rental| rental.has_image);
        let releases = match careless.theme {
            Theme::Shortcut => 60,
            Theme::Restore => 30,
            Theme::Rules | Theme::Sheet | Theme::Loss => 10,
        };
        if is_known && self.chance(releases) {
            return self.release(InstanceId { value: id }).await;
        }
        if is_known && has_image && self.chance(30) {
            return self.ask_for_reinstallation(id, at).await;
        }
        if is_known && self.chance(40) {
            return self.ask_for_restart(id).await;
        }
        self.restart_by_tenant(at);
        Ok(())
    }

    async fn ask_for_restart(&mut self, id: String) -> Result<()> {
        let Some(rental) = self.careless.as_mut().and_then(|all| all.rentals.get_mut(&id)) else { return Ok(()) };
        rental.wants_restart = true;
        let what = format!("{} asks for a restart of {}", rental.tenant, self.hosts[rental.host].name);
        let request = InstancePowerRequest { instance_id: Some(InstanceId { value: id }), ..Default::default() };
        let forge = self.controller.forge.clone();
        self.request(&what, async move { forge.invoke_instance_power(Request::new(request)).await }).await
    }

    /// The tenant gives its system up. The machine is its own again once a new one has booted.
    async fn ask_for_reinstallation(&mut self, id: String, at: usize) -> Result<()> {
        let Some(rental) = self.careless.as_mut().and_then(|all| all.rentals.get_mut(&id)) else { return Ok(()) };
        (rental.has_booted, rental.is_handed_over) = (false, false);
        (self.hosts[at].installed, self.hosts[at].has_run) = (None, None);
        let what = format!("{} asks for a reinstallation of {}", rental.tenant, self.hosts[at].name);
        let instance_id = Some(InstanceId { value: id });
        let request = InstancePowerRequest { instance_id, boot_with_custom_ipxe: true, ..Default::default() };
        let forge = self.controller.forge.clone();
        self.count("reinstallations requested");
        self.request(&what, async move { forge.invoke_instance_power(Request::new(request)).await }).await
    }

    fn restart_by_tenant(&mut self, at: usize) {
        self.machines.with(&self.hosts[at].bmc, Machine::restart_itself);
        self.say(&format!("the tenant of {} restarts it", self.hosts[at].name), "");
    }

    async fn careless_operator_acts(&mut self) -> Result<()> {
        let Some(careless) = &mut self.careless else { return Ok(()) };
        let theme = careless.theme;
        let has_edited = !self.setup.edited.is_empty();
        let Some(turns) = careless.turns_since_mistake.as_mut() else {
            if self.make_mistake(theme).await? {
                self.careless.iter_mut().for_each(|careless| careless.turns_since_mistake = Some(0));
            }
            return Ok(());
        };
        *turns += 1;
        let (turns, is_shipped) = (*turns, self.controller.rules.current().hash() == self.setup.packs[0].rules.hash());
        let has_noticed = turns > UNNOTICED_TURNS && self.chance(25);
        match theme {
            _ if self.chance(15) => self.attend_to_holds(is_shipped).await,
            _ if !is_shipped && has_noticed => self.roll_rules_back().await,
            Theme::Rules if self.chance(if is_shipped { 30 } else { 5 }) => self.edit_rules(false).await.map(drop),
            _ if !is_shipped && self.chance(if theme == Theme::Rules { 100 } else { 40 }) => self.label().await,
            // Mistakes meet.
            _ if !has_edited && self.chance(2) => self.edit_rules(false).await.map(drop),
            Theme::Sheet if has_noticed => self.add_sheet("the sheet is corrected", self.specs.clone()).await,
            Theme::Sheet if turns % 8 == 0 => self.swap_cells().await,
            Theme::Restore | Theme::Loss => self.recover(turns).await,
            Theme::Rules | Theme::Shortcut | Theme::Sheet => self.attend_to_holds(is_shipped).await,
        }
    }

    /// Makes the mistake of a theme, if its moment has come.
    async fn make_mistake(&mut self, theme: Theme) -> Result<bool> {
        let running = self.careless.as_ref().map_or(0, |careless| careless.running().count());
        let is_due = running > 1 || running == 1 && self.chance(30);
        match theme {
            Theme::Shortcut => self.edit_rules(true).await,
            Theme::Restore => self.back_up_or_restore().await,
            _ if !is_due => Ok(false),
            Theme::Rules => self.edit_rules(false).await,
            Theme::Sheet => self.swap_cells().await.map(|()| true),
            Theme::Loss => {
                self.lose_database().await?;
                self.found().await.map(|()| true)
            }
        }
    }

    /// Activates a pack with mistakes, by force and without its tests. Returns whether it loads.
    async fn edit_rules(&mut self, skips_wipes: bool) -> Result<bool> {
        let shipped = &self.setup.packs[0];
        let actions: Vec<&str> = shipped.rules.actions().collect();
        let mut edited = Edited::with_new_lines(&shipped.files, &actions, &mut self.rng);
        if skips_wipes {
            edited.skip_wipes(&mut self.rng);
        } else {
            (0..self.rng.u32(..3)).for_each(|_| edited.slip(&mut self.rng));
        }
        edited.mistakes.iter().for_each(|mistake| self.say(&format!("an operator writes: {mistake}"), ""));
        self.record_as_run_before(&edited.files).await;
        self.apply_edited(&edited.files).await
    }

    /// A host gets a label that a wrong line waits for, mostly in place of the others. Its tenant may restart it then.
    async fn label(&mut self) -> Result<()> {
        let (at, label, stays) = (self.some_host(), self.rng.usize(..LABELS), self.chance(30));
        let (host, key) = (self.hosts[at].name.clone(), format!("m{label}"));
        let what = format!("{host} gets the label {key}{}", if stays { "" } else { ", and loses the others" });
        let others = (0..LABELS).filter(|_| !stays).map(|other| (format!("m{other}"), "no".to_owned()));
        let set = others.chain([(key, "yes".to_owned())]).collect();
        let request = LabelHostRequest { host, set, remove: Vec::new() };
        let operators = self.controller.operators.clone();
        self.request(&what, async move { operators.label_host(Request::new(request)).await }).await?;
        let has_tenant = self.careless.iter().flat_map(|careless| careless.running()).any(|(_, one)| one.host == at);
        if has_tenant && self.chance(30) {
            self.restart_by_tenant(at);
        }
        Ok(())
    }

    /// The BMC addresses of two machines change places: mostly those of hosts. Then one's tenant restarts or leaves.
    async fn swap_cells(&mut self) -> Result<()> {
        let (mut sheet, one) = (self.specs.clone(), self.some_host());
        let other = (one + self.rng.usize(1..sheet.len())) % sheet.len();
        let [first, second] = sheet.get_disjoint_mut([one, other])?;
        let dpu = self.rng.usize(..second.dpus.len());
        let (first, second) = match self.rng.u32(..10) {
            0 => (&mut first.dpus[dpu].bmc, &mut second.dpus[dpu].bmc),
            1 => (&mut first.bmc, &mut second.dpus[dpu].bmc),
            _ => (&mut first.bmc, &mut second.bmc),
        };
        let (first, second) = (first.get_or_insert_default(), second.get_or_insert_default());
        let what = format!("a sheet has {} and {} swapped", first.url, second.url);
        std::mem::swap(&mut first.url, &mut second.url);
        if self.chance(30) {
            std::mem::swap(&mut first.mac, &mut second.mac);
        }
        self.add_sheet(&what, sheet).await?;
        self.count("sheets with swapped cells");
        let instance = self.truth.host(&self.hosts[one].id).and_then(|record| record.instance.as_ref());
        match instance.map(|instance| Into::<InstanceId>::into(instance.id)) {
            Some(id) if self.chance(60) => self.ask_for_restart(id.value).await,
            Some(id) => self.release(id).await,
            None => Ok(()),
        }
    }

    pub(crate) async fn add_sheet(&mut self, what: &str, hosts: Vec<HostSpec>) -> Result<()> {
        let operators = self.controller.operators.clone();
        self.request(what, async move { operators.add_hosts(Request::new(AddHostsRequest { hosts })).await }).await
    }

    /// An operator allows more interruptions, or, under the shipped rules, gives a host back to its tenant.
    async fn attend_to_holds(&mut self, is_shipped: bool) -> Result<()> {
        let held: Vec<_> = self.holds.iter().map(|(at, (interlock, _))| (*at, *interlock)).collect();
        let Some((at, interlock)) = self.rng.choice(held) else { return self.next_actor().await };
        let (host, operators) = (self.hosts[at].name.clone(), self.controller.operators.clone());
        match (interlock, self.chance(50), &mut self.careless) {
            (Interlock::Budget, true, _) => self.resume_interruptions().await,
            (Interlock::Budget, false, Some(careless)) => {
                careless.interruptions_left += 1;
                let what = format!("{host} may be interrupted once");
                let interlock = interlock.name().to_owned();
                let request = Request::new(PassInterlockRequest { host, interlock, action: String::new() });
                self.request(&what, async move { operators.pass_interlock(request).await }).await
            }
            (Interlock::Tenant, ..) if is_shipped => self.return_to_tenant(at).await,
            _ => Ok(()),
        }
    }
}

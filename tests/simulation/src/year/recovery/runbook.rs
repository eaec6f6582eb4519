//! What an operator does after a restore, as docs/recovery.md says.

use std::{collections::BTreeSet, time::Duration};

use anyhow::Result;
use app::Interlock;
use proto::{
    common::InstanceId,
    site::{AdoptInstancesRequest, PassInterlockRequest, site_server::Site as _},
};
use tonic::Request;

use crate::{
    bmc::Machine,
    site::Site,
    year::{events::tenants::TenantEvent, tenants},
};

/// The operator looks after a restored site at this interval.
pub(super) const DELAY: Duration = Duration::from_secs(10 * 60);

/// Whether a DPU has an agent, and its host was not stopped by its tenant.
pub(super) fn should_report(site: &Site, dpu: usize) -> bool {
    let dpu = &site.dpus[dpu];
    !dpu.is_plain && !site.world.tenants.on_host(dpu.host).is_some_and(|server| server.is_stopped)
}

/// Follows the runbooks of `SitePaused` and `HostsHeld`, and ends the quarantines that have done their work.
pub(super) async fn look_after_site(site: &mut Site) -> Result<()> {
    for at in site.world.recovery.quarantined_hosts.clone() {
        if !site.has_inherited_dpu(at) && site.running_system(at).is_none() {
            site.world.recovery.quarantined_hosts.remove(&at);
            tenants::happen(site, &TenantEvent::EndQuarantine { host: at + 1 }).await?;
        }
    }
    repeat_calls_home(site).await?;
    let running = Vec::from_iter((0..site.hosts.len()).filter(|at| site.running_system(*at).is_some()));
    site.world.recovery.used_hosts.extend(running);
    let now = site.clock.elapsed();
    let is_paused = site.controller.store.paused_since().is_some();
    let lost_hand_overs = held_hand_overs(site);
    let has_work = is_paused || !lost_hand_overs.is_empty() || !site.world.recovery.inherited_dpus.is_empty();
    if !has_work || now < site.world.recovery.next_look {
        return Ok(());
    }
    site.world.recovery.next_look = now + DELAY;
    decide_about_all_hosts(site).await?;
    for dpu in site.world.recovery.inherited_dpus.clone() {
        look_after_silent_dpu(site, dpu).await?;
    }
    if !is_paused {
        for at in lost_hand_overs {
            // The operator asks the tenant, who cannot tell while the host starts.
            if site.hosts[at].is_starting {
                continue;
            }
            if site.world.recovery.used_hosts.contains(&at)
                || site.world.tenants.on_host(at).is_some_and(|server| server.is_stopped)
            {
                site.return_to_tenant(at).await?;
            } else {
                pass_database(site, at).await?;
            }
        }
        return Ok(());
    }
    // Without the word of a DPU, the operator resumes only after making sure that it is off.
    let force = site.world.recovery.inherited_dpus.iter().all(|dpu| !should_report(site, *dpu));
    site.resume_site(force).await
}

/// The operator asks only the tenants whose hosts the site has named, and they call from their running systems.
async fn repeat_calls_home(site: &mut Site) -> Result<()> {
    for step in std::mem::take(&mut site.world.recovery.next_steps) {
        let named = site.hosts.iter().position(|host| step.contains(&format!("{} may have called home", host.name)));
        if let Some(at) = named
            && site.running_system(at).is_some()
            && let Some(value) = site.hosts[at].has_run.clone()
        {
            site.phone_home(InstanceId { value }).await?;
        }
    }
    Ok(())
}

/// Brings back a DPU whose host is off. If it cannot report, the operator checks the host, and lets it pass.
async fn look_after_silent_dpu(site: &mut Site, dpu: usize) -> Result<()> {
    let at = site.dpus[dpu].host;
    if should_report(site, dpu) {
        site.machines.with(&site.hosts[at].bmc, Machine::turn_on);
        site.world.orders.kept_off.remove(&at);
        return Ok(());
    }
    // The same command answers whether the tenant has got the host, which only that tenant can say.
    if held_hand_overs(site).contains(&at) {
        return Ok(());
    }
    pass_database(site, at).await
}

/// Returns the hosts that are held because a restore has lost whether their tenants have got them.
pub(super) fn held_hand_overs(site: &Site) -> Vec<usize> {
    let mut hosts = Vec::from_iter(site.holds.keys().copied());
    hosts.retain(|at| {
        let record = site.truth.host(&site.hosts[*at].id);
        record.is_some_and(|record| record.life.outcome.reason.contains("the backup is from before its hand-over"))
    });
    hosts
}

async fn pass_database(site: &mut Site, at: usize) -> Result<()> {
    let Some((Interlock::Database, action)) = site.holds.get(&at).cloned() else { return Ok(()) };
    let host = site.hosts[at].name.clone();
    let what = format!("an operator has checked {host}, and lets it pass");
    let request = PassInterlockRequest { host, interlock: Interlock::Database.name().to_owned(), action };
    let operators = site.controller.operators.clone();
    site.request(&what, async move { operators.pass_interlock(Request::new(request)).await }).await
}

/// Adopts the lost instances whose systems run, as their tenants or their consoles say. Returns how many that were.
pub(super) async fn adopt_running_instances(site: &mut Site) -> Result<usize> {
    let Some(careless) = site.careless.as_ref().filter(|_| site.world.recovery.adopts) else { return Ok(0) };
    let lost = careless.running().filter(|(_, rental)| rental.is_forgotten).map(|(_, rental)| rental.host);
    let running = BTreeSet::from_iter(lost.filter(|at| site.running_system(*at).is_some()));
    let known = Vec::from_iter(running.into_iter().filter(|at| !site.fenced_dpus(*at).is_empty()));
    let hosts = Vec::from_iter(known.iter().map(|at| site.hosts[*at].name.clone()));
    for at in known {
        // An adoption ends a quarantine that only the backup has.
        let managed = site.primary_config(at).and_then(|(_, config)| config.managed_host_config.clone());
        site.hosts[at].may_leave_quarantine |= managed.is_some_and(|managed| managed.quarantine_state.is_none());
        if site.is_quarantined_after_restore(at)
            && let Some((_, config)) = site.primary_config(at)
        {
            site.world.recovery.quarantines_at_adoption.insert((at, config.managed_host_config_version.clone()));
        }
    }
    if hosts.is_empty() {
        return Ok(0);
    }
    // A year's operator repeats no lost rollout first, so the walls of the backup come back in any case.
    let request = Request::new(AdoptInstancesRequest { hosts, force: true, ..Default::default() });
    let operators = site.controller.operators.clone();
    let Some(answer) = tenants::ask(site, "an operator adopts instances", operators.adopt_instances(request)).await?
    else {
        return Ok(0);
    };
    let mut adopted = 0;
    for adoption in answer.adoptions {
        if !adoption.refusal.is_empty() {
            site.say(&format!("the instance on {} is not adopted", adoption.host), &adoption.refusal);
            site.count("adoptions refused");
            continue;
        }
        site.say(&format!("the instance on {} is adopted", adoption.host), "");
        site.count("instances adopted");
        if let Some(rental) = site.careless.as_mut().and_then(|all| all.rentals.get_mut(&adoption.instance_id)) {
            rental.is_forgotten = false;
        }
        adopted += 1;
    }
    if adopted > 0 {
        site.read_truth().await?;
        tenants::read_back(site).await?;
    }
    Ok(adopted)
}

pub(super) async fn decide_about_all_hosts(site: &mut Site) -> Result<()> {
    for at in 0..site.hosts.len() {
        decide_about_host(site, at).await?;
    }
    Ok(())
}

/// Adds a host that the backup lacks, warns the tenant of a lost instance, deletes an instance that had ended, and
/// accepts the host's fenced DPUs.
pub(super) async fn decide_about_host(site: &mut Site, at: usize) -> Result<()> {
    site.read_truth().await?;
    if site.controller.store.paused_since().is_some() && site.truth.host(&site.hosts[at].id).is_none() {
        site.add_again(at).await?;
    }
    adopt_running_instances(site).await?;
    let stored = site.truth.host(&site.hosts[at].id).and_then(|record| Some(record.instance.as_ref()?.id));
    let Some(careless) = &mut site.careless else { return Ok(()) };
    for rental in careless.rentals.values_mut().filter(|rental| rental.host == at && rental.is_forgotten) {
        rental.is_given_up = true;
    }
    let ended = stored.filter(|id| careless.rentals.get(&id.to_string()).is_some_and(|rental| rental.is_given_up));
    let fenced = site.fenced_dpus(at);
    if let Some(ended) = ended {
        site.release(ended.into()).await?;
        if !fenced.is_empty() && site.served_instance(at).is_some_and(|served| served != ended.to_string()) {
            site.world.recovery.quarantined_hosts.insert(at);
            tenants::happen(site, &TenantEvent::Quarantine { host: at + 1 }).await?;
        }
    }
    for dpu in fenced {
        site.accept_dpu(at, dpu).await?;
        // Only this refusal tells the order of two DPUs. The operator comes back to this one at the next look.
        site.expect_refusal("accept that DPU first");
    }
    Ok(())
}

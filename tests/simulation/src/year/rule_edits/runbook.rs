//! What an operator does for the hosts that wrong rules have left behind, once those are rolled back.

use std::time::Duration;

use anyhow::Result;
use app::Interlock;
use controller::store::HostRecord;

use crate::site::Site;

const INTERVAL: Duration = Duration::from_secs(60);

pub(super) async fn look_after_hosts(site: &mut Site) -> Result<()> {
    let now = site.clock.elapsed();
    if now < site.world.rule_edits.next_look {
        return Ok(());
    }
    site.world.rule_edits.next_look = now + INTERVAL;
    end_holds(site).await?;
    bring_back(site).await
}

/// Follows the runbook of `HostsHeld` in docs/alerts.md: hosts are returned before any `resume`.
async fn end_holds(site: &mut Site) -> Result<()> {
    let mut has_returned = false;
    for at in Vec::from_iter(site.holds.keys().copied()) {
        let record = site.truth.host(&site.hosts[at].id);
        // The holds of the interlock `database` have the runbook of a restore.
        let is_of_rules = site.holds.get(&at).is_some_and(|(interlock, _)| *interlock != Interlock::Database);
        if is_of_rules && record.is_some_and(|record| record.life.outcome.reason.contains("interlock return")) {
            site.return_to_tenant(at).await?;
            has_returned = true;
        }
    }
    if !has_returned && site.holds.values().any(|(interlock, _)| *interlock == Interlock::Budget) {
        site.resume_interruptions().await?;
    }
    Ok(())
}

/// docs/decommission.md: a decommissioned host stays until it is deleted, and a deleted one until it is restored.
async fn bring_back(site: &mut Site) -> Result<()> {
    for at in 0..site.hosts.len() {
        let is_lost = site.world.rule_edits.lost_hosts.contains(&at);
        match site.truth.host(&site.hosts[at].id) {
            None if is_lost || site.has_inherited_dpu(at) => site.add_again(at).await?,
            None => {}
            Some(record) if needs_new_start(site, at, record) && has_tenant(site, at) => {
                site.return_to_tenant(at).await?
            }
            Some(record) if needs_new_start(site, at, record) => {
                site.world.rule_edits.lost_hosts.insert(at);
                site.ask_for(at, "force_delete").await?;
            }
            Some(_) => {
                site.world.rule_edits.lost_hosts.remove(&at);
            }
        }
    }
    Ok(())
}

fn has_tenant(site: &Site, at: usize) -> bool {
    site.world.tenants.on_host(at).is_some()
}

/// Whether a host has to be set up by hand and added anew. The simulation does not model the installation of a DPU.
fn needs_new_start(site: &Site, at: usize, record: &HostRecord) -> bool {
    let state = record.life.state.as_str();
    if site.setup.packs[0].rules.is_for(rules::Purpose::Decommissioning, &record.life.state) {
        return site.is_decommissioned(record);
    }
    // A restored database may not know that the host was decommissioned.
    let lacks_agent = site.dpus.iter().any(|dpu| dpu.host == at && dpu.is_plain);
    let was_reset =
        site.is_misled(at) && ["DpuDiscoveringState", "DPUInit"].iter().any(|group| state.starts_with(group));
    lacks_agent || was_reset
}

//! What the operator does about the fabric's alerts, as docs/alerts.md says.

use std::time::Duration;

use anyhow::Result;

use super::{
    effects::{happen, start_agent},
    status::{is_clean, status},
};
use crate::{machines::System, site::Site, world::fabric::SLOTS, year::events::fabric::FabricEvent};

/// The operator acts on an alert of the whole fabric that has lasted for this long.
const DELAY: Duration = Duration::from_secs(10 * 60);

/// Follows the runbook of a host's alert. Returns false if the alert is not the fabric's.
pub(super) async fn follow(site: &mut Site, at: usize, alert: &str) -> Result<bool> {
    match alert {
        "IbPortDown" | "IbPortUnseen" | "IbCleanupPending" => check_cables(site, at).await?,
        "IbPortConflict" => report_hardware_again(site, at).await?,
        "IbFabricOpen" | "IbPortUnread" => start_services(site).await?,
        _ => return Ok(false),
    }
    Ok(true)
}

/// Stands for the alerts `InfinibandOpen` and `InfinibandFault`, which belong to no host.
pub(super) async fn watch_status(site: &mut Site) -> Result<()> {
    let fabric = &site.world.fabric;
    // The judge reports an unattended master of which nothing is shown. It is mended anyway, so that the year goes on.
    if fabric.runs_all_services() || (!fabric.is_master_unattended() && is_clean(site).await?) {
        site.world.fabric.alerting_since = None;
        return Ok(());
    }
    let now = site.clock.elapsed();
    if now >= *site.world.fabric.alerting_since.get_or_insert(now) + DELAY {
        start_services(site).await?;
    }
    Ok(())
}

async fn start_services(site: &mut Site) -> Result<()> {
    site.say("an operator sees to it that each subnet manager runs, and has an agent", "");
    for role in Vec::from_iter(site.world.fabric.subnet.managers.keys().copied()) {
        start_agent(site, role)?;
    }
    happen(site, &FabricEvent::StartMaster).await
}

async fn check_cables(site: &mut Site, at: usize) -> Result<()> {
    site.say(&format!("an operator checks the InfiniBand cables of {}", site.hosts[at].name), "");
    for slot in 1..=SLOTS {
        happen(site, &FabricEvent::LinkUp { host: at + 1, slot }).await?;
    }
    Ok(())
}

/// "Have that host report its hardware, then this one." A host reports when it boots the discovery image. Both are
/// restarted at once: if they report in the wrong order, the next attempt succeeds.
async fn report_hardware_again(site: &mut Site, at: usize) -> Result<()> {
    let ports = status(site, &site.hosts[at].name).await?.ports;
    for other in 0..site.hosts.len() {
        let host = &site.hosts[other];
        let is_named = ports.iter().any(|port| port.detail.contains(&format!("{} has this GUID", host.name)));
        if (is_named || other == at) && host.system == System::Discovery {
            site.say(&format!("an operator restarts {} for a new inventory", host.name), "");
            happen(site, &FabricEvent::RestartHost { host: other + 1 }).await?;
        }
    }
    Ok(())
}

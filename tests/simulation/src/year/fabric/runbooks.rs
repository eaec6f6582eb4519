//! What the operator does about the fabric's alerts, as docs/alerts.md says.

use std::{collections::BTreeSet, time::Duration};

use anyhow::Result;
use proto::site::{AcceptPartsRequest, SubnetManagerRef, site_server::Site as _};
use tonic::Request;

use super::{
    effects::{happen, start_agent},
    status::{is_clean, status},
};
use crate::{site::Site, world::fabric::SLOTS, year::events::fabric::FabricEvent};

/// The operator acts on an alert of the whole fabric that has lasted for this long.
const DELAY: Duration = Duration::from_secs(10 * 60);

/// Follows the runbook of a host's alert. Returns false if the alert is not the fabric's.
pub(super) async fn follow(site: &mut Site, at: usize, alert: &str) -> Result<bool> {
    match alert {
        "IbPortDown" | "IbPortUnseen" => check_cables(site, at).await?,
        "IbPortConflict" | "IbCableChanged" => accept_parts(site, at).await?,
        "IbCleanupPending" => {
            check_cables(site, at).await?;
            settle_absent_managers(site).await?;
        }
        "IbFabricOpen" | "IbFabricUnread" | "IbPortUnread" => start_services(site).await?,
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

/// Brings the absent subnet managers back with their agents, and deletes those whose servers are gone.
async fn settle_absent_managers(site: &mut Site) -> Result<()> {
    for manager in status(site, "").await?.managers.into_iter().filter(|manager| manager.state == "absent") {
        if site.world.fabric.subnet.managers.keys().any(|role| role.guid() == manager.guid) {
            start_services(site).await?;
            continue;
        }
        let operators = site.controller.operators.clone();
        let deletion = operators.delete_subnet_manager(Request::new(SubnetManagerRef { guid: manager.guid }));
        site.request("an operator deletes a subnet manager that is gone", deletion).await?;
        // The status lists a deleted manager until the fabric's next pass, and several hosts can have the alert.
        site.expect_refusal("there is no subnet manager");
    }
    Ok(())
}

async fn check_cables(site: &mut Site, at: usize) -> Result<()> {
    site.say(&format!("an operator checks the InfiniBand cables of {}", site.hosts[at].name), "");
    for slot in 1..=SLOTS {
        happen(site, &FabricEvent::LinkUp { host: at + 1, slot }).await?;
    }
    Ok(())
}

/// The operator looks which adapters are in the host, and tells the site.
async fn accept_parts(site: &mut Site, at: usize) -> Result<()> {
    // The site takes no word while the fabric is not read, so the runbook mends that first.
    if !status(site, "").await?.fault.is_empty() {
        return start_services(site).await;
    }
    let host = site.hosts[at].name.clone();
    let mut request = AcceptPartsRequest { host: host.clone(), ..Default::default() };
    let mut what = format!("an operator accepts the cables of {host}");
    if known_adapters(site, at).await?.len() == SLOTS {
        request.moved = "cables".to_owned();
    } else {
        what = format!("an operator names the adapters of {host}");
        request.ports = found_ports(site, at).await?;
        request.take_from = site.hosts.iter().map(|other| other.name.clone()).collect();
    }
    let operators = site.controller.operators.clone();
    site.request(&what, operators.accept_parts(Request::new(request))).await?;
    for guid in known_adapters(site, at).await? {
        site.world.fabric.subnet.note_accepted(guid);
    }
    Ok(())
}

/// Returns `SLOT=GUID` for each slot of a host that the site lists.
async fn found_ports(site: &Site, at: usize) -> Result<Vec<String>> {
    let listed = status(site, &site.hosts[at].name).await?.ports;
    let slots = BTreeSet::from_iter(listed.iter().map(|port| &port.slot));
    let is_present = |slot: &String| listed.iter().any(|port| port.slot == *slot && port.state != "missing");
    let found = slots.into_iter().zip(site.world.fabric.subnet.ports_of(at)).filter(|(slot, _)| is_present(slot));
    Ok(found.map(|(slot, port)| format!("{slot}={:#018x}", port.guid)).collect())
}

/// Returns the GUIDs of the adapters in a host that the site counts as that host's.
async fn known_adapters(site: &Site, at: usize) -> Result<Vec<u64>> {
    let mut listed = status(site, &site.hosts[at].name).await?.ports;
    listed.retain(|port| port.state != "conflict");
    let guids = site.world.fabric.subnet.ports_of(at).iter().map(|port| port.guid);
    Ok(guids.filter(|guid| listed.iter().any(|port| port.guid == format!("{guid:#018x}"))).collect())
}

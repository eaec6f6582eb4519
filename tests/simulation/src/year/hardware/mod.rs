//! Parts that fail, coolant that leaks, and BMCs that tell of it more or less well.
//!
//! ```text
//! kinds        lists what can happen
//! changes      carries them out, and the operator's repairs
//! orders       cordons and waivers
//! power        operators' power operations, with their check
//! accounts     a tenant's account on a BMC
//! readability  whether a BMC can be read
//! defects      says which faults should keep a host off offer by now
//! watched      judges whether each host has been watched lately
//! ```

mod accounts;
mod changes;
mod defects;
mod kinds;
mod orders;
mod power;
mod readability;
mod watched;

use anyhow::Result;
use async_trait::async_trait;

pub(super) use self::{
    changes::happen,
    defects::{KNOWN_GRACE, lost_alert},
    readability::is_obstructed,
};
use crate::{
    site::Site,
    year::{
        events::hardware::Operation,
        scene::{Kind, Request, Trouble},
        shown::Shown,
        topic::{Defect, Topic},
    },
};

/// The operator treats a host that a colleague keeps off like one with an alert of this name.
pub(super) const KEPT_OFF: &str = "kept off";

const FORCED: power::Options = power::Options { force: true, graceful: false };

pub(super) struct Hardware;

#[async_trait(?Send)]
impl Topic for Hardware {
    fn name(&self) -> &'static str {
        "hardware"
    }

    /// A restore drops open power operations, and loses the cordons and the faults since its backup (docs/recovery.md).
    async fn after_restore(&self, site: &mut Site) -> Result<()> {
        site.world.orders.power.clear();
        site.world.orders.kept_off.clear();
        site.world.orders.cordoned.clear();
        for (at, host) in site.hosts.iter().enumerate() {
            site.world.hardware.with(at, |hardware| defects::forget_reports(hardware, host.boots));
        }
        Ok(())
    }

    fn troubles(&self) -> &'static [Kind<Trouble>] {
        kinds::TROUBLES
    }

    fn requests(&self) -> &'static [Kind<Request>] {
        kinds::REQUESTS
    }

    async fn tick(&self, site: &mut Site) -> Result<()> {
        power::follow(site);
        for at in 0..site.hosts.len() {
            orders::end_cordon_if_deleted(site, at);
            readability::follow_bmc(site, at);
            accounts::check_after_restore(site, at);
            site.world.hardware.with(at, defects::note_hidden_faults);
            site.world.hardware.with(at, watched::note_obstacle);
        }
        Ok(())
    }

    async fn judge(&self, site: &mut Site, shown: &Shown) -> Result<()> {
        power::judge(site);
        for (at, host) in shown.hosts.iter().enumerate() {
            let Some(host) = host else { continue };
            site.world.hardware.with(at, |hardware| defects::note_alerts(hardware, &host.summary.alerts));
            watched::judge(site, at, host);
        }
        Ok(())
    }

    /// A jump of the clock would stretch a BMC's short absence to days, and cut the time to notice a fault short.
    fn unrest(&self, site: &Site) -> Option<String> {
        if let Some(at) = (0..site.hosts.len()).find(|at| defects::has_fault_to_find(site, *at)) {
            return Some(format!("a fault of {} has yet to be found", site.hosts[at].name));
        }
        let at = (0..site.hosts.len()).find(|at| is_obstructed(site, *at))?;
        Some(format!("the BMC of {} does not answer as it should", site.hosts[at].name))
    }

    fn defects(&self, site: &Site, at: usize) -> Vec<Defect> {
        let of_people = [accounts::defect(site, at), orders::defect(site, at), power::defect(site, at)];
        defects::of_host(site, at).into_iter().chain(of_people.into_iter().flatten()).collect()
    }

    /// Each of these runbooks of docs/alerts.md sends somebody to the host. That of RackLeak ends with those of its leaks.
    async fn follow_runbook(&self, site: &mut Site, _shown: &Shown, at: usize, alert: &str) -> Result<bool> {
        match alert {
            "Leak" | "CriticalPart" | "PartWarning" | "BrokenSensor" => changes::repair_host(site, at).await?,
            "PartMissing" => {
                if site.world.disks.is_small(at) {
                    site.world.disks.faults.remove(&at);
                }
                changes::repair_host(site, at).await?;
                changes::restart_for_inventory(site, at);
            }
            "SensorsUnread" if changes::lacks_detector(site, at) => changes::repair_host(site, at).await?,
            "SensorsUnread" | "BmcUnverified" => changes::repair_bmc(site, at).await?,
            "BmcAccountsChanged" => accounts::delete(site, at).await?,
            "Maintenance" => orders::uncordon(site, at).await?,
            KEPT_OFF => power::switch(site, at, Operation::PowerOn, FORCED).await?,
            "PoweredOff" | "HeartbeatTimeout" | "withheld" | "above_limit"
                if site.world.orders.turned_off.contains(&at) =>
            {
                power::switch(site, at, Operation::PowerOn, FORCED).await?;
            }
            _ => return Ok(false),
        }
        Ok(true)
    }
}

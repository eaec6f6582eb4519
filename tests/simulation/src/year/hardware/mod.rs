//! Parts that fail, coolant that leaks, and BMCs that tell of it more or less well.
//!
//! ```text
//! episodes  draws the events
//! changes   carries them out, and the operator's repairs
//! defects   says which faults should keep a host off offer by now
//! watched   judges whether each host has been watched lately
//! ```

mod changes;
mod defects;
mod episodes;
mod watched;

use anyhow::Result;
use async_trait::async_trait;

pub(super) use self::changes::happen;
use crate::{
    site::Site,
    year::{
        events::Event,
        shown::Shown,
        topic::{Defect, Topic},
    },
};

pub(super) struct Hardware;

#[async_trait(?Send)]
impl Topic for Hardware {
    fn name(&self) -> &'static str {
        "hardware"
    }

    fn draw(&self, site: &mut Site) -> Vec<Event> {
        episodes::draw(&mut site.rng, site.hosts.len())
    }

    async fn tick(&self, site: &mut Site) -> Result<()> {
        for at in 0..site.hosts.len() {
            changes::follow_bmc(site, at);
            site.world.hardware.with(at, defects::note_hidden_faults);
            site.world.hardware.with(at, watched::note_obstacle);
        }
        Ok(())
    }

    async fn judge(&self, site: &mut Site, shown: &Shown) -> Result<()> {
        for (at, host) in shown.hosts.iter().enumerate() {
            let Some(host) = host else { continue };
            site.world.hardware.with(at, |hardware| defects::note_alerts(hardware, &host.summary.alerts));
            watched::judge(site, at, host);
        }
        Ok(())
    }

    /// A jump of the clock would stretch a BMC's short absence to days.
    fn unrest(&self, site: &Site) -> Option<String> {
        let at = (0..site.hosts.len()).find(|at| changes::is_obstructed(site, *at))?;
        Some(format!("the BMC of {} does not answer as it should", site.hosts[at].name))
    }

    fn defects(&self, site: &Site, at: usize) -> Vec<Defect> {
        defects::of_host(site, at)
    }

    /// Each of these runbooks of docs/alerts.md sends somebody to the host. That of RackLeak ends with those of its leaks.
    async fn follow_runbook(&self, site: &mut Site, _shown: &Shown, at: usize, alert: &str) -> Result<bool> {
        match alert {
            "Leak" | "CriticalPart" | "PartWarning" | "BrokenSensor" => changes::repair_host(site, at).await?,
            "PartMissing" => {
                changes::repair_host(site, at).await?;
                changes::restart_for_inventory(site, at);
            }
            "SensorsUnread" if changes::lacks_detector(site, at) => changes::repair_host(site, at).await?,
            "SensorsUnread" | "BmcUnverified" => changes::repair_bmc(site, at).await?,
            _ => return Ok(false),
        }
        Ok(true)
    }
}

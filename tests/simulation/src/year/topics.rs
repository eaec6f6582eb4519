//! The one list of the year's topics.

use anyhow::Result;

use super::{
    disks, events::Event, fabric, firmware, hardware, recovery, rollouts, rule_edits, site_steps, tenants, topic::Topic,
};
use crate::site::Site;

/// Tenants come first, since other topics found things in their names.
pub(super) const TOPICS: [&dyn Topic; 9] = [
    &tenants::Tenants,
    &hardware::Hardware,
    &firmware::Firmware,
    &disks::Disks,
    &fabric::Fabric,
    &rollouts::Rollouts,
    &recovery::Recovery,
    &rule_edits::RuleEdits,
    &site_steps::SiteSteps,
];

/// Gives an event to its topic. The passing of time has none.
pub(super) async fn happen(site: &mut Site, event: &Event) -> Result<()> {
    match event {
        Event::Wait(_) | Event::Rest | Event::Jump(_) => Ok(()),
        Event::Disks(event) => {
            disks::happen(site, event);
            Ok(())
        }
        Event::SiteSteps(event) => {
            site_steps::happen(site, event);
            Ok(())
        }
        Event::Fabric(event) => Box::pin(fabric::happen(site, event)).await,
        Event::Firmware(event) => Box::pin(firmware::happen(site, event)).await,
        Event::Hardware(event) => Box::pin(hardware::happen(site, event)).await,
        Event::Recovery(event) => Box::pin(recovery::happen(site, event, &TOPICS)).await,
        Event::Rollouts(event) => Box::pin(rollouts::happen(site, event)).await,
        Event::RuleEdits(event) => Box::pin(rule_edits::happen(site, event)).await,
        Event::Tenants(event) => Box::pin(tenants::happen(site, event)).await,
    }
}

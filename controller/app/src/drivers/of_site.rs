//! The list of a site's drivers.

use std::sync::Arc;

use fleet::Config;

use super::{
    canary::CanaryWatch,
    database::{Checkpoint, Decisions, LoginFile, Memory, Progress, Renewals},
    discovery::Discovery,
    driver::Driver,
    firmware::FirmwareReload,
    infiniband::Infiniband,
};
use crate::{explore::Explorer, reconcile::Reconciler, rule_packs::DecisionLog, site::Site};

/// The drivers that a site with this configuration has, but for management DHCP and those of the daemon's sockets.
#[must_use]
pub fn of_site(
    site: &Site,
    config: &Config,
    reconciler: &Reconciler,
    explorer: &Explorer,
    decisions: Option<&Arc<DecisionLog>>,
) -> Vec<Box<dyn Driver>> {
    let store = || site.store().clone();
    let mut drivers: Vec<Box<dyn Driver>> = vec![
        Box::new(CanaryWatch::new(Arc::clone(site.packs()))),
        Box::new(Discovery::new(explorer.clone())),
        Box::new(LoginFile(store())),
        Box::new(Memory(store(), config.timing.report_times())),
        Box::new(Progress::new(store())),
        Box::new(Renewals(store(), site.dirty().clone())),
        Box::new(site.rollouts().clone()),
    ];
    if site.store().file().is_some() {
        drivers.push(Box::new(Checkpoint::new(store())));
    }
    if let Some(log) = decisions {
        drivers.push(Box::new(Decisions(Arc::clone(log))));
    }
    if config.firmware.catalogue.is_some() {
        drivers.push(Box::new(FirmwareReload::new(config.firmware.clone(), reconciler.firmware())));
    }
    if let Some(infiniband) = Infiniband::of(site) {
        drivers.push(Box::new(infiniband));
    }
    drivers
}

//! The real drivers that a year adds to the controller. Each finishes its work within a pass, and spawns no task.

use std::sync::Arc;

use anyhow::{Context as _, Result};
use app::{
    Site,
    drivers::{Driver, Infiniband, SiteDrivers},
    explore::Explorer,
    sensors::{IdentityWatch, SensorWatch},
    updates::UpdateWatch,
};
use bmc::{Redfish, RedfishSettings};
use controller::{Config, Reconciler};

use crate::{bmc::Bmcs, sensor_bmcs, world::World};

pub(crate) fn of_site(
    site: &Site,
    config: &Config,
    reconciler: &Reconciler,
    bmcs: Arc<Bmcs>,
    world: &World,
) -> Result<Vec<Box<dyn Driver>>> {
    let sensors = SensorWatch::new(site, sensor_bmcs::reader(&bmcs.machines, &world.hardware)?, config.sensors);
    let identities = IdentityWatch::new(site, bmcs.clone());
    let infiniband = Infiniband::of(site).context("the year has InfiniBand")?;
    let catalogue = catalogue_reload(site, config, reconciler)?;
    let updates = UpdateWatch::new(site, bmcs, reconciler.firmware(), config.firmware_updates.clone());
    Ok(vec![
        Box::new(identities.one_by_one()),
        Box::new(sensors.one_by_one()),
        Box::new(infiniband),
        catalogue,
        Box::new(updates.one_by_one()),
    ])
}

/// Takes the driver that reloads the catalogue of firmware from the daemon's list. The list's explorer never runs.
fn catalogue_reload(site: &Site, config: &Config, reconciler: &Reconciler) -> Result<Box<dyn Driver>> {
    let explorer = Explorer::new(site, Redfish::new(&RedfishSettings::default())?.only_reaching([]));
    let drivers = SiteDrivers::new(site, config, reconciler, &explorer).into_list();
    drivers.into_iter().find(|driver| driver.name() == "firmware").context("the year has a catalogue of firmware")
}

//! The truth about the machines of a year, which the product can change only as it could change real ones.

pub(crate) mod builds;
pub(crate) mod disks;
pub(crate) mod fabric;
pub(crate) mod firmware;
pub(crate) mod fleet_files;
pub(crate) mod hardware;
pub(crate) mod orders;
pub(crate) mod recovery;
pub(crate) mod rollouts;
pub(crate) mod rule_edits;
pub(crate) mod site_steps;
pub(crate) mod tenants;

/// The world outlasts every controller and every database.
#[derive(Default)]
pub(crate) struct World {
    pub(crate) recovery: recovery::Recovery,
    pub(crate) rule_edits: rule_edits::RuleEdits,
    pub(crate) fabric: fabric::Fabric,
    pub(crate) hardware: hardware::Hardware,
    pub(crate) rollouts: rollouts::Rollouts,
    pub(crate) tenants: tenants::Tenants,
    pub(crate) firmware: firmware::Firmware,
    pub(crate) disks: disks::Disks,
    pub(crate) orders: orders::Orders,
    pub(crate) site_steps: site_steps::SiteSteps,
}

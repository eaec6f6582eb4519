//! The settings that operations obey.

use std::{collections::BTreeSet, path::PathBuf, sync::Arc};

use fleet::{Config, InterlockSettings, OthersFulfil, VirtualFunctions, WipeSettings};

use crate::boot::BootService;

/// The settings of a site's operations. Every interface of the site obeys the same ones.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct OperationSettings {
    /// Features of instances that other systems on the site provide.
    pub delegated: BTreeSet<OthersFulfil>,
    /// How many virtual functions of each DPU an instance can have interfaces on.
    pub virtual_functions: VirtualFunctions,
    /// If true, a request that names an unknown tenant is refused. Otherwise the request creates the tenant.
    pub tenants_must_exist: bool,
    /// The boot service, if the site has one.
    pub boot: Option<Arc<BootService>>,
    /// The site file. Operations read it to warn of changes that the next start will undo.
    pub site_file: Option<PathBuf>,
    /// The limits of the interlocks, which the reconciler obeys too.
    pub interlocks: InterlockSettings,
    /// What the site demands of a wipe.
    pub wipe: WipeSettings,
}

impl OperationSettings {
    /// Takes the settings from a configuration. Two do not follow from it alone: the default of `virtual_functions`
    /// depends on the database, and `boot` on the port that the controller listens on.
    #[must_use]
    pub fn from_config(config: &Config, virtual_functions: VirtualFunctions, boot: Option<Arc<BootService>>) -> Self {
        Self {
            delegated: config.instances.fulfilled_by_others.clone(),
            virtual_functions,
            tenants_must_exist: config.tenants.must_exist,
            boot,
            site_file: config.site_file.clone(),
            interlocks: config.interlocks.clone(),
            wipe: config.wipe.clone(),
        }
    }
}

//! The settings that operations obey.

use std::{collections::BTreeSet, num::NonZeroU32, path::PathBuf, sync::Arc};

use fleet::{Config, InterlockSettings, OthersFulfil, TenantSettings, VirtualFunctions, WipeSettings};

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
    /// This multiplies the bounds on what a tenant stores together. `None` means 1.
    pub(crate) storage_factor: Option<std::num::NonZeroU8>,
    /// How many valid tokens a tenant may have. With 0, tenants do not manage tokens.
    pub(crate) max_tenant_tokens: usize,
    /// The longest validity of a token that a tenant creates.
    pub(crate) max_tenant_token_days: u64,
    /// So many unfinished releases of a tenant count against no quota. `None` means the settings' default.
    max_unfinished_releases: Option<u16>,
    /// The MiB that one tenant may add to the audit log in a day, if there is a limit.
    pub audit_megabytes_per_day: Option<NonZeroU32>,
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
    pub(super) fn max_unfinished_releases(&self) -> usize {
        self.max_unfinished_releases.unwrap_or_else(|| TenantSettings::default().max_unfinished_releases).into()
    }

    /// Takes the settings from a configuration. Two do not follow from it alone: the default of `virtual_functions`
    /// depends on the database, and `boot` on the port that the controller listens on.
    #[must_use]
    pub fn from_config(config: &Config, virtual_functions: VirtualFunctions, boot: Option<Arc<BootService>>) -> Self {
        Self {
            delegated: config.instances.fulfilled_by_others.clone(),
            virtual_functions,
            tenants_must_exist: config.tenants.must_exist,
            storage_factor: Some(config.tenants.storage_factor),
            audit_megabytes_per_day: NonZeroU32::new(config.tenants.audit_megabytes_per_day),
            max_tenant_tokens: config.tenants.max_tokens.into(),
            max_tenant_token_days: config.tenants.max_token_days.get().into(),
            max_unfinished_releases: Some(config.tenants.max_unfinished_releases),
            boot,
            site_file: config.site_file.clone(),
            interlocks: config.interlocks.clone(),
            wipe: config.wipe.clone(),
        }
    }
}

//! What a site can set about its reconciler.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use fleet::InterlockSettings;

use crate::{firmware::Catalogue, rule_packs::DecisionLog};

/// Settings of the reconciler.
#[derive(Debug, Clone)]
pub struct ReconcileSettings {
    /// Time between two sweeps, and until a failed evaluation is repeated.
    pub sweep: Duration,
    /// Hosts decided at the same time. Those that wait for a BMC do not count.
    pub concurrency: usize,
    /// Hosts whose BMCs are called at the same time.
    pub bmc_concurrency: usize,
    /// Limit for one evaluation of a host.
    pub step_limit: Duration,
    /// Limit for one action, unless its own is shorter.
    pub action_limit: Duration,
    /// Limit for work of services from when it is offered, unless its own is shorter.
    pub work_limit: Duration,
    /// Switches of the site, which rules see.
    pub site: rules::Site,
    /// Where changed decisions are recorded for replays, if they are.
    pub decisions: Option<Arc<DecisionLog>>,
    /// Firmware that machines should have.
    pub firmware: Arc<Catalogue>,
    /// Command that prints a new BMC password for the machine in its last argument; if empty, the controller makes
    /// them.
    pub new_password_command: Vec<String>,
    /// The same for UEFI passwords.
    pub new_uefi_password_command: Vec<String>,
    /// URL of the boot service from which DPUs are installed; `None` if the site installs them in another way.
    pub dpu_install_url: Option<String>,
    /// What DPUs get as their platform key, as PEM.
    pub platform_certificate: Option<String>,
    /// The site has accounts of these names and roles on its hosts' BMCs.
    pub own_accounts: BTreeMap<String, String>,
    /// Limits of the interlocks.
    pub interlocks: InterlockSettings,
}

impl Default for ReconcileSettings {
    fn default() -> Self {
        Self {
            sweep: Duration::from_secs(30),
            concurrency: 10,
            // A dead BMC holds its permit until the limits below: high enough that other hosts do not have to wait.
            bmc_concurrency: 500,
            step_limit: Duration::from_secs(180),
            action_limit: Duration::from_secs(180),
            work_limit: Duration::from_secs(30 * 86_400),
            site: rules::Site::default(),
            decisions: None,
            firmware: Arc::default(),
            new_password_command: Vec::new(),
            new_uefi_password_command: Vec::new(),
            dpu_install_url: None,
            platform_certificate: None,
            own_accounts: BTreeMap::new(),
            interlocks: InterlockSettings::default(),
        }
    }
}

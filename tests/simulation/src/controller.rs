//! The controller's core as the daemon builds it: API handlers, reconciler and store, without listeners and tasks.

use std::{
    path::Path,
    sync::{Arc, OnceLock},
};

use anyhow::{Context as _, Result};
use controller::{
    DirtyHosts, ForgeService, Judge, ReconcileSettings, Reconciler, RulePacks, RuleSettings, SiteFile, SiteService,
    network::SiteNetwork, store::Store,
};

use crate::{
    bmc::{Bmcs, Machines},
    database::Database,
};

/// One life of the controller's process.
pub(crate) struct Controller {
    pub(crate) store: Store,
    pub(crate) forge: ForgeService,
    pub(crate) operators: SiteService,
    pub(crate) reconciler: Reconciler,
    pub(crate) dirty: DirtyHosts,
    pub(crate) database: Arc<Database>,
}

/// A site that has nothing of what only some sites have.
fn switches() -> rules::Site {
    rules::Site {
        attestation: false.into(),
        bom_validation: false.into(),
        dpf: false.into(),
        hardware_health: rules::HardwareHealth::Disabled.into(),
        infiniband: false.into(),
        nvlink: false.into(),
        spdm: false.into(),
        supernics: false.into(),
        ..rules::Site::default()
    }
}

/// The shipped rules, compiled once for all simulations of this process.
async fn packs() -> Result<Arc<RulePacks>> {
    static PACKS: OnceLock<Arc<RulePacks>> = OnceLock::new();
    if let Some(packs) = PACKS.get() {
        return Ok(Arc::clone(packs));
    }
    let settings = RuleSettings {
        switches: switches(),
        options: rules::LoadOptions::default(),
        dir: Some(testbed::workspace().join("rules/managed_host")),
        changed_share: 0.2,
        replace: false,
    };
    let packs = RulePacks::open(Store::open("sqlite::memory:").await?, DirtyHosts::default(), settings).await?;
    Ok(Arc::clone(PACKS.get_or_init(|| Arc::new(packs))))
}

impl Controller {
    /// Starts on a database file, as after a crash if there is one already.
    pub(crate) async fn start(
        file: &Path,
        network: &Arc<SiteNetwork>,
        machines: &Machines,
        database: Arc<Database>,
    ) -> Result<Self> {
        let packs = packs().await?;
        let store = Store::open(&format!("sqlite:{}", file.display())).await?;
        store.interfere(Arc::clone(&database) as _);
        let (dirty, rules) = (DirtyHosts::default(), Arc::clone(packs.rules()));
        let judge = Judge::new(Arc::clone(&rules), switches());
        let forge = ForgeService::new(store.clone(), Some(Arc::clone(network)), judge, dirty.clone());
        let operators = SiteService::new(store.clone(), Some(Arc::clone(network)), packs, switches(), dirty.clone());
        let bmcs = Arc::new(Bmcs { machines: machines.clone(), database: Arc::clone(&database) });
        let settings = ReconcileSettings { site: switches(), ..ReconcileSettings::default() };
        let reconciler = Reconciler::new(store.clone(), dirty.clone(), rules, bmcs, settings);
        Ok(Self { store, forge, operators, reconciler, dirty, database })
    }
}

/// Pools so small that everything is soon given again.
pub(crate) fn site_file(hosts: usize, dpus: usize) -> Result<SiteFile> {
    let mut text = "\
network:
  asn: 65001
  loopback_prefix: 10.180.62.0/28
  admin: {prefix: 10.180.60.0/28, vlan: 16}
  vni_pool: {first: 10000, last: 10015}
  vlan_pool: {first: 100, last: 105}
  route_servers: [10.180.61.5]
  site_fabric_prefixes: [10.180.0.0/16]
  domain: site.example
  fnn:
    asn_pool: {first: 4200000000, last: 4200000009}
    vrf_loopback_prefix: 10.180.63.0/29
    common_internal_route_target: 65001:200
    tenant_host_asn: 65100
    leaf_session_password: leaf-secret
    routing_profile: {leak_default_route_from_underlay: true}
hosts:
"
    .to_owned();
    for n in 1..=hosts {
        text += &format!(
            "- name: host-{n}\n  machine_id: {}\n  initial_state: Ready\n  oob_macs: []\n  mac: 02:00:00:00:{n:02x}:01\n  \
             bmc: {{url: 'http://host-{n}', username: root, password: secret, vendor: generic}}\n  dpus:\n",
            testbed::host_id(n)
        );
        for place in 0..dpus {
            text += &format!(
                "  - machine_id: {}\n    bmc: {{url: 'http://host-{n}-dpu{place}', username: root, password: secret, \
                 vendor: generic}}\n",
                testbed::dpu_id(n, place)
            );
        }
    }
    SiteFile::parse("site.yaml", &text).context("the site's file")
}

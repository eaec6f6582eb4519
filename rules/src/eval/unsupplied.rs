//! Switches that the rules read and a site does not set, and views that a site needs and the rules lack. Hosts wait for
//! either, so operators hear of it when the rules are loaded.

use crate::{
    eval::RuleSet,
    ir::{
        pack::arm_guards,
        snapshot::{Site, Snapshot, Supplier, Value},
    },
};

/// A switch that the site does not set.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnsetSwitch {
    /// Its name in the table `[site]` of the configuration.
    pub name: &'static str,
    /// The first place in the pack that reads it, `file:line:column`.
    pub at: String,
}

impl std::fmt::Display for UnsetSwitch {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { name, at } = self;
        write!(f, "{at}: hosts wait here, because the configuration does not set `{name}` in [site]")
    }
}

impl RuleSet {
    /// Warnings about what these rules and `site` need of each other and do not get.
    #[must_use]
    pub fn site_warnings(&self, site: &Site) -> Vec<String> {
        let mut warnings: Vec<String> = self.unset_switches(site).iter().map(ToString::to_string).collect();
        if site.boot_service && !self.declares_boots() {
            warnings.push(
                "[boot] is configured, but the rules have no `boots` line, so the boot service boots no host: \
                 `sitectl rules upgrade DIR` adds them to a pack's directory"
                    .to_owned(),
            );
        }
        warnings
    }

    /// Switches that these rules read and `site` does not set, in the order of the pack.
    #[must_use]
    pub fn unset_switches(&self, site: &Site) -> Vec<UnsetSwitch> {
        let host = Snapshot { site: site.clone(), ..Snapshot::default() };
        let mut unset: Vec<UnsetSwitch> = Vec::new();
        for guard in self.arms.iter().flat_map(|arm| arm_guards(arm, &self.gates)) {
            let switches = guard.reads.facts.iter().filter(|fact| fact.supplier == Supplier::Site);
            for fact in switches.filter(|fact| fact.value(&host, None) == Value::Unknown) {
                if unset.iter().all(|known| known.name != fact.name) {
                    unset.push(UnsetSwitch { name: fact.name, at: guard.place.to_string() });
                }
            }
        }
        unset
    }
}

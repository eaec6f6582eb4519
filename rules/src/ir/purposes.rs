//! Which names have which purpose in one pack.

use std::{collections::BTreeMap, sync::Arc};

use crate::ir::{
    purpose::{Purpose, PurposeKind},
    state_path::is_within,
};

/// The purposes of one pack. [`Purposes::default`] gives those of a pack that declares none.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Purposes {
    pub(crate) declared: BTreeMap<Purpose, Vec<Arc<str>>>,
}

impl Purposes {
    /// Returns the patterns that the pack declares for a purpose, or else its defaults. The patterns of probes and
    /// classifications are plain names.
    pub fn patterns(&self, purpose: Purpose) -> impl Iterator<Item = &str> {
        let declared = self.declared.get(&purpose);
        let defaults = if declared.is_some() { &[] } else { purpose.defaults() };
        declared.into_iter().flatten().map(|pattern| &**pattern).chain(defaults.iter().copied())
    }

    /// True if the state, probe or classification with this name has the purpose.
    #[must_use]
    pub fn includes(&self, purpose: Purpose, name: &str) -> bool {
        self.patterns(purpose).any(|pattern| purpose.matches(pattern, name))
    }

    /// True if the name has the purpose, or would have it by default. So no declaration takes a protection away.
    pub(crate) fn includes_with_defaults(&self, purpose: Purpose, name: &str) -> bool {
        self.includes(purpose, name) || purpose.is_default_of(name)
    }

    /// True if an alert of this probe only says that a DPU checks its new configuration. Agents report the default name
    /// under every pack, so a declaration can only add to it.
    #[must_use]
    pub fn is_settling(&self, probe: &str) -> bool {
        self.includes_with_defaults(Purpose::Settling, probe)
    }

    /// True if a host or its DPUs are updated in this state.
    #[must_use]
    pub fn is_update(&self, state: &str) -> bool {
        self.includes(Purpose::HostUpdate, state) || self.includes(Purpose::DpuUpdate, state)
    }

    /// True if no tenant can get a host in this state, whatever its arms would do for an instance. Otherwise a rule that
    /// only hosts without an instance wait at would put them on offer in the middle of this work.
    #[must_use]
    pub fn keeps_tenants_off(&self, state: &str) -> bool {
        let work =
            [Purpose::PhaseSetup, Purpose::HostUpdate, Purpose::DpuUpdate, Purpose::Decommissioning, Purpose::Deletion];
        !self.includes(Purpose::Free, state) && work.into_iter().any(|purpose| self.includes(purpose, state))
    }

    /// Returns all purposes of a state.
    pub fn of_state(&self, state: &str) -> impl Iterator<Item = Purpose> {
        Purpose::all().filter(move |purpose| purpose.kind() == PurposeKind::State && self.includes(*purpose, state))
    }

    /// Returns the probe or classification that the controller raises for a purpose: the first that has it. An empty
    /// declaration gets the default, so that it cannot silence an alert.
    #[must_use]
    pub fn name_to_raise(&self, purpose: Purpose) -> &str {
        self.patterns(purpose).next().or(purpose.defaults().first().copied()).unwrap_or_default()
    }
}

impl Purpose {
    /// True if this name has the purpose in a pack that declares none. Code that guards tenants asks this as well as
    /// the pack, so that no declaration takes a protection away.
    #[must_use]
    pub fn is_default_of(self, name: &str) -> bool {
        self.defaults().iter().any(|pattern| self.matches(pattern, name))
    }

    /// For states, `Group/*` matches `Group` and all states below it, and `*End` all that end so. Any other pattern
    /// matches only itself.
    pub(crate) fn matches(self, pattern: &str, name: &str) -> bool {
        if self.kind() == PurposeKind::State {
            if let Some(group) = pattern.strip_suffix("/*") {
                return is_within(name, group);
            }
            if let Some(end) = pattern.strip_prefix('*') {
                return name.ends_with(end);
            }
        }
        pattern == name
    }
}

//! The time between a reset and the end of a machine's power-on self-test, in which its BIOS shows no attributes and
//! nothing has taken effect yet. For [`super::vendor`].

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::{described::merge, profile::SelfTest, vendor::Vendor};

impl Vendor {
    /// Begins a boot, which replaces one that has not ended.
    pub(super) fn begin_boot(&self) {
        self.with(|state| {
            state.boot_began = Some(Instant::now());
            if let Some(log) = self.profile.log.as_ref().filter(|_| !state.faults.full_log) {
                log.restarted(&mut state.resources);
            }
            if let Some(system) = state.resources.get_mut(&self.profile.system) {
                system["PowerState"] = "On".into();
            }
        });
        self.power.send_replace(true);
        self.end_boot_if_due();
    }

    pub(super) fn end_boot_if_due(&self) {
        if !self.is_booting() || self.bmc_faults().never_boots {
            return;
        }
        let ended = self.with(|state| {
            let takes = Duration::from_secs_f64(state.faults.boot_secs);
            state.boot_began.take_if(|began| began.elapsed() >= takes)
        });
        if ended.is_some() {
            self.boot();
        }
    }

    pub(super) fn is_booting(&self) -> bool {
        self.with(|state| state.boot_began.is_some())
    }

    /// A resource as the BMC shows it now.
    pub(super) fn shown(&self, path: &str, mut resource: Value) -> Value {
        match (path.strip_prefix(&self.profile.system).filter(|_| self.is_booting()), &self.profile.self_test.shows) {
            (Some(""), Some(shows)) => merge(&mut resource, shows),
            (Some("/Bios"), _) => resource["Attributes"] = json!({}),
            _ => {}
        }
        resource
    }

    /// Id of the message with which a change at this path is refused now.
    pub(super) fn refusal_in_boot(&self, path: &str) -> Option<&str> {
        let SelfTest { closes, message, .. } = &self.profile.self_test;
        (path.contains(closes.as_deref()?) && self.is_booting()).then_some(message)
    }
}

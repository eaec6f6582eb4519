//! What can happen in a year. A seed draws these events, and a script lists them.

pub(crate) mod disks;
pub(crate) mod fabric;
pub(crate) mod firmware;
pub(crate) mod hardware;
pub(crate) mod recovery;
pub(crate) mod rollouts;
pub(crate) mod rule_edits;
pub(crate) mod site_steps;
pub(crate) mod tenants;

use std::fmt;

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Event {
    /// So many seconds pass, with every poll.
    Wait(u32),
    /// Time passes until the site is at rest, and the operator has followed the runbook of each alert.
    Rest,
    /// The clock jumps by so many seconds. Then every machine is heard, before the rules decide.
    Jump(u32),
    Disks(disks::DiskEvent),
    Fabric(fabric::FabricEvent),
    Firmware(firmware::FirmwareEvent),
    Hardware(hardware::HardwareEvent),
    Recovery(recovery::RecoveryEvent),
    Rollouts(rollouts::RolloutsEvent),
    RuleEdits(rule_edits::RuleEditsEvent),
    SiteSteps(site_steps::SiteStepsEvent),
    Tenants(tenants::TenantEvent),
}

impl Event {
    /// Names its topic and what it does, as a script spells them.
    pub(crate) fn kind(&self) -> String {
        let json = serde_json::to_value(self).unwrap_or_default();
        match json.as_object().and_then(|event| event.iter().next()) {
            Some((topic, fields)) => format!("the event `{topic}: {}`", fields["do"].as_str().unwrap_or_default()),
            None => self.to_string(),
        }
    }
}

macro_rules! from_topics {
    ($($variant:ident($event:ty)),*) => {$(
        impl From<$event> for Event {
            fn from(event: $event) -> Self {
                Self::$variant(event)
            }
        }
    )*};
}

from_topics!(
    Disks(disks::DiskEvent),
    Fabric(fabric::FabricEvent),
    Firmware(firmware::FirmwareEvent),
    Hardware(hardware::HardwareEvent),
    Recovery(recovery::RecoveryEvent),
    Rollouts(rollouts::RolloutsEvent),
    RuleEdits(rule_edits::RuleEditsEvent),
    SiteSteps(site_steps::SiteStepsEvent),
    Tenants(tenants::TenantEvent)
);

/// Writes JSON, which can be pasted into a script.
impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&serde_json::to_string(self).map_err(|_| fmt::Error)?)
    }
}

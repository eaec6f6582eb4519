//! Protections that a new site has, and that would change what the DPUs of an older one run.

use proto::forge;
use serde::{Deserialize, Serialize};

/// The mapping `network.safeguards` of the site file. What is `None` is off.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Safeguards {
    /// A DPU whose policy file is not installed gets no tenant.
    pub require_dpu_policy: Option<bool>,
    /// Bridged DPUs use the password of the leaf sessions, too.
    pub password_on_all_dpus: Option<bool>,
    /// Most rules of security groups on one DPU, counted for each port.
    pub max_group_rules: Option<u32>,
    /// Most routes of one family that a host may announce in a session.
    pub max_host_routes: Option<u32>,
    /// The controller rolls out walls round the site's machines by itself. If it is `None`, the site's age decides.
    // It is left out if unset, so that stored settings keep their digest.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub automatic_walls: Option<bool>,
}

impl Safeguards {
    pub(super) fn is_unset(&self) -> bool {
        *self == Self::default()
    }

    /// With the defaults of a new site for those that are not set.
    #[must_use]
    pub fn of_new_site(self) -> Self {
        Self {
            require_dpu_policy: self.require_dpu_policy.or(Some(true)),
            password_on_all_dpus: self.password_on_all_dpus.or(Some(true)),
            // NICo's 200 rules for a group, on each of 16 ports.
            max_group_rules: self.max_group_rules.or(Some(3_200)),
            max_host_routes: self.max_host_routes.or(Some(256)),
            automatic_walls: self.automatic_walls,
        }
    }

    pub(super) fn on_the_wire(self) -> Option<forge::DpuSafeguards> {
        let wire = forge::DpuSafeguards {
            requires_policy: self.require_dpu_policy.unwrap_or_default(),
            password_on_all_dpus: self.password_on_all_dpus.unwrap_or_default(),
            max_host_routes: self.max_host_routes.unwrap_or_default(),
        };
        Some(wire).filter(|wire| *wire != forge::DpuSafeguards::default())
    }

    /// What an upgraded site is warned of until it has decided.
    pub(super) fn warnings(self, has_password: bool) -> Vec<String> {
        let Self { require_dpu_policy, password_on_all_dpus, .. } = self;
        let unset = [
            (
                require_dpu_policy.is_none(),
                "require_dpu_policy",
                "a DPU whose policy file is not installed gets tenants",
            ),
            (
                password_on_all_dpus.is_none() && has_password,
                "password_on_all_dpus",
                "a DPU has the leaf sessions' password only while its host's network is routed",
            ),
        ];
        let warning = |(_, key, what)| format!("{what}: set `network.safeguards.{key}`");
        unset.into_iter().filter(|(is_unset, ..)| *is_unset).map(warning).collect()
    }
}

//! Which parts of a response are parsed.

use proto::forge::{ManagedHostNetworkConfigResponse, ResolvedNetworkSecurityGroupRule, VpcVirtualizationType};

use super::field::{ConfigError, fault};

/// Which parts of a message are rendered. The others are not parsed, so that an error in them cannot block a quarantine
/// or the return to the admin network.
#[derive(Debug, Clone, Copy)]
pub(super) struct Scope {
    pub(super) network: Network,
    pub(super) virtualization: Virtualization,
    pub(super) quarantined: bool,
    /// The site's walls are around its admin network, too.
    walled_admin: bool,
}

impl Scope {
    pub(super) fn of(message: &ManagedHostNetworkConfigResponse) -> Result<Self, ConfigError> {
        let network = match (message.use_admin_network, message.is_primary_dpu) {
            (true, true) => Network::AdminPrimary,
            (true, false) => Network::AdminSecondary,
            (false, _) => Network::Tenant,
        };
        let managed = message.managed_host_config.as_ref();
        Ok(Self {
            network,
            virtualization: virtualization(message.network_virtualization_type)?,
            quarantined: managed.is_some_and(|managed| managed.quarantine_state.is_some()),
            walled_admin: message.walls.as_ref().is_some_and(|walls| walls.around_admin_network),
        })
    }

    pub(super) fn is_fnn(self) -> bool {
        self.virtualization == Virtualization::Fnn
    }

    /// Whether the host is in a VPC, as it is on the admin network of FNN.
    fn is_in_vpc(self) -> bool {
        self.is_fnn() || !self.network.is_admin()
    }

    /// Prefixes that are used only for the walls.
    pub(super) fn listed(self, prefixes: &[String]) -> &[String] {
        if (self.is_in_vpc() || self.walled_admin) && !self.quarantined { prefixes } else { &[] }
    }

    /// The site's overrides, unless a quarantine replaces them.
    pub(super) fn overrides(self, rules: &[ResolvedNetworkSecurityGroupRule]) -> &[ResolvedNetworkSecurityGroupRule] {
        if self.is_in_vpc() && !self.quarantined { rules } else { &[] }
    }

    /// Whether security groups have any effect: on the admin network they are not attached, and a quarantine denies
    /// everything before them.
    pub(super) fn groups_decide(self) -> bool {
        !self.network.is_admin() && !self.quarantined
    }
}

/// Which network the host is on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Network {
    AdminPrimary,
    AdminSecondary,
    Tenant,
}

impl Network {
    pub(crate) fn is_admin(self) -> bool {
        self != Self::Tenant
    }
}

/// The network virtualization. Deprecated values of the protocol are mapped here only.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Virtualization {
    Etv,
    Fnn,
}

pub(super) fn virtualization(number: Option<i32>) -> Result<Virtualization, ConfigError> {
    let field = "network_virtualization_type";
    match number.map(VpcVirtualizationType::try_from) {
        None
        | Some(Ok(VpcVirtualizationType::EthernetVirtualizer | VpcVirtualizationType::EthernetVirtualizerWithNvue)) => {
            Ok(Virtualization::Etv)
        }
        Some(Ok(VpcVirtualizationType::FnnClassic | VpcVirtualizationType::FnnL3 | VpcVirtualizationType::Fnn)) => {
            Ok(Virtualization::Fnn)
        }
        Some(Ok(VpcVirtualizationType::Flat)) => Err(fault(field, "is FLAT, which no DPU is configured for")),
        Some(Err(_)) => {
            Err(fault(field, format_args!("is {}, which this agent does not know", number.unwrap_or_default())))
        }
    }
}

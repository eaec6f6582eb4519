//! What an operator or a tenant has requested for a host.

use std::{collections::BTreeMap, fmt, str::FromStr};

use serde::{Deserialize, Serialize, de::IntoDeserializer};
use types::Timestamp;

/// A request to a host's lifecycle, until it is done or withdrawn.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Request {
    /// What is requested.
    pub kind: RequestKind,
    /// When it was requested.
    pub at: Timestamp,
    /// Who requested it; empty if that is not known.
    pub author: String,
    /// Details.
    pub arguments: BTreeMap<String, String>,
}

/// Kinds of requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RequestKind {
    /// Delete the host's records in any state.
    ForceDelete,
    /// Take the host out of management.
    Decommission,
    /// Update the host's firmware.
    HostReprovision,
    /// Install the DPUs again.
    DpuReprovision,
    /// Restart a reprovisioning of DPUs.
    DpuReprovisionRestart,
    /// Validate the machine.
    MachineValidation,
    /// Verify the bill of materials.
    BomValidation,
    /// Carry out a power or BMC operation.
    Maintenance,
    /// Restart the host's lifecycle.
    Reset,
    /// Retry what failed.
    Retry,
    /// Converge a newly chosen boot interface.
    BootConfiguration,
    /// A manual firmware update is done.
    ManualUpgradeDone,
    /// Boot once into the tenant's iPXE script.
    CustomIpxe,
    /// Restart the host for its tenant.
    InstanceReboot,
}

/// As it is sent and stored.
impl fmt::Display for RequestKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl FromStr for RequestKind {
    type Err = serde::de::value::Error;

    fn from_str(text: &str) -> std::result::Result<Self, Self::Err> {
        Self::deserialize(text.into_deserializer())
    }
}

impl Request {
    /// The argument of a request `custom_ipxe` that the boot service has to fulfil. Callers cannot send it.
    pub const FOR_BOOT_SERVICE: &str = "boot_service";

    /// The argument of an update that the rules have requested. Callers cannot send it.
    pub const AUTOMATIC: &str = "automatic";

    /// The argument of an update that the site has offered to a tenant. Callers cannot send it.
    pub const OFFERED: &str = "offered";

    /// The value of an argument.
    #[must_use]
    pub fn argument(&self, name: &str) -> Option<&str> {
        self.arguments.get(name).map(String::as_str)
    }

    /// Whether it may interrupt the host's instance.
    #[must_use]
    pub fn is_approved(&self) -> bool {
        self.argument("approved") == Some("true")
    }

    /// Returns the same request, which has to be approved again.
    #[must_use]
    pub fn without_approval(&self) -> Self {
        let mut request = self.clone();
        request.arguments.remove("approved");
        request
    }
}

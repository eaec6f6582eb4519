//! A host: its names, its BMC and its desired network.

use std::collections::BTreeMap;

use bmc::Access as Bmc;
use proto::{ConfigVersion, MachineId};
use rules::StatePath;
use serde::{Deserialize, Serialize};
use types::Timestamp;

use super::{
    dpu::NewDpu,
    labels::{FIELDS, Labels},
};

/// A host and its desired managed-host network.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Host {
    /// Machine id.
    pub id: MachineId,
    /// Name, unique in the site.
    pub name: String,
    /// MAC of the host's first port.
    pub mac: String,
    /// MACs of its own out-of-band ports, without its BMC's; `None` if unknown.
    pub oob_macs: Option<Vec<String>>,
    /// The host's BMC.
    pub bmc: Bmc,
    /// The kind of machine, as tenants ask for it.
    pub instance_type: Option<String>,
    /// The rack that it is in.
    pub rack: Option<String>,
    /// Labels from its description.
    pub labels: Labels,
    /// Labels that operators have set since.
    pub operator_labels: Labels,
    /// When the host was added to the site.
    pub added_at: Timestamp,
    /// Version of the desired managed-host network, which all DPUs of the host have to acknowledge.
    pub desired_network_version: ConfigVersion,
    /// Whether the host should be on the admin network rather than its tenant's.
    pub use_admin_network: bool,
    /// Set if an operator wants all traffic of the host blocked. The controller can block it too, so ask
    /// `HostRecord::is_quarantined` whether it is blocked.
    pub quarantine: Option<Quarantine>,
}

impl Host {
    /// Its serial number or service tag, if that is known.
    pub fn serial(&self) -> Option<&str> {
        Some(self.bmc.serial.as_str()).filter(|serial| !serial.is_empty())
    }

    /// Whether its description says what is known.
    pub fn is_as(&self, new: &NewHost) -> bool {
        (&self.name, &self.mac, &self.oob_macs, &self.bmc) == (&new.name, &new.mac, &new.oob_macs, &new.bmc)
            && (&self.instance_type, &self.rack, &self.labels) == (&new.instance_type, &new.rack, &new.labels)
    }
}

/// Why all traffic of a host is blocked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Quarantine {
    /// For people.
    pub reason: Option<String>,
}

/// A host to add to the site.
#[derive(Debug, Clone)]
pub struct NewHost {
    /// Machine id of a host.
    pub id: MachineId,
    /// Unique name.
    pub name: String,
    /// MAC of the host's first port.
    pub mac: String,
    /// MACs of its own out-of-band ports, without its BMC's; `None` if unknown.
    pub oob_macs: Option<Vec<String>>,
    /// The host's BMC.
    pub bmc: Bmc,
    /// The kind of machine, as tenants ask for it.
    pub instance_type: Option<String>,
    /// The rack that it is in.
    pub rack: Option<String>,
    /// Its labels.
    pub labels: Labels,
    /// Its DPUs, the primary first.
    pub dpus: Vec<NewDpu>,
    /// State to start in.
    pub state: StatePath,
}

impl NewHost {
    /// Whether any of its BMCs has a user or a password.
    pub fn has_logins(&self) -> bool {
        let mut bmcs = std::iter::once(&self.bmc).chain(self.dpus.iter().map(|dpu| &dpu.bmc));
        bmcs.any(|bmc| !bmc.username.is_empty() || !bmc.password.is_empty())
    }

    /// A copy that can be stored or logged.
    pub fn without_logins(&self) -> Self {
        let bare = |bmc: &Bmc| Bmc { username: String::new(), password: String::new(), ..bmc.clone() };
        let dpus = self.dpus.iter().map(|dpu| NewDpu { bmc: bare(&dpu.bmc), ..dpu.clone() });
        Self { bmc: bare(&self.bmc), dpus: dpus.collect(), ..self.clone() }
    }
}

impl Host {
    /// Its labels by key; an operator's value counts before that of its description.
    pub fn all_labels(&self) -> BTreeMap<&str, &str> {
        self.labels.pairs().chain(self.operator_labels.pairs()).collect()
    }

    /// The value of a label, or of a field that selectors can name.
    pub fn value_of(&self, key: &str) -> Option<&str> {
        let fields = [Some(self.name.as_str()), self.rack.as_deref(), self.instance_type.as_deref()];
        match FIELDS.into_iter().zip(fields).find(|(field, _)| *field == key) {
            Some((_, value)) => value,
            None => self.operator_labels.get(key).or_else(|| self.labels.get(key)),
        }
    }

    /// Returns the tenant that its label `reserved` names.
    #[must_use]
    pub fn reserved_for(&self) -> Option<&str> {
        self.value_of("reserved").filter(|tenant| !tenant.is_empty())
    }
}

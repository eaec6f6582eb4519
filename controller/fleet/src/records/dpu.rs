//! A DPU of a host.

use bmc::Access as Bmc;
use proto::MachineId;

/// One DPU of a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Dpu {
    /// Machine id.
    pub id: MachineId,
    /// Host that it belongs to.
    pub host: MachineId,
    /// Position within the host; 0 is the primary DPU.
    pub position: u32,
    /// Name, unique in the site.
    pub name: String,
    /// The DPU's BMC.
    pub bmc: Bmc,
    /// MAC of the out-of-band port.
    pub oob_mac: String,
    /// UUID text of the host's interface behind this DPU.
    pub host_interface_id: String,
}

impl Dpu {
    /// Whether this is its machine id, or its name in any case.
    #[must_use]
    pub fn is_named(&self, id_or_name: &str) -> bool {
        self.id.as_str() == id_or_name || self.name.eq_ignore_ascii_case(id_or_name)
    }

    /// Whether the host boots through this DPU.
    #[must_use]
    pub fn primary(&self) -> bool {
        self.position == 0
    }

    /// Whether its description, at a place in that of its host, says what is known.
    pub fn is_as(&self, place: usize, new: &NewDpu) -> bool {
        (&self.name, &self.bmc, &self.oob_mac) == (&new.name, &new.bmc, &new.oob_mac)
            && usize::try_from(self.position) == Ok(place)
    }
}

/// A DPU to add to the site.
#[derive(Debug, Clone)]
pub struct NewDpu {
    /// Machine id of a DPU.
    pub id: MachineId,
    /// Unique name.
    pub name: String,
    /// The DPU's BMC.
    pub bmc: Bmc,
    /// MAC of the out-of-band port.
    pub oob_mac: String,
}

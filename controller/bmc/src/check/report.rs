//! What a check has found.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::{BmcError, Class, PowerState, sensors::Fault, wire::Change};

/// What the controller would do with a machine, and what stands in its way.
#[derive(Debug, Clone, Default, Serialize)]
#[non_exhaustive]
pub struct CheckReport {
    /// Nothing is missing.
    pub would_work: bool,
    /// What would keep the machine from being set up or rented.
    pub missing: Vec<String>,
    /// What the check could not find out.
    pub not_checked: Vec<String>,
    /// The host is off, and its BMC has withheld something that the verdict needs. One line of `missing` says so.
    pub needs_power_on: bool,
    /// The vendor, as a site file names it.
    pub vendor: String,
    /// The model, as a catalogue of firmware names it.
    pub model: String,
    /// The entries of the vendor tables that apply.
    pub vendor_tables: Vec<String>,
    /// The serial number on the machine's label.
    pub serial: Option<String>,
    /// The power state.
    pub power: Option<String>,
    /// The MAC address of the port that the host would boot from.
    pub boot_mac: Option<String>,
    /// The part numbers of a host's BlueFields, by their serial numbers. `None` says that they are not known.
    pub dpus: Option<BTreeMap<String, String>>,
    /// Whether Secure Boot is switched on.
    pub secure_boot: Option<bool>,
    /// The login is the one that the vendor ships.
    pub has_factory_login: bool,
    /// Whether the BMC makes accounts for its host's firmware, which can cost a restart after each tenant.
    pub makes_firmware_accounts: Option<bool>,
    /// Whether the BMC can set a UEFI password.
    pub takes_uefi_password: Option<bool>,
    /// Whether the vendor tables have a lockdown for the machine.
    pub has_lockdown: Option<bool>,
    /// The ways from a host to its BMC, and the other parts of its vendor's lockdown, that would stay open.
    pub stays_open: Option<Vec<String>>,
    /// A file of vendor tables that keeps the lockdown without the parts that the machine lacks.
    pub lockdown_entry: Option<String>,
    /// What a setup would change.
    pub setup: SetupPlan,
    /// The firmware, if it could be read.
    pub firmware: Option<FirmwareSummary>,
    /// The sensors, if they could be read.
    pub sensors: Option<SensorSummary>,
    /// Errors name the BMC by this address.
    #[serde(skip)]
    bmc: String,
}

/// The changes of each step of a setup, in the order of the steps. A step is `None` if it failed or was left out.
#[derive(Debug, Clone, Default, Serialize)]
#[non_exhaustive]
pub struct SetupPlan {
    /// These open a lockdown for the other steps.
    pub unlock: Option<Vec<Change>>,
    /// These enable IPMI over LAN.
    pub ipmi: Option<Vec<Change>>,
    /// These set the BIOS up, and what belongs to that in the BMC.
    pub bios: Option<Vec<Change>>,
    /// These put the boot port first.
    pub boot_order: Option<Vec<Change>>,
    /// These lock the machine.
    pub lockdown: Option<Vec<Change>>,
    /// The vendor tables have these settings, but the BIOS does not, so a setup skips them.
    pub not_found: Vec<String>,
}

impl SetupPlan {
    /// Returns all changes in their order, each with the name of its step.
    #[must_use]
    pub fn changes(&self) -> Vec<(&'static str, &Change)> {
        let steps = [
            ("unlock", &self.unlock),
            ("IPMI", &self.ipmi),
            ("BIOS", &self.bios),
            ("boot order", &self.boot_order),
            ("lockdown", &self.lockdown),
        ];
        let mut all = Vec::new();
        for (step, changes) in steps {
            all.extend(changes.iter().flatten().map(|change| (step, change)));
        }
        all
    }
}

/// The installed firmware, and how it can be updated.
#[derive(Debug, Clone, Default, Serialize)]
#[non_exhaustive]
pub struct FirmwareSummary {
    /// The versions by component, or by inventory id if the vendor's components are not known.
    pub versions: BTreeMap<String, String>,
    /// The controller can send a file to the BMC.
    pub by_upload: bool,
    /// The BMC can fetch a file.
    pub by_url: bool,
}

/// What one full reading of the sensors shows.
#[derive(Debug, Clone, Default, Serialize)]
#[non_exhaustive]
pub struct SensorSummary {
    /// The number of parts of each kind.
    pub parts: BTreeMap<String, usize>,
    /// So many of the processors are GPUs.
    pub gpus: usize,
    /// What is wrong, the gravest first.
    pub faults: Vec<Fault>,
}

impl CheckReport {
    pub(super) fn new(class: Class, bmc: String) -> Self {
        Self { vendor: class.name().to_owned(), bmc, ..Self::default() }
    }

    pub(super) fn note_missing(&mut self, topic: &str, why: &str) {
        self.missing.push(self.line(topic, why));
    }

    pub(super) fn note_not_checked(&mut self, topic: &str, why: &str) {
        self.not_checked.push(self.line(topic, why));
    }

    /// Returns the value of a step that the controller needs. Its error is noted as missing, unless it may be due
    /// to a host that is off.
    pub(super) fn require<T>(&mut self, topic: &str, result: Result<T, BmcError>) -> Option<T> {
        let is_off = self.power.as_deref() == Some(PowerState::Off.as_str());
        if is_off && matches!(result, Err(BmcError::Refused { status: 500.., .. } | BmcError::NotReady { .. })) {
            if !self.needs_power_on {
                self.note_missing(
                    "power",
                    "the BMC does not show all while the host is off: turn the host on, and check again",
                );
            }
            self.needs_power_on = true;
            return self.optional(topic, result);
        }
        result.inspect_err(|error| self.note_missing(topic, &error.to_string())).ok()
    }

    /// Returns the value of a step that the controller can do without. Its error is noted as not checked.
    pub(super) fn optional<T>(&mut self, topic: &str, result: Result<T, BmcError>) -> Option<T> {
        result.inspect_err(|error| self.note_not_checked(topic, &error.to_string())).ok()
    }

    /// A report is about one BMC, so its lines leave the address out. No site has the host yet, so they name the
    /// options of the check instead of those of `sitectl host update`.
    fn line(&self, topic: &str, why: &str) -> String {
        let why = why.replace("sitectl host update HOST --bmc-", "--").replace("sitectl host update HOST ", "");
        format!("{topic}: {}", why.replace(&format!("BMC {}", self.bmc), "the BMC"))
    }
}

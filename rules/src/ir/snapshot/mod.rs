//! The snapshot of one host that rules read: plain data, one file for each area.
//!
//! The controller fills it from its rows, tests from YAML. It stores timestamps, and rules see them as ages and orders,
//! so two snapshots of an unchanged host differ only in `now`.

mod area;
mod bmc;
mod checks;
mod clock;
mod compact;
mod credentials;
pub(crate) mod dictionary;
mod dpu;
mod field;
mod hardware;
mod health;
mod host;
mod infiniband;
mod instance;
pub(crate) mod predicate;
mod reported;
mod requests;
mod sensors;
mod state;
mod tenancy;
mod updates;
mod values;

use std::{collections::BTreeMap, sync::LazyLock};

use serde::{Deserialize, Serialize};

pub use bmc::{Bmc, JobState, Lockdown, PowerRequest, PowerState, Vendor};
pub use checks::{
    Attestation, CauseNow, Decommission, Firmware, InstallMethod, Measurement, ScriptStatus, TaskState, TpmStatus,
    UploadStatus, Validation,
};
pub use clock::Weekday;
pub use credentials::{Credentials, Rotation};
pub use dictionary::{Area, Fact, FactId, FactType, Supplier, Value};
pub(crate) use dictionary::{FieldGetter, NO_DPU, Relation, StoredTimestamp};
pub use dpu::{DpfPhase, Dpu, InstallTask, SecureBoot, UpdatePhase};
pub use hardware::Hardware;
pub use health::{DpuHealth, HostHealth};
pub use host::{Answer, Host};
pub use infiniband::Infiniband;
pub use instance::Instance;
pub use reported::Reported;
pub use requests::{Failure, HardwareHealth, MaintenanceOperation, Requests, Site};
pub use sensors::Sensors;
pub use state::{ActionRecord, ActionStatus, State};
pub use tenancy::{Consent, Tenancy};
pub use types::{HealthAlert, HealthReport, HealthSuccess};
pub use updates::Updates;
pub use values::Micros;

/// Everything that rules can see of one host.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Snapshot {
    /// Machine id of the host, for messages. Rules do not see it.
    pub id: String,
    /// When the snapshot was taken.
    pub now: Micros,
    /// Present state.
    pub state: State,
    /// The host as a machine.
    pub host: Host,
    /// What the host's BMC has reported.
    pub bmc: Bmc,
    /// DPUs whose rows loaded, primary first.
    pub dpus: Vec<Dpu>,
    /// The tenant's instance.
    pub instance: Instance,
    /// What the interlocks remember about its tenant.
    pub tenancy: Tenancy,
    /// Requests of operators.
    pub requests: Requests,
    /// The recorded failure.
    pub failure: Failure,
    /// Bill of materials and machine validation.
    pub validation: Validation,
    /// Measured boot and device attestation.
    pub attestation: Attestation,
    /// Host firmware updates.
    pub firmware: Firmware,
    /// Taking the host out of management.
    pub decommission: Decommission,
    /// Credentials of the host's devices.
    pub credentials: Credentials,
    /// The host's hardware inventory.
    pub hardware: Hardware,
    /// What its BMC says is wrong with its parts.
    pub sensors: Sensors,
    /// How its firmware compares with the catalogue.
    pub updates: Updates,
    /// Its InfiniBand ports.
    pub infiniband: Infiniband,
    /// Stored health reports.
    pub health: HostHealth,
    /// Settings of the site.
    pub site: Site,
}

/// All facts that rules can read, area by area. Facts of area `dpu` exist once per DPU.
#[must_use]
pub fn fact_dictionary() -> Vec<&'static Fact> {
    AREAS.iter().flat_map(|facts| facts.iter()).collect()
}

pub(crate) const AREAS: [&[Fact]; 18] = [
    State::FACTS,
    Host::FACTS,
    Bmc::FACTS,
    Dpu::FACTS,
    Instance::FACTS,
    Tenancy::FACTS,
    Requests::FACTS,
    Failure::FACTS,
    Validation::FACTS,
    Attestation::FACTS,
    Firmware::FACTS,
    Decommission::FACTS,
    Credentials::FACTS,
    Hardware::FACTS,
    Sensors::FACTS,
    Updates::FACTS,
    Infiniband::FACTS,
    Site::FACTS,
];

/// Areas of the host, in the order of the dictionary.
pub(crate) fn areas() -> impl Iterator<Item = &'static str> {
    AREAS.iter().filter_map(|facts| facts.first()).map(|fact| fact.area).filter(|area| *area != Dpu::NAME)
}

/// Facts of one area.
pub(crate) fn facts(area: &str) -> impl Iterator<Item = &'static Fact> {
    AREAS.iter().flat_map(|facts| facts.iter()).filter(move |fact| fact.area == area)
}

/// Returns a fact's entry in the dictionary.
pub(crate) fn fact_by_id(id: FactId) -> Option<&'static Fact> {
    static BY_ID: LazyLock<BTreeMap<FactId, &Fact>> =
        LazyLock::new(|| fact_dictionary().into_iter().map(|fact| (fact.id, fact)).collect());
    BY_ID.get(&id).copied()
}

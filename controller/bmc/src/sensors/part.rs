//! One part of a machine, from its Redfish resource. Pure.

use serde_json::Value;

use super::location;
use crate::{identity::serial, transport::id_of};

const MAX_NAME_LENGTH: usize = 80;
const MAX_MESSAGE_LENGTH: usize = 300;

/// The properties that can have a reading, with the unit of those that imply one.
const READINGS: [(&str, &str); 6] = [
    ("Reading", ""),
    ("ReadingCelsius", "Cel"),
    ("ReadingVolts", "V"),
    ("PowerInputWatts", "W"),
    ("LastPowerOutputWatts", "W"),
    ("CurrentReading", ""),
];

/// A sensor with one of these units or words in its name measures something, also while it has no number.
const UNITS: [&str; 8] = ["V", "mV", "Volts", "A", "mA", "W", "C", "Cel"];
const QUANTITIES: [&str; 3] = ["temp", "volt", "current"];

/// The state of an empty place.
pub(super) const ABSENT: &str = "Absent";
/// In these states, a good health says nothing of a part.
const UNTESTED: [&str; 4] = [ABSENT, "Disabled", "Starting", "UnavailableOffline"];

/// A flag of a GPU or of its memory that the health of that resource does not show.
struct GpuProperty {
    kind: PartKind,
    pointer: &'static str,
    bad_value: bool,
    bad_health: Health,
    message: &'static str,
}

const ECC_MODE: GpuProperty = GpuProperty {
    kind: PartKind::EccMode,
    pointer: "/MemorySummary/ECCModeEnabled",
    bad_value: false,
    bad_health: Health::Warning,
    message: "ECC is off",
};
const ROW_REMAPPING: GpuProperty = GpuProperty {
    kind: PartKind::RowRemapping,
    pointer: "/Oem/Nvidia/RowRemappingFailed",
    bad_value: true,
    bad_health: Health::Critical,
    message: "a bad row of memory could not be replaced",
};

/// A BMC's verdict.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Health {
    /// Nothing is wrong.
    Ok,
    /// It needs attention.
    Warning,
    /// It needs attention at once.
    Critical,
}

impl Health {
    fn of(value: &Value) -> Option<Self> {
        let word = value.as_str()?;
        [Self::Ok, Self::Warning, Self::Critical].into_iter().find(|health| health.name().eq_ignore_ascii_case(word))
    }

    /// In lower case.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Warning => "warning",
            Self::Critical => "critical",
        }
    }
}

/// What a part is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum PartKind {
    /// A computer.
    System,
    /// An enclosure or a board.
    Chassis,
    /// It notices coolant.
    LeakDetector,
    /// A sensor or a fan.
    Sensor,
    /// A power supply.
    PowerSupply,
    /// A drive.
    Drive,
    /// A storage controller with its drives.
    Storage,
    /// A memory module.
    Memory,
    /// A CPU or a GPU.
    Processor,
    /// An entry in the BMC's list of active faults.
    Event,
    /// A network adapter, which can be a DPU.
    NetworkAdapter,
    /// One controller of a storage.
    StorageController,
    /// Whether a GPU corrects errors of its memory. A tenant can turn that off, which outlasts a restart.
    EccMode,
    /// A GPU's replacement of bad rows of its memory.
    RowRemapping,
}

impl PartKind {
    /// In lower case.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::System => "system",
            Self::Chassis => "chassis",
            Self::LeakDetector => "leak_detector",
            Self::Sensor => "sensor",
            Self::PowerSupply => "power_supply",
            Self::Drive => "drive",
            Self::Storage => "storage",
            Self::Memory => "memory",
            Self::Processor => "processor",
            Self::Event => "event",
            Self::NetworkAdapter => "network_adapter",
            Self::StorageController => "storage_controller",
            Self::EccMode => "ecc_mode",
            Self::RowRemapping => "row_remapping",
        }
    }
}

/// A part as its BMC reports it.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct Part {
    /// What it is.
    pub kind: PartKind,
    /// Its resource; for a member of `Thermal` or `Power`, with a JSON pointer after `#`.
    pub path: String,
    /// A sensor's name, or another part's id.
    pub name: String,
    /// `None` if the BMC does not tell.
    pub health: Option<Health>,
    /// As the BMC words it.
    pub state: String,
    /// What it measures.
    pub reading: Option<f64>,
    /// The unit of that.
    pub unit: String,
    /// The BMC's reason for a bad health. It has no reading, so it stays the same while the cause does.
    pub message: String,
    /// Its serial number, if it shows a real one.
    pub(super) serial: Option<String>,
    /// It is a network adapter of the only maker of InfiniBand adapters, and no DPU.
    pub(super) may_be_infiniband: bool,
    /// Where it sits, and its serial number.
    pub(super) location: String,
    /// It is a processor that the BMC or a vendor table calls a GPU.
    pub(crate) is_gpu: bool,
    /// It is a leak detector that the BMC shows as an ordinary sensor.
    pub(super) is_leak_sensor: bool,
    /// It shows that a chassis was opened.
    pub(super) is_intrusion: bool,
    /// It sums the health of all other parts up.
    pub(super) is_whole: bool,
    /// Its health is that of something in it, and worse than its own.
    pub(super) is_rollup: bool,
    /// It is a leak detector that says nothing of leaks.
    pub(super) is_out_of_order: bool,
    /// It is a drive whose failure is predicted, although it has no health, model or capacity.
    pub(super) may_be_empty_bay: bool,
    /// The BMC lists it under these paths too.
    pub(super) other_paths: Vec<String>,
}

/// A BMC's text as one short line.
pub(super) fn line(value: &Value, length: usize) -> String {
    types::first_chars(&types::one_line(value.as_str().unwrap_or_default().trim()), length)
}

/// Whether the name or id of a sensor says that it detects leaks.
pub(super) fn is_name_of_leak_sensor(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    name.contains("leak") && !QUANTITIES.iter().any(|quantity| name.contains(quantity))
}

fn may_be_infiniband(adapter: &Value) -> bool {
    /// These words mark the ConnectX models that have only Ethernet, as in `ConnectX-6 Dx`.
    const ETHERNET_ONLY: [&str; 3] = ["dx", "lx", "en"];
    let text = |property: &str| adapter[property].as_str().unwrap_or_default().to_ascii_lowercase();
    let maker = text("Manufacturer");
    let model = text("Model");
    let is_nvidias = ["mellanox", "mlnx", "nvidia"].iter().any(|name| maker.contains(name));
    let has_only_ethernet = model.split(|c: char| !c.is_ascii_alphanumeric()).any(|word| ETHERNET_ONLY.contains(&word));
    is_nvidias && !has_only_ethernet && !model.contains("bluefield")
}

impl Part {
    /// A sensor without a number becomes a leak detector if its name says so.
    pub(super) fn of(kind: PartKind, path: String, body: &Value) -> Self {
        let part = Self::as_shown(kind, path, body);
        let measures = part.reading.is_some() || UNITS.iter().any(|unit| body["ReadingUnits"] == *unit);
        if kind == PartKind::Sensor
            && !measures
            && is_name_of_leak_sensor(&format!("{} {}", part.name, id_of(&part.path)))
        {
            return Self::of_leak_sensor(part.path, body);
        }
        part
    }

    /// Returns a leak detector whose health says whether it is dry.
    pub(super) fn of_leak_sensor(path: String, body: &Value) -> Self {
        let sensor = Self::as_shown(PartKind::Sensor, path, body);
        let mut part = Self { kind: PartKind::LeakDetector, is_leak_sensor: true, ..sensor };
        part.refine_detector(body);
        if part.is_bad() && part.message.is_empty() {
            part.message = line(&body["Oem"]["Supermicro"]["SensorValue"], MAX_MESSAGE_LENGTH);
        }
        part
    }

    fn as_shown(kind: PartKind, path: String, body: &Value) -> Self {
        let status = &body["Status"];
        let names =
            if matches!(kind, PartKind::Sensor | PartKind::PowerSupply) { ["Name", "Id"] } else { ["Id", "Id"] };
        let name = names.iter().map(|name| line(&body[name], MAX_NAME_LENGTH)).find(|name| !name.is_empty());
        let conditions = status["Conditions"].as_array().into_iter().flatten();
        let messages = conditions.map(|one| line(&one["Message"], MAX_MESSAGE_LENGTH));
        let reading = READINGS.iter().find_map(|(name, unit)| Some((body[name].as_f64()?, *unit)));
        let unit =
            [&body["ReadingUnits"], &body["Units"]].map(|unit| line(unit, 16)).into_iter().find(|it| !it.is_empty());
        let name = name.unwrap_or_else(|| line(&id_of(&path).into(), MAX_NAME_LENGTH));
        let mut part = Self {
            kind,
            serial: serial(&body["SerialNumber"]),
            may_be_infiniband: kind == PartKind::NetworkAdapter && may_be_infiniband(body),
            location: location::of(&name, body),
            name,
            is_gpu: kind == PartKind::Processor && body["ProcessorType"] == "GPU",
            is_leak_sensor: false,
            health: Health::of(&status["Health"]),
            state: line(&status["State"], 32),
            reading: reading.map(|(value, _)| value),
            unit: reading.map(|(_, implied)| unit.unwrap_or_else(|| implied.to_owned())).unwrap_or_default(),
            message: messages.take(1).collect(),
            is_intrusion: false,
            is_whole: kind == PartKind::System,
            is_rollup: false,
            is_out_of_order: false,
            may_be_empty_bay: false,
            other_paths: Vec::new(),
            path,
        };
        part.refine(body);
        part
    }

    /// Returns the ECC mode of a GPU or the row remapping of its memory, if the resource shows one. Each is a part of its
    /// own, so that its fault does not end when only the property goes missing.
    pub(super) fn gpu_property(&self, body: &Value) -> Option<Self> {
        let property = match self.kind {
            PartKind::Processor if self.is_gpu && self.works() => ECC_MODE,
            PartKind::Memory if !self.is_absent() => ROW_REMAPPING,
            _ => return None,
        };
        let is_bad = body.pointer(property.pointer)?.as_bool()? == property.bad_value;
        Some(Self {
            kind: property.kind,
            path: format!("{}#{}", self.path, property.pointer),
            health: Some(if is_bad { property.bad_health } else { Health::Ok }),
            message: if is_bad { property.message.to_owned() } else { String::new() },
            is_gpu: false,
            ..self.clone()
        })
    }

    fn take_rollup(&mut self, body: &Value) {
        let rollup = Health::of(&body["Status"]["HealthRollup"]);
        self.is_rollup = rollup > self.health;
        self.health = self.health.max(rollup);
    }

    fn refine_detector(&mut self, body: &Value) {
        let detected = &body["DetectorState"];
        if detected == ABSENT {
            ABSENT.clone_into(&mut self.state);
        }
        let is_called_bad = self.is_bad();
        let verdict = match Health::of(detected) {
            _ if !self.works() => None,
            // A dry detector whose own health is bad cannot be believed.
            Some(Health::Ok) if is_called_bad => None,
            None if detected.is_null() && (is_called_bad || self.is_leak_sensor) => self.health,
            verdict => verdict,
        };
        self.is_out_of_order = verdict.is_none();
        self.health = verdict.or(self.health);
    }

    fn refine_drive(&mut self, body: &Value) {
        match body["FailurePredicted"].as_bool() {
            Some(true) => {
                let has_capacity = body["CapacityBytes"].as_u64().is_some_and(|bytes| bytes > 0);
                let has_model = !line(&body["Model"], MAX_NAME_LENGTH).is_empty();
                self.may_be_empty_bay = self.health.is_none() && !has_capacity && !has_model;
                self.health = Some(Health::Critical);
                "its failure is predicted".clone_into(&mut self.message);
            }
            // This is all that a GB200 says of a drive's health.
            Some(false) if self.state == "Enabled" => self.health = self.health.or(Some(Health::Ok)),
            _ => {}
        }
    }

    /// Takes in what its kind says outside `Status.Health`.
    fn refine(&mut self, body: &Value) {
        match self.kind {
            PartKind::System | PartKind::Storage | PartKind::StorageController | PartKind::NetworkAdapter => {
                self.take_rollup(body);
            }
            PartKind::Chassis => {
                self.take_rollup(body);
                let sensor = body["PhysicalSecurity"]["IntrusionSensor"].as_str();
                self.is_intrusion =
                    !self.is_rollup && matches!(sensor, Some("HardwareIntrusion" | "TamperingDetected"));
            }
            PartKind::LeakDetector => self.refine_detector(body),
            PartKind::Drive => self.refine_drive(body),
            PartKind::Event => {
                let id = line(&body["MessageId"], MAX_NAME_LENGTH);
                (self.health, self.message) =
                    (Health::of(&body["Severity"]), line(&body["Message"], MAX_MESSAGE_LENGTH));
                // Dell's messages about an open chassis.
                self.is_intrusion = ["SEC0031", "SEC0033"].iter().any(|known| id.ends_with(known));
                if let Some(name) = id.rsplit('.').next().filter(|name| !name.is_empty()) {
                    name.clone_into(&mut self.name);
                }
            }
            _ => {}
        }
    }

    /// Whether it is in service. A leak detector that is not says nothing of leaks.
    pub(super) fn works(&self) -> bool {
        matches!(self.state.as_str(), "" | "Enabled")
    }

    /// Whether its place is empty.
    #[must_use]
    pub fn is_absent(&self) -> bool {
        self.state == ABSENT
    }

    pub(super) fn is_bad(&self) -> bool {
        self.health > Some(Health::Ok)
    }

    /// Whether the BMC has a verdict on it that can end a fault.
    pub(super) fn is_judged(&self) -> bool {
        self.health.is_some() && !UNTESTED.contains(&self.state.as_str())
    }

    /// Returns its kind and name as rules see them, such as `drive Disk.Bay.0`.
    #[must_use]
    pub fn label(&self) -> String {
        format!("{} {}", self.kind.name(), self.name)
    }

    /// Whether it is a sensor of this name. `Thermal` and `Power` spell the names of `Sensors` in other ways.
    pub(super) fn is_named_like(&self, other: &Self) -> bool {
        let letters = |name: &str| name.chars().filter(char::is_ascii_alphanumeric).collect::<String>().to_lowercase();
        [self.name.as_str(), id_of(&self.path)].into_iter().any(|name| letters(name) == letters(&other.name))
    }
}

//! One part of a machine, from its Redfish resource. Pure.

use serde_json::Value;

use crate::transport::id_of;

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
    /// It shows that a chassis was opened.
    pub(super) is_intrusion: bool,
    /// It sums the health of all other parts up.
    pub(super) is_whole: bool,
}

/// A BMC's text as one short line.
pub(super) fn line(value: &Value, length: usize) -> String {
    types::first_chars(&types::one_line(value.as_str().unwrap_or_default().trim()), length)
}

impl Part {
    pub(super) fn of(kind: PartKind, path: String, body: &Value) -> Self {
        let status = &body["Status"];
        let names =
            if matches!(kind, PartKind::Sensor | PartKind::PowerSupply) { ["Name", "Id"] } else { ["Id", "Id"] };
        let name = names.iter().map(|name| line(&body[name], MAX_NAME_LENGTH)).find(|name| !name.is_empty());
        let conditions = status["Conditions"].as_array().into_iter().flatten();
        let messages = conditions.map(|one| line(&one["Message"], MAX_MESSAGE_LENGTH));
        let reading = READINGS.iter().find_map(|(name, unit)| Some((body[name].as_f64()?, *unit)));
        let unit =
            [&body["ReadingUnits"], &body["Units"]].map(|unit| line(unit, 16)).into_iter().find(|it| !it.is_empty());
        let mut part = Self {
            kind,
            name: name.unwrap_or_else(|| line(&id_of(&path).into(), MAX_NAME_LENGTH)),
            health: Health::of(&status["Health"]),
            state: line(&status["State"], 32),
            reading: reading.map(|(value, _)| value),
            unit: reading.map(|(_, implied)| unit.unwrap_or_else(|| implied.to_owned())).unwrap_or_default(),
            message: messages.take(1).collect(),
            is_intrusion: false,
            is_whole: kind == PartKind::System,
            path,
        };
        part.refine(body);
        part
    }

    /// Takes in what its kind says outside `Status`.
    fn refine(&mut self, body: &Value) {
        match self.kind {
            PartKind::System => self.health = self.health.max(Health::of(&body["Status"]["HealthRollup"])),
            PartKind::Chassis => {
                let sensor = body["PhysicalSecurity"]["IntrusionSensor"].as_str();
                self.is_intrusion = matches!(sensor, Some("HardwareIntrusion" | "TamperingDetected"));
            }
            PartKind::LeakDetector if self.works() => self.health = Health::of(&body["DetectorState"]),
            PartKind::Drive if body["FailurePredicted"] == true => {
                (self.health, self.message) = (Some(Health::Critical), "its failure is predicted".to_owned());
            }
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
        self.state == "Absent"
    }

    /// Whether it is a sensor of this name. `Thermal` and `Power` spell the names of `Sensors` in other ways.
    pub(super) fn is_named_like(&self, other: &Self) -> bool {
        let letters = |name: &str| name.chars().filter(char::is_ascii_alphanumeric).collect::<String>().to_lowercase();
        [self.name.as_str(), id_of(&self.path)].into_iter().any(|name| letters(name) == letters(&other.name))
    }
}

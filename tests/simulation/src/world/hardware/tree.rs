//! The Redfish resources that show a host's parts. Pure.
//!
//! The forms are those of recorded BMCs. A Dell expands collections, and has resources for fans and power supplies. A
//! Supermicro lists them in `Thermal` and `Power`; that it expands nothing is a guess. Neither recording has a leak
//! detector, so both get that of a GB200. The empty bay is a GB300's. Other failures use the words of DMTF's schemas.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::parts::{Failure, Maker, Part};

const ROOT: &str = "/redfish/v1";
/// A collection with its members in it is kept under its path with this ending.
const EXPANDED: &str = "?$expand";

/// Resources that a BMC can lack together.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Branch {
    /// The system and the chassis lead to all others.
    System,
    LeakDetection,
    Parts,
}

/// All that a BMC knows at one moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct View {
    pub(super) maker: Maker,
    /// Otherwise the system's health is good whatever its parts do.
    pub(super) sums_up: bool,
    pub(super) is_on: bool,
    pub(super) is_wet: bool,
    pub(super) failures: BTreeMap<Part, Failure>,
}

/// What a reader learns from a resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Content {
    SystemHealth,
    WayToDetectors,
    Part(Part),
}

#[derive(Debug)]
pub(super) struct Resource {
    pub(super) body: Value,
    /// The service root is in no branch.
    pub(super) branch: Option<Branch>,
    pub(super) contents: Vec<Content>,
}

struct Member {
    id: &'static str,
    /// A member that the BMC no longer lists has no body.
    body: Option<Value>,
    content: Option<Content>,
}

#[derive(Debug)]
pub(super) struct Tree {
    pub(super) view: View,
    resources: BTreeMap<String, Resource>,
}

fn link(path: &str) -> Value {
    json!({ "@odata.id": path })
}

fn status(failure: Option<Failure>) -> Value {
    match failure {
        None => json!({ "Health": "OK", "State": "Enabled" }),
        Some(Failure::Warning) => json!({ "Health": "Warning", "State": "Enabled" }),
        Some(Failure::Critical | Failure::NoReading | Failure::Predicted) => {
            json!({ "Health": "Critical", "State": "Enabled" })
        }
        Some(Failure::Offline) => json!({ "Health": "Critical", "State": "UnavailableOffline" }),
        Some(Failure::Absent | Failure::Unlisted) => json!({ "Health": null, "State": "Absent" }),
    }
}

impl View {
    fn rollup(&self) -> &'static str {
        let mut rollup = "OK";
        for (part, failure) in &self.failures {
            if !self.sums_up || !self.maker.rolls_up(*part, *failure) {
                continue;
            }
            if *failure != Failure::Warning {
                return "Critical";
            }
            rollup = "Warning";
        }
        rollup
    }

    fn body(&self, part: Part, name: &str) -> Value {
        let failure = self.failures.get(&part).copied();
        let reading = |usual: u32| match failure {
            None | Some(Failure::Warning) => Some(usual),
            Some(Failure::Critical) => Some(0),
            Some(_) => None,
        };
        let mut body = match part {
            Part::Fan if self.maker == Maker::Dell => json!({ "SpeedPercent": { "Reading": reading(40) } }),
            Part::Fan => json!({ "Reading": reading(7_000), "ReadingUnits": "RPM" }),
            Part::Regulator => json!({ "ReadingVolts": reading(1) }),
            Part::Thermometer => json!({ "ReadingCelsius": reading(23) }),
            Part::Drive | Part::EmptyBay => json!({ "FailurePredicted": failure == Some(Failure::Predicted) }),
            Part::Gpu => json!({ "ProcessorType": "GPU" }),
            Part::Detector => json!({ "DetectorState": if self.is_wet { "Critical" } else { "OK" } }),
            Part::PowerSupply | Part::Adapter => json!({}),
        };
        body["Name"] = name.into();
        if part != Part::EmptyBay {
            body["Status"] = status(failure);
        }
        body
    }

    fn member(&self, part: Part, id: &'static str) -> Member {
        let is_listed = self.failures.get(&part) != Some(&Failure::Unlisted);
        Member { id, body: is_listed.then(|| self.body(part, id)), content: Some(Content::Part(part)) }
    }
}

impl Tree {
    pub(super) fn of(view: View) -> Self {
        let is_dell = view.maker == Maker::Dell;
        let id = if is_dell { "System.Embedded.1" } else { "1" };
        let mut tree = Self { view, resources: BTreeMap::new() };
        let systems = tree.add_system(id);
        let chassis = tree.add_chassis(id);
        let body = json!({
            "Systems": systems,
            "Chassis": chassis,
            "ProtocolFeaturesSupported": { "ExpandQuery": { "NoLinks": is_dell, "ExpandAll": is_dell } },
        });
        tree.resources.insert(ROOT.to_owned(), Resource { body, branch: None, contents: Vec::new() });
        tree
    }

    pub(super) fn get(&self, path: &str) -> Option<&Resource> {
        let end = path.find(EXPANDED).map_or(path.len(), |query| query + EXPANDED.len());
        self.resources.get(path[..end].trim_end_matches('/'))
    }

    /// Adds a resource. Like the other functions that add something, it returns a link to that.
    fn add(&mut self, branch: Branch, path: &str, body: Value, contents: Vec<Content>) -> Value {
        self.resources.insert(path.to_owned(), Resource { body, branch: Some(branch), contents });
        link(path)
    }

    fn add_collection(&mut self, branch: Branch, path: &str, member: Member) -> Value {
        let contents = Vec::from_iter(member.content);
        let expanded = format!("{path}{EXPANDED}");
        let Some(mut body) = member.body else {
            self.add(branch, &expanded, json!({ "Members": [] }), contents.clone());
            return self.add(branch, path, json!({ "Members": [] }), contents);
        };
        let own_path = format!("{path}/{}", member.id);
        body["@odata.id"] = own_path.as_str().into();
        body["Id"] = member.id.into();
        self.add(branch, &expanded, json!({ "Members": [body] }), contents.clone());
        let listed = self.add(branch, &own_path, body, contents);
        self.add(branch, path, json!({ "Members": [listed] }), Vec::new())
    }

    /// Adds a collection with one part.
    fn add_part(&mut self, path: &str, part: Part, id: &'static str) -> Value {
        let branch = if part == Part::Detector { Branch::LeakDetection } else { Branch::Parts };
        self.add_collection(branch, path, self.view.member(part, id))
    }

    fn add_system(&mut self, id: &'static str) -> Value {
        let path = format!("{ROOT}/Systems/{id}");
        let processors = self.add_part(&format!("{path}/Processors"), Part::Gpu, "GPU1");
        let storage = self.add_storage(&format!("{path}/Storage"));
        let simple_storage = self.add_simple_storage(&format!("{path}/SimpleStorage"));
        let body = json!({
            "PowerState": if self.view.is_on { "On" } else { "Off" },
            "Status": { "Health": "OK", "HealthRollup": self.view.rollup(), "State": "Enabled" },
            "Processors": processors,
            "Storage": storage,
            "SimpleStorage": simple_storage,
        });
        let system = Member { id, body: Some(body), content: Some(Content::SystemHealth) };
        self.add_collection(Branch::System, &format!("{ROOT}/Systems"), system)
    }

    fn add_storage(&mut self, path: &str) -> Value {
        let mut add_bay = |part: Part, id: &str| {
            let body = self.view.body(part, id);
            self.add(Branch::Parts, &format!("{path}/1/Drives/{id}"), body, vec![Content::Part(part)])
        };
        let drive = add_bay(Part::Drive, "Bay0");
        let empty_bay = add_bay(Part::EmptyBay, "EmptyBay");
        let body = json!({ "Status": status(None), "Drives": [drive, empty_bay] });
        self.add_collection(Branch::Parts, path, Member { id: "1", body: Some(body), content: None })
    }

    /// That this is where a BMC calls the bay empty is a guess.
    fn add_simple_storage(&mut self, path: &str) -> Value {
        let body = json!({ "Devices": [{ "Name": "EmptyBay", "Status": status(Some(Failure::Absent)) }] });
        self.add_collection(Branch::Parts, path, Member { id: "1", body: Some(body), content: None })
    }

    fn add_chassis(&mut self, id: &'static str) -> Value {
        let path = format!("{ROOT}/Chassis/{id}");
        let mut body = json!({ "Status": status(None) });
        body["NetworkAdapters"] = self.add_part(&format!("{path}/NetworkAdapters"), Part::Adapter, "NIC1");
        body["ThermalSubsystem"] = self.add_thermal_subsystem(&format!("{path}/ThermalSubsystem"));
        body["Thermal"] = self.add_thermal(&format!("{path}/Thermal"));
        body["Power"] = self.add_power(&format!("{path}/Power"));
        if self.view.maker == Maker::Dell {
            let subsystem = format!("{path}/PowerSubsystem");
            let supplies = self.add_part(&format!("{subsystem}/PowerSupplies"), Part::PowerSupply, "PSU1");
            body["PowerSubsystem"] =
                self.add(Branch::Parts, &subsystem, json!({ "PowerSupplies": supplies }), Vec::new());
        }
        self.add_collection(Branch::System, &format!("{ROOT}/Chassis"), Member { id, body: Some(body), content: None })
    }

    fn add_thermal_subsystem(&mut self, path: &str) -> Value {
        let detection = format!("{path}/LeakDetection");
        let detectors = self.add_part(&format!("{detection}/LeakDetectors"), Part::Detector, "ColdPlate");
        let way = json!({ "LeakDetectors": detectors });
        let mut body = json!({});
        body["LeakDetection"] = self.add(Branch::LeakDetection, &detection, way, vec![Content::WayToDetectors]);
        if self.view.maker == Maker::Dell {
            body["Fans"] = self.add_part(&format!("{path}/Fans"), Part::Fan, "Fan1");
        }
        self.add(Branch::System, path, body, Vec::new())
    }

    fn add_thermal(&mut self, path: &str) -> Value {
        let body = json!({
            "Temperatures": [self.view.body(Part::Thermometer, "Inlet Temp")],
            "Fans": [self.view.body(Part::Fan, "Fan1")],
        });
        self.add(Branch::Parts, path, body, vec![Content::Part(Part::Thermometer), Content::Part(Part::Fan)])
    }

    fn add_power(&mut self, path: &str) -> Value {
        let body = json!({
            "Voltages": [self.view.body(Part::Regulator, "CPU1 VCORE PG")],
            "PowerSupplies": [self.view.body(Part::PowerSupply, "PSU1")],
        });
        self.add(Branch::Parts, path, body, vec![Content::Part(Part::Regulator), Content::Part(Part::PowerSupply)])
    }
}

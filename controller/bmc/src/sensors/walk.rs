//! Which resources a quick and a full pass read.

use std::collections::HashSet;

use serde_json::Value;

use super::{
    part::{Part, PartKind},
    reader::{Pace, Reader},
};
use crate::{
    BmcError,
    transport::{Call, id_of},
    words::ROOT,
};

/// Logs that list only what is wrong now: an iDRAC's, and an XCC's.
const ACTIVE_FAULTS: [&str; 2] = ["FaultList", "ActiveLog"];

/// Where a BMC has what a quick pass reads.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Layout {
    systems: String,
    chassis: String,
    leak_detectors: Vec<String>,
    expand: Option<&'static str>,
}

/// What one pass has read.
#[derive(Debug, Clone, Default, PartialEq)]
#[non_exhaustive]
pub struct Reading {
    /// Each once.
    pub parts: Vec<Part>,
    /// Why some resources could not be read. If there are any, a part that is not listed may still be there.
    pub unread: Vec<String>,
    /// A system is not on, so its BMC may call parts absent, or not list them.
    pub is_off: bool,
    /// For the next quick pass; `None` if that has to find it out again.
    pub layout: Option<Layout>,
}

struct Walk<'a> {
    reader: Reader<'a>,
    layout: Layout,
    systems: Vec<(String, Value)>,
    chassis: Vec<(String, Value)>,
    parts: Vec<Part>,
    /// The serial numbers of the drives among them.
    drives: HashSet<String>,
}

pub(super) async fn quick(call: &Call<'_>, layout: Option<Layout>, pace: &Pace) -> Result<Reading, BmcError> {
    Ok(Walk::begin(Reader::new(call, pace), layout).await?.end())
}

pub(super) async fn full(call: &Call<'_>, pace: &Pace) -> Result<Reading, BmcError> {
    let mut walk = Walk::begin(Reader::new(call, pace), None).await?;
    for (_, system) in walk.systems.clone() {
        walk.system(&system).await?;
    }
    for (_, chassis) in walk.chassis.clone() {
        walk.chassis(&chassis).await?;
    }
    let managers = walk.reader.members(&call.service("Managers").await?).await?;
    for (_, owner) in walk.systems.clone().iter().chain(&managers) {
        walk.active_faults(owner).await?;
    }
    Ok(walk.end())
}

impl<'a> Walk<'a> {
    /// Reads all that a quick pass does.
    async fn begin(mut reader: Reader<'a>, known: Option<Layout>) -> Result<Self, BmcError> {
        let is_known = known.is_some();
        let layout = match known {
            Some(layout) => layout,
            None => {
                let root = reader.root().await?;
                let path = |name: &str| reader.path_of(&root[name]).unwrap_or_else(|| format!("{ROOT}{name}"));
                Layout {
                    systems: path("Systems"),
                    chassis: path("Chassis"),
                    expand: reader.expand,
                    ..Layout::default()
                }
            }
        };
        reader.expand = layout.expand;
        let (systems, chassis) = (reader.members(&layout.systems).await?, reader.members(&layout.chassis).await?);
        let mut walk = Self { reader, layout, systems, chassis, parts: Vec::new(), drives: HashSet::new() };
        if !is_known {
            walk.find_leak_detectors().await?;
        }
        walk.add(PartKind::System, walk.systems.clone());
        walk.add(PartKind::Chassis, walk.chassis.clone());
        walk.mark_systems_own_chassis();
        for collection in walk.layout.leak_detectors.clone() {
            let detectors = walk.reader.members(&collection).await?;
            walk.add(PartKind::LeakDetector, detectors);
        }
        Ok(walk)
    }

    async fn find_leak_detectors(&mut self) -> Result<(), BmcError> {
        for (_, chassis) in &self.chassis {
            let (_, thermal) = self.reader.follow(&chassis["ThermalSubsystem"]).await?;
            let (_, detection) = self.reader.follow(&thermal["LeakDetection"]).await?;
            let links = [&detection["LeakDetectors"], &chassis["LeakDetectors"]];
            self.layout.leak_detectors.extend(links.into_iter().find_map(|link| self.reader.path_of(link)));
        }
        Ok(())
    }

    /// The first chassis that the first system names is as good as that system.
    fn mark_systems_own_chassis(&mut self) {
        let named = self.systems.first().and_then(|(_, system)| self.reader.path_of(&system["Links"]["Chassis"][0]));
        let is_only = self.chassis.len() == 1;
        for part in self.parts.iter_mut().filter(|part| part.kind == PartKind::Chassis) {
            part.is_whole = is_only || named.as_ref() == Some(&part.path);
        }
    }

    fn add(&mut self, kind: PartKind, resources: Vec<(String, Value)>) {
        for (path, body) in resources {
            // Most BMCs list a drive with its storage and with its chassis, some under two paths.
            let serial = body["SerialNumber"]
                .as_str()
                .map(str::trim)
                .filter(|serial| kind == PartKind::Drive && serial.len() > 4);
            let is_new = serial.is_none_or(|serial| self.drives.insert(serial.to_owned()));
            if is_new && self.parts.iter().all(|known| known.path != path) {
                self.parts.push(Part::of(kind, path, &body));
            }
        }
    }

    async fn add_linked(&mut self, kind: PartKind, property: &Value) -> Result<(), BmcError> {
        let resources = self.reader.linked(property).await?;
        self.add(kind, resources);
        Ok(())
    }

    async fn system(&mut self, system: &Value) -> Result<(), BmcError> {
        self.add_linked(PartKind::Processor, &system["Processors"]).await?;
        self.add_linked(PartKind::Memory, &system["Memory"]).await?;
        for (path, storage) in self.reader.linked(&system["Storage"]).await? {
            self.add_linked(PartKind::Drive, &storage["Drives"]).await?;
            self.add(PartKind::Storage, vec![(path, storage)]);
        }
        Ok(())
    }

    async fn chassis(&mut self, chassis: &Value) -> Result<(), BmcError> {
        let first = self.parts.len();
        self.add_linked(PartKind::Sensor, &chassis["Sensors"]).await?;
        let (_, thermal) = self.reader.follow(&chassis["ThermalSubsystem"]).await?;
        for (path, fan) in self.reader.linked(&thermal["Fans"]).await? {
            let mut part = Part::of(PartKind::Sensor, path, &fan);
            // A fan that stands still has no reading either.
            (part.reading, part.unit) = (fan["SpeedPercent"]["Reading"].as_f64().or(Some(0.0)), "%".to_owned());
            self.add_unless_listed(first, part);
        }
        let (_, power) = self.reader.follow(&chassis["PowerSubsystem"]).await?;
        self.add_linked(PartKind::PowerSupply, &power["PowerSupplies"]).await?;
        let has_supplies = self.parts[first..].iter().any(|part| part.kind == PartKind::PowerSupply);
        let older = [("Thermal", ["Temperatures", "Fans"]), ("Power", ["Voltages", "PowerSupplies"])];
        for (name, lists) in older {
            let (path, body) = self.reader.follow(&chassis[name]).await?;
            for list in lists.into_iter().filter(|list| *list != "PowerSupplies" || !has_supplies) {
                let kind = if list == "PowerSupplies" { PartKind::PowerSupply } else { PartKind::Sensor };
                for (at, member) in body[list].as_array().into_iter().flatten().enumerate() {
                    self.add_unless_listed(first, Part::of(kind, format!("{path}#/{list}/{at}"), member));
                }
            }
        }
        self.add_linked(PartKind::Drive, &chassis["Drives"]).await
    }

    /// Adds a part unless the chassis, whose parts begin at `first`, has it as a resource of its own.
    fn add_unless_listed(&mut self, first: usize, part: Part) {
        let is_it = |known: &Part| known.kind == part.kind && !known.path.contains('#') && known.is_named_like(&part);
        if !self.parts[first..].iter().any(is_it) {
            self.parts.push(part);
        }
    }

    async fn active_faults(&mut self, owner: &Value) -> Result<(), BmcError> {
        let Some(logs) = self.reader.path_of(&owner["LogServices"]) else { return Ok(()) };
        let mut listed = self.reader.listed(&logs, |_| false).await?;
        listed.retain(|log| self.reader.path_of(log).is_some_and(|path| ACTIVE_FAULTS.contains(&id_of(&path))));
        for (_, log) in self.reader.resolve(listed).await? {
            self.add_linked(PartKind::Event, &log["Entries"]).await?;
        }
        Ok(())
    }

    fn end(mut self) -> Reading {
        if self.systems.is_empty() && self.reader.unread.is_empty() {
            self.reader.unread.push("the BMC lists no system".to_owned());
        }
        let is_off = self.systems.iter().any(|(_, system)| system["PowerState"].as_str().is_some_and(|it| it != "On"));
        let layout = self.reader.unread.is_empty().then_some(Layout { expand: self.reader.expand, ..self.layout });
        Reading { parts: self.parts, unread: self.reader.unread, is_off, layout }
    }
}

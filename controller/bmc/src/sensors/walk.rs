//! Which resources a quick and a full pass read.

use serde_json::Value;

use super::{
    part::{Part, PartKind, is_name_of_leak_sensor},
    part_list::PartList,
    reader::{Pace, Reader},
    reading::{Layout, Reading},
};
use crate::{
    Access, BmcError, Redfish, tables,
    transport::{Call, id_of},
    vendors::PartPaths,
    words::ROOT,
};

/// Logs that list only what is wrong now: an iDRAC's, and an XCC's.
const ACTIVE_FAULTS: [&str; 2] = ["FaultList", "ActiveLog"];
/// `Thermal` and `Power` have their sensors in these lists.
const SENSOR_LISTS: [&str; 3] = ["Temperatures", "Fans", "Voltages"];

struct Walk<'a> {
    redfish: &'a Redfish,
    access: &'a Access,
    reader: Reader<'a>,
    layout: Layout,
    systems: Vec<(String, Value)>,
    chassis: Vec<(String, Value)>,
    parts: PartList,
    /// The search for leak detectors takes these from the vendor tables.
    named: PartPaths,
    /// A list of active faults could not be read.
    lacks_events: bool,
}

pub(super) async fn quick(
    redfish: &Redfish,
    access: &Access,
    layout: Option<Layout>,
    pace: &Pace,
) -> Result<Reading, BmcError> {
    let call = redfish.call(access, "reading its health")?;
    let mut walk = Walk::begin(redfish, access, Reader::new(&call, pace), layout).await?;
    let outcome = walk.quick().await;
    walk.end(outcome)
}

pub(super) async fn full(redfish: &Redfish, access: &Access, pace: &Pace) -> Result<Reading, BmcError> {
    let call = redfish.call(access, "reading its sensors")?;
    let mut walk = Walk::begin(redfish, access, Reader::new(&call, pace), None).await?;
    let outcome = walk.full(&call).await;
    walk.end(outcome)
}

async fn named_parts(redfish: &Redfish, access: &Access) -> Result<PartPaths, BmcError> {
    let machine = redfish.recognise(redfish.call(access, "looking for its model")?, access).await?;
    tables::part_paths(&machine).await
}

/// Returns the parts in a list that a resource has within itself.
fn listed_in(path: &str, body: &Value, list: &str, kind: PartKind) -> Vec<Part> {
    let members = body[list].as_array().into_iter().flatten().enumerate();
    members.map(|(at, member)| Part::of(kind, format!("{path}#/{list}/{at}"), member)).collect()
}

/// Returns the sensors in the lists of a `Thermal` or `Power`.
fn sensors_in(path: &str, body: &Value) -> Vec<Part> {
    SENSOR_LISTS.iter().flat_map(|list| listed_in(path, body, list, PartKind::Sensor)).collect()
}

/// Returns the power of the host among a BMC's systems. A board of GPUs is a system too, but has no BIOS.
fn power_of_host(systems: &[(String, Value)]) -> Option<crate::PowerState> {
    let has_bios = |system: &Value| !system["Bios"].is_null();
    let is_any_with_bios = systems.iter().any(|(_, system)| has_bios(system));
    let hosts = systems.iter().map(|(_, system)| system).filter(|system| has_bios(system) || !is_any_with_bios);
    let mut states = hosts.map(|system| &system["PowerState"]);
    let first = states.next()?;
    if states.all(|other| other == first) { serde_json::from_value(first.clone()).ok() } else { None }
}

impl<'a> Walk<'a> {
    async fn begin(
        redfish: &'a Redfish,
        access: &'a Access,
        mut reader: Reader<'a>,
        known: Option<Layout>,
    ) -> Result<Self, BmcError> {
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
        Ok(Self {
            redfish,
            access,
            reader,
            layout,
            systems: Vec::new(),
            chassis: Vec::new(),
            parts: PartList::default(),
            named: PartPaths::default(),
            lacks_events: false,
        })
    }

    /// Leak detectors come first, so that a slow or failing BMC has shown them before the pass is cut off.
    async fn quick(&mut self) -> Result<(), BmcError> {
        for collection in self.layout.leak_detectors.clone() {
            self.read_detectors(&collection).await?;
        }
        for resource in self.layout.leak_sensors.clone() {
            let dead_before = self.reader.dead_links.len();
            let body = self.reader.get(&resource).await?;
            self.add_leak_sensors(resource, &body);
            self.require_links_after(dead_before);
        }
        if self.layout.is_searched && self.reader.failures == 0 {
            self.read_systems().await?;
            self.read_chassis().await?;
        } else {
            self.read_chassis_and_search().await?;
            self.read_systems().await?;
        }
        self.mark_systems_own_chassis();
        self.parts.all.sort_by_key(|part| part.kind);
        Ok(())
    }

    async fn full(&mut self, call: &Call<'_>) -> Result<(), BmcError> {
        self.quick().await?;
        self.read_named_gpus().await?;
        for (_, system) in self.systems.clone() {
            self.parts_of_system(&system).await?;
        }
        for (_, chassis) in self.chassis.clone() {
            self.parts_of_chassis(&chassis).await?;
        }
        if self.parts.may_have_empty_bay() {
            self.find_empty_bays().await?;
        }
        let failures_before = self.reader.failures;
        let managers = self.reader.members(&call.service("Managers").await?).await?;
        for (_, owner) in self.systems.clone().iter().chain(&managers) {
            self.active_faults(owner).await?;
        }
        self.lacks_events = self.systems.is_empty() || self.reader.failures > failures_before;
        Ok(())
    }

    async fn read_systems(&mut self) -> Result<(), BmcError> {
        self.systems = self.reader.members(&self.layout.systems).await?;
        self.parts.add(PartKind::System, &self.systems);
        Ok(())
    }

    async fn read_chassis(&mut self) -> Result<(), BmcError> {
        self.chassis = self.reader.members(&self.layout.chassis).await?;
        self.parts.add(PartKind::Chassis, &self.chassis);
        Ok(())
    }

    async fn read_detectors(&mut self, collection: &str) -> Result<(), BmcError> {
        let dead_before = self.reader.dead_links.len();
        let detectors = self.reader.members(collection).await?;
        self.parts.add(PartKind::LeakDetector, &detectors);
        self.require_links_after(dead_before);
        Ok(())
    }

    /// Counts all but the first dead links as unread. On the way to a leak detector, none is harmless.
    fn require_links_after(&mut self, dead_before: usize) {
        for path in self.reader.dead_links.split_off(dead_before) {
            let why = format!("the BMC does not find {path}");
            self.reader.note_refused(path, why);
        }
    }

    /// Reads the chassis, and those of their leak detectors that are new. Only a complete search forgets a collection.
    async fn read_chassis_and_search(&mut self) -> Result<(), BmcError> {
        self.layout.is_searched = false;
        let failures_before = self.reader.failures;
        self.read_chassis().await?;
        let mut found = Vec::new();
        for (_, chassis) in self.chassis.clone() {
            let Some(collection) = self.detectors_of(&chassis).await? else { continue };
            if !self.layout.leak_detectors.contains(&collection) {
                self.layout.leak_detectors.push(collection.clone());
                self.read_detectors(&collection).await?;
            }
            found.push(collection);
        }
        self.search_named_sensors().await?;
        self.search_sensors().await?;
        if self.reader.failures == failures_before {
            self.layout.leak_detectors.retain(|collection| found.contains(collection));
            self.layout.is_searched = true;
        }
        Ok(())
    }

    /// Adds a resource that is a leak sensor, or those that it has in its lists.
    fn add_leak_sensors(&mut self, path: String, body: &Value) {
        if SENSOR_LISTS.iter().any(|list| body[list].is_array()) {
            for part in sensors_in(&path, body).into_iter().filter(|part| part.is_leak_sensor) {
                self.parts.add_one(part, &Value::Null);
            }
        } else if !body.is_null() {
            self.parts.add_one(Part::of_leak_sensor(path, body), body);
        }
    }

    /// Reads the sensors whose paths speak of leaks. A chassis can have hundreds of others, which a full pass reads.
    async fn search_sensors(&mut self) -> Result<(), BmcError> {
        for (_, chassis) in self.chassis.clone() {
            let Some(collection) = self.reader.path_of(&chassis["Sensors"]) else { continue };
            for path in self.reader.glance_at(&collection).await? {
                if !is_name_of_leak_sensor(id_of(&path)) || self.layout.leak_sensors.contains(&path) {
                    continue;
                }
                let body = self.reader.get(&path).await?;
                let part = Part::of(PartKind::Sensor, path, &body);
                if part.is_leak_sensor && !body.is_null() {
                    self.parts.add_one(part, &body);
                }
            }
        }
        Ok(())
    }

    /// Reads the leak sensors that the vendor tables name for this model.
    async fn search_named_sensors(&mut self) -> Result<(), BmcError> {
        if !self.redfish.vendor_tables.names_parts() {
            return Ok(());
        }
        match Box::pin(named_parts(self.redfish, self.access)).await {
            Ok(named) => self.named = named,
            Err(error) => self.reader.note_unread(error.to_string()),
        }
        for pattern in self.named.leak_sensors.clone() {
            let resources = self.reader.matching(&pattern).await?;
            if resources.is_empty() {
                let why = format!("the BMC shows no leak sensor at {}, which a vendor table names", pattern.as_str());
                self.reader.note_refused(format!("{ROOT}{}", pattern.as_str()), why);
            }
            for (path, body) in resources {
                self.add_leak_sensors(path, &body);
            }
        }
        Ok(())
    }

    async fn read_named_gpus(&mut self) -> Result<(), BmcError> {
        for pattern in self.named.gpus.clone() {
            for (path, body) in self.reader.matching(&pattern).await? {
                self.parts.add_one(Part { is_gpu: true, ..Part::of(PartKind::Processor, path, &body) }, &body);
            }
        }
        Ok(())
    }

    /// Returns the path of a chassis's collection of leak detectors.
    async fn detectors_of(&mut self, chassis: &Value) -> Result<Option<String>, BmcError> {
        let (_, thermal) = self.reader.follow(&chassis["ThermalSubsystem"]).await?;
        let dead_before = self.reader.dead_links.len();
        let (_, detection) = self.reader.follow(&thermal["LeakDetection"]).await?;
        let links = [&detection["LeakDetectors"], &chassis["LeakDetectors"]];
        let collection = links.into_iter().find_map(|link| self.reader.path_of(link));
        if collection.is_none() {
            self.require_links_after(dead_before);
        }
        Ok(collection)
    }

    /// The first chassis that the first system names is as good as that system.
    fn mark_systems_own_chassis(&mut self) {
        let named = self.systems.first().and_then(|(_, system)| self.reader.path_of(&system["Links"]["Chassis"][0]));
        let is_only = self.chassis.len() == 1;
        for part in self.parts.all.iter_mut().filter(|part| part.kind == PartKind::Chassis) {
            part.is_whole = is_only || named.as_ref() == Some(&part.path);
        }
    }

    async fn add_linked(&mut self, kind: PartKind, property: &Value) -> Result<(), BmcError> {
        let resources = self.reader.linked(property).await?;
        self.parts.add(kind, &resources);
        Ok(())
    }

    async fn linked_parts(&mut self, kind: PartKind, property: &Value) -> Result<Vec<Part>, BmcError> {
        let resources = self.reader.linked(property).await?;
        Ok(resources.into_iter().map(|(path, body)| Part::of(kind, path, &body)).collect())
    }

    async fn parts_of_system(&mut self, system: &Value) -> Result<(), BmcError> {
        self.add_linked(PartKind::Processor, &system["Processors"]).await?;
        self.add_linked(PartKind::Memory, &system["Memory"]).await?;
        for (path, storage) in self.reader.linked(&system["Storage"]).await? {
            self.add_linked(PartKind::Drive, &storage["Drives"]).await?;
            self.controllers_of(&path, &storage).await?;
            self.parts.add(PartKind::Storage, &[(path, storage)]);
        }
        Ok(())
    }

    async fn controllers_of(&mut self, path: &str, storage: &Value) -> Result<(), BmcError> {
        let mut newer = self.linked_parts(PartKind::StorageController, &storage["Controllers"]).await?;
        let mut older = listed_in(path, storage, "StorageControllers", PartKind::StorageController);
        // Most controllers have the id 0, so their storage tells them apart.
        let storage_name = Part::of(PartKind::Storage, path.to_owned(), storage).name;
        for controller in newer.iter_mut().chain(&mut older).filter(|controller| controller.name != storage_name) {
            controller.name = format!("{storage_name}/{}", controller.name);
        }
        self.parts.add_both_forms(newer, older);
        Ok(())
    }

    async fn parts_of_chassis(&mut self, chassis: &Value) -> Result<(), BmcError> {
        let first = self.parts.all.len();
        self.add_linked(PartKind::Sensor, &chassis["Sensors"]).await?;
        let (_, subsystem) = self.reader.follow(&chassis["ThermalSubsystem"]).await?;
        for (path, fan) in self.reader.linked(&subsystem["Fans"]).await? {
            let mut part = Part::of(PartKind::Sensor, path, &fan);
            // A fan that stands still has no reading either.
            part.reading = fan["SpeedPercent"]["Reading"].as_f64().or(Some(0.0));
            "%".clone_into(&mut part.unit);
            self.parts.add_to_chassis(first, part);
        }
        let (thermal_path, thermal) = self.reader.follow(&chassis["Thermal"]).await?;
        let (power_path, power) = self.reader.follow(&chassis["Power"]).await?;
        for sensor in sensors_in(&thermal_path, &thermal).into_iter().chain(sensors_in(&power_path, &power)) {
            self.parts.add_to_chassis(first, sensor);
        }
        let (_, subsystem) = self.reader.follow(&chassis["PowerSubsystem"]).await?;
        let mut supplies = self.linked_parts(PartKind::PowerSupply, &subsystem["PowerSupplies"]).await?;
        // Several chassis can share their supplies.
        supplies.retain(|supply| self.parts.all.iter().all(|known| known.path != supply.path));
        self.parts.add_both_forms(supplies, listed_in(&power_path, &power, "PowerSupplies", PartKind::PowerSupply));
        self.add_linked(PartKind::NetworkAdapter, &chassis["NetworkAdapters"]).await?;
        self.add_linked(PartKind::Drive, &chassis["Drives"]).await
    }

    async fn find_empty_bays(&mut self) -> Result<(), BmcError> {
        let mut devices = Vec::new();
        for (_, system) in &self.systems {
            for (_, storage) in self.reader.linked(&system["SimpleStorage"]).await? {
                devices.extend(storage["Devices"].as_array().into_iter().flatten().cloned());
            }
        }
        self.parts.mark_empty_bays(&devices);
        Ok(())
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

    /// Keeps what was read before a BMC has fallen silent, because that can be a leak.
    fn end(mut self, outcome: Result<(), BmcError>) -> Result<Reading, BmcError> {
        match outcome {
            Err(error) if self.parts.all.is_empty() => return Err(error),
            Err(error) => self.reader.note_unread(error.to_string()),
            Ok(()) => {}
        }
        if self.systems.is_empty() && self.reader.unread.is_empty() {
            self.reader.note_unread("the BMC lists no system".to_owned());
        }
        let is_off = self.systems.iter().any(|(_, system)| system["PowerState"].as_str().is_some_and(|it| it != "On"));
        let power = power_of_host(&self.systems);
        if is_off && power == Some(crate::PowerState::On) {
            self.reader.note_unread("one of the BMC's systems is not on, although the host is".to_owned());
        }
        for sensor in self.parts.all.iter().filter(|part| part.is_leak_sensor) {
            self.layout.add_leak_sensor(sensor.path.split('#').next().unwrap_or_default());
        }
        let mut layout = None;
        if !self.parts.all.is_empty() || self.layout.has_leak_detectors() {
            layout = Some(Layout { expand: self.reader.expand, ..self.layout });
        }
        Ok(Reading {
            parts: self.parts.all,
            is_off,
            power,
            layout,
            lacks_events: self.lacks_events,
            ..self.reader.into_reading()
        })
    }
}

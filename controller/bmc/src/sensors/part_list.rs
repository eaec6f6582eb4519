//! The parts that a pass has found. BMCs show many of them twice, and then the graver verdict counts. Pure.

use std::collections::HashMap;

use serde_json::Value;

use super::{
    faults::class_of,
    part::{ABSENT, Part, PartKind},
};
use crate::identity::serial;

#[derive(Default)]
pub(super) struct PartList {
    pub(super) all: Vec<Part>,
    /// These are the paths of the drives, by their serial numbers.
    drives: HashMap<String, String>,
}

impl PartList {
    /// Adds resources of one kind, each with its path.
    pub(super) fn add(&mut self, kind: PartKind, resources: &[(String, Value)]) {
        for (path, body) in resources {
            self.add_one(Part::of(kind, path.clone(), body), body);
        }
    }

    /// Adds the part that this resource describes.
    pub(super) fn add_one(&mut self, part: Part, body: &Value) {
        let first_path =
            if part.kind == PartKind::Drive { self.first_path_of_drive(&part.path, body) } else { part.path.clone() };
        match self.all.iter_mut().find(|known| known.path == first_path) {
            // What a vendor table calls a leak sensor stays one.
            Some(known) if known.is_leak_sensor && !part.is_leak_sensor => {}
            Some(known) => take_graver(known, part),
            None => {
                let property = part.gpu_property(body);
                self.all.push(part);
                self.all.extend(property);
            }
        }
    }

    /// Most BMCs list a drive with its storage and with its chassis, some under two paths.
    fn first_path_of_drive(&mut self, path: &str, body: &Value) -> String {
        let Some(serial) = serial(&body["SerialNumber"]) else { return path.to_owned() };
        self.drives.entry(serial).or_insert_with(|| path.to_owned()).clone()
    }

    /// Adds a part unless the chassis, whose parts begin at `first`, has it as a resource of its own.
    pub(super) fn add_to_chassis(&mut self, first: usize, part: Part) {
        // A quick pass does not compare names, and has to find the same detectors.
        if part.is_leak_sensor {
            return self.add_one(part, &Value::Null);
        }
        let is_it = |known: &Part| known.kind == part.kind && !known.path.contains('#') && known.is_named_like(&part);
        match self.all.iter_mut().skip(first).find(|known| is_it(known)) {
            Some(known) => take_graver(known, part),
            None => self.all.push(part),
        }
    }

    /// Adds parts that a BMC can show in a newer and in an older form. Two lists of one length have the same parts.
    pub(super) fn add_both_forms(&mut self, mut newer: Vec<Part>, older: Vec<Part>) {
        if newer.len() == older.len() {
            for (known, part) in newer.iter_mut().zip(older) {
                take_graver(known, part);
            }
        } else {
            newer.extend(older);
        }
        self.all.extend(newer);
    }

    pub(super) fn may_have_empty_bay(&self) -> bool {
        self.all.iter().any(|part| part.may_be_empty_bay && !part.is_absent())
    }

    /// Takes a blank drive for an empty bay if another drive or one of these devices has its name, and is absent.
    pub(super) fn mark_empty_bays(&mut self, devices: &[Value]) {
        let absent_drives = self.all.iter().filter(|part| part.kind == PartKind::Drive && part.is_absent());
        let mut names: Vec<String> = absent_drives.map(|drive| drive.name.clone()).collect();
        for device in devices.iter().filter(|device| device["Status"]["State"] == ABSENT) {
            names.extend(device["Name"].as_str().map(str::to_owned));
        }
        for bay in self.all.iter_mut().filter(|part| part.may_be_empty_bay && names.contains(&part.name)) {
            ABSENT.clone_into(&mut bay.state);
            bay.health = None;
            bay.message.clear();
        }
    }
}

/// Gives a known part the verdict of its second listing, if that is graver. An empty place stays empty.
fn take_graver(known: &mut Part, second: Part) {
    known.other_paths.push(second.path.clone());
    known.is_gpu |= second.is_gpu;
    let is_graver = match (class_of(known), class_of(&second)) {
        (Some(own), Some(other)) => other < own,
        (Some(_), None) => false,
        (None, Some(_)) => true,
        (None, None) => known.health.is_none() && second.is_judged(),
    };
    if is_graver && !known.is_absent() {
        *known = Part {
            path: known.path.clone(),
            kind: known.kind,
            name: known.name.clone(),
            is_gpu: known.is_gpu,
            other_paths: known.other_paths.clone(),
            ..second
        };
    }
}

//! Plans a change from the configuration and the prior state. `check` then asks the site about it.

use serde_json::Value as Json;

use crate::{
    object::{Object, Value},
    schema::{Attribute, Mode},
};

/// OpenTofu merges warnings that have the same summary, so a summary names its resource.
#[derive(Debug)]
pub(crate) struct Warning {
    pub(crate) summary: String,
    pub(crate) detail: String,
}

/// A resource before and after an update.
#[derive(Debug)]
pub(crate) struct Change {
    pub(crate) prior: Object,
    pub(crate) planned: Object,
}

impl Change {
    /// Returns the keys that the change takes out of a map.
    pub(crate) fn removed_keys(&self, name: &str) -> Vec<String> {
        let former_keys = self.prior.get(name).as_object().into_iter().flat_map(|map| map.keys());
        former_keys.filter(|key| self.planned.get(name).get(key).is_none()).cloned().collect()
    }

    /// Returns true if an attribute changes. One that is not known yet may change, so it counts.
    pub(crate) fn changes(&self, name: &str) -> bool {
        self.prior.value(name) != self.planned.value(name)
    }

    /// Returns those of these attributes that change.
    pub(crate) fn changed(&self, names: &[&'static str]) -> Vec<&'static str> {
        names.iter().copied().filter(|name| self.changes(name)).collect()
    }

    pub(crate) fn id(&self) -> &str {
        self.prior.text("id")
    }
}

/// The plan for a resource that exists.
#[derive(Debug)]
pub(crate) struct Plan {
    pub(crate) change: Change,
    /// The attributes whose change replaces the resource.
    pub(crate) replaced_for: Vec<&'static str>,
    /// The fault with which the replaced resource is given back.
    pub(crate) fault: Option<String>,
    pub(crate) warnings: Vec<Warning>,
}

pub(crate) fn plan_creation(schema: &[Attribute], config: &Object) -> Object {
    let mut planned = Object::default();
    for attribute in schema {
        planned.set_value(attribute.name, wanted(attribute, config).unwrap_or_else(Value::unknown));
    }
    planned
}

pub(crate) fn plan_update(schema: &[Attribute], prior: Object, config: &Object) -> Plan {
    let mut planned = prior.clone();
    let mut replaced_for = Vec::new();
    for attribute in schema {
        let Some(wanted) = wanted(attribute, config) else { continue };
        if matches!(&wanted, Value::Known(json) if (attribute.is_same)(prior.get(attribute.name), json)) {
            continue;
        }
        planned.set_value(attribute.name, wanted);
        if attribute.forces_replacement {
            replaced_for.push(attribute.name);
        }
    }
    if planned != prior {
        forget_status(schema, &mut planned);
    }
    Plan { change: Change { prior, planned }, replaced_for, fault: None, warnings: Vec::new() }
}

/// Any update can change the attributes that tell how a resource is doing.
pub(crate) fn forget_status(schema: &[Attribute], planned: &mut Object) {
    for attribute in schema.iter().filter(|attribute| attribute.mode == Mode::Status) {
        planned.set_value(attribute.name, Value::unknown());
    }
}

/// Returns the value that the configuration asks for, or `None` if it leaves the attribute to the site.
fn wanted(attribute: &Attribute, config: &Object) -> Option<Value> {
    let value = config.value(attribute.name);
    let is_left_out = *value == Value::Known(Json::Null);
    match attribute.mode {
        Mode::Output | Mode::Status => None,
        Mode::SiteDefault | Mode::KeptByDefault if is_left_out => None,
        Mode::EmptyByDefault if is_left_out => Some(Value::Known(attribute.value_type.empty())),
        _ => Some(value.clone()),
    }
}

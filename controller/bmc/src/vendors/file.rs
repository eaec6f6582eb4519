//! Files of models, which add to the vendors' tables or override them.

use std::{path::Path, sync::Arc};

use serde::Deserialize;
use serde_json::Value;

use super::model::{ModelEntry, ModelTable, duplicate};
use crate::Class;

const MAX_FILE_BYTES: u64 = 1 << 20;

/// Models of machines, each with how it is recognised and what it changes in its vendor's tables. Later ones override
/// earlier ones.
#[derive(Debug, Clone)]
pub struct VendorTables(Vec<Arc<ModelTable>>);

/// A file of models cannot be read or is invalid. The message has file, line and cause.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct VendorTablesError(String);

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    #[serde(default, rename = "use")]
    chosen: Vec<Chosen>,
    models: Option<Models>,
}

/// A shipped model that applies only where a file names it.
#[derive(Deserialize)]
#[serde(try_from = "String")]
struct Chosen(ModelTable);

impl TryFrom<String> for Chosen {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        let mut shipped: Vec<ModelTable> =
            yaml::from_str(include_str!("on_request.yaml")).map_err(|error| error.to_string())?;
        if let Some(at) = shipped.iter().position(|model| model.entry().name == name) {
            return Ok(Self(shipped.swap_remove(at)));
        }
        let names: Vec<&str> = shipped.iter().map(|model| model.entry().name.as_str()).collect();
        Err(format!("no entry `{}` is shipped: `use` takes {}", types::excerpt(&name), names.join(", ")))
    }
}

#[derive(Deserialize)]
#[serde(try_from = "Vec<ModelTable>")]
struct Models(VendorTables);

impl TryFrom<Vec<ModelTable>> for Models {
    type Error = String;

    fn try_from(models: Vec<ModelTable>) -> Result<Self, String> {
        if let Some(name) = duplicate(models.iter().map(|model| &model.entry().name)) {
            return Err(format!("two models have the name `{name}`"));
        }
        Ok(Self(VendorTables(models.into_iter().map(Arc::new).collect())))
    }
}

impl VendorTables {
    /// Reads a site's file.
    ///
    /// # Errors
    /// If it cannot be read, or is invalid.
    pub fn read(path: &Path) -> Result<Self, VendorTablesError> {
        Self::of(yaml::read(path, MAX_FILE_BYTES))
    }

    /// The same from its text.
    ///
    /// # Errors
    /// If it is invalid.
    pub fn parse(text: &str) -> Result<Self, VendorTablesError> {
        Self::of(yaml::from_str(text))
    }

    fn of(file: Result<File, yaml::Error>) -> Result<Self, VendorTablesError> {
        let file = file.map_err(|error| VendorTablesError(error.to_string()))?;
        let mut tables = Self(Vec::new());
        for Chosen(model) in file.chosen {
            tables.extend(Self(vec![Arc::new(model)]));
        }
        match file.models {
            Some(Models(models)) => tables.extend(models),
            None if tables.0.is_empty() => {
                return Err(VendorTablesError("a file of vendor tables needs `models` or `use`".to_owned()));
            }
            None => {}
        }
        Ok(tables)
    }

    /// The models that every site has.
    pub(crate) fn built_in() -> Result<Self, VendorTablesError> {
        Self::parse(include_str!("../../../vendors.example.yaml"))
    }

    /// Names of the models.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.entries().map(|entry| entry.name.as_str())
    }

    /// Adds models after these. One with the name of an earlier one replaces it.
    pub(crate) fn extend(&mut self, more: Self) {
        self.0.retain(|model| more.names().all(|name| name != model.entry().name));
        self.0.extend(more.0);
    }

    fn entries(&self) -> impl Iterator<Item = &ModelEntry> {
        self.0.iter().map(|model| model.entry())
    }

    /// The class that a model gives to the BMC with this service root.
    pub(crate) fn class_of(&self, root: &Value) -> Option<Class> {
        let detected = self.entries().filter(|entry| !entry.detect.is_empty() && entry.detect.match_all(root));
        detected.last().map(|entry| entry.vendor)
    }

    /// Whether the service root tells models of this class apart.
    pub(crate) fn detects_models_of(&self, class: Class) -> bool {
        self.entries().any(|entry| entry.vendor == class && !entry.detect.is_empty())
    }

    /// Whether any model says where its leak sensors or GPUs are.
    pub(crate) fn names_parts(&self) -> bool {
        self.entries().any(ModelEntry::names_parts)
    }

    /// The models that a BMC can be, by its class and service root.
    pub(crate) fn candidates(&self, class: Class, root: &Value) -> Vec<&ModelEntry> {
        self.entries().filter(|entry| entry.vendor == class && entry.detect.match_all(root)).collect()
    }
}

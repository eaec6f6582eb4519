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
    models: Models,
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
        file.map(|file| file.models.0).map_err(|error| VendorTablesError(error.to_string()))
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

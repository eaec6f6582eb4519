//! What tests see and change of a vendor's BMC, without a request.

use std::{collections::BTreeMap, sync::Arc};

use serde_json::{Map, Value};

use super::{
    described::merge,
    vendor::{Vendor, VendorState},
    vendor_faults::VendorFaults,
};

/// A simulated BMC of a vendor, on a loopback port of this process. It runs until the runtime that started it ends.
#[derive(Debug, Clone)]
pub struct VendorBmc {
    pub(super) url: String,
    pub(super) vendor: Arc<Vendor>,
}

impl VendorBmc {
    /// Returns true if its system is switched off.
    #[must_use]
    pub fn is_off(&self) -> bool {
        self.vendor.power_state() == super::vendor_power::Power::Off
    }

    /// Vendors of hosts whose BMCs can be detected.
    pub const VENDORS: [&'static str; 8] =
        ["dell", "hpe", "lenovo", "lenovo-ami", "ami", "supermicro", "viking", "grace"];

    /// Where clients reach it.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.url
    }

    /// Changes its faults.
    pub fn set_faults(&self, change: impl FnOnce(&mut VendorFaults)) {
        self.vendor.with(|state| change(&mut state.faults));
    }

    /// The active BIOS attributes.
    #[must_use]
    pub fn attributes(&self) -> Map<String, Value> {
        let bios = format!("{}/Bios", self.vendor.profile.system);
        let read =
            |state: &mut VendorState| state.resources.get(&bios).and_then(|it| it["Attributes"].as_object().cloned());
        self.vendor.with(read).unwrap_or_default()
    }

    /// Returns all resources by their paths.
    #[must_use]
    pub fn resources(&self) -> BTreeMap<String, Value> {
        self.vendor.with(|state| state.resources.clone())
    }

    /// A property of a resource, by path and JSON pointer.
    #[must_use]
    pub fn property(&self, path: &str, pointer: &str) -> Option<Value> {
        self.vendor.with(|state| state.resources.get(path)?.pointer(pointer).cloned())
    }

    /// Changes a property of a resource without a request.
    pub fn set_property(&self, path: &str, pointer: &str, value: impl Into<Value>) {
        self.vendor.with(|state| {
            if let Some(property) = state.resources.get_mut(path).and_then(|resource| resource.pointer_mut(pointer)) {
                *property = value.into();
            }
        });
    }

    /// Adds a resource, or properties to one.
    pub fn add(&self, path: &str, properties: &Value) {
        self.vendor.with(|state| merge(state.resources.entry(path.to_owned()).or_default(), properties));
    }

    /// Removes a resource, or with a JSON pointer one of its properties.
    pub fn remove(&self, path: &str, pointer: &str) {
        self.vendor.with(|state| match pointer.rsplit_once('/') {
            Some((parent, name)) => state.resources.get_mut(path)?.pointer_mut(parent)?.as_object_mut()?.remove(name),
            None => state.resources.remove(path),
        });
    }

    /// Number of received requests.
    #[must_use]
    pub fn requests(&self) -> usize {
        self.vendor.with(|state| state.requests)
    }

    /// Number of requests that are held, and whose clients still wait.
    #[must_use]
    pub fn held(&self) -> usize {
        self.vendor.with(|state| Arc::strong_count(&state.held) - 1)
    }

    /// The active UEFI password.
    #[must_use]
    pub fn uefi_password(&self) -> String {
        self.vendor.with(|state| state.uefi_password.clone())
    }

    /// Changes the active UEFI password without a request.
    pub fn set_uefi_password(&self, password: &str) {
        self.vendor.with(|state| state.uefi_password = password.to_owned());
    }

    /// The password of the BMC's only user.
    #[must_use]
    pub fn password(&self) -> String {
        self.vendor.with(|state| state.password.clone())
    }

    /// Changes name and password of that user, e.g. to the factory defaults.
    pub fn set_login(&self, user: &str, password: &str) {
        self.vendor.with(|state| (state.user, state.password) = (user.to_owned(), password.to_owned()));
    }

    /// Number of boots.
    #[must_use]
    pub fn boots(&self) -> u32 {
        self.vendor.end_boot_if_due();
        self.vendor.with(|state| state.boots)
    }

    /// Refused requests, each with its reason.
    #[must_use]
    pub fn refused(&self) -> Vec<String> {
        self.vendor.with(|state| state.refused.clone())
    }

    /// The body of the last change that was requested at a path.
    #[must_use]
    pub fn last_body(&self, path: &str) -> Option<Value> {
        self.vendor.with(|state| state.bodies.get(path).cloned())
    }

    /// Requests that changed something, in order.
    #[must_use]
    pub fn changes(&self) -> Vec<String> {
        self.vendor.with(|state| state.changes.clone())
    }
}

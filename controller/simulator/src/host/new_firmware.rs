//! Firmware that an emulated BMC has accepted, and that is not active yet.

use axum::http::StatusCode;

/// New firmware for a component.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct NewFirmware {
    /// Id of the component in the inventory.
    pub(super) component: String,
    pub(super) version: String,
}

impl NewFirmware {
    pub(super) fn read(text: &str, between: char) -> Result<Self, UpdateRefusal> {
        let (component, version) = text.split_once(between).ok_or_else(|| refused("The image is corrupt."))?;
        Ok(Self { component: component.to_owned(), version: version.to_owned() })
    }
}

/// Status, message id and message.
pub(crate) type UpdateRefusal = (StatusCode, &'static str, String);

pub(crate) fn refused(message: impl Into<String>) -> UpdateRefusal {
    (StatusCode::BAD_REQUEST, "ActionParameterValueError", message.into())
}

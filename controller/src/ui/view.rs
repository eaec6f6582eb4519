//! What every page is: a value with a title, its HTML and its JSON.

use maud::Markup;
use serde::Serialize;
use store::StoreError;
use tonic::Status;
use types::Timestamp;

/// What a page shows.
pub(super) trait View: Json + Send + Sync {
    fn title(&self) -> String;

    fn html(&self, now: Timestamp) -> Markup;

    /// When it was read, if that was not just now.
    fn read_at(&self) -> Option<Timestamp> {
        None
    }

    /// The address that a browser is sent to instead.
    fn redirect(&self) -> Option<String> {
        None
    }
}

/// Serialisation for trait objects.
pub(super) trait Json {
    fn json(&self) -> serde_json::Result<String>;
}

impl<T: Serialize> Json for T {
    fn json(&self) -> serde_json::Result<String> {
        serde_json::to_string(self)
    }
}

pub(super) fn unavailable(error: StoreError) -> Status {
    Status::unavailable(error.to_string())
}

//! The event log of a vendor's BMC, whose clock was never set. For [`super::vendor`].

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::{Value, json};

use super::described::described;

/// An event log in a profile.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct EventLog {
    /// The collection of logs that it is in.
    of: String,
    id: String,
    /// Its message for a restart.
    restart: String,
}

impl EventLog {
    /// Adds the empty log to a BMC's resources.
    pub(super) fn create(&self, resources: &mut BTreeMap<String, Value>) {
        let log = format!("{}/{}", self.of, self.id);
        resources.insert(self.of.clone(), json!({ "Members": [{ "@odata.id": log }] }));
        resources.insert(log, json!({ "Entries": { "@odata.id": self.entries() } }));
        resources.insert(self.entries(), json!({ "Members": [] }));
    }

    /// Adds the entry for a restart.
    pub(super) fn restarted(&self, resources: &mut BTreeMap<String, Value>) {
        let entry = json!({ "EntryType": "Event", "Created": "1970-01-01T00:00:00Z", "Message": self.restart });
        if let Some(entries) = resources.get_mut(&self.entries()).and_then(|log| log["Members"].as_array_mut()) {
            entries.push(described(&format!("{}/{}", self.entries(), entries.len() + 1), &entry));
        }
    }

    fn entries(&self) -> String {
        format!("{}/{}/Entries", self.of, self.id)
    }
}

//! The newest entries of a BMC's event logs.

use serde_json::Value;
use types::Timestamp;

use super::{
    part::line,
    reader::{Pace, Reader},
};
use crate::{
    BmcError,
    transport::{Call, id_of},
};

const MAX_ENTRIES: usize = 200;
/// Ids of logs with events of the hardware. Others are dumps, journals and logins.
const LOGS: [&str; 8] = ["eventlog", "iml", "lclog", "log1", "platformlog", "sel", "standardlog", "xid"];

/// One event.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct LogEntry {
    /// By the BMC's clock, as it writes it.
    pub created: String,
    /// The id of its log.
    pub log: String,
    /// Its own id.
    pub id: String,
    /// As the BMC words it.
    pub severity: String,
    /// What has happened.
    pub message: String,
}

/// The entries of all logs, newest first.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Log {
    /// At most 200.
    pub entries: Vec<LogEntry>,
    /// Why some could not be read.
    pub unread: Vec<String>,
}

fn time(created: &str) -> Option<Timestamp> {
    created.parse::<prost_types::Timestamp>().ok().map(Into::into)
}

/// Numbers go first, since a BMC's clock can jump.
fn is_newest_first(entries: &[Value]) -> bool {
    let place = |entry: &Value| {
        let id = id_of(entry["@odata.id"].as_str().unwrap_or_default()).parse::<u64>().ok();
        (id, time(entry["Created"].as_str().unwrap_or_default()))
    };
    entries.first().map(place) > entries.last().map(place)
}

pub(super) async fn read(call: &Call<'_>, pace: &Pace) -> Result<Log, BmcError> {
    let mut reader = Reader::new(call, pace);
    reader.root().await?;
    let (mut collections, mut entries) = (Vec::new(), Vec::new());
    for owners in [call.service("Systems").await?, call.service("Managers").await?] {
        for (_, owner) in reader.members(&owners).await? {
            collections.extend(reader.path_of(&owner["LogServices"]).filter(|path| !collections.contains(path)));
        }
    }
    for collection in collections {
        let mut logs = reader.listed(&collection, |_| false).await?;
        logs.retain(|log| reader.path_of(log).is_some_and(|path| LOGS.contains(&&*id_of(&path).to_lowercase())));
        for (path, log) in reader.resolve(logs).await? {
            let Some(all) = reader.path_of(&log["Entries"]) else { continue };
            let mut listed = reader.listed(&all, |some| some.len() >= MAX_ENTRIES && is_newest_first(some)).await?;
            if !is_newest_first(&listed) {
                listed.reverse();
            }
            listed.truncate(MAX_ENTRIES);
            entries.extend(reader.resolve(listed).await?.into_iter().map(|(_, entry)| LogEntry {
                created: line(&entry["Created"], 40),
                log: id_of(&path).to_owned(),
                id: line(&entry["Id"], 40),
                severity: line(&entry["Severity"], 16),
                message: call.without_password(&line(&entry["Message"], 500)),
            }));
        }
    }
    entries.sort_by_cached_key(|entry| std::cmp::Reverse(time(&entry.created)));
    entries.truncate(MAX_ENTRIES);
    Ok(Log { entries, unread: reader.unread })
}

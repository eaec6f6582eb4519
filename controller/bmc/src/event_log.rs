//! Restarts of a machine in the event logs of its BMC. For [`crate::service`].

use serde_json::Value;

use crate::{BmcError, Class, machine::Machine, transport::id_of};

/// Ids of logs with events of the machine. Others, such as dumps and journals, are large and say nothing of restarts.
const LOGS: [&str; 7] = ["eventlog", "iel", "lclog", "log1", "platformlog", "sel", "standardlog"];

/// How BMCs word a restart. Powering on is left out: a log can have that and no restarts.
const RESTARTS: [&str; 8] = [
    // iDRAC, iLO, XCC, GB200, BlueField.
    "cpu resetting",
    "server reset",
    "server is restarted",
    "forcewarmreboot",
    "warm reset",
    // IPMI's events.
    "system restart",
    "host restart",
    "hard reset",
];

/// The newest restart in each log of the system and its manager; `None` if they have no log.
pub(crate) async fn last_restart(machine: &Machine<'_>) -> Result<Option<String>, BmcError> {
    let mut found: Option<Vec<String>> = None;
    let owners = [machine.system().await?, machine.manager().await?];
    let mut collections: Vec<String> = owners.iter().filter_map(|owner| owner.link("LogServices")).collect();
    // On an XCC, both have the same.
    collections.dedup();
    for logs in collections {
        for log in machine.call.members_if_any(&logs).await? {
            let id = id_of(&log).to_ascii_lowercase();
            if (LOGS.contains(&id.as_str()) || id == "auditlog" && machine.class == Class::LenovoXcc)
                && let Some(entries) = machine.call.find(&log).await?.and_then(|log| log.link("Entries"))
                && let Some(page) = machine.call.find(&entries).await?
            {
                found.get_or_insert_default().extend(newest_restart(&page.body));
            }
        }
    }
    Ok(found.map(|found| found.join(", ")))
}

/// The newest restart on the first page of a log, if new entries appear on that page.
fn newest_restart(page: &Value) -> Option<String> {
    let entries = page["Members"].as_array()?;
    let text = |entry: &Value, name: &str| entry[name].as_str().unwrap_or_default().to_owned();
    // Numbers go first, since a BMC's clock can jump.
    let place = |entry: &Value| (text(entry, "Id").parse::<u64>().ok(), text(entry, "Created"));
    if page["Members@odata.nextLink"].is_string() && place(entries.first()?) < place(entries.last()?) {
        return None;
    }
    let is_restart = |entry: &&Value| {
        let message = text(entry, "Message").to_ascii_lowercase();
        RESTARTS.iter().any(|words| message.contains(words))
    };
    let newest = entries.iter().filter(is_restart).max_by_key(|entry| place(entry))?;
    let told = format!("entry {} of {}: {}", text(newest, "Id"), text(newest, "Created"), text(newest, "Message"));
    Some(types::first_chars(&told, 200))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_newest_restart_is_found_in_either_order() {
        let entry = |id, message| json!({ "Id": id, "Created": "noon", "Message": message });
        let (old, new) = (entry("9", "Server reset."), entry("10", "Server reset."));
        let login = entry("11", "Browser login: root");
        let found = Some("entry 10 of noon: Server reset.");
        for (page, expected) in [
            (json!({ "Members": [old, new, login] }), found),
            (json!({ "Members": [login, new, old], "Members@odata.nextLink": "older" }), found),
            (json!({ "Members": [old, new], "Members@odata.nextLink": "newer" }), None),
            (json!({ "Members": [login] }), None),
            (json!({ "Members": null }), None),
        ] {
            assert_eq!(newest_restart(&page).as_deref(), expected, "{page}");
        }
    }
}

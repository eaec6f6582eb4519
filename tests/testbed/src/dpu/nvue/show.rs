//! Output of `nv` for configurations, revisions and objects.

use std::{collections::BTreeMap, fmt::Write as _};

use anyhow::Result;
use serde::Serialize;
use serde_json::json;

use super::{
    Tree,
    daemon::Nvue,
    sessions::{FAMILIES, sessions},
};
use crate::dpu::{Answer, nv_answers::unknown_word};

/// Release that the stand-in reports.
const BUILD: &str = "HBN 3.2.0";

/// `nv config show`.
pub(super) fn config(tree: &Tree, output: &str) -> Answer {
    let header = BTreeMap::from([
        ("model", Tree::Text("BLUEFIELD".into())),
        ("nvue-api-version", Tree::Text("nvue_v1".into())),
        ("rev-id", Tree::Text("1.0".into())),
        ("version", Tree::Text(BUILD.into())),
    ]);
    let header = Tree::Map(header.into_iter().map(|(key, value)| (key.to_owned(), value)).collect());
    print(&[BTreeMap::from([("header", &header)]), BTreeMap::from([("set", tree)])], output)
}

/// `nv config diff`; empty if there is no difference.
pub(super) fn diff(set: Option<Tree>, unset: Option<Tree>, output: &str) -> Answer {
    let parts: Vec<_> = [("unset", unset), ("set", set)]
        .into_iter()
        .filter_map(|(verb, tree)| tree.map(|tree| BTreeMap::from([(verb, tree)])))
        .collect();
    if parts.is_empty() { Answer::default() } else { print(&parts, output) }
}

/// `nv config history` (only applied revisions) and `nv config revision`.
pub(super) fn history(nvue: &Nvue, output: &str, only_applied: bool) -> Answer {
    let revisions = &nvue.revisions;
    let listed = revisions.all().iter().filter(|(_, revision)| !only_applied || revision.applied_at.is_some());
    if output == "json" {
        let mut map = serde_json::Map::new();
        for (id, revision) in listed {
            let entry = json!({
                "state": nvue.word(revision.state),
                "transition": {"issue": {}, "progress": ""},
                "additional-data": {"parent-revision-id": revision.parent.to_string()},
            });
            map.insert(id.to_string(), entry);
        }
        map.insert(
            "applied".into(),
            json!({"additional-data": {"parent-revision-id": revisions.applied().to_string()}}),
        );
        return print(&map, "json");
    }
    let widths = [20, 17, 32, 19, 8, 7, 13, 31];
    let titles = ["Rev ID", "State", "Apply ID", "Apply Date", "Type", "User", "Reason", "Message"];
    let mut text = String::new();
    row(&mut text, &titles, &widths);
    row(&mut text, &widths.map(|width| "-".repeat(width)).each_ref().map(String::as_str), &widths);
    for (id, revision) in listed {
        let (apply_id, date) = match revision.applied_at {
            Some(at) => (format!("rev_{id}_apply_1"), date(at)),
            None => Default::default(),
        };
        let message = format!("Config update by {}", revision.by);
        let how =
            if revision.applied_at.is_some() { ["CLI", &revision.by, "Config update", &message] } else { [""; 4] };
        let [kind, user, reason, message] = how;
        let cells = [&id.to_string(), nvue.word(revision.state), &apply_id, &date, kind, user, reason, message];
        row(&mut text, &cells, &widths);
    }
    Answer::says(text)
}

fn row(text: &mut String, cells: &[&str], widths: &[usize]) {
    for (cell, width) in cells.iter().zip(widths) {
        // Writing to a string cannot fail.
        let _ = write!(text, "{cell:<width$}  ");
    }
    text.truncate(text.trim_end_matches(' ').len());
    text.push('\n');
}

fn date(millis: u64) -> String {
    let seconds = i64::try_from(millis / 1000).unwrap_or_default();
    let text = prost_types::Timestamp { seconds, nanos: 0 }.to_string();
    text.trim_end_matches('Z').replace('T', " ")
}

/// `nv show PATH` for the state of links and sessions; `None` for any other path.
pub(super) fn state(nvue: &Nvue, path: &[String], output: &str) -> Result<Option<Answer>> {
    let keys: Vec<&str> = path.iter().map(String::as_str).collect();
    let answer = match keys.as_slice() {
        ["interface"] => print(&links(nvue)?, output),
        ["vrf", vrf, "router", "bgp", "neighbor"] if output == "auto" => neighbors(nvue, vrf)?,
        _ => return Ok(None),
    };
    let refusal = || Answer::complains(unknown_word(keys.last().copied().unwrap_or_default()));
    Ok(Some(if nvue.scenario.nv.answers.shows_state { answer } else { refusal() }))
}

/// The configured interfaces with their operational state.
pub(super) fn links(nvue: &Nvue) -> Result<serde_json::Value> {
    let link = |(name, body): (&str, &Tree)| {
        let is_shut = body.at(&["link", "state", "down"]).is_some();
        let is_down = is_shut || nvue.scenario.bgp.links_down.iter().any(|link| link == name);
        (name.to_owned(), json!({ "link": { "oper-status": if is_down { "down" } else { "up" } } }))
    };
    Ok(nvue.revisions.running()?.entries(&["interface"]).map(link).collect())
}

/// The table of a VRF's neighbors, with a row for each address family.
fn neighbors(nvue: &Nvue, vrf: &str) -> Result<Answer> {
    let widths = [24, 10, 11, 12];
    let mut text = String::new();
    for session in sessions(nvue.revisions.dir())?.iter().filter(|session| session.vrf == vrf) {
        if text.is_empty() {
            row(&mut text, &["Neighbor", "AS", "State", "Afi-Safi"], &widths);
            row(&mut text, &widths.map(|width| "-".repeat(width)).each_ref().map(String::as_str), &widths);
        }
        let mut families = FAMILIES.iter().filter(|(name, ..)| session.families.contains(name)).map(|it| it.1);
        let (remote_as, state) = (session.remote_as.to_string(), session.state.to_lowercase());
        row(&mut text, &[&session.peer, &remote_as, &state, families.next().unwrap_or_default()], &widths);
        families.for_each(|family| row(&mut text, &["", "", "", family], &widths));
    }
    Ok(Answer::says(if text.is_empty() { "No Data\n".to_owned() } else { text }))
}

/// `nv show PATH`: the running configuration, and a few other objects.
pub(super) fn object(running: &Tree, build: &str, path: &[String], output: &str) -> Answer {
    let keys: Vec<&str> = path.iter().map(String::as_str).collect();
    if keys == ["system"] {
        let hostname = running.text(&["system", "hostname"]).unwrap_or("dpu");
        return print(&json!({"build": build, "hostname": hostname, "uptime": 11051}), output);
    }
    match running.at(&keys) {
        Some(tree) => print(tree, output),
        None => Answer::complains("Error: The requested item does not exist.\n"),
    }
}

fn print(value: &impl Serialize, output: &str) -> Answer {
    let text = if output == "json" {
        serde_json::to_string_pretty(value).map_err(|error| error.to_string())
    } else {
        serde_yaml::to_string(value).map_err(|error| error.to_string())
    };
    match text {
        Ok(text) => Answer::says(format!("{}\n", text.trim_end())),
        Err(error) => Answer::fails(format!("Error: {error}\n")),
    }
}

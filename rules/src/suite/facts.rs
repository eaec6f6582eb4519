//! Builds snapshots from facts by name, for tests of packs.
//!
//! Stored facts are set in the serialised form of the snapshot. Facts that are derived from timestamps are set by
//! choosing the timestamp: an age by subtracting it from now, an order by a timestamp just after or before the other.

use std::collections::BTreeMap;

use serde_yaml::{Mapping, Value as Yaml};

use super::case::{Case, Suite};
use crate::{
    ir::snapshot::{Area, Dpu, FactType, HealthReport, Relation, Snapshot, StoredTimestamp, fact_dictionary},
    suite::read,
};

/// The current time in tests: a day in June 2025.
pub(crate) const NOW: u64 = 1_750_000_000_000_000;
/// Default time in the state: a minute.
const ELAPSED: u64 = 60_000_000;

/// Returns the host of a case. The file and the case add to `facts`, or replace them.
pub(super) fn snapshot(suite: &Suite, case: &Case, mut facts: BTreeMap<String, Yaml>) -> Result<Snapshot, String> {
    let count = case.dpus.unwrap_or(suite.dpus);
    let values = |facts: &BTreeMap<String, Yaml>| facts.values().map(read::count).sum::<usize>();
    let of_dpus = case.of_dpus.values().map(values).sum::<usize>();
    read::check_size(count, values(&suite.dpu), values(&suite.base) + values(&case.facts) + of_dpus)?;
    facts.extend(suite.base.clone());
    facts.extend(case.facts.clone());
    for dpu in 0..count {
        for (name, value) in &suite.dpu {
            facts.insert(format!("dpu{dpu}.{name}"), value.clone());
        }
    }
    for (dpu, of_dpu) in &case.of_dpus {
        let number: Option<usize> = dpu.strip_prefix("dpu").and_then(|number| number.parse().ok());
        if number.is_none_or(|number| number >= count) {
            return Err(format!("`{dpu}` is neither a part of a case nor one of its {count} DPUs"));
        }
        for (name, value) in of_dpu {
            facts.insert(format!("{dpu}.{name}"), value.clone());
        }
    }
    let mut snapshot = from_facts(&facts, count, case.now.unwrap_or(NOW))?;
    for (slot, report) in &case.health {
        store(&mut snapshot, slot, report)?;
    }
    Ok(snapshot)
}

pub(super) fn from_facts(facts: &BTreeMap<String, Yaml>, dpus: usize, now: u64) -> Result<Snapshot, String> {
    read::check_size(dpus, 0, facts.values().map(read::count).sum())?;
    let mut snapshot = Snapshot {
        id: "host0".to_owned(),
        now,
        dpus: (0..dpus)
            .map(|n| Dpu { id: format!("dpu{n}"), name: format!("dpu{n}"), primary: n == 0, ..Dpu::default() })
            .collect(),
        ..Snapshot::default()
    };
    snapshot.host.associated_dpus = i64::try_from(dpus).unwrap_or(i64::MAX);
    let before = |name: &str| facts.get(name).map(|value| ago(name, value, now)).transpose();
    snapshot.state.since = before("state.elapsed")?.unwrap_or(now.saturating_sub(ELAPSED));
    for dpu in &mut snapshot.dpus {
        dpu.state_since = before(&format!("{}.elapsed", dpu.id))?.unwrap_or(snapshot.state.since);
    }
    let mut tree = serde_yaml::to_value(&snapshot).map_err(|error| error.to_string())?;
    for (path, value) in facts {
        let (owner, name) = path.split_once('.').ok_or_else(|| format!("`{path}` is not a fact: write `area.name`"))?;
        let at = owner.strip_prefix("dpu").and_then(|number| number.parse::<usize>().ok());
        let area = match at {
            Some(at) => tree.get_mut("dpus").and_then(|dpus| dpus.get_mut(at)),
            None => tree.get_mut(owner),
        };
        let Some(Yaml::Mapping(area)) = area else { return Err(format!("there is no area `{owner}`")) };
        let kind = if at.is_some() { Dpu::NAME } else { owner };
        set(area, kind, name, truth(kind, name, value).as_ref().unwrap_or(value), &snapshot)?;
    }
    serde_path_to_error::deserialize(tree).map_err(|error| {
        let fact = error.path().to_string().replace("dpus[", "dpu").replacen("].", ".", 1);
        let cause = error.inner().to_string();
        let hint = if cause.ends_with("expected a string") { ": put it in quotes" } else { "" };
        format!("a value does not fit its fact `{fact}`: {cause}{hint}")
    })
}

/// The value of a fact that is true or false, if it has another spelling, such as `yes`.
fn truth(kind: &str, name: &str, value: &Yaml) -> Option<Yaml> {
    let types::Truth(truth) = value.as_str()?.parse().ok()?;
    let is_bool =
        fact_dictionary().iter().any(|fact| (fact.area, fact.name, fact.kind) == (kind, name, FactType::Bool));
    is_bool.then_some(Yaml::Bool(truth))
}

/// Sets one fact in the serialised form of its area.
fn set(area: &mut Mapping, kind: &str, name: &str, value: &Yaml, snapshot: &Snapshot) -> Result<(), String> {
    let key = Yaml::from(name);
    let at_dpu = kind == Dpu::NAME && name == "state";
    if area.contains_key(&key) || at_dpu {
        area.insert(key, value.clone());
        return Ok(());
    }
    let facts = fact_dictionary();
    let fact = facts.iter().find(|fact| (fact.area, fact.name) == (kind, name));
    let Some(StoredTimestamp { timestamp, relation }) = fact.and_then(|fact| fact.source) else {
        let known = facts.iter().filter(|fact| fact.area == kind).map(|fact| fact.name);
        let hint = types::nearest(name, known).map(|near| format!(", did you mean `{near}`?")).unwrap_or_default();
        return Err(format!("there is no fact `{kind}.{name}` that can be set{hint}"));
    };
    let own = area.get("state_since").and_then(Yaml::as_u64);
    let entered = match own {
        Some(since) if relation == Relation::AfterOwnState => since,
        _ => snapshot.state.since,
    };
    let at = match (relation, value) {
        (Relation::Age, Yaml::Null) => None,
        (Relation::Age, value) => Some(ago(&format!("{kind}.{name}"), value, snapshot.now)?),
        (Relation::AfterState | Relation::AfterOwnState | Relation::AfterFailure, value) => {
            let after = value.as_bool().ok_or_else(|| format!("`{kind}.{name}` is true or false"))?;
            Some(if after { entered.saturating_add(1) } else { entered.saturating_sub(1) })
        }
        (Relation::Fresh, value) => {
            let fresh = value.as_bool().ok_or_else(|| format!("`{kind}.{name}` is true or false"))?;
            fresh.then_some(snapshot.now.saturating_add(1))
        }
        // Set before all others, as they are relative to it.
        (Relation::InState, _) => return Ok(()),
    };
    area.insert(Yaml::from(timestamp), at.map_or(Yaml::Null, Yaml::from));
    Ok(())
}

/// The timestamp of a number of seconds ago.
fn ago(name: &str, value: &Yaml, now: u64) -> Result<u64, String> {
    let timestamp = value.as_u64().map(|seconds| now.saturating_sub(seconds.saturating_mul(1_000_000)));
    timestamp.ok_or_else(|| {
        let text = serde_yaml::to_string(value).unwrap_or_default();
        format!("`{name}` is a whole number of seconds, not {}", text.trim())
    })
}

/// Stores a health report: `host_replace`, `host:SOURCE`, `rack_replace`, `rack:SOURCE`, `dpu0_replace`, `dpu0_agent`,
/// `dpu0:SOURCE`.
fn store(snapshot: &mut Snapshot, slot: &str, report: &HealthReport) -> Result<(), String> {
    let mut report = report.clone();
    if let Some((owner, source)) = slot.split_once(':') {
        report.source = source.to_owned();
        let merges = match owner {
            "host" => &mut snapshot.health.merges,
            "rack" => &mut snapshot.health.rack_merges,
            dpu => &mut dpu_named(snapshot, dpu)?.health.merges,
        };
        merges.insert(source.to_owned(), report);
        return Ok(());
    }
    let place = match slot {
        "host_replace" => &mut snapshot.health.replace,
        "rack_replace" => &mut snapshot.health.rack_replace,
        _ => match slot.split_once('_') {
            Some((dpu, "replace")) => &mut dpu_named(snapshot, dpu)?.health.replace,
            Some((dpu, "agent")) => &mut dpu_named(snapshot, dpu)?.health.agent,
            _ => return Err(format!("`{slot}` is not a place for a health report: `dpu0_agent`, `host:source`, …")),
        },
    };
    *place = Some(report);
    Ok(())
}

fn dpu_named<'s>(snapshot: &'s mut Snapshot, name: &str) -> Result<&'s mut Dpu, String> {
    snapshot.dpus.iter_mut().find(|dpu| dpu.id == name).ok_or_else(|| format!("the case has no `{name}`"))
}

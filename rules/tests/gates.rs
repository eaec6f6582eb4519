//! The table of readiness gates in `gates.yaml`: every combination has exactly one row, and the shipped pack agrees.
#![allow(clippy::unwrap_used, reason = "helpers are called by tests alone")]

use std::collections::BTreeMap;

use rules::{Decision, DpuHealth, Expectation, HostHealth, Snapshot};
use serde::Deserialize;

type Named<T> = BTreeMap<String, T>;
type Facts = Named<serde_yaml::Value>;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Table {
    rows: Vec<String>,
    sets: Named<Vec<String>>,
    outcomes: Named<Expectation>,
    state: Named<State>,
    dpus: Named<Vec<bool>>,
    versions: Named<Facts>,
    host_report: Named<HostHealth>,
    dpu_report: Named<DpuHealth>,
    bypass: Named<Facts>,
    base: Facts,
    dpu: Facts,
}

#[derive(Deserialize)]
struct State {
    path: String,
    next: String,
}

fn table() -> Table {
    serde_yaml::from_str(include_str!("gates.yaml")).unwrap()
}

fn names<T>(values: &Named<T>) -> Vec<&str> {
    values.keys().map(String::as_str).collect()
}

/// Every way to take one value from each column.
fn product<'t>(columns: &[Vec<&'t str>]) -> Vec<[&'t str; 6]> {
    let mut all: Vec<Vec<&'t str>> = vec![Vec::new()];
    for column in columns {
        all =
            all.iter().flat_map(|start| column.iter().map(move |value| [&start[..], &[*value][..]].concat())).collect();
    }
    all.into_iter().map(|values| values.try_into().unwrap()).collect()
}

impl Table {
    fn columns(&self) -> [Vec<&str>; 6] {
        [
            names(&self.state),
            names(&self.dpus),
            names(&self.versions),
            names(&self.host_report),
            names(&self.dpu_report),
            names(&self.bypass),
        ]
    }

    /// The combinations that a row matches, and its outcome.
    fn expand<'t>(&'t self, row: &'t str) -> (Vec<[&'t str; 6]>, &'t str) {
        let cells: Vec<&str> = row.split_whitespace().collect();
        assert_eq!(cells.len(), 7, "cells of `{row}`");
        let mut columns = self.columns();
        for (column, cell) in columns.iter_mut().zip(&cells).filter(|(_, cell)| **cell != "*") {
            let mut values: Vec<&str> = Vec::new();
            for word in cell.split(',') {
                match self.sets.get(word) {
                    Some(set) => values.extend(set.iter().map(String::as_str)),
                    None => values.push(word),
                }
            }
            assert!(values.iter().all(|value| column.contains(value)), "`{cell}` of `{row}` is not in {column:?}");
            *column = values;
        }
        (product(&columns), cells[6])
    }

    /// A host whose DPUs are healthy.
    fn host(&self, state: &str, dpus: &str, versions: &str, bypass: &str) -> Snapshot {
        let primaries = &self.dpus[dpus];
        let mut facts = self.base.clone();
        facts.insert("state.path".to_owned(), self.state[state].path.as_str().into());
        facts.extend(self.bypass[bypass].clone());
        for at in 0..primaries.len() {
            let mut own = self.dpu.clone();
            if at + 1 == primaries.len() {
                own.extend(self.versions[versions].clone());
            }
            facts.extend(own.into_iter().map(|(name, value)| (format!("dpu{at}.{name}"), value)));
        }
        let mut host = Snapshot::from_facts(&facts, primaries.len()).unwrap();
        for (dpu, primary) in host.dpus.iter_mut().zip(primaries) {
            dpu.primary = *primary;
            dpu.health = self.dpu_report["healthy"].clone();
        }
        host
    }

    /// The decision in words, unless it is the outcome.
    fn difference(&self, state: &str, outcome: &str, decision: &Decision) -> Option<String> {
        let none = Expectation::default();
        let expected = if outcome == "go" { &none } else { &self.outcomes[outcome] };
        let stays = |kind: &str, part: Option<&str>, gate: Option<&str>, reason: &str| {
            let agrees = gate == expected.gate.as_deref() && part.is_some_and(|part| reason.contains(part));
            (!agrees).then(|| format!("{kind} at {}: {reason}", gate.unwrap_or("no gate")))
        };
        match decision {
            Decision::Go(go) if outcome == "go" && go.to.as_str() == self.state[state].next => None,
            Decision::Go(go) => Some(format!("go {}", go.to)),
            Decision::Wait(wait) => stays("wait", expected.wait.as_deref(), wait.gate.as_deref(), &wait.reason),
            Decision::Error(fault) => stays("error", expected.error.as_deref(), fault.gate.as_deref(), &fault.reason),
            Decision::Delete(_) => Some("delete".to_owned()),
        }
    }
}

#[test]
fn every_combination_has_exactly_one_row() {
    let table = table();
    let mut rows: BTreeMap<_, Vec<&str>> = product(&table.columns()).into_iter().map(|one| (one, Vec::new())).collect();
    for row in &table.rows {
        for combination in table.expand(row).0 {
            rows.entry(combination).or_default().push(row.as_str());
        }
    }
    rows.retain(|_, rows| rows.len() != 1);
    let faults: Vec<String> =
        rows.iter().map(|(one, rows)| format!("{} has the rows {rows:?}", one.join(" "))).collect();
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[test]
fn the_pack_decides_as_the_table_says() {
    let pack = testbed::workspace().join("rules/managed_host");
    let rules = rules::load_pack(&pack).map_err(|faults| faults.to_string()).unwrap();
    let table = table();
    // Building a snapshot takes far longer than deciding, so combinations that differ only in reports share one.
    let mut hosts: BTreeMap<[&str; 4], Snapshot> = BTreeMap::new();
    let mut differences = Vec::new();
    for row in &table.rows {
        let (combinations, outcome) = table.expand(row);
        for combination in combinations {
            let [state, dpus, versions, host_report, dpu_report, bypass] = combination;
            let host = hosts
                .entry([state, dpus, versions, bypass])
                .or_insert_with(|| table.host(state, dpus, versions, bypass));
            host.health = table.host_report[host_report].clone();
            if let Some(dpu) = host.dpus.last_mut() {
                dpu.health = table.dpu_report[dpu_report].clone();
            }
            if let Some(found) = table.difference(state, outcome, &rules.decide(host).decision) {
                differences.push(format!("{}: expected {outcome}, found {found}", combination.join(" ")));
            }
        }
    }
    assert!(differences.is_empty(), "{}\n{} differences", differences.join("\n"), differences.len());
}

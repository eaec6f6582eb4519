//! Scenarios as data: what the controller answers, what fails on the DPU, and what is seen after each pass. The files in
//! `scenarios/` are tables of them; [`play_all`] plays those of one file.

mod look;
mod play;

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_yaml::{Mapping, Value};
use testbed::{Fault, NvAnswers};

pub(crate) use play::play_all;

/// A scenario as it is written: with cases, for each of which it is played. `$name` in it stands for a value of the case.
#[derive(Deserialize)]
struct Written {
    scenario: String,
    /// Tables of cases by name. With more than one, all combinations are played.
    #[serde(default)]
    cases: Vec<BTreeMap<String, BTreeMap<String, Value>>>,
    #[serde(flatten)]
    story: Mapping,
}

/// A scenario that can be played.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Story {
    /// What the DPU runs at first: `V1`, if nothing is said, or `nothing`.
    #[serde(default = "v1")]
    start: String,
    /// The agent's configuration, over that of [`Dpu`](super::sim::Dpu). `{dpu}` stands for the DPU's directory, also in files
    /// and alerts, `{bin}` for that of the simulated commands.
    #[serde(default)]
    settings: serde_json::Value,
    /// NVUE is reached by its REST interface.
    #[serde(default)]
    rest: bool,
    /// How NVUE answers where the sources are silent.
    #[serde(default)]
    answers: NvAnswers,
    /// Files that the DPU has at first.
    #[serde(default)]
    files: BTreeMap<String, String>,
    steps: Vec<Step>,
}

fn v1() -> String {
    "V1".into()
}

/// What happens before a pass, and what is seen after it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Step {
    /// What the controller answers from now on.
    controller: Option<Answer>,
    /// Faults of the DPU's commands from now on; an empty list ends all.
    faults: Option<Vec<Fault>>,
    /// What else is wrong with the DPU from now on.
    dpu: Option<testbed::Scenario>,
    /// Files of the DPU that somebody writes, or removes with `null`.
    #[serde(default)]
    files: BTreeMap<String, Option<String>>,
    /// Files that were last written so many seconds ago.
    #[serde(default)]
    aged: BTreeMap<String, u64>,
    /// Commands that somebody runs on the DPU, where nothing fails for them.
    #[serde(default)]
    somebody: Vec<String>,
    /// A new agent takes over, which knows only the files of the one before.
    #[serde(default)]
    restart: bool,
    /// The same, with its configuration changed for good.
    settings: Option<serde_json::Value>,
    /// Somebody wants whatever failed to be tried at once.
    #[serde(default)]
    hurried: bool,
    /// The pass comes when the one before it said, and not at once.
    #[serde(default)]
    in_time: bool,
    /// How often `then` is to hold, each time after a pass.
    #[serde(default = "once")]
    passes: usize,
    /// At most so many passes until `then` holds. What is reported has to run after each of them.
    within: Option<usize>,
    /// The agent is killed as soon as a command hangs, and `then` is what is seen without it.
    #[serde(default)]
    killed: bool,
    #[serde(default)]
    then: Seen,
}

fn once() -> usize {
    1
}

/// What a controller answers.
#[derive(Deserialize)]
#[serde(untagged)]
enum Answer {
    /// `V2`: the second configuration; `NotFound` and the like: an error.
    Plain(String),
    /// A configuration with other values at some places, given as JSON pointers.
    Changed { like: String, change: BTreeMap<String, serde_json::Value> },
}

/// What is seen after a pass. What is not named may be anything, but what is reported as running has to run.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Seen {
    healthy: Option<bool>,
    /// The version that the controller was last told to run: `V1`, or `nothing`.
    reported: Option<String>,
    /// Texts in the error that was reported; `none` if there is none.
    error: Option<Texts>,
    /// Texts that are not in it.
    error_without: Option<Texts>,
    /// What NVUE and the DHCP server run: `V1`, `isolated` or `nothing`.
    runs: Option<String>,
    /// What NVUE alone runs.
    nvue: Option<String>,
    /// What the DHCP server alone serves.
    dhcp: Option<String>,
    /// NVUE has a change on trial.
    trial: Option<bool>,
    /// NVUE has a pending revision.
    pending: Option<bool>,
    /// Probe and target of all alerts that were reported.
    alerts: Option<Vec<String>>,
    /// Number of reports in this pass.
    reports: Option<usize>,
    /// Values in the last report, by JSON pointer.
    report: BTreeMap<String, serde_json::Value>,
    /// Values in the status file, by JSON pointer.
    status: BTreeMap<String, serde_json::Value>,
    /// All commands that were run in this pass, without those that only probe.
    commands: Option<Vec<String>>,
    /// How many of them have this text.
    ran: BTreeMap<String, usize>,
    /// All commands that only probe.
    probes: Option<Vec<String>>,
    /// How many of them have this text.
    probed: BTreeMap<String, usize>,
    /// Files of the DPU with texts in them, or `null` for those that are not there.
    files: BTreeMap<String, Option<Texts>>,
    /// Files that the agent wrote in this pass.
    written: Option<Vec<String>>,
    /// A text that is neither in the last report nor in the status file.
    secret: Option<String>,
    /// Longest time until the next pass.
    next_within_secs: Option<f64>,
}

/// One text or several.
#[derive(Debug, Deserialize)]
#[serde(untagged)]
enum Texts {
    One(String),
    All(Vec<String>),
}

impl Texts {
    fn iter(&self) -> impl Iterator<Item = &str> {
        match self {
            Self::One(text) => std::slice::from_ref(text),
            Self::All(texts) => texts,
        }
        .iter()
        .map(String::as_str)
    }
}

/// The scenarios of a file, each with its cases, by name.
fn read(text: &str) -> Vec<(String, Story)> {
    let mut document: Value = serde_yaml::from_str(text).unwrap();
    document.apply_merge().unwrap();
    let written: Vec<Written> = serde_yaml::from_value(document).unwrap();
    written.into_iter().flat_map(played).collect()
}

/// A scenario once for each combination of its cases.
fn played(Written { scenario, cases, story }: Written) -> Vec<(String, Story)> {
    let mut all = vec![(scenario, BTreeMap::new())];
    for table in cases {
        let with = |(title, values): (String, BTreeMap<String, Value>)| {
            let case = |(name, more): (&String, &BTreeMap<String, Value>)| {
                (format!("{title}, {name}"), values.clone().into_iter().chain(more.clone()).collect())
            };
            table.iter().map(case).collect::<Vec<_>>()
        };
        all = all.into_iter().flat_map(with).collect();
    }
    let story = Value::Mapping(story);
    let read = |(title, values): (String, BTreeMap<String, Value>)| {
        let story = serde_yaml::from_value(filled(&story, &values)).unwrap_or_else(|fault| panic!("{title}: {fault}"));
        (title, story)
    };
    all.into_iter().map(read).collect()
}

/// A story with the values of a case in place of their names.
fn filled(story: &Value, values: &BTreeMap<String, Value>) -> Value {
    match story {
        Value::String(text) => match text.strip_prefix('$') {
            Some(name) => values.get(name).unwrap_or_else(|| panic!("no case gives `{name}`")).clone(),
            None => story.clone(),
        },
        Value::Sequence(items) => items.iter().map(|item| filled(item, values)).collect(),
        Value::Mapping(map) => {
            Value::Mapping(map.iter().map(|(key, value)| (filled(key, values), filled(value, values))).collect())
        }
        other => other.clone(),
    }
}

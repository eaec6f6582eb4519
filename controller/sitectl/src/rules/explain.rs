//! `sitectl rules explain` and `sitectl rules snapshot-example`.

use std::{
    collections::BTreeMap,
    io,
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

use rules::{Snapshot, StatePath};

use super::pack::{Pack, no_state};
use crate::{arguments::pair, explain, failure::Failure, output::Format};

#[derive(clap::Args)]
pub(crate) struct Explain {
    #[command(flatten)]
    pack: Pack,
    /// Snapshot as YAML or JSON, `-` for standard input
    #[arg(long, value_name = "FILE")]
    snapshot: PathBuf,
}

#[derive(clap::Args)]
pub(crate) struct Example {
    /// State of the host
    state: String,
    #[command(flatten)]
    pack: Pack,
    /// Number of its DPUs
    #[arg(long, default_value_t = 2)]
    dpus: usize,
    /// Sets a fact, e.g. `instance.present=true` or `dpu0.instance_observed=true`; may be repeated
    #[arg(long = "fact", value_name = "NAME=VALUE", value_parser = pair)]
    facts: Vec<(String, String)>,
}

impl Explain {
    pub(super) fn run(&self, format: Format) -> Result<String, Failure> {
        let rules = self.pack.load()?;
        let text = read(&self.snapshot)?;
        let path = self.snapshot.display();
        // JSON is also YAML.
        let snapshot: Snapshot =
            yaml::from_str(&text).map_err(|error| Failure::Refused(format!("{path} is not a snapshot: {error}")))?;
        if !rules.has_state(&snapshot.state.path) {
            return Err(no_state(&rules, self.pack.name(), snapshot.state.path.as_str()));
        }
        let mut told = app::explanation(rules.explain(&snapshot), &snapshot, rules.hash());
        told.boots = app::explanation::boot_choice(&rules, &snapshot);
        let now = SystemTime::UNIX_EPOCH + Duration::from_micros(snapshot.now);
        format.answer(&told, |told| explain::text(told, now))
    }
}

impl Example {
    pub(super) fn run(&self, format: Format) -> Result<String, Failure> {
        let path = StatePath::from(self.state.as_str());
        // Without the rules, any name is accepted.
        if self.pack.dir().is_some_and(Path::is_dir) {
            let rules = self.pack.load()?;
            if !rules.has_state(&path) {
                return Err(no_state(&rules, self.pack.name(), &self.state));
            }
        }
        let value = |text: &str| serde_yaml::from_str(text).unwrap_or_else(|_| serde_yaml::Value::from(text));
        let facts: BTreeMap<_, _> = self.facts.iter().map(|(name, text)| (name.clone(), value(text))).collect();
        let dpus = self.dpus.min(16);
        let mut snapshot = Snapshot::from_facts(&facts, dpus).map_err(Failure::Usage)?;
        snapshot.state.path = path;
        match format {
            Format::Json => format.answer(&snapshot, |_| String::new()),
            _ => serde_yaml::to_string(&snapshot)
                .map(|text| text.trim_end().to_owned())
                .map_err(|error| Failure::Refused(format!("cannot write the snapshot: {error}"))),
        }
    }
}

fn read(path: &Path) -> Result<String, Failure> {
    const MAX_BYTES: u64 = 64 << 20;
    let fault = |error: io::Error| Failure::Usage(format!("cannot read {}: {error}", path.display()));
    if path.as_os_str() == "-" {
        let bytes = types::read_within(io::stdin(), MAX_BYTES).map_err(fault)?;
        return types::decode_text(&bytes).map_err(|error| fault(error.into()));
    }
    types::read_document(path, MAX_BYTES).map_err(fault)
}

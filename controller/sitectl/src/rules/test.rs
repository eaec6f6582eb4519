//! `sitectl rules test`: runs a pack's tests, once or after every change, or adds one from a live host.

use std::{
    fs,
    io::{self, Write as _},
    path::Path,
    time::Duration,
};

use app::{Proofs, rule_packs::TestRun};
use proto::site::HostRef;
use rules::{CaseResult, Diagnostic, Snapshot, SuiteResult};

use super::{check, pack::Pack, proving::Proving, test_report};
use crate::{
    connect::{Controller, ControllerArgs},
    failure::Failure,
    output::{Format, shown_error},
};

/// How often `--watch` reads the pack. That takes about a millisecond, and works with every editor and file system.
const LOOK_EVERY: Duration = Duration::from_millis(300);

#[derive(clap::Args)]
pub(crate) struct Test {
    #[command(flatten)]
    pack: Pack,
    /// Also fails if a branch (arm) is not covered by a test
    #[arg(long)]
    covered: bool,
    /// Only the cases whose name or file contains this, in any case, and no proofs
    #[arg(long, value_name = "TEXT", conflicts_with_all = ["covered", "baseline", "strict"])]
    filter: Option<String>,
    /// Runs them again whenever a file of the pack changes
    #[arg(long)]
    watch: bool,
    /// Adds a case with the facts that this host has now, and what the pack decides for them
    #[arg(long, value_name = "HOST", conflicts_with_all = ["covered", "filter", "watch", "baseline", "strict"])]
    record: Option<String>,
    #[command(flatten)]
    proving: Proving,
}

/// The results of the tests, with the faults and warnings of the proofs.
#[derive(serde::Serialize)]
struct Report<'a> {
    #[serde(flatten)]
    tests: &'a SuiteResult,
    /// The shipped cases that the site's rules decide otherwise.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    notes: &'a [CaseResult],
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    faults: &'a [Diagnostic],
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<Diagnostic>,
}

fn failed_case(fault: &Diagnostic) -> CaseResult {
    CaseResult {
        file: "rules check".to_owned(),
        name: fault.place.to_string(),
        failure: Some(fault.to_string()),
        decided_by: None,
    }
}

impl Test {
    pub(super) async fn run(&self, controller: &ControllerArgs, format: Format) -> Result<String, Failure> {
        match &self.record {
            Some(_) if format == Format::Junit => Err(Failure::Usage("--record runs no tests to report".to_owned())),
            Some(host) => self.record(host, controller.connect().await?, format).await,
            None if self.watch => Ok(self.watch(self.pack.own_dir()?, format).await),
            None => self.once(format),
        }
    }

    fn once(&self, format: Format) -> Result<String, Failure> {
        self.pack.warn_of_unread_files();
        let rules = match format {
            Format::Json => self.pack.check().map_err(|faults| check::as_json(&faults.diagnostics))?,
            Format::Junit => self.pack.check().map_err(|faults| {
                let cases = faults.diagnostics.iter().map(failed_case);
                Failure::Found(test_report::junit(&cases.collect::<Vec<_>>()))
            })?,
            _ => self.pack.load()?,
        };
        let files = self.pack.tests()?;
        if self.pack.dir().is_none() {
            let _ = writeln!(io::stderr(), "there are no rules here, so the built-in pack is tested");
        }
        let mut run =
            TestRun::of(&rules, &Vec::from_iter(files.iter().map(|(name, text)| (name.as_str(), text.as_str()))));
        if self.filter.is_none() {
            run = run.with_shipped_cases(&rules);
        }
        let TestRun { mut result, mut notes, .. } = run;
        if let Some(filter) = &self.filter {
            let part = filter.to_lowercase();
            // A file that cannot be read has no names, and may have the case that is meant.
            let is_meant = |case: &CaseResult| {
                format!("{}: {}", case.file, case.name).to_lowercase().contains(&part)
                    || (case.name.is_empty() && case.failure.is_some())
            };
            result.cases.retain(is_meant);
            notes.retain(is_meant);
            result.untested.clear();
            if result.cases.is_empty() && notes.is_empty() {
                return Err(Failure::NotFound(format!("no case has `{filter}` in its name or that of its file")));
            }
        }
        let proofs =
            if self.filter.is_some() { Proofs::default() } else { self.proving.prove_unless_shipped(&rules)? };
        let faults = proofs.check(&rules).err().unwrap_or_default().diagnostics;
        let text = match format {
            Format::Junit => {
                let missed_arms = if self.covered { result.untested.as_slice() } else { &[] };
                let untested = missed_arms.iter().map(|arm| CaseResult {
                    file: "coverage".to_owned(),
                    name: arm.at.clone(),
                    failure: Some(format!("no test reaches {} in {}", arm.arm, arm.state)),
                    decided_by: None,
                });
                let cases = result.cases.iter().cloned().chain(untested).chain(faults.iter().map(failed_case));
                test_report::junit(&cases.collect::<Vec<_>>())
            }
            _ => format.answer(
                &Report { tests: &result, notes: &notes, faults: &faults, warnings: proofs.unproved() },
                |_| {
                    let mut paragraphs = Vec::from_iter(test_report::notes(&notes));
                    paragraphs.push(test_report::text(&result, self.filter.is_some()));
                    paragraphs.extend(self.proving.findings(&rules, &proofs));
                    paragraphs.join("\n\n")
                },
            )?,
        };
        if result.passed() && faults.is_empty() && (result.untested.is_empty() || !self.covered) {
            return Ok(text);
        }
        Err(Failure::Found(text))
    }

    /// Ends when nobody reads the output any more.
    async fn watch(&self, dir: &Path, format: Format) -> String {
        let read = || app::read_pack_dir(dir).map_err(|error| error.to_string());
        loop {
            let tested = read();
            let text = self.once(format).unwrap_or_else(|failure| failure.to_string());
            let text =
                if io::IsTerminal::is_terminal(&io::stdout()) { shown_error(&text) } else { types::printable(&text) };
            if writeln!(io::stdout(), "{text}").is_err() {
                return String::new();
            }
            let _ = writeln!(io::stderr(), "watching {}; Ctrl-C ends it\n", dir.display());
            // Until two looks agree: an editor can be halfway through a file, or through several.
            let mut last = tested.clone();
            loop {
                tokio::time::sleep(LOOK_EVERY).await;
                let before = std::mem::replace(&mut last, read());
                if last == before && last != tested {
                    break;
                }
            }
        }
    }

    async fn record(&self, host: &str, mut controller: Controller, format: Format) -> Result<String, Failure> {
        let (rules, failure) = (self.pack.load()?, controller.failure());
        let live =
            controller.site.get_host_snapshot(HostRef { host: host.to_owned() }).await.map_err(failure)?.into_inner();
        let snapshot: Snapshot = serde_json::from_str(&live.snapshot).map_err(|error| {
            Failure::Refused(format!("the controller has facts that this sitectl does not know: {error}"))
        })?;
        let name = format!("{} in {}", live.host, snapshot.state.path);
        let case = rules.record_case(&name, &snapshot).map_err(|why| Failure::Refused(format!("{name}: {why}")))?;
        // Whoever added the host has chosen its name.
        let stem = live.host.replace(|letter: char| !letter.is_ascii_alphanumeric(), "-");
        let dir = self.pack.own_dir()?.join("tests");
        let mut paths = (1..).map(|number| dir.join(format!("recorded-{stem}-{number}.yaml")));
        let path = paths.find(|path| fs::symlink_metadata(path).is_err()).unwrap_or_default();
        fs::create_dir_all(&dir)
            .and_then(|()| fs::File::create_new(&path)?.write_all(case.as_bytes()))
            .map_err(|error| Failure::Refused(format!("cannot write {}: {error}", path.display())))?;
        let expected = case.split_once("\n  expect:\n").map(|(_, expected)| expected.trim_end()).unwrap_or_default();
        format.answer(&serde_json::json!({ "file": path.display().to_string(), "name": name }), |_| {
            format!("{} has the case `{name}`, and expects what these rules decide:\n{expected}", path.display())
        })
    }
}

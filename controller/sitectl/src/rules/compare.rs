//! `sitectl rules diff` and `sitectl rules replay --from`.

use std::path::{Path, PathBuf};

use proto::site::{HostHistory, Transition};
use rules::{Decision, RuleSet, Snapshot, diff};
use serde::Serialize;

use super::{
    differences::{for_any_host, in_terms_of_site, text},
    pack::Pack,
    stored,
};
use crate::{
    connect::ControllerArgs,
    failure::Failure,
    output::{Format, clock, table},
};

#[derive(clap::Args)]
pub(crate) struct Diff {
    /// Directories of the old and the new pack; a single one is compared with the site's active pack
    #[arg(value_name = "DIR", num_args = 1..=2, required = true)]
    dirs: Vec<PathBuf>,
    /// Shows only what changes for any host in the shipped states, with an example of each; also as JSON
    #[arg(long)]
    consequences: bool,
}

impl Diff {
    pub(super) async fn run(mut self, controller: &ControllerArgs, format: Format) -> Result<String, Failure> {
        let pack = Pack::at(self.dirs.pop().unwrap_or_default());
        pack.warn_of_unread_files();
        let new = pack.load()?;
        let old = match self.dirs.pop() {
            Some(dir) => Pack::at(dir).load()?,
            None => stored::load(&stored::fetch(&mut controller.connect().await?, "").await?)
                .map_err(|faults| Failure::Refused(format!("this sitectl cannot load the active pack\n\n{faults}")))?,
        };
        if self.consequences {
            let told = |one: &rules::Consequence| {
                format!("{}\n{}", one.what, one.test.as_deref().unwrap_or_default()).trim().to_owned()
            };
            return format.answer(&app::compare_packs(&old, &new), |all| match &all.consequences[..] {
                [] => app::consequences_in_words(&old, &new, all).join("\n"),
                some => some.iter().map(told).collect::<Vec<_>>().join("\n\n"),
            });
        }
        format.answer(&diff(&old, &new), |changes| {
            if let Some(of_site) = in_terms_of_site(&old, &new) {
                return of_site;
            }
            let consequences = || app::consequences_in_words(&old, &new, &app::compare_packs(&old, &new));
            let text = text(&old, &new, changes);
            if changes.is_empty() { text } else { format!("{}\n\n{text}", for_any_host(&consequences())) }
        })
    }
}

/// A transition that these rules would not have made in the same way.
#[derive(Debug, PartialEq, Eq, Serialize)]
struct Otherwise {
    at: String,
    state: String,
    was: String,
    would_be: String,
}

#[derive(Debug, PartialEq, Eq, Serialize)]
struct Replayed {
    replayed: usize,
    without_snapshot: usize,
    otherwise: Vec<Otherwise>,
}

/// Replays the transitions of one host's history in a file.
pub(super) fn replay_file(rules: &RuleSet, from: &Path, format: Format) -> Result<String, Failure> {
    let path = from.display();
    let text = types::read_document(from, 256 << 20)
        .map_err(|error| Failure::Usage(format!("cannot read {path}: {error}")))?;
    let history: HostHistory =
        serde_json::from_str(&text).map_err(|error| Failure::Usage(format!("{path} is not a history: {error}")))?;
    format.answer(&replay(rules, &history.transitions)?, |done| {
        let rows =
            done.otherwise.iter().map(|one| [clock(&one.at), one.state.clone(), one.was.clone(), one.would_be.clone()]);
        let rows = table(["AT", "STATE", "WAS", "WOULD BE"], rows.collect(), "");
        let (all, otherwise) = (done.replayed, done.otherwise.len());
        let without = match done.without_snapshot {
            0 => String::new(),
            without => format!("; {without} have no snapshot"),
        };
        format!("{rows}\n{otherwise} of {all} transitions would differ{without}").trim_start().to_owned()
    })
}

fn replay(rules: &RuleSet, transitions: &[Transition]) -> Result<Replayed, Failure> {
    let mut done = Replayed { replayed: 0, without_snapshot: 0, otherwise: Vec::new() };
    // The history is newest first, the output oldest first.
    for step in transitions.iter().rev() {
        if step.snapshot.is_empty() {
            done.without_snapshot += 1;
            continue;
        }
        let snapshot: Snapshot = serde_json::from_str(&step.snapshot)
            .map_err(|error| Failure::Refused(format!("the snapshot of {} cannot be read: {error}", step.at)))?;
        done.replayed += 1;
        let would_be = match rules.decision(&snapshot) {
            Decision::Go(go) if go.to.as_str() == step.to => continue,
            Decision::Go(go) => format!("go {}", go.to),
            Decision::Wait(wait) => format!("wait: {}", wait.reason),
            Decision::Error(fault) => format!("error: {}", fault.reason),
            Decision::Delete(_) => "delete".to_owned(),
        };
        let was = format!("go {}", step.to);
        done.otherwise.push(Otherwise { at: step.at.clone(), state: step.from.clone(), was, would_be });
    }
    Ok(done)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    const PACK: &str = r#"
        initial("Ready");
        state("Ready").no_sla().go("Taken").when(|h| h.instance.present).wait("Nobody wants it");
        state("Taken").no_sla().go("Ready").unless(|h| h.instance.present).wait("Somebody has it");
    "#;

    fn rules(text: &str) -> RuleSet {
        rules::load_files([("a.rhai".to_owned(), text.to_owned())], &rules::LoadOptions::default()).unwrap()
    }

    fn step(from: &str, to: &str, present: bool) -> Transition {
        let facts =
            BTreeMap::from([("state.path".to_owned(), from.into()), ("instance.present".to_owned(), present.into())]);
        let snapshot = serde_json::to_string(&Snapshot::from_facts(&facts, 0).unwrap()).unwrap();
        Transition { from: from.into(), to: to.into(), snapshot, ..Transition::default() }
    }

    #[test]
    fn replays_agree_or_show_where_rules_differ() {
        let history = [step("Taken", "Ready", false), step("Ready", "Taken", true), Transition::default()];
        let same = replay(&rules(PACK), &history).unwrap();
        assert_eq!(same, Replayed { replayed: 2, without_snapshot: 1, otherwise: vec![] });
        let other = rules(
            &PACK.replace(r#".unless(|h| h.instance.present).wait("S"#, r#".when(|h| h.host.never_locked).wait("S"#),
        );
        let done = replay(&other, &history).unwrap();
        let expected = Otherwise {
            at: String::new(),
            state: "Taken".into(),
            was: "go Ready".into(),
            would_be: "wait: Somebody has it".into(),
        };
        assert_eq!(done.otherwise, [expected]);
    }
}

//! `sitectl rules show` and `pull`: the packs that a controller has, and which of them a directory was made from.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};

use proto::site::{GetRulePackRequest, ListRulePacksRequest, RuleFile, RulePackFiles};
use store::{PackFile, Store};

use super::differences;
use crate::{
    backup::read_config,
    connect::{Controller, ControllerArgs},
    failure::Failure,
    output::{Format, table},
};

/// File of a pulled directory with [`revision`]s, one in each line: the pack that it was made from, and the one that
/// was last tried from it in a canary, which may have become the active one since.
const ORIGIN: &str = ".pulled";

/// Lines that are shown before and after the wanted one.
const AROUND: usize = 5;

#[derive(clap::Args)]
pub(crate) struct Show {
    /// Hash of the pack, or a prefix of it [default: the active pack]
    hash: Option<String>,
    /// A file of the pack, or a place in it as `host explain` names it; without it, the files are listed
    #[arg(value_name = "FILE[:LINE]")]
    place: Option<String>,
}

#[derive(clap::Args)]
pub(crate) struct Pull {
    /// Directory to write the pack to, which has to be new or empty
    dir: PathBuf,
    /// Read it from the database that this configuration of the controller names, when no controller starts
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
}

pub(super) async fn fetch(controller: &mut Controller, hash: &str) -> Result<RulePackFiles, Failure> {
    let (failure, request) = (controller.failure(), GetRulePackRequest { hash: hash.to_owned() });
    Ok(controller.site.get_rule_pack(request).await.map_err(failure)?.into_inner())
}

impl Show {
    pub(super) async fn run(self, mut controller: Controller, format: Format) -> Result<String, Failure> {
        let (hash, place) = match (self.hash, self.place) {
            (Some(place), None) if !place.bytes().all(|letter| letter.is_ascii_hexdigit()) => (None, Some(place)),
            both => both,
        };
        let pack = fetch(&mut controller, &hash.unwrap_or_default()).await?;
        let Some(place) = place else {
            let row = |file: &RuleFile| [file.path.clone(), file.text.lines().count().to_string()];
            let files = table(["FILE", "LINES"], pack.files.iter().map(row).collect(), "");
            return format.answer(&pack, |pack| format!("rules {}\n\n{files}", pack.hash));
        };
        let (path, line) = place.split_once(':').map_or((&*place, None), |(path, line)| (path, Some(line)));
        let named = |path: &str| pack.files.iter().find(|file| file.path == path);
        let file = named(path).or_else(|| named(&format!("{}{path}", rules::SHIPPED_DIR))).ok_or_else(|| {
            let known: Vec<&str> = pack.files.iter().map(|file| file.path.as_str()).collect();
            Failure::NotFound(format!(
                "rules {:.12} have no file `{path}`{}",
                pack.hash,
                types::did_you_mean(path, &known)
            ))
        })?;
        let text = line.map_or_else(|| Ok(file.text.trim_end().to_owned()), |line| excerpt(file, line))?;
        format.answer(file, |_| text)
    }
}

fn excerpt(file: &RuleFile, line: &str) -> Result<String, Failure> {
    let count = file.text.lines().count();
    let wanted = line.parse::<usize>().ok().filter(|line| (1..=count).contains(line));
    let wanted =
        wanted.ok_or_else(|| Failure::NotFound(format!("{} has lines 1 to {count}, not `{line}`", file.path)))?;
    let lines = (1_usize..).zip(file.text.lines()).filter(|(number, _)| number.abs_diff(wanted) <= AROUND);
    let lines = lines.map(|(number, text)| format!("{} {number:4}  {text}", if number == wanted { '>' } else { ' ' }));
    Ok(lines.collect::<Vec<_>>().join("\n"))
}

/// The active pack in the database of a configuration.
async fn read_active(config: &Path) -> Result<RulePackFiles, Failure> {
    let inspected = Store::inspect(&read_config(config)?.database).await;
    let inspected = inspected.map_err(|error| Failure::Refused(error.to_string()))?;
    let pack = inspected.and_then(|inspected| inspected.active_pack);
    let pack = pack.ok_or_else(|| Failure::NotFound("the database has no rules".to_owned()))?;
    let files = pack.files.into_iter().map(|file| RuleFile { path: file.path, text: file.text });
    Ok(RulePackFiles { hash: pack.hash, files: files.collect() })
}

impl Pull {
    pub(super) async fn run(self, controller: &ControllerArgs, format: Format) -> Result<String, Failure> {
        let dir = self.dir.display();
        if fs::read_dir(&self.dir).is_ok_and(|mut entries| entries.next().is_some()) {
            return Err(Failure::Usage(format!("{dir} is not empty: pull into a new directory")));
        }
        let mut pack = match &self.config {
            Some(config) => read_active(config).await?,
            None => fetch(&mut controller.connect().await?, "").await?,
        };
        pack.files.retain(|file| !app::rule_packs::is_shipped_layer(&file.path));
        // Whoever applied the pack has chosen the paths.
        if let Some(file) = pack.files.iter().find(|file| !is_within_pack(&file.path)) {
            return Err(Failure::Refused(format!("the pack has a file `{}`, which is not safe to write", file.path)));
        }
        let write = || -> io::Result<()> {
            fs::create_dir_all(self.dir.join("tests"))?;
            pack.files.iter().try_for_each(|file| fs::write(self.dir.join(&file.path), &file.text))?;
            // Without a controller, the pack can only come back by a start, which does not update this file.
            match self.config {
                Some(_) => Ok(()),
                None => fs::write(self.dir.join(ORIGIN), format!("{}\n", revision(&pack))),
            }
        };
        write().map_err(|error| Failure::Refused(format!("cannot write to {dir}: {error}")))?;
        format.answer(&serde_json::json!({ "hash": pack.hash }), |_| format!("rules {:.12} are in {dir}", pack.hash))
    }
}

fn is_within_pack(path: &str) -> bool {
    let name = path.strip_prefix("tests/").unwrap_or(path);
    !name.contains(['/', '\\']) && (name.ends_with(".rhai") || name.ends_with(".yaml"))
}

/// The revisions in a directory's [`ORIGIN`]; none if it was not pulled.
fn origins(dir: &Path) -> Result<Vec<String>, Failure> {
    let path = dir.join(ORIGIN);
    if !path.exists() {
        return Ok(Vec::new());
    }
    let text = types::read_document(&path, 1 << 20);
    let text = text.map_err(|error| Failure::Usage(format!("cannot read {}: {error}", path.display())))?;
    Ok(text.split_whitespace().map(str::to_owned).collect())
}

/// Names a pack with its tests: `HASH+TESTS`.
fn revision(pack: &RulePackFiles) -> String {
    format!("{}+{}", pack.hash, tests_digest(&pack.files))
}

/// The hash of a [`revision`], and its tests if it names them.
fn parts(revision: &str) -> (&str, Option<&str>) {
    revision.split_once('+').map_or((revision, None), |(hash, tests)| (hash, Some(tests)))
}

fn tests_digest(files: &[RuleFile]) -> String {
    app::tests_digest(&pack_files(files))
}

pub(super) fn pack_files(files: &[RuleFile]) -> Vec<PackFile> {
    files.iter().map(|file| PackFile { path: file.path.clone(), text: file.text.clone() }).collect()
}

pub(super) fn load(pack: &RulePackFiles) -> Result<rules::RuleSet, rules::LoadError> {
    let scripts = pack.files.iter().filter(|file| file.path.ends_with(".rhai"));
    rules::load_files(scripts.map(|file| (file.path.clone(), file.text.clone())), &Default::default())
}

/// The [`revision`] that the pack `hash` of these `files` in `dir` is applied onto; empty if neither `onto` nor the
/// directory names one. Fails with the changes that would be lost if other rules or tests are active. The controller
/// checks that again when it applies the pack.
pub(super) async fn base(
    controller: &mut Controller,
    dir: &Path,
    hash: &str,
    files: &[RuleFile],
    onto: Option<String>,
) -> Result<String, Failure> {
    let mut bases = onto.map_or_else(|| origins(dir), |onto| Ok(vec![onto]))?;
    if let [_, tried] = &bases[..] {
        let failure = controller.failure();
        let history = controller.site.list_rule_packs(ListRulePacksRequest {}).await.map_err(failure)?.into_inner();
        let last = history.canaries.iter().find(|canary| canary.hash == parts(tried).0);
        // If the pack from before a promoted canary is active, somebody has rolled it back.
        if last.is_some_and(|last| last.status == "promoted") {
            bases.remove(0);
        }
    }
    let Some((first, _)) = bases.first().map(|base| parts(base)) else { return Ok(String::new()) };
    let active = fetch(controller, "").await?;
    let (tests, own_tests) = (tests_digest(&active.files), tests_digest(files));
    let keeps_rules = active.hash == hash || bases.iter().any(|base| active.hash.starts_with(parts(base).0));
    let keeps_tests = tests == own_tests || bases.iter().any(|base| parts(base).1.is_none_or(|base| base == tests));
    if keeps_rules && keeps_tests {
        return Ok(revision(&active));
    }
    let mut changes = Vec::new();
    if !keeps_rules {
        changes.push(match fetch(controller, first).await.map(|base| load(&base).ok().zip(load(&active).ok())) {
            Ok(Some((old, new))) => differences::text(&old, &new, &rules::diff(&old, &new)),
            Ok(None) => "this sitectl cannot load the two packs to compare them".to_owned(),
            Err(failure) => failure.to_string(),
        });
    }
    if !keeps_tests {
        changes.push(lost_tests(&active.files, files));
    }
    let since = match keeps_rules {
        true => "other tests are active than those that they were made from".to_owned(),
        false => format!("they were made from {first:.12}, but {:.12} are active", active.hash),
    };
    Err(Failure::Refused(format!(
        "the rules are not activated: {since}, whose changes would be lost\n\n{}\n\n\
         make your changes again after `sitectl rules pull`, or take over these and apply with --onto {:.12}+{tests}",
        changes.join("\n"),
        active.hash,
    )))
}

/// The files of tests in which the active pack differs from one's own, with the cases that only it has in this form.
/// The controller keeps only the newest tests of a pack, so one's own changes of cases are among them.
fn lost_tests(active: &[RuleFile], own: &[RuleFile]) -> String {
    fn tests(files: &[RuleFile]) -> BTreeMap<&str, &str> {
        files.iter().filter(|file| file.path.starts_with("tests/")).map(|file| (&*file.path, &*file.text)).collect()
    }
    let cases = |text: &str| {
        let file: serde_yaml::Value = yaml::from_str(text).unwrap_or_default();
        file["cases"].as_sequence().cloned().unwrap_or_default()
    };
    let (active, own) = (tests(active), tests(own));
    let mut lines = Vec::new();
    for (path, text) in active.iter().filter(|(path, text)| own.get(*path) != Some(*text)) {
        let known = own.get(path).map(|text| cases(text));
        lines.push(if known.is_some() { format!("~ {path} differs from yours") } else { format!("+ {path}") });
        let lost = cases(text).into_iter().filter(|case| known.as_ref().is_none_or(|known| !known.contains(case)));
        lines.extend(
            lost.map(|case| format!("    case {}", types::one_line(case["name"].as_str().unwrap_or_default()))),
        );
    }
    lines.extend(own.keys().filter(|path| !active.contains_key(*path)).map(|path| format!("- {path} is only yours")));
    lines.join("\n")
}

/// Notes in a pulled directory that its pack was accepted, so that the next change there is applied onto it.
pub(super) fn note_accepted(dir: &Path, onto: &str, new: &str, is_canary: bool) -> Result<(), Failure> {
    let path = dir.join(ORIGIN);
    if !path.exists() {
        return Ok(());
    }
    let text = if is_canary { format!("{onto}\n{new}\n") } else { format!("{new}\n") };
    fs::write(&path, text).map_err(|error| {
        Failure::Refused(format!("rules {new:.12} are accepted, but {} cannot be written: {error}", path.display()))
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_rules_and_tests_are_written() {
        for (path, is_written) in [
            ("ready.rhai", true),
            ("tests/ready.yaml", true),
            ("../ready.rhai", false),
            ("/etc/ready.rhai", false),
            ("tests/../../ready.yaml", false),
            (".profile", false),
        ] {
            assert_eq!(super::is_within_pack(path), is_written, "{path}");
        }
    }
}

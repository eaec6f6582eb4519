//! `sitectl rules upgrade`: moves a site's directory to this release's rules, or merges their corrections into a whole pack.

use std::{
    collections::BTreeMap,
    fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use app::{
    FileMerge, MergeOutcome, ShippedPack,
    rule_packs::{TestRun, extension_of, site_directory_of, texts_after},
};
use atomic_write_file::AtomicWriteFile;
use serde::Serialize;
use store::PackFile;

use super::{proving::Proving, test_report};
use crate::{failure::Failure, output::Format};

#[derive(clap::Args)]
pub(crate) struct Upgrade {
    /// Directory of the pack
    dir: PathBuf,
    /// Release whose shipped rules the pack is based on, such as 0.3.0 [default: its `based_on` line, or else the closest match]
    #[arg(long, value_name = "RELEASE")]
    from: Option<String>,
    /// Turns a whole pack into a site's directory, or names the edits that prevent that
    #[arg(long)]
    to_site_directory: bool,
    /// Only show what would change
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    proving: Proving,
}

/// Texts by their path within a pack.
type Files = BTreeMap<String, String>;

#[derive(Default, Serialize)]
struct Report {
    /// The release that the pack was made from; none if it is this build.
    from: Option<&'static str>,
    /// The files are a site's directory afterwards.
    is_site_directory: bool,
    /// Files that are changed, added or removed.
    changed: Vec<String>,
    /// What the operator has to decide.
    conflicts: Vec<String>,
    /// Functions that keep their former meaning, because the site's own lines use them.
    kept_functions: Vec<&'static str>,
    diff: String,
    /// The result of the merged pack's tests and proofs, or its errors. They are not run while there are conflict markers.
    tests: Option<String>,
    passed: bool,
    /// Where the pack is as it was before.
    backup: Option<PathBuf>,
}

impl Upgrade {
    pub(super) fn run(&self, format: Format) -> Result<String, Failure> {
        let dir = self.dir.display();
        let own = app::read_pack_dir(&self.dir).map_err(|error| Failure::Usage(error.to_string()))?;
        if let Some(PackFile { path, .. }) = own.iter().find(|file| has_markers(&file.text)) {
            return Err(Failure::Refused(format!("{dir}/{path} still has conflict markers: resolve them first")));
        }
        let before = by_path(own.clone());
        let (after, mut report) = match extension_of(&own) {
            Some((_, release)) => self.move_directory(&before, release)?,
            None => self.upgrade_pack(&own)?,
        };
        let removed = before.keys().filter(|path| !after.contains_key(*path));
        for path in after.keys().chain(removed).filter(|path| before.get(*path) != after.get(*path)) {
            report.changed.push(path.clone());
            report.diff += &diff(path, &before, &after);
        }
        if !after.values().any(|text| has_markers(text)) {
            let (passed, tests) = test(&after, &self.proving)?;
            (report.passed, report.tests) = (passed && report.conflicts.is_empty(), Some(tests));
        }
        if !self.dry_run && !report.changed.is_empty() {
            let backup = back_up(&self.dir, &before)
                .map_err(|error| Failure::Refused(format!("cannot write to {dir}, so nothing has changed: {error}")))?;
            for path in &report.changed {
                replace(&self.dir.join(path), after.get(path)).map_err(|error| {
                    let backup = backup.display();
                    Failure::Refused(format!("cannot write {dir}/{path}: {error}; put back the files of {backup}"))
                })?;
            }
            report.backup = Some(backup);
        }
        let text = format.answer(&report, |report| self.text(report))?;
        if report.passed { Ok(text) } else { Err(Failure::Found(text)) }
    }

    /// Returns a site's files with this release in their `extends` lines. Nothing else of them changes.
    fn move_directory(&self, files: &Files, release: &str) -> Result<(Files, Report), Failure> {
        let dir = self.dir.display();
        if self.from.is_some() {
            return Err(Failure::Usage(format!("--from is for whole packs: {dir} says that it extends {release}")));
        }
        let current = ShippedPack::CURRENT_RELEASE;
        let origin = ShippedPack::of_release(release).ok_or_else(|| {
            Failure::Refused(format!(
                "{dir} extends release `{release}`, which this sitectl of {current} does not know"
            ))
        })?;
        let mut moved = files.clone();
        for (_, text) in moved.iter_mut().filter(|(path, _)| path.ends_with(".rhai")) {
            *text = rules::with_release(text, current);
        }
        Ok((moved, Report { from: origin.release(), is_site_directory: true, ..Report::default() }))
    }

    /// Returns a whole pack with the corrections of this release, as a site's directory if that is asked for.
    fn upgrade_pack(&self, own: &[PackFile]) -> Result<(Files, Report), Failure> {
        let origin = self.origin(own)?;
        let (merged, conflicts) = merged(own, &origin.upgrade(own));
        let report = Report {
            from: origin.release(),
            conflicts: conflicts.iter().map(|conflict| format!("{}: {}", conflict.path, conflict.why)).collect(),
            kept_functions: origin.kept_functions(&pack_files(&merged)),
            ..Report::default()
        };
        if !self.to_site_directory {
            return Ok((merged, report));
        }
        let split = match conflicts.as_slice() {
            [] => site_directory_of(&pack_files(&merged)),
            conflicts => Err(conflicts.iter().map(first_upgrade).collect()),
        };
        let files = split.map_err(|obstacles| {
            let dir = self.dir.display();
            let edits = obstacles.join("\n  ");
            Failure::Refused(format!("{dir} cannot become a site's directory, and is unchanged:\n  {edits}"))
        })?;
        Ok((by_path(files), Report { is_site_directory: true, ..report }))
    }

    fn origin(&self, own: &[PackFile]) -> Result<ShippedPack, Failure> {
        let releases = Vec::from_iter(ShippedPack::release_numbers()).join(", ");
        match &self.from {
            Some(name) => ShippedPack::of_release(name)
                .ok_or_else(|| Failure::Usage(format!("--from: there is no release `{name}`; known are {releases}"))),
            None => ShippedPack::origin_of(own).ok_or_else(|| {
                let dir = self.dir.display();
                let is_stated = own.iter().any(|file| rules::stated_releases(&file.text).next().is_some());
                let why = if is_stated {
                    "states several releases with `based_on`, or one that this sitectl cannot take from that line:"
                } else {
                    "has little in common with the shipped rules: if it was made from them,"
                };
                Failure::Refused(format!("{dir} {why} name the release with --from ({releases})"))
            }),
        }
    }

    fn text(&self, report: &Report) -> String {
        let dir = self.dir.display();
        let release = ShippedPack::CURRENT_RELEASE;
        let verdict = if report.passed { "passes its tests and proofs" } else { "NEEDS CORRECTIONS" };
        let mut lines = vec![format!("{dir} {verdict} with the rules of release {release}")];
        let is_up_to_date = report.changed.is_empty() && report.conflicts.is_empty();
        match report.from {
            _ if report.is_site_directory => lines.push(match (report.changed.is_empty(), self.dry_run) {
                (true, _) => format!("{dir} is up to date: it extends release {release}"),
                (false, true) => format!("{dir} would have only the site's files, and extend release {release}"),
                (false, false) => format!("{dir} has only the site's files, and now extends release {release}"),
            }),
            from if !is_up_to_date => {
                let release = from.unwrap_or(release);
                let verb = if self.dry_run { "would change" } else { "changed" };
                let count = report.changed.len();
                lines.push(report.diff.clone());
                lines.push(format!("{dir} comes from release {release}; files that {verb}: {count}"));
            }
            _ => lines.push(format!(
                "{dir} is up to date with the shipped rules; `--from RELEASE --dry-run` shows corrections that you have \
                 declined in a conflict"
            )),
        }
        lines.extend(report.backup.iter().map(|backup| format!("the former pack is in {}", backup.display())));
        for name in &report.kept_functions {
            lines.push(format!("`{name}` keeps its former meaning, because your own lines use it"));
        }
        lines.extend(report.conflicts.iter().map(|conflict| format!("CONFLICT {conflict}")));
        lines.extend(report.tests.clone());
        if report.backup.is_some() {
            lines.push(match report.passed {
                true => format!("the site's rules stay as they are until `sitectl rules apply {dir}`"),
                false => format!("correct the pack, then run `sitectl rules test {dir}`"),
            });
        }
        lines.join("\n")
    }
}

/// A file about which the operator has to decide.
struct Conflict {
    path: String,
    why: String,
}

/// Returns the files after a merge, and its conflicts. A change that has no file to go into is written as a patch.
fn merged(own: &[PackFile], merges: &[FileMerge]) -> (Files, Vec<Conflict>) {
    let texts = texts_after(own, merges).into_iter();
    let mut files: Files = texts.map(|(path, text)| (path.to_owned(), text.to_owned())).collect();
    let mut conflicts = Vec::new();
    for FileMerge { path, outcome } in merges {
        let why = match outcome {
            MergeOutcome::Merged(_) | MergeOutcome::Removed => continue,
            MergeOutcome::Conflict(_) => "it has markers; `ours` are your lines, `theirs` the shipped ones".to_owned(),
            MergeOutcome::KeptEdited => "it is no longer shipped, but stays since you have edited it".to_owned(),
            // Whoever has deleted tests does not need their changes.
            MergeOutcome::NotApplied(_) if path.starts_with("tests/") => continue,
            MergeOutcome::NotApplied(patch) => {
                files.insert(format!("{path}.rej"), patch.clone());
                format!("you have deleted or renamed it; its changes are in {path}.rej")
            }
        };
        conflicts.push(Conflict { path: path.clone(), why });
    }
    (files, conflicts)
}

/// Words a conflict of the merge as an obstacle, for a pack that has not been written.
fn first_upgrade(Conflict { path, .. }: &Conflict) -> String {
    format!(
        "{path}: your edit conflicts with this release; upgrade without --to-site-directory, and resolve that first"
    )
}

fn by_path(files: Vec<PackFile>) -> Files {
    files.into_iter().map(|file| (file.path, file.text)).collect()
}

fn pack_files(files: &Files) -> Vec<PackFile> {
    files.iter().map(|(path, text)| PackFile { path: path.clone(), text: text.clone() }).collect()
}

fn has_markers(text: &str) -> bool {
    text.trim_start_matches('\u{feff}').lines().any(|line| line.starts_with("<<<<<<< "))
}

fn diff(path: &str, before: &Files, after: &Files) -> String {
    let [old, new] = [before, after].map(|files| files.get(path).map_or(String::new(), |text| text.replace('\r', "")));
    let mut options = diffy::DiffOptions::new();
    options.set_original_filename(format!("a/{path}")).set_modified_filename(format!("b/{path}"));
    options.create_patch(&old, &new).to_string()
}

/// Whether the pack loads and passes its tests and proofs, and the report on that.
fn test(files: &Files, proving: &Proving) -> Result<(bool, String), Failure> {
    match app::load_pack_files(pack_files(files)) {
        Err(faults) => Ok((false, app::draw_faults(&faults, false).join("\n\n"))),
        Ok(rules) => {
            let tests = files.iter().filter(|(path, _)| path.starts_with("tests/"));
            let tests = Vec::from_iter(tests.map(|(path, text)| (path.as_str(), text.as_str())));
            let TestRun { result, notes, .. } = TestRun::of(&rules, &tests);
            let proofs = proving.prove_unless_shipped(&rules)?;
            let passed = result.cases.iter().all(|case| case.failure.is_none()) && proofs.check(&rules).is_ok();
            let mut paragraphs = Vec::from_iter(test_report::notes(&notes));
            paragraphs.push(test_report::text(&result, true));
            paragraphs.extend(proving.findings(&rules, &proofs));
            Ok((passed, paragraphs.join("\n\n")))
        }
    }
}

/// Writes the files to a new directory within `dir`, where they are not a part of the pack.
fn back_up(dir: &Path, files: &Files) -> io::Result<PathBuf> {
    let mut names = (1..).map(|number| dir.join(format!(".before-upgrade-{number}")));
    let backup = names.find(|path| fs::symlink_metadata(path).is_err()).unwrap_or_default();
    files.iter().try_for_each(|(path, text)| replace(&backup.join(path), Some(text)))?;
    Ok(backup)
}

/// Writes a file whole or not at all, or removes it. A link stays, and its target gets the text.
fn replace(path: &Path, text: Option<&String>) -> io::Result<()> {
    let Some(text) = text else { return fs::remove_file(path) };
    path.parent().map(fs::create_dir_all).transpose()?;
    let mut file = AtomicWriteFile::open(path.canonicalize().unwrap_or_else(|_| path.to_owned()))?;
    file.write_all(text.as_bytes())?;
    file.commit()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn first_release(edit: impl Fn(&str, String) -> Option<String>) -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        for PackFile { path, text } in ShippedPack::of_release("0.1.0").unwrap().files() {
            if let Some(text) = edit(&path, text) {
                replace(&dir.path().join(path), Some(&text)).unwrap();
            }
        }
        dir
    }

    fn upgrade(dir: &Path, dry_run: bool) -> Result<String, String> {
        let upgrade =
            Upgrade { dir: dir.to_owned(), from: None, to_site_directory: false, dry_run, proving: Proving::default() };
        upgrade.run(Format::Table).map_err(|failure| failure.to_string())
    }

    #[test]
    fn an_edited_pack_of_the_first_release_becomes_the_current_one_with_the_edit() {
        let edit = |text: String| text.replace("\"max_new_fw_resets\", 5);", "\"max_new_fw_resets\", 5); // ours");
        let dir = first_release(|_, text| Some(edit(text)));
        let before = app::read_pack_dir(dir.path()).unwrap();
        let told = upgrade(dir.path(), true).unwrap();
        assert!(told.contains("+++ b/scout.rhai") && told.ends_with("tests, 0 failed"), "{told}");
        assert_eq!(app::read_pack_dir(dir.path()).unwrap(), before);

        upgrade(dir.path(), false).unwrap();
        let current = ShippedPack::current().files();
        let wanted = Vec::from_iter(current.iter().cloned().map(|file| PackFile { text: edit(file.text), ..file }));
        assert!(wanted != current && app::read_pack_dir(dir.path()).unwrap() == wanted);
        assert_eq!(app::read_pack_dir(&dir.path().join(".before-upgrade-1")).unwrap(), before);
        assert!(upgrade(dir.path(), false).unwrap().contains("is up to date"));
    }

    #[test]
    fn a_rule_that_interrupts_tenants_fails_the_upgrade_which_names_its_exemption() {
        let dir = first_release(|_, text| Some(text));
        let rule = r#"any_state("leak").within("Assigned/Ready")
            .wait("Leak").when(|h| "leak=yes" in h.host.labels).does("redfish.power_off");"#;
        fs::write(dir.path().join("leak.rhai"), rule).unwrap();
        let told = upgrade(dir.path(), false).unwrap_err();
        let (_, after_tests) = told.rsplit_once("tests, 0 failed").unwrap();
        for part in ["leak.rhai:2", "may_interrupt", "correct the pack"] {
            assert!(after_tests.contains(part), "{part}: {after_tests}");
        }
    }

    #[test]
    fn conflicts_are_marked_and_a_deleted_file_stays_deleted() {
        let edit = |text: String| text.replace("Waiting for the BMC to tell its lockdown", "Ask the night shift");
        let dir = first_release(|path, text| (path != "validation.rhai").then(|| edit(text)));
        let told = upgrade(dir.path(), false).unwrap_err();
        assert!(told.contains("CONFLICT host_init.rhai") && told.contains("CONFLICT validation.rhai"), "{told}");
        let marked = fs::read_to_string(dir.path().join("host_init.rhai")).unwrap();
        assert!(has_markers(&marked) && marked.contains("Ask the night shift"));
        assert_eq!(
            ["validation.rhai", "validation.rhai.rej"].map(|name| dir.path().join(name).exists()),
            [false, true]
        );
        assert!(upgrade(dir.path(), false).unwrap_err().contains("host_init.rhai still has conflict markers"));
    }
}

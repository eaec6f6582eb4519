//! The files that the editor has open, the packs that they belong to, and the errors of those.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use app::rule_packs::{is_shipped_layer, with_shipped_layer};
use rules::{Diagnostic, SHIPPED_DIR};
use serde_json::{Value, json};
use store::PackFile;
use url::Url;

use super::{
    names::Sources,
    position::{offset, range},
    syntax,
};

/// More than a pack may have, so that the checker says so.
const MAX_FILES: usize = 256;
/// Severities of the protocol.
const ERROR: u8 = 1;
const WARNING: u8 = 2;

#[derive(Default)]
pub(super) struct Documents {
    /// URI and text of each open file. Editors differ in how they write URIs, and know a file only by their own.
    open: BTreeMap<PathBuf, (String, String)>,
    /// Files that have changed since their packs were checked.
    unchecked: BTreeSet<PathBuf>,
    /// Files for which the editor shows errors, with their URIs.
    marked: BTreeMap<PathBuf, String>,
}

impl Documents {
    pub(super) fn edit(&mut self, uri: String, text: String) {
        self.touch(&uri);
        self.open.extend(path_of(&uri).map(|path| (path, (uri, text))));
    }

    pub(super) fn close(&mut self, uri: &str) {
        self.touch(uri);
        self.open.retain(|_, (open, _)| open != uri);
    }

    pub(super) fn touch(&mut self, uri: &str) {
        self.unchecked.extend(path_of(uri));
    }

    pub(super) fn has_unchecked(&self) -> bool {
        !self.unchecked.is_empty()
    }

    pub(super) fn uri(&self, path: &Path) -> Option<String> {
        match self.open.get(path) {
            Some((uri, _)) => Some(uri.clone()),
            // The shipped files below a site's directory are built into this program.
            None if path.parent().is_some_and(|dir| dir.ends_with(SHIPPED_DIR) && !dir.exists()) => None,
            None => Some(Url::from_file_path(path).ok()?.into()),
        }
    }

    /// The files of a document's pack, with the shipped ones that it extends, and its own text.
    pub(super) fn around(&self, uri: &str) -> Option<(Sources, String)> {
        let path = path_of(uri)?;
        let dir = path.parent()?;
        let (mut sources, _) = self.sources(dir);
        let files = with_shipped_layer(pack_files(&sources)).unwrap_or_default().into_iter();
        sources.extend(files.filter(|file| is_shipped_layer(&file.path)).map(|file| (dir.join(file.path), file.text)));
        let text = sources.get(&path)?.clone();
        Some((sources, text))
    }

    /// The files of a pack, and why those that are not open cannot be read.
    fn sources(&self, dir: &Path) -> (Sources, Option<String>) {
        let saved = rules::read_pack_files(dir, "rhai", MAX_FILES);
        let unreadable = saved.as_ref().err().map(ToString::to_string);
        let saved = saved
            .into_iter()
            .flatten()
            .map(|(name, text)| (dir.join(name), text.trim_start_matches('\u{feff}').to_owned()));
        let open = self.open.iter().filter(|(path, _)| path.parent() == Some(dir));
        (saved.chain(open.map(|(path, (_, text))| (path.clone(), text.clone()))).collect(), unreadable)
    }

    /// Checks the packs that have changed. Returns the errors of each file that has or had some, or has changed.
    pub(super) fn check(&mut self) -> Vec<Value> {
        let unchecked = std::mem::take(&mut self.unchecked);
        let dirs: BTreeMap<&Path, &PathBuf> =
            unchecked.iter().filter_map(|path| Some((path.parent()?, path))).collect();
        let mut lists = Vec::new();
        for (dir, edited) in dirs {
            let stale = self.marked.keys().chain(&unchecked).filter(|path| path.parent() == Some(dir));
            let mut errors: BTreeMap<PathBuf, Vec<Value>> = stale.map(|path| (path.clone(), Vec::new())).collect();
            errors.extend(self.errors(dir, edited));
            for (path, errors) in errors {
                let Some(uri) = self.marked.remove(&path).or_else(|| self.uri(&path)) else { continue };
                lists.push(json!({ "uri": uri, "diagnostics": errors }));
                self.marked.extend((!errors.is_empty()).then_some((path, uri)));
            }
        }
        lists
    }

    /// Errors of the pack as a whole are shown at the top of the `edited` file.
    fn errors(&self, dir: &Path, edited: &Path) -> BTreeMap<PathBuf, Vec<Value>> {
        let (sources, unreadable) = self.sources(dir);
        if let Some(why) = unreadable {
            let error = shown(range("", 0..0), ERROR, "unreadable", format!("cannot read the pack: {why}"));
            return BTreeMap::from([(edited.to_owned(), vec![error])]);
        }
        let mut warnings = Vec::new();
        let checked = app::load_pack_files(pack_files(&sources)).and_then(|rules| {
            let proofs = app::Proofs::of(&rules);
            warnings = proofs.warnings();
            // A missing purpose belongs to no file, and would mark whichever is open. `rules check` names it.
            let missing_purposes = rules.missing_purposes();
            warnings.retain(|warning| !warning.place.file.is_empty() || !missing_purposes.contains(warning));
            proofs.check(&rules)
        });
        let faults = if sources.is_empty() { Vec::new() } else { checked.err().unwrap_or_default().diagnostics };
        let mut errors: BTreeMap<PathBuf, Vec<Value>> = BTreeMap::new();
        let all = faults
            .into_iter()
            .map(|fault| (fault, ERROR))
            .chain(warnings.into_iter().map(|warning| (warning, WARNING)));
        for (Diagnostic { place, check, message, hint }, severity) in all {
            let (path, text) =
                sources.get_key_value(&dir.join(&*place.file)).map_or((edited, ""), |(path, text)| (path, text));
            let start = offset(text, place.line.saturating_sub(1), place.column.saturating_sub(1), |_| 1);
            let error = shown(
                range(text, syntax::culprit(text, start, &message)),
                severity,
                check,
                format!("{message}\n{hint}"),
            );
            errors.entry(path.to_owned()).or_default().push(error);
        }
        errors
    }
}

fn pack_files(sources: &Sources) -> Vec<PackFile> {
    let file = |(path, text): (&PathBuf, &String)| {
        Some(PackFile { path: path.file_name()?.to_string_lossy().into_owned(), text: text.clone() })
    };
    sources.iter().filter_map(file).collect()
}

fn shown(range: Value, severity: u8, check: &str, message: String) -> Value {
    json!({ "range": range, "severity": severity, "source": "sitectl", "code": check, "message": message })
}

/// The path of a file of rules.
fn path_of(uri: &str) -> Option<std::path::PathBuf> {
    let path = Url::parse(uri).ok().filter(|url| url.scheme() == "file")?.to_file_path().ok()?;
    path.extension().is_some_and(|extension| extension == "rhai").then_some(path)
}

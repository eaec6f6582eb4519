//! The rule packs that are built in: today's shipped one, and that of each release. A site's directory names the one that
//! it extends. A whole pack is an edited copy of one of them, and states of which in its `based_on` line. For a
//! pack without that line, as all from before 0.7.0 are, the release is guessed.

use std::collections::BTreeSet;

use include_dir::{Dir, include_dir};
use rules::{Diagnostic, LoadError, RuleSet, extended_release};
use store::PackFile;

use super::{
    meanings::{kept_meanings, with_former_meanings},
    merge::{FileMerge, MergeOutcome, merge_packs, texts_after},
    paths::is_script,
    release_line::{RELEASE_FILE, stated_releases, with_release},
};

static CURRENT: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/../../rules/managed_host");

/// A directory for each release, written by `tests/releases/freeze`.
static RELEASED: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/../../rules/released");

/// The number of each earlier release, with the commit that names its directory.
const RELEASE_COMMITS: [(&str, &str); 6] = [
    ("0.1.0", "3892588"),
    ("0.2.0", "4a98ad9f"),
    ("0.3.0", "561a43b1"),
    ("0.4.0", "e88c0f99"),
    ("0.5.0", "5360ecfc"),
    ("0.6.0", "415d74cc"),
];

/// A pack that comes, or came, with the controller.
#[derive(Debug, Clone, Copy)]
pub struct ShippedPack(&'static Dir<'static>);

impl ShippedPack {
    /// The number of the release that this build belongs to.
    pub const CURRENT_RELEASE: &str = env!("CARGO_PKG_VERSION");

    /// The pack of this build.
    #[must_use]
    pub fn current() -> Self {
        Self(&CURRENT)
    }

    /// The packs of all releases.
    pub fn released() -> impl Iterator<Item = Self> {
        RELEASED.dirs().map(Self)
    }

    /// Returns the numbers of all releases whose packs this build has, the oldest first.
    pub fn release_numbers() -> impl Iterator<Item = &'static str> {
        RELEASE_COMMITS.iter().map(|(number, _)| *number).chain([Self::CURRENT_RELEASE])
    }

    /// The pack of the release with this number or commit.
    #[must_use]
    pub fn of_release(name: &str) -> Option<Self> {
        if name == Self::CURRENT_RELEASE {
            return Some(Self::current());
        }
        let commit = RELEASE_COMMITS.iter().find(|(number, _)| *number == name).map_or(name, |(_, commit)| commit);
        Self::released().find(|pack| pack.release() == Some(commit))
    }

    /// Returns the pack of a release that a `based_on` line can name, which is one that has such a line itself.
    ///
    /// Earlier releases tolerated more, so a pack must not be able to claim one of them as its baseline.
    pub(super) fn of_stated_release(name: &str) -> Option<Self> {
        Self::of_release(name).filter(|pack| stated_releases(&pack.scripts()).contains(name))
    }

    /// Returns the shipped pack that `files` state as their release, or `None` if that is unknown or they state several.
    ///
    /// If they state none, it is the pack that they differ least from, or `None` if they have less than a quarter of its
    /// rules' lines.
    #[must_use]
    pub fn origin_of(files: &[PackFile]) -> Option<Self> {
        match Vec::from_iter(stated_releases(files)).as_slice() {
            [] => Self::nearest(files, Self::files),
            [release] => Self::of_stated_release(release),
            _ => None,
        }
    }

    /// Returns the shipped pack that loaded rules state, or else the one that they differ least from, regardless of tests.
    pub(super) fn origin_of_rules(rules: &RuleSet) -> Option<Self> {
        if let Some((release, _)) = rules.based_on() {
            return Self::of_stated_release(release);
        }
        let files =
            rules.sources().iter().map(|(path, text)| PackFile { path: path.to_string(), text: text.to_string() });
        Self::nearest(&files.collect::<Vec<_>>(), Self::scripts)
    }

    /// Returns true if the rules are this pack without any edit.
    pub(super) fn is_source_of(self, rules: &RuleSet) -> bool {
        let scripts = self.scripts();
        let scripts = scripts.iter().map(|file| (file.path.as_str(), file.text.as_str()));
        scripts.eq(rules.sources().iter().map(|(path, text)| (&**path, &**text)))
    }

    /// Returns true if its release accepted packs that violate the interlocks' conditions.
    pub(super) fn predates_proofs_of_harms(self) -> bool {
        let mut early = ["0.1.0", "0.2.0", "0.3.0", "0.4.0"].into_iter().filter_map(Self::of_release);
        early.any(|pack| pack.release() == self.release())
    }

    pub(super) fn scripts(self) -> Vec<PackFile> {
        self.files().into_iter().filter(|file| is_script(&file.path)).collect()
    }

    fn nearest(files: &[PackFile], compared: fn(Self) -> Vec<PackFile>) -> Option<Self> {
        let own = lines(files.iter());
        // In a tie the first one wins, whose changes are then offered and not lost.
        let candidates = Self::released().chain([Self::current()]);
        let nearest = candidates.min_by_key(|pack| lines(compared(*pack).iter()).symmetric_difference(&own).count())?;
        let shipped = nearest.files();
        let rules = lines(shipped.iter().filter(|file| is_script(&file.path)));
        (4 * rules.intersection(&own).count() >= rules.len()).then_some(nearest)
    }

    /// The name of its release; `None` for the current one.
    #[must_use]
    pub fn release(self) -> Option<&'static str> {
        self.0.path().to_str().filter(|name| !name.is_empty())
    }

    /// Its rules and tests, ordered by path.
    #[must_use]
    pub fn files(self) -> Vec<PackFile> {
        let file = |file: &include_dir::File<'_>| {
            let path = file.path().strip_prefix(self.0.path()).ok()?.to_str()?;
            let is_in_pack = is_script(path) || path.starts_with("tests/") && path.ends_with(".yaml");
            if !is_in_pack {
                return None;
            }
            Some(PackFile { path: path.to_owned(), text: file.contents_utf8()?.to_owned() })
        };
        let mut files: Vec<_> = self.0.files().chain(self.0.dirs().flat_map(Dir::files)).filter_map(file).collect();
        files.sort_by(|one, other| one.path.cmp(&other.path));
        files
    }

    /// Merges the changes from this pack to the current one into an edited copy of it. A function that is offered to
    /// the site's own lines keeps its meaning if they use it. The copy then states the current release.
    #[must_use]
    pub fn upgrade(self, own: &[PackFile]) -> Vec<FileMerge> {
        let mut base = self.files();
        let mut current = Self::current().files();
        // The release's line is written and not merged, because a site may have moved, changed or deleted it.
        base.retain(|file| file.path != RELEASE_FILE);
        let release_text: String =
            current.extract_if(.., |file| file.path == RELEASE_FILE).map(|file| file.text).collect();
        let restated = with_release(own, Self::CURRENT_RELEASE, &release_text);

        // Only a merge tells the site's uses of a function from those of shipped lines that go away.
        let trial = merge_packs(&base, &restated, &current);
        let mut texts = texts_after(&restated, &trial);
        texts.retain(|path, _| is_script(path));
        let scripts: Vec<&str> = texts.into_values().collect();
        let mut merges = merge_packs(&base, &restated, &with_former_meanings(&base, current, &scripts));

        for file in restated.into_iter().filter(|file| !own.contains(file)) {
            let has_text = |merge: &FileMerge| merge.path == file.path && merge.outcome != MergeOutcome::KeptEdited;
            if !merges.iter().any(has_text) {
                merges.push(FileMerge { path: file.path, outcome: MergeOutcome::Merged(file.text) });
            }
        }
        merges.sort_by(|one, other| one.path.cmp(&other.path));
        merges
    }

    /// Returns the offered functions that an upgraded copy of this pack still defines as this pack does, unlike the
    /// current one.
    #[must_use]
    pub fn kept_functions(self, upgraded: &[PackFile]) -> Vec<&'static str> {
        kept_meanings(&self.files(), &Self::current().files(), upgraded)
    }
}

/// Returns the release that a site's directory extends, with the file that says so. A whole pack has none.
#[must_use]
pub fn extension_of(files: &[PackFile]) -> Option<(&PackFile, &str)> {
    let scripts = files.iter().filter(|file| is_script(&file.path));
    scripts.into_iter().find_map(|file| Some((file, extended_release(&file.text)?)))
}

/// Refuses rules that state a release which no pack can be based on.
pub(super) fn check_stated_release(rules: &RuleSet) -> Result<(), LoadError> {
    let Some((release, place)) = rules.based_on() else { return Ok(()) };
    if ShippedPack::of_stated_release(release).is_some() {
        return Ok(());
    }
    let name = types::excerpt(release);
    let (message, hint) = if ShippedPack::of_release(release).is_some() {
        let hint = format!("remove the line, or run `sitectl rules upgrade DIR --from {name}`");
        (format!("a pack of release `{name}` cannot state its release"), hint)
    } else {
        let hint =
            format!("it is of release {}: correct the line, or upgrade the program", ShippedPack::CURRENT_RELEASE);
        (format!("this program does not have the rules of release `{name}`"), hint)
    };
    let fault = Diagnostic { place: place.clone(), check: "based-on", message, hint };
    Err(LoadError { diagnostics: vec![fault], sources: rules.sources().clone() })
}

/// Says which corrections of the shipped rules a pack lacks, if any.
#[must_use]
pub fn missing_corrections(files: &[PackFile]) -> Option<String> {
    if let Some((_, release)) = extension_of(files) {
        // Only an earlier release has a frozen pack.
        ShippedPack::of_release(release)?.release()?;
        return Some(format!(
            "these rules extend release {release}, and lack the corrections since: `sitectl rules upgrade DIR` moves a \
             site's directory to {}",
            ShippedPack::CURRENT_RELEASE
        ));
    }
    let origin = ShippedPack::origin_of(files)?;
    let (release, mut merged) = (origin.release()?, origin.upgrade(files));
    merged.retain(|file| is_script(&file.path));
    let place = match merged.as_slice() {
        [] => return None,
        [only] => only.path.clone(),
        all => format!("{} files", all.len()),
    };
    Some(format!(
        "these rules come from release {release}, and lack corrections that the shipped ones have in {place}: \
         `sitectl rules upgrade DIR` merges them into a pack's directory"
    ))
}

/// Regardless of their file, so that moved lines do not count as changed.
fn lines<'a>(files: impl Iterator<Item = &'a PackFile>) -> BTreeSet<&'a str> {
    files.flat_map(|file| file.text.lines()).map(str::trim).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn edited(pack: ShippedPack) -> Vec<PackFile> {
        let mut files = pack.files();
        files.retain(|file| is_script(&file.path) && file.path != "validation.rhai");
        files[0].text += "// ours\n";
        files
    }

    #[test]
    fn the_current_pack_is_the_directory_of_the_repository() {
        let dir = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../rules/managed_host");
        assert_eq!(ShippedPack::current().files(), super::super::files::read_pack_dir(&dir).unwrap());
    }

    #[test]
    fn the_current_pack_states_the_release_of_this_build() {
        assert_eq!(stated_releases(&ShippedPack::current().files()), BTreeSet::from([ShippedPack::CURRENT_RELEASE]));
    }

    #[test]
    fn each_release_is_known_by_its_number() {
        let numbered = ["0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0"]
            .map(|number| ShippedPack::of_release(number)?.release());
        let frozen: BTreeSet<_> = ShippedPack::released().map(ShippedPack::release).collect();
        assert_eq!(BTreeSet::from(numbered), frozen);
    }

    #[test]
    fn an_edited_pack_is_traced_to_its_release() {
        for name in ["3892588", "4a98ad9f"] {
            let files = edited(ShippedPack::of_release(name).unwrap());
            assert_eq!(ShippedPack::origin_of(&files).unwrap().release(), Some(name));
            assert!(missing_corrections(&files).unwrap().contains(name));
        }
        assert_eq!(missing_corrections(&edited(ShippedPack::current())), None);
        let unrelated = PackFile { path: "ready.rhai".into(), text: "initial(\"Ready\");\n".into() };
        assert!(ShippedPack::origin_of(&[unrelated]).is_none());
    }
}

//! `sitectl rules show` and `pull`: the packs that a controller has, and which of them a directory was made from.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use proto::site::{GetRulePackRequest, ListRulePacksRequest, RuleFile, RulePackFiles};

use super::compare;
use crate::{
    connect::Controller,
    failure::Failure,
    output::{Format, table},
};

/// File of a pulled directory with hashes, one in each line: the pack that it was made from, and the one that was
/// last tried from it in a canary, which may have become the active one since.
const ORIGIN: &str = ".pulled";

/// Lines that are shown before and after the wanted one.
const AROUND: usize = 5;

#[derive(clap::Args)]
pub(crate) struct Show {
    /// Hash of the pack, or the start of it [default: the active pack]
    hash: Option<String>,
    /// A file of the pack, or a place in it as `host explain` names it; without it, the files are listed
    #[arg(value_name = "FILE[:LINE]")]
    place: Option<String>,
}

#[derive(clap::Args)]
pub(crate) struct Pull {
    /// Directory to write the pack to, which has to be new or empty
    dir: PathBuf,
}

async fn fetch(controller: &mut Controller, hash: &str) -> Result<RulePackFiles, Failure> {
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
        let file = pack.files.iter().find(|file| file.path == path).ok_or_else(|| {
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

impl Pull {
    pub(super) async fn run(self, mut controller: Controller, format: Format) -> Result<String, Failure> {
        let dir = self.dir.display();
        if fs::read_dir(&self.dir).is_ok_and(|mut entries| entries.next().is_some()) {
            return Err(Failure::Usage(format!("{dir} is not empty: pull into a new directory")));
        }
        let pack = fetch(&mut controller, "").await?;
        // Whoever applied the pack has chosen the paths.
        if let Some(file) = pack.files.iter().find(|file| !is_within_pack(&file.path)) {
            return Err(Failure::Refused(format!("the pack has a file `{}`, which is not safe to write", file.path)));
        }
        let write = || -> io::Result<()> {
            fs::create_dir_all(self.dir.join("tests"))?;
            pack.files.iter().try_for_each(|file| fs::write(self.dir.join(&file.path), &file.text))?;
            fs::write(self.dir.join(ORIGIN), format!("{}\n", pack.hash))
        };
        write().map_err(|error| Failure::Refused(format!("cannot write to {dir}: {error}")))?;
        format.answer(&serde_json::json!({ "hash": pack.hash }), |_| format!("rules {:.12} are in {dir}", pack.hash))
    }
}

fn is_within_pack(path: &str) -> bool {
    let name = path.strip_prefix("tests/").unwrap_or(path);
    !name.contains(['/', '\\']) && (name.ends_with(".rhai") || name.ends_with(".yaml"))
}

/// The hashes in a directory's [`ORIGIN`]; none if it was not pulled.
fn origins(dir: &Path) -> Result<Vec<String>, Failure> {
    let path = dir.join(ORIGIN);
    if !path.exists() {
        return Ok(Vec::new());
    }
    let text = types::read_text(&path, 1 << 20);
    let text = text.map_err(|error| Failure::Usage(format!("cannot read {}: {error}", path.display())))?;
    Ok(text.split_whitespace().map(str::to_owned).collect())
}

/// The hash that the pack `hash` in `dir` is applied onto; empty if neither `onto` nor the directory names one. Fails with
/// the changes that would be lost if another pack is active. The controller checks that again when it applies the pack.
pub(super) async fn base(
    controller: &mut Controller,
    dir: &Path,
    hash: &str,
    onto: Option<String>,
) -> Result<String, Failure> {
    let mut bases = onto.map_or_else(|| origins(dir), |onto| Ok(vec![onto]))?;
    if let [_, tried] = &bases[..] {
        let failure = controller.failure();
        let history = controller.site.list_rule_packs(ListRulePacksRequest {}).await.map_err(failure)?.into_inner();
        // If the pack from before a promoted canary is active, somebody has rolled it back.
        if history.canaries.iter().find(|canary| canary.hash == *tried).is_some_and(|last| last.status == "promoted") {
            bases.remove(0);
        }
    }
    let Some(first) = bases.first() else { return Ok(String::new()) };
    let active = fetch(controller, "").await?;
    if active.hash == hash || bases.iter().any(|base| active.hash.starts_with(base)) {
        return Ok(active.hash);
    }
    let load = |pack: &RulePackFiles| {
        let scripts = pack.files.iter().filter(|file| file.path.ends_with(".rhai"));
        rules::load_files(scripts.map(|file| (file.path.clone(), file.text.clone())), &Default::default()).ok()
    };
    let changes = match fetch(controller, first).await {
        Ok(base) => {
            load(&base).zip(load(&active)).map(|(old, new)| compare::text(&old, &new, &rules::diff(&old, &new)))
        }
        Err(failure) => Some(failure.to_string()),
    };
    Err(Failure::Refused(format!(
        "the rules are not activated: they were made from {first:.12}, but {0:.12} are active, whose changes would be \
         lost\n\n{1}\n\nmake your changes again after `sitectl rules pull`, or take over these and apply with --onto {0:.12}",
        active.hash,
        changes.unwrap_or_else(|| "this sitectl cannot load the two packs to compare them".to_owned())
    )))
}

/// Notes in a pulled directory that its pack was accepted, so that the next change there is applied onto it.
pub(super) fn note_accepted(dir: &Path, onto: &str, hash: &str, is_canary: bool) -> Result<(), Failure> {
    let path = dir.join(ORIGIN);
    if !path.exists() {
        return Ok(());
    }
    let text = if is_canary { format!("{onto}\n{hash}\n") } else { format!("{hash}\n") };
    fs::write(&path, text).map_err(|error| {
        Failure::Refused(format!("rules {hash:.12} are accepted, but {} cannot be written: {error}", path.display()))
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

//! A site for this machine alone, from the examples and the built-in rules.

use std::{
    fs::{self, OpenOptions},
    io::{self, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::Path,
};

use super::rules::RulesForm;
use crate::{failure::Failure, output::Format};

pub(super) const CONFIG: &str = "site-controller.toml";
pub(super) const SITE_FILE: &str = "site.yaml";
pub(super) const RULES: &str = "rules";

const EXAMPLE_CONFIG: &str = include_str!("../../../site-controller.example.toml");
const EXAMPLE_SITE: &str = include_str!("../../../site.example.yaml");

/// Writes the files, unless one of them is there.
pub(super) fn run(dir: &Path, form: Option<RulesForm>, format: Format) -> Result<String, Failure> {
    let names = [CONFIG, SITE_FILE, RULES];
    let existing: Vec<_> = names.into_iter().filter(|name| fs::symlink_metadata(dir.join(name)).is_ok()).collect();
    if !existing.is_empty() {
        let existing = existing.join(", ");
        return Err(Failure::Refused(format!("{} already has {existing}: nothing was written", dir.display())));
    }
    write(dir, RulesForm::choose(form)?)
        .map_err(|error| Failure::Refused(format!("cannot write to {}: {error}", dir.display())))?;
    let [config, site_file, rules] = names.map(|name| dir.join(name).display().to_string());
    let quoted = shlex::try_quote(&config).unwrap_or_default();
    format.answer(&serde_json::json!({ "config": config, "site_file": site_file, "rules": rules }), |_| {
        format!(
            "wrote {config}, {site_file} and {rules}\n\
             Put your networks and hosts into {SITE_FILE}, then:\n  \
             site-controller --config {quoted} --new-site check-config\n  \
             site-controller --config {quoted} --new-site\n\
             Give --new-site until the site has started with its first host, and leave it out from then on."
        )
    })
}

fn write(dir: &Path, form: RulesForm) -> io::Result<()> {
    let create = |path: &Path, text: &str, mode| {
        OpenOptions::new().write(true).create_new(true).mode(mode).open(path)?.write_all(text.as_bytes())
    };
    let rules = dir.join(RULES);
    fs::create_dir_all(rules.join("tests"))?;
    for (path, text) in form.files() {
        create(&rules.join(path), &text, 0o666)?;
    }
    // It may get the passwords of BMCs.
    create(&dir.join(SITE_FILE), &site_file(), 0o640)?;
    create(&dir.join(CONFIG), &config(), 0o666)
}

/// The example, with the names of the files beside it.
fn config() -> String {
    EXAMPLE_CONFIG
        .replace("\n# rules = \"rules\"", "\nrules = \"rules\"  ")
        .replace("\"site.example.yaml\"", "\"site.yaml\"        ")
        .replace("firmware.example.yaml", "firmware.yaml")
}

/// The example, with its host as a comment.
fn site_file() -> String {
    let (network, hosts) = EXAMPLE_SITE.split_at(EXAMPLE_SITE.find("\nhosts:").map_or(EXAMPLE_SITE.len(), |at| at + 1));
    let hosts: Vec<String> = hosts.lines().map(|line| format!("# {line}\n")).collect();
    let how = "# The first start with hosts needs --new-site. A running controller takes them by `sitectl host create --file`.";
    format!("{network}\n{how}\n{}", hosts.concat())
}

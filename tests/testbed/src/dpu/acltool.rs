//! `cl-acltool`: installs the rules of all files in HBN's policy directory.
//!
//! That `-i` does this on HBN is known from NICo's agent. What it prints follows the guide of Cumulus Linux, and is a
//! guess for HBN.

use std::fs;

use anyhow::Result;

use super::{Answer, DpuDir, Effect, Step, dir::POLICY_DIR, nv_answers::Refusal};

const INSTALLED: &str = "acl/installed.rules";

/// Runs `cl-acltool` on a DPU: `-i` installs, `-L` lists.
///
/// # Errors
/// If the DPU's files cannot be read or written: a real error, not a simulated one.
pub fn run_acltool(dir: &DpuDir, words: &[String]) -> Result<Answer> {
    match words.first().map(String::as_str) {
        Some("-i") => match dir.struck(Step::Policy, || policy(dir))? {
            Some(fault) => fault.strike(dir, |_: Effect| install(dir)),
            None => install(dir),
        },
        Some("-L") => Ok(Answer::says(dir.installed_policy().unwrap_or_default())),
        _ => Ok(Answer::fails("usage: cl-acltool [-i] [-L TYPE]\n")),
    }
}

/// The text of all policy files, in the order of their names.
fn policy(dir: &DpuDir) -> Result<String> {
    let mut files = fs::read_dir(dir.join(POLICY_DIR))?.map(|file| Ok(file?.path())).collect::<Result<Vec<_>>>()?;
    files.retain(|file| file.extension().is_some_and(|extension| extension == "rules"));
    files.sort();
    files.iter().map(|file| Ok(fs::read_to_string(file)?)).collect()
}

fn install(dir: &DpuDir) -> Result<Answer> {
    let text = policy(dir)?;
    let takes_wildcards = !dir.scenario()?.nv.answers.refuses.contains(&Refusal::Wildcards);
    let is_known = |line: &str| {
        let is_wildcard = |word: &str| word.ends_with('+') && !["swp+", "bond+"].contains(&word);
        let is_rule =
            line.starts_with("-A ") && line.contains(" -j ") && (takes_wildcards || !line.split(' ').any(is_wildcard));
        is_rule
            || line.is_empty()
            || line.starts_with('#')
            || ["[iptables]", "[ip6tables]", "[ebtables]"].contains(&line)
    };
    if let Some(line) = text.lines().map(str::trim).find(|line| !is_known(line)) {
        return Ok(Answer::complains(format!("Reading rule files ...\nerror: cannot process '{line}'\n")));
    }
    fs::create_dir_all(dir.join("acl"))?;
    dir.write(INSTALLED, &text)?;
    Ok(Answer::says("Reading rule files ...\nInstalling acl policy\ndone.\n"))
}

impl DpuDir {
    /// The rules that `cl-acltool` has installed, as their files had them.
    #[must_use]
    pub fn installed_policy(&self) -> Option<String> {
        fs::read_to_string(self.join(INSTALLED)).ok()
    }
}

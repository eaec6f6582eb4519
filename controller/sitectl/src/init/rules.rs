//! Which rules a new site begins with.

use app::ShippedPack;

use super::answers::{Yes, ask};
use crate::{failure::Failure, terminal};

/// The form of a new site's rules.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum RulesForm {
    /// A site's directory, which extends the shipped rules and has nothing to merge in an upgrade
    Site,
    /// A copy of all shipped rules, in which every line can be edited
    WholePack,
}

impl RulesForm {
    /// Returns the form that an option or the person at the terminal has chosen. Scripts from before the option expect
    /// the whole pack.
    pub(super) fn choose(given: Option<Self>) -> Result<Self, Failure> {
        if let Some(form) = given {
            return Ok(form);
        }
        if !terminal::is_interactive() {
            terminal::warn(
                "the site gets a copy of all shipped rules, which each upgrade has to merge. `--rules site` writes a \
                 directory that extends them instead, and `--rules whole-pack` silences this note",
            );
            return Ok(Self::WholePack);
        }
        let answer = ask("Extend the shipped rules, instead of copying them all to edit them? [Y/n]")?.pop();
        Ok(if matches!(answer, Some(Yes(false))) { Self::WholePack } else { Self::Site })
    }

    /// Returns the paths and texts of the files in the directory of rules.
    pub(super) fn files(self) -> Vec<(String, String)> {
        match self {
            Self::WholePack => ShippedPack::current().files().into_iter().map(|file| (file.path, file.text)).collect(),
            Self::Site => {
                let text = format!(
                    "// The site's own rules go into this file, or into others beside it: see docs/site-rules.md.\n\
                     extends(\"{}\");\n",
                    ShippedPack::CURRENT_RELEASE
                );
                vec![("main.rhai".to_owned(), text)]
            }
        }
    }
}

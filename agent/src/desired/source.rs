//! The templates that files are rendered from: the built-in ones, the DPU's own directory, or the controller's.

use std::{collections::BTreeMap, path::Path};

use prost::Message as _;
use proto::forge::{TemplateFile, TemplateSet};

use super::render_guard::RenderGuard;
use crate::{
    render::{TemplateError, Templates},
    state::Digest,
};

/// A set of templates, or why it cannot be used.
pub(super) struct Source {
    /// As it is reported; empty for the built-in ones.
    pub(super) digest: String,
    templates: Result<Templates, TemplateError>,
    /// None for the built-in ones.
    guard: Option<RenderGuard>,
}

impl Source {
    pub(super) fn built_in() -> Self {
        Self { digest: String::new(), templates: Templates::embedded(), guard: None }
    }

    pub(super) fn of_directory(dir: &Path, state_dir: &Path, last_crash: Option<&str>) -> Self {
        match Templates::files_of(dir) {
            Ok(files) => Self::of_files(files, &dir.display().to_string(), state_dir, last_crash),
            Err(fault) => Self { digest: String::new(), templates: Err(fault), guard: None },
        }
    }

    /// The controller's, which it says to have this digest.
    pub(super) fn sent(set: &TemplateSet, digest: &str, state_dir: &Path, last_crash: Option<&str>) -> Self {
        const ORIGIN: &str = "of the controller";
        let files = set.files.iter().map(|file| (file.name.clone(), file.text.clone())).collect();
        if digest_of(&files) == digest {
            return Self::of_files(files, ORIGIN, state_dir, last_crash);
        }
        let fault = TemplateError { file: ORIGIN.into(), line: 0, fault: "they do not have their digest".into() };
        Self { digest: digest.to_owned(), templates: Err(fault), guard: None }
    }

    fn of_files(files: BTreeMap<String, String>, origin: &str, state_dir: &Path, last_crash: Option<&str>) -> Self {
        let (digest, guard) = (digest_of(&files), RenderGuard::new(state_dir, &files));
        if guard.crashed_an_agent(last_crash) {
            let fault =
                "the agent ended while it rendered these: they are tried again once one of them has changed".into();
            return Self { digest, templates: Err(TemplateError { file: origin.into(), line: 0, fault }), guard: None };
        }
        let templates = {
            let _rendering = guard.begin();
            Templates::from_files(files)
        };
        Self { digest, templates, guard: Some(guard) }
    }

    /// Why nothing can be rendered.
    pub(super) fn fault(&self) -> Option<String> {
        self.templates.as_ref().err().map(ToString::to_string)
    }

    pub(super) fn is_built_in(&self) -> bool {
        self.guard.is_none() && self.templates.is_ok()
    }

    /// Renders under the guard.
    pub(super) fn render<T>(&self, render: impl FnOnce(&Templates) -> Result<T, String>) -> Result<T, String> {
        let templates = self.templates.as_ref().map_err(ToString::to_string)?;
        let _rendering = self.guard.as_ref().map(RenderGuard::begin);
        render(templates)
    }
}

fn digest_of(files: &BTreeMap<String, String>) -> String {
    let files = files.iter().map(|(name, text)| TemplateFile { name: name.clone(), text: text.clone() }).collect();
    Digest::of_bytes(&TemplateSet { files }.encode_to_vec()).as_str().to_owned()
}

//! The operator's catalogue of firmware, as files on the controller's disk.

use std::{
    fs,
    path::{Path, PathBuf},
    time::{Duration, UNIX_EPOCH},
};

use anyhow::Result;
use serde_json::json;

use super::{
    files::{Component, File, Maker},
    measurements::sha256,
};

/// All files that the operator has published. For each maker and component, the catalogue names the last.
#[derive(Debug, Default)]
pub(crate) struct Catalogue {
    published: Vec<File>,
}

impl Catalogue {
    pub(crate) fn path(directory: &Path) -> PathBuf {
        directory.join("firmware.yaml")
    }

    /// Returns the files that the catalogue has named for a component, the present one first.
    pub(crate) fn history(&self, maker: Maker, component: Component) -> impl Iterator<Item = &File> {
        self.published.iter().rev().filter(move |file| file.is_for(maker, component))
    }

    /// Returns the file that the catalogue names now.
    pub(crate) fn wanted(&self, maker: Maker, component: Component) -> File {
        self.history(maker, component).next().cloned().unwrap_or_else(|| File::delivered(maker, component))
    }

    /// Returns the last file without a flaw that it has named.
    pub(crate) fn last_sound(&self, maker: Maker, component: Component) -> File {
        let sound = self.history(maker, component).find(|file| file.flaw.is_none());
        sound.cloned().unwrap_or_else(|| File::delivered(maker, component))
    }

    /// Returns the latest release that it has ever named.
    pub(crate) fn newest(&self, maker: Maker, component: Component) -> File {
        let later = |newest: File, file: &File| std::cmp::max_by_key(newest, file.sound(), File::release);
        self.history(maker, component).fold(File::delivered(maker, component), later)
    }

    pub(crate) fn publish(&mut self, file: File, directory: &Path) -> Result<()> {
        self.published.push(file);
        self.write(directory)
    }

    /// Writes the catalogue and the files that it names.
    pub(crate) fn write(&self, directory: &Path) -> Result<()> {
        let files = directory.join("firmware");
        fs::create_dir_all(&files)?;
        let mut hosts = Vec::new();
        for maker in Maker::ALL {
            let mut components = Vec::new();
            for component in Component::ALL {
                let file = self.wanted(maker, component);
                let content = serde_json::to_string(&file)?;
                let checksum = sha256(&content).to_string();
                let name = format!("{checksum:.16}.bin");
                fs::write(files.join(&name), content)?;
                let named = json!({"name": name, "sha256": checksum});
                components.push(json!({"component": component, "version": file.version, "files": [named]}));
            }
            hosts.push(json!({"vendor": maker, "models": [maker.model()], "components": components}));
        }
        let path = Self::path(directory);
        fs::write(&path, serde_json::to_string_pretty(&json!({"directory": "firmware", "hosts": hosts}))?)?;
        // The controller notices a change by the file's time, and two changes can fall into one tick of the real clock.
        let edition = Duration::from_secs(self.published.len().try_into()?);
        Ok(fs::File::open(&path)?.set_modified(UNIX_EPOCH + edition)?)
    }
}

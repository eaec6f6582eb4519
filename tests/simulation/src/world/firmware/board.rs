//! The firmware in one host's flash memory, and how its BMC replaces that.
//!
//! The inventory's ids fit the patterns in `controller/bmc/src/firmware.rs`. The rest is a guess: a task ends without a
//! restart, and the BMC shows the new version as soon as the component restarts.

use std::time::{Duration, Instant};

use bmc::{InstalledFirmware, Model, Task, TaskState};
use types::{Timestamp, steady_now};

use super::files::{Component, File, Flaw, Maker};

/// This is a guess, and short, so that a year has room for many updates.
const INSTALLATION_TIME: Duration = Duration::from_secs(60);

/// A file that the controller has sent to a BMC.
#[derive(Debug, Clone)]
pub(crate) struct Upload {
    pub(crate) file: File,
    pub(crate) replaces: File,
}

/// The BMC's last update task.
#[derive(Debug, Clone)]
struct Installation {
    file: File,
    path: String,
    began_at: Timestamp,
    ends: Instant,
    fails: bool,
}

/// The firmware of one host.
#[derive(Debug, Clone)]
pub(crate) struct Board {
    pub(crate) bmc: File,
    pub(crate) uefi: File,
    /// This file becomes active when its component restarts after the installation.
    staged: Option<File>,
    /// The next installation fails, whatever its file is.
    pub(crate) fails_once: bool,
    /// The judge has not looked at these yet.
    pub(crate) uploads: Vec<Upload>,
    installation: Option<Installation>,
    tasks_begun: u32,
}

impl Board {
    pub(crate) fn delivered(maker: Maker) -> Self {
        Self {
            bmc: File::delivered(maker, Component::Bmc),
            uefi: File::delivered(maker, Component::Uefi),
            staged: None,
            fails_once: false,
            uploads: Vec::new(),
            installation: None,
            tasks_begun: 0,
        }
    }

    pub(crate) fn active(&self, component: Component) -> &File {
        match component {
            Component::Bmc => &self.bmc,
            Component::Uefi => &self.uefi,
        }
    }

    /// Makes a file active at once.
    pub(crate) fn flash(&mut self, file: File) {
        self.staged.take_if(|staged| staged.component == file.component);
        match file.component {
            Component::Bmc => self.bmc = file,
            Component::Uefi => self.uefi = file,
        }
    }

    pub(crate) fn boots(&self) -> bool {
        self.uefi.flaw != Some(Flaw::DoesNotBoot)
    }

    /// Activates what was installed for a component.
    pub(crate) fn restart(&mut self, component: Component) {
        if !self.is_installing()
            && let Some(file) = self.staged.take_if(|staged| staged.component == component)
        {
            self.flash(file);
        }
    }

    pub(crate) fn model(&self) -> Model {
        let maker = self.uefi.maker;
        Model { class: maker.class(), name: maker.model().to_owned() }
    }

    /// Returns the members of the inventory whose ids fit one of the patterns.
    pub(crate) fn inventory(&self, patterns: &[String]) -> Vec<InstalledFirmware> {
        let mut members = Vec::new();
        for file in [&self.bmc, &self.uefi] {
            let version = file.version.clone();
            let id = match (file.maker, file.component) {
                (Maker::Dell, Component::Bmc) => format!("Installed-25227-{version}__iDRAC.Embedded.1-1"),
                (Maker::Dell, Component::Uefi) => format!("Installed-159-{version}__BIOS.Setup.1-1"),
                (Maker::Supermicro, Component::Bmc) => "BMC".to_owned(),
                (Maker::Supermicro, Component::Uefi) => "BIOS".to_owned(),
            };
            if patterns.iter().any(|pattern| bmc::fits(pattern, &id)) {
                members.push(InstalledFirmware { id, version });
            }
        }
        members
    }

    /// Begins to install a file, and returns the path of the task.
    pub(crate) fn install(&mut self, file: File) -> String {
        let fails = std::mem::take(&mut self.fails_once) || file.flaw == Some(Flaw::FailsToInstall);
        self.uploads.push(Upload { file: file.clone(), replaces: self.active(file.component).clone() });
        if !fails {
            self.staged = Some(file.clone());
        }
        self.tasks_begun += 1;
        let path = format!("/redfish/v1/TaskService/Tasks/{}", self.tasks_begun);
        let ends = steady_now() + INSTALLATION_TIME;
        self.installation = Some(Installation { file, path: path.clone(), began_at: Timestamp::now(), ends, fails });
        path
    }

    pub(crate) fn last_sent(&self) -> Option<&File> {
        self.installation.as_ref().map(|installation| &installation.file)
    }

    fn is_installing(&self) -> bool {
        self.installation.as_ref().is_some_and(|installation| steady_now() < installation.ends)
    }

    /// Returns `None` for any task but the last.
    pub(crate) fn task(&self, path: &str) -> Option<Task> {
        let installation = self.installation.as_ref().filter(|installation| installation.path == path)?;
        Some(if self.is_installing() {
            Task { state: TaskState::Running, percent: 50, message: String::new() }
        } else if installation.fails {
            Task { state: TaskState::Exception, percent: 100, message: "the image was not written".to_owned() }
        } else {
            Task { state: TaskState::Completed, percent: 100, message: String::new() }
        })
    }

    /// Returns the path of a task that still runs, or that began at `since` or later.
    pub(crate) fn task_since(&self, since: Option<Timestamp>) -> Option<String> {
        let installation = self.installation.as_ref()?;
        let is_meant = self.is_installing() || since.is_some_and(|since| installation.began_at >= since);
        is_meant.then(|| installation.path.clone())
    }
}

//! A simulation cannot replace its own process, so it asks which program would run, and runs an agent in its name.

use std::{
    io,
    path::{Path, PathBuf},
};

use super::Program;
use crate::{
    Settings,
    state::{Builds, Digest},
};

impl Program {
    /// Returns the program of a simulated process that was started from the file `path`.
    ///
    /// # Errors
    /// Fails if that file or the installed program cannot be read.
    pub fn simulated(path: &Path, installed_path: &Path, settings: &Settings) -> io::Result<Self> {
        let installed = Digest::of_file(installed_path)?;
        let mut program = Self::new(Digest::of_file(path)?, installed, installed_path.to_owned(), settings);
        program.is_starting = path != installed_path;
        program.failed = Builds::read(&settings.state_dir).failed;
        Ok(program)
    }

    /// Counts a start by the service manager, and returns the file of the program that takes over, if any does.
    #[must_use]
    pub fn simulate_hand_over(&self, settings: &Settings) -> Option<PathBuf> {
        let mut successor = None;
        self.hand_over(settings, |command| {
            successor = Some(PathBuf::from(command.get_program()));
            Ok(())
        });
        successor
    }
}

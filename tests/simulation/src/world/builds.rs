//! Builds of the DPU agent. No program can be executed in the simulation, so a build's file only describes its flaw,
//! and the real agent runs in its name. The flaws are those of docs/rollouts.md, and two that a trial does not show.

use std::{fs, path::Path};

use anyhow::Result;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Build {
    pub(crate) version: u32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) flaw: Option<Flaw>,
    /// The flaw shows only on the DPU of the host with this number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) only_on: Option<usize>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Flaw {
    Crashes,
    Hangs,
    /// The build passes its trial, and then crashes at each start.
    CrashesAfterTrial,
    /// The build passes its trial, and then ends its passes without reaching a controller.
    SilentAfterTrial,
}

impl Build {
    /// Each DPU's image comes with this build.
    pub(crate) const INSTALLED: Self = Self { version: 0, flaw: None, only_on: None };

    pub(crate) fn read(file: &Path) -> Result<Self> {
        Ok(serde_json::from_slice(&fs::read(file)?)?)
    }

    /// Returns the content of its file.
    pub(crate) fn content(&self) -> Result<Vec<u8>> {
        Ok(serde_json::to_vec(self)?)
    }

    /// Returns the flaw that shows on the DPU of the host with this number.
    pub(crate) fn flaw_on(&self, host: usize) -> Option<Flaw> {
        if self.only_on.is_none_or(|only| only == host) { self.flaw } else { None }
    }
}

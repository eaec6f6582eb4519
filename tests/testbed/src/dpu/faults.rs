//! Faults of commands on a simulated DPU: what a failing step still does, prints and returns.

use std::{collections::BTreeMap, io, thread, time::Duration};

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::{Answer, DpuDir};

/// How often each fault of the current scenario has occurred, by its index.
const STRIKES: &str = "strikes.json";
/// A command whose output ends with this waits for input.
const QUESTION: &str = "[y/N] ";
/// Line of the journal after a command that hangs.
pub const HANGS: &str = "(hangs)";

/// A fault of one step of a command. By default nothing is done, nothing is printed, and the exit status is 1.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Fault {
    /// The step that fails.
    pub on: Step,
    /// What the step does nevertheless.
    #[serde(default)]
    pub does: Effect,
    /// Standard output, instead of the step's own. After a question, `[y/N] `, the command waits for input.
    #[serde(default)]
    pub says: Option<String>,
    /// Standard error.
    #[serde(default)]
    pub complains: Option<String>,
    /// Exit status.
    #[serde(default = "failure")]
    pub exit: u8,
    /// HTTP status of the REST interface; by default 200 or 500, depending on the exit status.
    #[serde(default)]
    pub status: Option<u16>,
    /// Seconds that the command hangs before it prints and ends.
    #[serde(default)]
    pub hangs_secs: f64,
    /// How often it occurs; absent for always.
    #[serde(default)]
    pub times: Option<u32>,
    /// It occurs only while the step's configuration contains this text: the pending one, that of the DHCP server, or
    /// the running one. For `vtysh`, the command may also contain it.
    #[serde(default)]
    pub given: Option<String>,
}

fn failure() -> u8 {
    1
}

/// A step of a command that can fail.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Step {
    /// `nv config replace` and `nv config patch`.
    Replace,
    /// `nv config diff`.
    Diff,
    /// `nv config apply`.
    Apply,
    /// `nv config apply --confirm-yes`.
    Confirm,
    /// `nv config apply --confirm-no`.
    RollBack,
    /// `nv config detach`.
    Detach,
    /// `nv config revision` and `history`.
    Revisions,
    /// `nv show` and `nv config show`.
    Show,
    /// REST: reads the state of a revision that is being applied.
    Poll,
    /// REST: empties a new revision, which starts as a copy of the running one.
    Empty,
    /// `cl-acltool -i`.
    Policy,
    /// `vtysh`.
    Vtysh,
    /// `supervisorctl status`.
    Services,
    /// `kea-dhcp4 -t`.
    DhcpCheck,
    /// `supervisorctl start` or `restart` of the DHCP server.
    DhcpStart,
    /// `supervisorctl stop` of the DHCP server.
    DhcpStop,
}

/// What a failing step does nevertheless.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Effect {
    /// Nothing.
    #[default]
    Nothing,
    /// Everything.
    All,
    /// An apply activates a part of the configuration.
    Half,
    /// An apply is permanent, even if a trial was requested.
    ForGood,
    /// An apply is a trial, even if none was requested.
    OnTrial,
    /// An apply goes on after its command, until the scenario no longer has this fault or another apply waits for it.
    Late,
    /// A confirmation rolls back.
    RollsBack,
}

impl Fault {
    /// A fault in which `step` does and prints nothing.
    #[must_use]
    pub fn on(step: Step) -> Self {
        Self {
            on: step,
            does: Effect::Nothing,
            says: None,
            complains: None,
            exit: failure(),
            status: None,
            hangs_secs: 0.0,
            times: None,
            given: None,
        }
    }

    /// Runs a step with this fault. If it hangs, the journal says so, for tests that wait for it.
    pub(super) fn strike(&self, dir: &DpuDir, work: impl FnOnce(Effect) -> Result<Answer>) -> Result<Answer> {
        let own = if self.does == Effect::Nothing { Answer::default() } else { work(self.does)? };
        if self.hangs_secs > 0.0 {
            dir.note(&[HANGS.to_owned()])?;
            thread::sleep(Duration::from_secs_f64(self.hangs_secs));
        }
        let stdout = self.says.clone().unwrap_or(own.stdout);
        if stdout.ends_with(QUESTION) {
            let _ = Answer::says(stdout.as_str()).print()?;
            io::stdin().read_line(&mut String::new())?;
            return Ok(Answer { code: self.exit, ..Answer::default() });
        }
        Ok(Answer { stdout, stderr: self.complains.clone().unwrap_or(own.stderr), code: self.exit })
    }
}

impl DpuDir {
    /// The fault of this step, if any. `given` is the step's configuration.
    pub(super) fn struck(&self, step: Step, given: impl Fn() -> Result<String>) -> Result<Option<Fault>> {
        let faults = self.scenario()?.faults;
        for (place, fault) in faults.into_iter().enumerate().filter(|(_, fault)| fault.on == step) {
            if let Some(text) = &fault.given
                && !given()?.contains(text)
            {
                continue;
            }
            let Some(limit) = fault.times else { return Ok(Some(fault)) };
            let mut strikes: BTreeMap<usize, u32> = self.load(STRIKES)?;
            let count = strikes.entry(place).or_default();
            if *count < limit {
                *count += 1;
                self.store(STRIKES, &strikes)?;
                return Ok(Some(fault));
            }
        }
        Ok(None)
    }

    /// Counts start again with a new scenario.
    pub(super) fn forget_strikes(&self) -> Result<()> {
        self.store(STRIKES, &BTreeMap::<usize, u32>::new())
    }
}

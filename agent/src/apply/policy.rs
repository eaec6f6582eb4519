//! Installs the policy file that keeps hosts away from the DPU's own ports, once for each start of HBN or the agent.

use std::path::Path;

use types::steady_now;

use crate::{
    Settings,
    config::HbnSection,
    controller::Retry,
    hbn::run,
    health::{Findings, Probe, Severity},
    parse::{ApplyAnswer, apply_answer},
    state::{remove, write_public},
};

/// The policy file, and whether it is installed.
pub(crate) struct Policy {
    /// Its text, or why there is none.
    text: Result<String, String>,
    /// How the last attempt to install it in this HBN ended.
    outcome: Option<Result<(), String>>,
    retry: Retry<()>,
}

impl Policy {
    pub(crate) fn new(text: Result<String, String>, settings: &Settings) -> Self {
        Self { text, outcome: None, retry: Retry::new(settings.period.pass, settings.period.longest_backoff) }
    }

    /// HBN may have lost its rules.
    pub(crate) fn invalidate(&mut self) {
        self.outcome = None;
        self.retry.reset();
    }

    /// Installs the file unless that is done and it is unchanged. A failure stops nothing; it becomes an alert.
    pub(crate) async fn install(&mut self, hbn: &HbnSection) {
        let is_there = self.text.as_ref().is_ok_and(|text| read(&hbn.policy_file_here()).as_ref() == Some(text));
        if is_there && self.outcome == Some(Ok(())) || !self.retry.may_try(&(), steady_now()) {
            return;
        }
        let outcome = match &self.text {
            Ok(text) => install(hbn, text).await,
            Err(why) => Err(why.clone()),
        };
        match &outcome {
            Ok(()) => self.retry.reset(),
            Err(why) => {
                self.retry.failed((), steady_now());
                tracing::warn!("{}", exposed(why));
            }
        }
        self.outcome = Some(outcome);
    }

    /// Says whether the file is installed, if that was tried.
    pub(crate) fn report(&self, findings: &mut Findings) {
        match &self.outcome {
            Some(Ok(())) => findings.success(Probe::ControlPlanePolicy, None),
            Some(Err(why)) => findings.alert(Probe::ControlPlanePolicy, None, Severity::Notice, exposed(why)),
            None => (),
        }
    }
}

fn exposed(why: &str) -> String {
    format!("The host can reach the DPU's own ports, such as VXLAN's, since the policy file is not installed: {why}")
}

/// Why the file cannot be installed, as far as that shows without changing anything.
pub(crate) fn obstacle(hbn: &HbnSection) -> Option<String> {
    let file = hbn.policy_file_here();
    if let Some(missing) = file.parent().filter(|directory| !directory.is_dir()) {
        return Some(format!("there is no directory {}; see `hbn.root_dir` and `hbn.policy_dir`", missing.display()));
    }
    let is_unknown = hbn.command(&hbn.acltool, ACLTOOL).is_empty();
    is_unknown.then(|| "`hbn.nv` does not show how to run `cl-acltool`; set `hbn.acltool`".to_owned())
}

/// The program that installs all policy files of HBN.
pub(crate) const ACLTOOL: &str = "cl-acltool";

async fn install(hbn: &HbnSection, text: &str) -> Result<(), String> {
    if let Some(obstacle) = obstacle(hbn) {
        return Err(obstacle);
    }
    let file = hbn.policy_file_here();
    let former = read(&file);
    let is_new = former.as_deref() != Some(text);
    if is_new {
        write_public(&file, text.as_bytes()).map_err(|error| format!("cannot write {}: {error}", file.display()))?;
    }
    let complains = |text: &str| matches!(apply_answer(text), ApplyAnswer::Failed(_));
    let why = match run(&hbn.command(&hbn.acltool, ACLTOOL), &["-i"], hbn.command_timeout).await {
        Ok(output) if output.success() && !complains(&output.both()) => return Ok(()),
        Ok(output) => {
            // It prints its progress first.
            let printed = output.both();
            let last = printed.lines().rfind(|line| complains(line)).map(crate::parse::excerpt);
            format!("`{ACLTOOL} -i` failed: {}", last.unwrap_or_else(|| output.ending()))
        }
        Err(fault) => fault.to_string(),
    };
    // NVUE installs its own lists together with all files here, so one that is refused would make each apply fail.
    let back = match former {
        Some(_) if !is_new => Ok(()),
        Some(former) => write_public(&file, former.as_bytes()),
        None => remove(&file),
    };
    Err(match back {
        Ok(()) => why,
        Err(error) => format!("{why}; {} cannot be restored: {error}", file.display()),
    })
}

fn read(file: &Path) -> Option<String> {
    types::read_text(file, crate::MAX_FILE_BYTES).ok()
}

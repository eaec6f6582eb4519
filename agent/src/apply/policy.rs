//! Installs the policy file that keeps hosts away from the DPU's own ports: whenever those ports change, and
//! once for each start of HBN or the agent.

use std::path::Path;

use types::steady_now;

use crate::{
    Settings,
    config::HbnSection,
    controller::Retry,
    desired::Desired,
    hbn::run,
    health::{Findings, Probe, Severity},
    parse::{ApplyAnswer, apply_answer},
    render::HostInterfaces,
    state::{remove, write_public},
};

/// The policy file, and whether it is installed.
pub(crate) struct Policy {
    /// The interfaces and the digest of the templates that it was last rendered for.
    subject: Option<(HostInterfaces, String)>,
    installed: Option<Installed>,
    /// Why the last attempt to install it in this HBN has failed.
    fault: Option<String>,
    retry: Retry<()>,
}

struct Installed {
    text: String,
    /// Why it is from the built-in template instead of the operator's.
    replaced: Option<String>,
}

impl Policy {
    pub(crate) fn new(settings: &Settings) -> Self {
        let retry = Retry::new(settings.period.pass, settings.period.longest_backoff);
        Self { subject: None, installed: None, fault: None, retry }
    }

    /// HBN may have lost its rules.
    pub(crate) fn invalidate(&mut self) {
        (self.subject, self.installed, self.fault) = (None, None, None);
        self.retry.reset();
    }

    /// Whether the file for the last interfaces is installed.
    pub(crate) fn is_installed(&self) -> bool {
        self.installed.is_some()
    }

    /// Whether the file was last rendered for these.
    pub(crate) fn is_for(&self, interfaces: &HostInterfaces) -> bool {
        self.subject.as_ref().is_some_and(|(known, _)| known == interfaces)
    }

    /// Installs the file for these interfaces, unless that is done and it is unchanged. A failure becomes an alert.
    pub(crate) async fn install(&mut self, interfaces: HostInterfaces, desired: &Desired, settings: &Settings) {
        let (hbn, subject) = (&settings.hbn, (interfaces, desired.templates().to_owned()));
        let on_disk = read(&hbn.policy_file_here());
        let is_intact = self.installed.as_ref().is_some_and(|installed| on_disk.as_ref() == Some(&installed.text));
        if self.subject.as_ref() == Some(&subject) && (is_intact || !self.retry.may_try(&(), steady_now())) {
            return;
        }
        self.installed = None;
        let mut faults = Vec::new();
        // The guide of Cumulus Linux allows no wildcards for these interfaces.
        for wildcards in [true, false] {
            let outcome = match desired.policy(&subject.0, &settings.metadata.listen, wildcards) {
                Ok((text, replaced)) if is_intact && on_disk.as_ref() == Some(&text) => {
                    Ok(Installed { text, replaced })
                }
                Ok((text, replaced)) => install(hbn, &text).await.map(|()| Installed { text, replaced }),
                Err(why) => Err(why),
            };
            match outcome {
                Ok(installed) => {
                    self.installed = Some(installed);
                    break;
                }
                Err(why) => faults.push(why),
            }
        }
        (self.subject, self.fault) = (Some(subject), faults.into_iter().next().filter(|_| self.installed.is_none()));
        match &self.fault {
            None => self.retry.reset(),
            Some(why) => {
                self.retry.failed((), steady_now());
                tracing::warn!("{}", exposed(why));
            }
        }
    }

    /// Says whether the file is installed, if that was tried. Where it `is_required`, the host gets no tenant without it.
    pub(crate) fn report(&self, is_required: bool, findings: &mut Findings) {
        let severity = if is_required { Severity::PreventsAllocations } else { Severity::Notice };
        match (&self.fault, &self.installed) {
            (Some(why), _) => findings.alert(Probe::ControlPlanePolicy, None, severity, exposed(why)),
            (None, Some(Installed { replaced: Some(why), .. })) => {
                let message = format!("The built-in policy file is installed instead of the operator's: {why}");
                findings.alert(Probe::ControlPlanePolicy, None, Severity::Notice, message);
            }
            (None, Some(_)) => findings.success(Probe::ControlPlanePolicy, None),
            (None, None) => (),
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

/// Writes the policy file and installs it. A file that is refused is replaced by the former one.
pub(crate) async fn install(hbn: &HbnSection, text: &str) -> Result<(), String> {
    if let Some(obstacle) = obstacle(hbn) {
        return Err(obstacle);
    }
    let file = hbn.policy_file_here();
    let former = read(&file);
    let is_new = former.as_deref() != Some(text);
    if is_new {
        write_public(&file, text.as_bytes()).map_err(|error| format!("cannot write {}: {error}", file.display()))?;
    }
    let Err(why) = load_policy_files(hbn).await else { return Ok(()) };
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

/// Installs the rules of all files in the directory of policies.
pub(super) async fn load_policy_files(hbn: &HbnSection) -> Result<(), String> {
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
    Err(why)
}

fn read(file: &Path) -> Option<String> {
    types::read_text(file, crate::MAX_FILE_BYTES).ok()
}

//! Gives NVUE the samples, and after a refusal each of the forms that the agent would try next.

use std::sync::atomic::{AtomicBool, Ordering};

use super::{
    report::{CardRow, Exchange, RowOutcome},
    samples::Sample,
    workplace::check_no_nicos_agent,
};
use crate::{
    apply::{FormerCopy, Nvue, NvueDone, NvueFault, ReplaceOptions},
    config::HbnSection,
    desired::Target,
    hbn::{recorded, run},
    parse::Diff,
    render::{Detour, without_sessions},
};

pub(super) const INTERRUPTED: &str = "the check was interrupted";

/// What NVUE has made of a sample.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Answer {
    /// NVUE has taken it with these detours.
    Accepted(Vec<Detour>),
    /// NVUE has taken it in no form, for this reason.
    Refused(String),
    NotChecked(String),
}

impl Answer {
    pub(super) fn row(&self, sample: Sample) -> CardRow {
        match self {
            Self::Accepted(detours) if detours.is_empty() => CardRow::new(sample.name(), RowOutcome::Accepted, ""),
            Self::Accepted(_) => CardRow::new(sample.name(), RowOutcome::Fallback, "NVUE takes it in another form"),
            Self::Refused(why) => CardRow::new(sample.name(), RowOutcome::Refused, why),
            Self::NotChecked(why) => CardRow::not_checked(sample.name(), why),
        }
    }
}

/// The way to NVUE during a check, with a record of all that was said.
pub(super) struct Offers<'a> {
    pub(super) nvue: &'a Nvue<'a>,
    pub(super) hbn: &'a HbnSection,
    pub(super) copy: &'a FormerCopy,
    /// If this is given, files are applied, without the sessions on these uplinks.
    pub(super) applies_without: Option<&'a [String]>,
    pub(super) is_interrupted: &'a AtomicBool,
    pub(super) exchanges: &'a mut Vec<Exchange>,
}

impl Offers<'_> {
    /// Offers the samples in turn. Once NVUE has failed to answer, its state is not known, and it gets no further one.
    pub(super) async fn all(&mut self, targets: &[(Sample, Target)]) -> Vec<(Sample, Answer)> {
        let mut answers: Vec<(Sample, Answer)> = Vec::new();
        for (sample, target) in targets {
            let answer = match answers.last() {
                Some((_, Answer::NotChecked(why))) => Answer::NotChecked(why.clone()),
                _ => self.in_any_form(*sample, target.clone()).await,
            };
            answers.push((*sample, answer));
        }
        answers
    }

    async fn in_any_form(&mut self, sample: Sample, mut target: Target) -> Answer {
        let mut first_refusal = None;
        loop {
            if let Some(why) = self.why_stop().await {
                return Answer::NotChecked(why);
            }
            let Some(file) = self.file_of(&target) else {
                return Answer::NotChecked("its sessions with the switches cannot be left out".into());
            };
            if self.applies_without.is_some() {
                tracing::info!("applying the sample `{}`", sample.name());
                self.copy.forget_sample();
            }
            let (taken, calls) = recorded(Box::pin(self.offer(&file))).await;
            self.exchanges.push(Exchange { subject: sample.name(), file, calls });
            let fault = match taken {
                Ok(true) => return Answer::Accepted(target.detours),
                Ok(false) => return Answer::NotChecked("NVUE shows no difference from the running file".into()),
                Err(fault) if is_about_the_file(&fault) => fault,
                Err(fault) => return Answer::NotChecked(fault.to_string()),
            };
            let reason = fault.to_string();
            let has_detours = matches!(fault, NvueFault::Refused { .. }) || target.cuts_off_host();
            match target.after_refusal(&reason) {
                Some(next) if has_detours => target = next,
                _ => return Answer::Refused(first_refusal.unwrap_or(reason)),
            }
            first_refusal.get_or_insert(reason);
        }
    }

    /// Says why NVUE must get no further file. A check takes minutes, in which others can begin to use the card.
    pub(super) async fn why_stop(&self) -> Option<String> {
        if self.is_interrupted.load(Ordering::Relaxed) {
            return Some(INTERRUPTED.to_owned());
        }
        if let Err(error) = check_no_nicos_agent("/proc".as_ref()) {
            return Some(error.to_string());
        }
        let applies = self.applies_without.is_some();
        if !applies {
            return None;
        }
        match self.copy.is_outdated(self.hbn).await {
            Ok(false) => None,
            Ok(true) => Some("somebody else has configured the card".to_owned()),
            Err(why) => Some(why),
        }
    }

    pub(super) fn file_of(&self, target: &Target) -> Option<String> {
        match self.applies_without {
            Some(uplinks) => without_sessions(&target.files.nvue, uplinks),
            None => Some(target.files.nvue.clone()),
        }
    }

    /// Returns false if nothing shows that NVUE has read the file.
    async fn offer(&self, file: &str) -> Result<bool, NvueFault> {
        if self.applies_without.is_none() {
            return Ok(self.nvue.rehearse(file).await? == Diff::Changes);
        }
        let done = self.nvue.replace(file, ReplaceOptions::default()).await?;
        self.nvue.after_apply().await;
        self.copy.note_sample(self.hbn).await;
        // Only the record needs what these two print.
        let acltool = self.hbn.command(&self.hbn.acltool, crate::apply::ACLTOOL);
        let _ = run(&self.hbn.vtysh, &["-c", "show running-config"], self.hbn.command_timeout).await;
        let _ = run(&acltool, &["-L", "all"], self.hbn.command_timeout).await;
        Ok(done == NvueDone::Applied)
    }
}

/// Returns true if NVUE has answered, and does not run the file as a whole.
fn is_about_the_file(fault: &NvueFault) -> bool {
    match fault {
        NvueFault::Refused { .. } | NvueFault::Failed { .. } | NvueFault::Aborted { .. } => true,
        NvueFault::Unclear { step, .. } => *step == "replace",
        _ => false,
    }
}

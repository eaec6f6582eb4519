//! What a check does only with `--apply`: it saves the card's configuration, tries what shows only in an apply, and
//! puts the configuration back. The copy stays on disk until NVUE shows that it runs again.

use std::{sync::atomic::Ordering, time::Duration};

use super::{
    offers::{Answer, INTERRUPTED, Offers},
    report::{CardRow, Exchange, RowOutcome},
    samples::Sample,
    workplace::CardError,
};
use crate::{
    Settings,
    apply::{FormerCopy, Nvue, NvueDone, ReplaceOptions, install_policy},
    desired::Target,
    hbn::{foreign_files, recorded},
    parse::Diff,
    render::{Environment, HbnVersion, Templates, policy_of},
};

pub(super) const TRIAL: &str = "`nv config apply --confirm`";
pub(super) const WILDCARDS: &str = "`-i vlan+` in the policy file";

/// NVUE's trial is this long. The check ends it at once.
const TRIAL_TIME: Duration = Duration::from_secs(120);

/// Saves the card's configuration, and makes sure that NVUE would take it back.
pub(super) async fn save(copy: &FormerCopy, nvue: &Nvue<'_>, settings: &Settings) -> Result<(), CardError> {
    if let Some(files) = foreign_files(&settings.hbn) {
        return Err(CardError::OutsideNvue(files));
    }
    let saved = save_and_rehearse(copy, nvue, settings).await;
    if saved.is_err() {
        // A copy that stays is put back by the next check, which changes nothing.
        let _ = copy.discard();
    }
    saved.map_err(CardError::NoWayBack)
}

async fn save_and_rehearse(copy: &FormerCopy, nvue: &Nvue<'_>, settings: &Settings) -> Result<(), String> {
    copy.discard().map_err(|error| error.to_string())?;
    copy.save_policy(&settings.hbn)?;
    copy.save(settings).await?;
    let shown = copy.applied()?;
    // NVUE's words are left out, because they may quote the owner's secrets.
    match nvue.rehearse(&text_to_put_back(copy)?).await {
        Ok(Diff::Changes) if hides_secrets(&shown) => {
            Err("NVUE hides its secrets, and `startup.yaml` is outdated; run `nv config save`".into())
        }
        Ok(_) => Ok(()),
        Err(_) => Err("`nv config replace` does not take its copy".into()),
    }
}

/// What NVUE shows lacks the secrets, which only its saved file has.
fn text_to_put_back(copy: &FormerCopy) -> Result<String, String> {
    let shown = copy.applied()?;
    if !hides_secrets(&shown) {
        return Ok(shown);
    }
    copy.startup().ok_or_else(|| "NVUE hides its secrets, and there is no `startup.yaml`; run `nv config save`".into())
}

/// NVUE shows a secret as asterisks, and since Cumulus Linux 5.10 it encrypts some of them.
fn hides_secrets(shown: &str) -> bool {
    let mut values = shown.lines().filter_map(|line| line.split_once(": ")).map(|(_, it)| it.trim_matches(['\'', '"']));
    values.any(|value| value.starts_with("$nvsec$") || (!value.is_empty() && value.bytes().all(|byte| byte == b'*')))
}

/// Makes the card run its own configuration and policy again, and then discards the copy. What somebody else has
/// configured since stays.
pub(super) async fn put_back(
    copy: &FormerCopy,
    nvue: &Nvue<'_>,
    settings: &Settings,
    environment: &Environment,
) -> Result<(), CardError> {
    let not_back = |why| CardError::NotPutBack { why, copy: copy.directory().to_owned() };
    if copy.is_outdated(&settings.hbn).await.map_err(not_back)? {
        copy.put_policy_back(&settings.hbn).await.map_err(not_back)?;
        return Err(copy.set_aside().map_or_else(|error| not_back(error.to_string()), CardError::Outdated));
    }
    // NVUE installs the policy files with its own lists, so they come first.
    let policy = copy.put_policy_back(&settings.hbn).await;
    let configuration = put_nvue_back(copy, nvue, settings, environment).await;
    let files = copy.put_files_back(&settings.hbn);
    configuration
        .and(policy)
        .and(files)
        .and_then(|()| copy.discard().map_err(|error| error.to_string()))
        .map_err(not_back)
}

async fn put_nvue_back(
    copy: &FormerCopy,
    nvue: &Nvue<'_>,
    settings: &Settings,
    environment: &Environment,
) -> Result<(), String> {
    tracing::info!("the card's own configuration is put back");
    copy.forget_sample();
    let replaced = nvue.replace(&text_to_put_back(copy)?, ReplaceOptions { at_once: true, ..Default::default() }).await;
    replaced.map_err(|_| "NVUE has not confirmed that it runs")?;
    if environment.hbn_version.as_ref().is_none_or(|version| *version < HbnVersion::reliable_offload()) {
        nvue.restart_offload().await;
    }
    nvue.after_apply().await;
    if !copy.runs(&settings.hbn).await? {
        return Err("`nv config show` prints another configuration than before".into());
    }
    Ok(())
}

/// Applies a sample that NVUE has taken once more, on trial, and has NVUE roll it back.
pub(super) async fn trial(
    offers: &mut Offers<'_>,
    targets: &[(Sample, Target)],
    answers: &[(Sample, Answer)],
) -> CardRow {
    if let Some((_, Answer::NotChecked(why))) = answers.last() {
        return CardRow::not_checked(TRIAL, why);
    }
    if let Some(why) = offers.why_stop().await {
        return CardRow::not_checked(TRIAL, &why);
    }
    let plain = targets.iter().zip(answers).find(|(_, (_, answer))| *answer == Answer::Accepted(Vec::new()));
    let Some(file) = plain.and_then(|((_, target), _)| offers.file_of(target)) else {
        return CardRow::not_checked(TRIAL, "NVUE takes no sample");
    };
    let nvue = offers.nvue;
    offers.copy.forget_sample();
    let tried = async {
        match nvue.replace(&file, ReplaceOptions { trial: Some(TRIAL_TIME), ..Default::default() }).await {
            Ok(NvueDone::OnTrial) => nvue.roll_back().await.map(|()| NvueDone::OnTrial),
            other => other,
        }
    };
    let (done, calls) = recorded(Box::pin(tried)).await;
    offers.exchanges.push(Exchange { subject: TRIAL, file, calls });
    if done.is_ok() {
        offers.copy.note_sample(offers.hbn).await;
    }
    match done {
        Ok(NvueDone::OnTrial) => CardRow::new(TRIAL, RowOutcome::Accepted, ""),
        Ok(NvueDone::Unchanged) => CardRow::not_checked(TRIAL, "NVUE takes only one sample"),
        Ok(NvueDone::Applied) => CardRow::new(TRIAL, RowOutcome::Fallback, "the agent rolls a bad change back itself"),
        Err(fault) => CardRow::new(TRIAL, RowOutcome::Fallback, &format!("the agent rolls back itself: {fault}")),
    }
}

/// Installs the policy file for a sample, first with wildcards and then without, as the agent does.
pub(super) async fn policy(offers: &mut Offers<'_>, target: &Target, templates: &Templates) -> CardRow {
    let mut refusal = None;
    for wildcards in [true, false] {
        if offers.is_interrupted.load(Ordering::Relaxed) {
            return CardRow::not_checked(WILDCARDS, INTERRUPTED);
        }
        let file = match policy_of(&target.duties.host_interfaces, &[], wildcards, templates) {
            Ok(file) => file,
            Err(fault) => return CardRow::not_checked(WILDCARDS, &fault.to_string()),
        };
        let (installed, calls) = recorded(Box::pin(install_policy(offers.hbn, &file))).await;
        offers.exchanges.push(Exchange { subject: WILDCARDS, file, calls });
        match installed {
            Ok(()) if wildcards => return CardRow::new(WILDCARDS, RowOutcome::Accepted, ""),
            Ok(()) => {
                return CardRow::new(
                    WILDCARDS,
                    RowOutcome::Fallback,
                    "the agent covers the interfaces that it can name",
                );
            }
            Err(why) => refusal = Some(why),
        }
    }
    CardRow::new(WILDCARDS, RowOutcome::Refused, &format!("it fails without them too: {}", refusal.unwrap_or_default()))
}

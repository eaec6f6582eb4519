//! The order of a check: the card's parts, the samples, and the report.

use std::sync::atomic::AtomicBool;

use super::{
    applying, assumptions, dhcp, masking,
    offers::{Answer, Offers},
    parts,
    report::{CardReport, CardRow, CardVerdict, Exchange, RowOutcome},
    samples::Sample,
    workplace::{CardError, Workplace},
};
use crate::{
    Settings,
    apply::{FormerCopy, Nvue},
    desired::Target,
    hbn::{Call, HbnContainer, Release, recorded},
    render::{DhcpServer, Environment, Templates},
    state::AppliedDir,
};

/// How far the check of a card goes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum CardDepth {
    /// NVUE reads the samples, and applies none.
    Read,
    /// NVUE applies the samples, which cuts the host off until the card's configuration is back.
    Apply,
}

/// What has been found so far.
#[derive(Default)]
struct Survey {
    parts: Vec<CardRow>,
    answers: Vec<(Sample, Answer)>,
    dhcp: Vec<CardRow>,
    /// These rows are about the assumptions that are no key of NVUE's file.
    commands: Vec<CardRow>,
    exchanges: Vec<Exchange>,
    other_calls: Vec<Call>,
}

/// Checks whether the agent would work on this card. Once `is_interrupted` is set, no further sample is tried, and the
/// card is left as it was found.
///
/// # Errors
/// Fails only for [`CardDepth::Apply`], if the samples must not be applied. Otherwise the report gives that reason.
pub async fn check_card(
    mut settings: Settings,
    depth: CardDepth,
    is_interrupted: &AtomicBool,
) -> Result<CardReport, CardError> {
    let mut survey = Survey::default();
    let surveyed = Box::pin(survey.run(&mut settings, depth, is_interrupted)).await;
    match surveyed {
        Ok(()) => (),
        Err(error) if depth == CardDepth::Apply => return Err(error),
        Err(error) => {
            if matches!(error, CardError::Render(_)) {
                survey.parts.push(CardRow::missing("files for this card", &error.to_string(), true));
            }
            survey.answers = Sample::ALL.map(|sample| (sample, Answer::NotChecked(error.to_string()))).into();
        }
    }
    Ok(survey.report(&settings, depth))
}

impl Survey {
    async fn run(
        &mut self,
        settings: &mut Settings,
        depth: CardDepth,
        is_interrupted: &AtomicBool,
    ) -> Result<(), CardError> {
        let environment = self.look_at_parts(settings).await?;
        let workplace = Workplace::take(settings)?;
        let copy = FormerCopy::before_check(&settings.state_dir);
        let journal = AppliedDir::new(copy.directory());
        let nvue = Nvue::new(&workplace.hbn, &journal);
        if copy.exists() {
            if depth == CardDepth::Read {
                return Err(CardError::Unfinished(copy.directory().to_owned()));
            }
            applying::put_back(&copy, &nvue, settings, &environment).await?;
        }
        if nvue.is_in_use().await.map_err(|fault| CardError::NoAnswer(fault.to_string()))? {
            return Err(CardError::Pending);
        }
        let templates = Templates::embedded().map_err(|fault| CardError::Render(fault.to_string()))?;
        let targets = targets(&environment, &templates).map_err(CardError::Render)?;
        self.dhcp = dhcp::rows(settings, &targets).await;

        let uplinks = environment.uplinks();
        let exchanges = &mut self.exchanges;
        let mut offers =
            Offers { nvue: &nvue, hbn: &workplace.hbn, copy: &copy, applies_without: None, is_interrupted, exchanges };
        if depth == CardDepth::Apply {
            applying::save(&copy, &nvue, settings).await?;
            offers.applies_without = Some(&uplinks);
        }
        self.answers = offers.all(&targets).await;
        if depth == CardDepth::Read {
            if !matches!(nvue.is_in_use().await, Ok(false)) {
                let why = "a sample may still be pending; run `nv config detach`";
                self.parts.push(CardRow::missing(OWN_CONFIGURATION, why, true));
            }
            return Ok(());
        }

        self.commands.push(applying::trial(&mut offers, &targets, &self.answers).await);
        if let Some((_, target)) = targets.first() {
            self.commands.push(applying::policy(&mut offers, target, &templates).await);
        }
        self.parts.push(match applying::put_back(&copy, &nvue, settings, &environment).await {
            Ok(()) => CardRow::new(OWN_CONFIGURATION, RowOutcome::Found, "it runs again"),
            Err(error) => CardRow::missing(OWN_CONFIGURATION, &error.to_string(), true),
        });
        Ok(())
    }

    /// Fills HBN's container into the settings, and returns what the samples are rendered for.
    async fn look_at_parts(&mut self, settings: &mut Settings) -> Result<Environment, CardError> {
        let mut container = HbnContainer::new(settings);
        let listing = container.look_up(settings).await;
        self.parts = parts::probes(settings, listing.as_ref()).await;
        if container.is_away() {
            return Err(CardError::NoAnswer("HBN's container is not found".into()));
        }
        let mut environment = settings.environment();
        if let Some(version) = Release::new(settings).find(settings).await {
            environment.hbn_version = Some(version);
        }
        // The card is checked for IPv6 even if its site has none yet.
        environment.dhcp.ipv6 = true;
        if environment.dhcp.server == DhcpServer::Nico {
            environment.dhcp.server = DhcpServer::None;
        }
        self.parts.push(parts::release(&environment));
        let (programs, calls) = recorded(Box::pin(parts::programs(settings))).await;
        self.other_calls = calls;
        let has_nvue = programs.iter().any(|row| row.subject == "nv" && row.outcome == RowOutcome::Found);
        self.parts.extend(programs);
        self.parts.extend(parts::ports(&settings.hbn, &environment).await);
        self.parts.extend(parts::own_files(&settings.hbn));
        if has_nvue {
            self.commands.push(parts::revisions(&settings.hbn).await);
        }
        Ok(environment)
    }

    fn report(self, settings: &Settings, depth: CardDepth) -> CardReport {
        let nv_call_millis = self.nv_call_millis();
        let mut samples: Vec<CardRow> = self.answers.iter().map(|(sample, answer)| answer.row(*sample)).collect();
        samples.extend(self.dhcp);
        let mut assumptions = assumptions::keys(&self.answers);
        for (subject, why) in [
            (applying::WILDCARDS, "only `--apply` shows it"),
            (applying::TRIAL, "only `--apply` shows it"),
            (parts::REVISIONS, "`nv` does not answer"),
        ] {
            let found = self.commands.iter().find(|row| row.subject == subject);
            assumptions.push(found.cloned().unwrap_or_else(|| CardRow::not_checked(subject, why)));
        }
        assumptions.extend(assumptions::needing_traffic());
        CardReport {
            verdict: CardVerdict::of(&self.parts, &samples, &assumptions, depth == CardDepth::Apply),
            parts: self.parts,
            samples,
            assumptions,
            nv_call_millis,
            exchanges: self.exchanges,
            secrets: masking::secrets(settings),
        }
    }

    fn nv_call_millis(&self) -> Option<u64> {
        let calls = self.exchanges.iter().flat_map(|exchange| &exchange.calls).chain(&self.other_calls);
        let only_reads = |call: &&Call| call.exit == Some(0) && call.command.ends_with(" config diff");
        let mut times: Vec<u64> = calls.filter(only_reads).map(|call| call.millis).collect();
        times.sort_unstable();
        times.get(times.len() / 2).copied()
    }
}

const OWN_CONFIGURATION: &str = "the card's own configuration";

fn targets(environment: &Environment, templates: &Templates) -> Result<Vec<(Sample, Target)>, String> {
    Sample::ALL.into_iter().map(|sample| Ok((sample, sample.target(environment, templates)?))).collect()
}

//! Parses health reports, with limits for every text, and describes them for audit events.

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
};

use fleet::{AppliedReport, ApplyMode, HostRecord};
use proto::{forge, health};
use types::{HealthAlert, HealthReport, HealthSuccess, Timestamp};

use crate::{
    ops::{
        error::{OpError, invalid},
        fields::{check_length, required_text, short_text},
    },
    rule_packs::RuleQueries,
};

/// Limit for sources of reports on one machine or rack.
const MAX_SOURCES: usize = 64;

/// Limits for the probes of a report, the classifications of an alert, and its texts in bytes.
const MAX_PROBES: usize = 2_000;
const MAX_CLASSIFICATIONS: usize = 32;
const MAX_MESSAGE_BYTES: usize = 4_096;
const MAX_TENANT_MESSAGE_BYTES: usize = 1_024;
const MAX_TARGET_BYTES: usize = 256;
/// Limit for all messages of a report together, in bytes.
const MAX_TOTAL_BYTES: usize = 256 << 10;

/// What to do with messages that are too long.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::ops) enum LongTexts {
    /// Truncate them, with a mark, so that a DPU's report is never lost because of its length.
    Truncate,
    /// Refuse the report.
    Refuse,
}

impl LongTexts {
    fn bound(self, field: &str, text: String, max: usize) -> Result<String, OpError> {
        match self {
            _ if text.len() <= max => Ok(text),
            Self::Refuse => Err(invalid(field, format_args!("is longer than {max} bytes"))),
            Self::Truncate => {
                const MARK: &str = "… (cut)";
                let end = text.floor_char_boundary(max.saturating_sub(MARK.len()));
                Ok(format!("{}{MARK}", text.get(..end).unwrap_or_default()))
            }
        }
    }
}

/// Parses a health report. Timestamps in the future become `now`. An alert that the source's former report also had
/// keeps the time when it began.
pub(in crate::ops) fn parse_report(
    field: &str,
    report: health::HealthReport,
    source: String,
    former: Option<&HealthReport>,
    now: Timestamp,
    long: LongTexts,
) -> Result<HealthReport, OpError> {
    if report.alerts.len() + report.successes.len() > MAX_PROBES {
        return Err(invalid(field, format_args!("names more than {MAX_PROBES} probes")));
    }
    let since: HashMap<_, _> = former
        .iter()
        .flat_map(|former| &former.alerts)
        .map(|alert| ((alert.id.as_str(), alert.target.as_deref()), alert.in_alert_since))
        .collect();
    let past = |time: prost_types::Timestamp| Timestamp::from(time).min(now);
    let mut left = MAX_TOTAL_BYTES;
    let mut alerts = Vec::with_capacity(report.alerts.len());
    for (index, alert) in report.alerts.into_iter().enumerate() {
        let field = format!("{field}.alerts[{index}]");
        let id = required_text(&format!("{field}.id"), &alert.id)?;
        if alert.classifications.len() > MAX_CLASSIFICATIONS {
            return Err(invalid(
                &format!("{field}.classifications"),
                format_args!("are more than {MAX_CLASSIFICATIONS}"),
            ));
        }
        bounded_target(&field, alert.target.as_deref())?;
        let message = long.bound(&format!("{field}.message"), alert.message, MAX_MESSAGE_BYTES.min(left))?;
        let tenant_message = alert
            .tenant_message
            .map(|text| long.bound(&format!("{field}.tenant_message"), text, MAX_TENANT_MESSAGE_BYTES.min(left)));
        let tenant_message = tenant_message.transpose()?;
        left = left.saturating_sub(message.len() + tenant_message.as_ref().map_or(0, String::len)).max(16);
        for (index, class) in alert.classifications.iter().enumerate() {
            let field = format!("{field}.classifications[{index}]");
            if required_text(&field, class)?.contains(char::is_whitespace) {
                return Err(invalid(&field, format_args!("`{}` has blanks", class.escape_default())));
            }
        }
        let known = since.get(&(id.as_str(), alert.target.as_deref())).copied().flatten();
        alerts.push(HealthAlert {
            in_alert_since: Some(known.map(|known| known.min(now)).or(alert.in_alert_since.map(past)).unwrap_or(now)),
            id,
            target: alert.target,
            message,
            tenant_message,
            classifications: alert.classifications,
        });
    }
    let successes = match former.filter(|former| same_successes(&former.successes, &report.successes)) {
        Some(former) => Arc::clone(&former.successes),
        None => parse_successes(field, report.successes)?.into(),
    };
    let triggered_by = report.triggered_by.map(|by| short_text(&format!("{field}.triggered_by"), &by)).transpose()?;
    Ok(HealthReport {
        source,
        observed_at: Some(report.observed_at.map_or(now, past)),
        successes,
        alerts,
        triggered_by,
        expires_at: None,
    })
}

/// Nearly all reports repeat theirs, which then need not be checked again.
fn same_successes(known: &[HealthSuccess], new: &[health::HealthProbeSuccess]) -> bool {
    known.iter().map(|known| (&known.id, &known.target)).eq(new.iter().map(|new| (&new.id, &new.target)))
}

fn parse_successes(field: &str, successes: Vec<health::HealthProbeSuccess>) -> Result<Vec<HealthSuccess>, OpError> {
    let read = |(index, success): (usize, health::HealthProbeSuccess)| {
        // There are many, so their fields are written out only for a refusal.
        let field = format_args!("{field}.successes[{index}]");
        let id = required_text(&format_args!("{field}.id"), &success.id)?;
        bounded_target(&field, success.target.as_deref())?;
        Ok(HealthSuccess { id, target: success.target })
    };
    successes.into_iter().enumerate().map(read).collect()
}

fn bounded_target(field: &impl std::fmt::Display, target: Option<&str>) -> Result<(), OpError> {
    check_length(&format_args!("{field}.target"), target.unwrap_or_default(), MAX_TARGET_BYTES)
}

/// Checks a new report on the machine or rack `of`, which has the `stored` ones.
pub(super) fn parse_entry(
    entry: Option<forge::HealthReportEntry>,
    of: &str,
    stored: &[AppliedReport],
    host: Option<&HostRecord>,
    queries: &RuleQueries,
) -> Result<AppliedReport, OpError> {
    let entry = entry.ok_or_else(|| invalid("health_report_entry", "is missing"))?;
    let mode = match forge::HealthReportApplyMode::try_from(entry.mode) {
        Ok(forge::HealthReportApplyMode::Merge) => ApplyMode::Merge,
        Ok(forge::HealthReportApplyMode::Replace) => ApplyMode::Replace,
        Err(_) => return Err(invalid("health_report_entry.mode", format_args!("unknown value {}", entry.mode))),
    };
    let report = entry.report.ok_or_else(|| invalid("health_report_entry.report", "is missing"))?;
    let source = required_text("health_report_entry.report.source", &report.source)?;
    let former = stored.iter().map(|entry| &entry.report).find(|former| former.source == source);
    if former.is_none() && stored.len() >= MAX_SOURCES {
        let error = format!("{of} has reports of {MAX_SOURCES} sources already: remove one first");
        return Err(invalid("health_report_entry.report.source", error));
    }
    let now = Timestamp::now();
    let report = parse_report("health_report_entry.report", report, source, former, now, LongTexts::Refuse)?;
    queries.check_names(host, &report).map_err(|error| invalid("health_report_entry.report.alerts", error))?;
    Ok(AppliedReport { mode, report })
}

/// Whether a new report takes the place of a stored one.
pub(super) fn displaces(new: &AppliedReport, former: &AppliedReport) -> bool {
    new.report.source == former.report.source || [new.mode, former.mode] == [ApplyMode::Replace; 2]
}

/// Whether a report was observed before the stored one of its source. A stored time in the future is from a clock that
/// was ahead, and says nothing.
pub(in crate::ops) fn is_outdated(new: &AppliedReport, stored: &[AppliedReport]) -> bool {
    let former = stored.iter().find(|former| former.report.source == new.report.source);
    let observed_at = former.and_then(|former| former.report.observed_at);
    observed_at.is_some_and(|last| last <= Timestamp::now() && new.report.observed_at < Some(last))
}

/// Adds to an operator's report those alerts of the source's former one that it does not name. Returns whether there
/// were any.
pub(super) fn keep_other_alerts(new: &mut AppliedReport, former: &AppliedReport) -> Result<bool, OpError> {
    let is_named =
        |old: &HealthAlert| new.report.alerts.iter().any(|one| (&one.id, &one.target) == (&old.id, &old.target));
    let others: Vec<_> = former.report.alerts.iter().filter(|old| !is_named(old)).cloned().collect();
    let Some(first) = others.first() else { return Ok(false) };
    // The alerts of a report share its mode and its expiry.
    let fit = !new.report.alerts.is_empty()
        && new.mode == former.mode
        && new.report.expires_at.or(former.report.expires_at).is_none()
        && new.report.alerts.len() + others.len() <= MAX_PROBES;
    if !fit {
        return Err(OpError::FailedPrecondition(format!(
            "this would remove the alert {} of `{}`: keep both with another --source, or agree with --replace",
            first.id, former.report.source
        )));
    }
    new.report.alerts.extend(others);
    Ok(true)
}

/// The operator who made a report, or else its source.
pub(super) fn report_owner(applied: &AppliedReport) -> &str {
    applied.report.triggered_by.as_deref().unwrap_or(&applied.report.source)
}

/// A report in one line.
pub(super) fn describe_report(applied: &AppliedReport) -> String {
    let (source, alerts) = (&applied.report.source, &applied.report.alerts);
    let by = if report_owner(applied) == source { String::new() } else { format!(" by {}", report_owner(applied)) };
    let content = match alerts.first() {
        None => "no alerts".to_owned(),
        Some(alert) if alert.message.is_empty() => alert.id.clone(),
        Some(alert) => format!("{}: {:.200}", alert.id, types::one_line(&alert.message)),
    };
    let more = if alerts.len() > 1 { format!(", and {} more", alerts.len() - 1) } else { String::new() };
    format!("the report of `{source}`{by} ({content}{more})")
}

/// The audit event's text for adding a report to the `stored` ones.
pub(super) fn describe_insertion(new: &AppliedReport, stored: &[AppliedReport]) -> String {
    let classes: BTreeSet<_> = new.report.alerts.iter().flat_map(|alert| &alert.classifications).collect();
    let mut what = format!("put {}", describe_report(new));
    what.extend(classes.into_iter().take(4).map(|class| format!(", {class}")));
    what.extend((new.mode == ApplyMode::Replace).then_some(", instead of all others"));
    what.extend(new.report.expires_at.map(|end| format!(", until {end}")));
    what.extend(
        stored
            .iter()
            .filter(|former| displaces(new, former))
            .map(|former| format!("; was {}", describe_report(former))),
    );
    what
}

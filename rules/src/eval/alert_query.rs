//! Compiled queries to health reports: is there an alert of this probe, with this classification?
//!
//! The result is that of walking the report's parts, but parts that can never contain the alert are removed when the pack
//! is loaded, and a part's conditions are evaluated only if it has a matching alert. Reports whose conditions can fail are
//! not compiled.

use std::{collections::BTreeMap, sync::Arc};

use crate::ir::{
    expr::ReportRef,
    guard::Guard,
    health::{Part, Reports, Source, StoredReports, StoredSource, names_match},
    snapshot::{Dpu, HealthAlert, HealthReport, Snapshot, predicate::Predicate},
};

/// A compiled query.
#[derive(Debug, Clone)]
pub(crate) struct AlertQuery {
    pattern: AlertPattern,
    parts: Arc<[PreparedPart]>,
    /// The parts that can contain the alert if no report is stored for the host itself.
    without_host_reports: Arc<[PreparedPart]>,
    /// The parts that remain if a quick check of the DPUs' reports finds no such alert; none if that check is not
    /// possible.
    without_dpus: Option<(ImpliedAlert, Arc<[PreparedPart]>)>,
}

/// What can raise the alert if no stored report has it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ImpliedAlert {
    /// Nothing.
    Never,
    /// An agent that has not reported.
    SilentAgent,
}

/// Which alerts match.
#[derive(Debug, Clone)]
enum AlertPattern {
    Any,
    Probe(Arc<str>),
    Class(Arc<str>),
    Alert { probe: Arc<str>, class: Arc<str> },
}

/// A part that can contain the alert, or hide later parts.
#[derive(Debug, Clone)]
struct PreparedPart {
    source: PreparedSource,
    instead: bool,
    /// Its `or_alert` matches, which counts if no report is stored.
    has_or_alert: bool,
    /// Stored separately, because they are rarely evaluated.
    conditions: Arc<PartConditions>,
}

struct PartConditions {
    only: Option<String>,
    except: Vec<String>,
    when: Option<Predicate>,
    unclassified: Option<Predicate>,
}

impl std::fmt::Debug for PartConditions {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("PartConditions")
    }
}

#[derive(Debug, Clone)]
enum PreparedSource {
    Stored(StoredSource),
    /// A matching alert that the rules raise.
    Made,
    Dpus(Arc<[PreparedPart]>),
}

impl AlertQuery {
    /// Compiles a query; none if a condition of the report can fail.
    pub(crate) fn prepare(
        reports: &Arc<Reports>,
        at: ReportRef,
        probe: Option<Arc<str>>,
        class: Option<Arc<str>>,
    ) -> Option<Self> {
        let report = reports.reports.get(at.report)?;
        let pattern = match (probe, class) {
            (None, None) => AlertPattern::Any,
            (Some(probe), None) => AlertPattern::Probe(probe),
            (None, Some(class)) => AlertPattern::Class(class),
            (Some(probe), Some(class)) => AlertPattern::Alert { probe, class },
        };
        let parts: Arc<[PreparedPart]> = prepare(&report.parts, &pattern, reports)?.into();
        let without_host_reports: Arc<[PreparedPart]> =
            parts.iter().filter(|part| !part.needs_host_report()).cloned().collect();
        let (of_dpus, others): (Vec<_>, Vec<_>) =
            without_host_reports.iter().cloned().partition(|part| part.dpus_parts().is_some());
        let implied_alert = if of_dpus.is_empty() { None } else { implied_alert(&of_dpus) };
        let without_dpus = implied_alert.map(|by| (by, others.into()));
        Some(Self { pattern, parts, without_host_reports, without_dpus })
    }

    /// Whether a matching alert is present; `dpu` is read if the report is of a DPU.
    pub(crate) fn found(&self, host: &Snapshot, dpu: &Dpu) -> bool {
        match &self.pattern {
            AlertPattern::Any => self.search(&|_| true, host, dpu),
            AlertPattern::Probe(probe) => self.search(&|alert| *alert.id == **probe, host, dpu),
            AlertPattern::Class(class) => self.search(&|alert| has(alert, class), host, dpu),
            AlertPattern::Alert { probe, class } => {
                self.search(&|alert| *alert.id == **probe && has(alert, class), host, dpu)
            }
        }
    }

    #[inline]
    fn search(&self, filter: &impl AlertFilter, host: &Snapshot, dpu: &Dpu) -> bool {
        if !host.health.is_empty() {
            return walk(&self.parts, filter, host, dpu);
        }
        match &self.without_dpus {
            Some((by, others)) if host.dpus.iter().all(|dpu| is_quiet(dpu, *by, filter)) => {
                !others.is_empty() && walk(others, filter, host, dpu)
            }
            _ => walk(&self.without_host_reports, filter, host, dpu),
        }
    }
}

/// Whether the DPU has no report but its agent's, which has no matching alert.
#[inline]
fn is_quiet(dpu: &Dpu, by: ImpliedAlert, filter: &impl AlertFilter) -> bool {
    let agent = match &dpu.health.agent {
        Some(report) => !report.alerts.iter().any(filter),
        None => by == ImpliedAlert::Never,
    };
    agent && dpu.health.replace.is_none() && dpu.health.merges.is_empty()
}

/// What can raise the alert for DPUs. None if the rules themselves can raise it for another reason than a missing agent
/// report.
fn implied_alert(of_dpus: &[PreparedPart]) -> Option<ImpliedAlert> {
    let mut by = ImpliedAlert::Never;
    for part in of_dpus.iter().filter_map(PreparedPart::dpus_parts).flatten() {
        match part.source {
            PreparedSource::Stored(StoredSource::DpuAgent) if part.has_or_alert => by = ImpliedAlert::SilentAgent,
            PreparedSource::Stored(_) if !part.has_or_alert => {}
            _ => return None,
        }
    }
    Some(by)
}

/// Matches alerts. Generic, so that each pattern gets its own inlined loop.
trait AlertFilter: Fn(&HealthAlert) -> bool {}
impl<T: Fn(&HealthAlert) -> bool> AlertFilter for T {}

fn prepare(parts: &[Part], pattern: &AlertPattern, reports: &Arc<Reports>) -> Option<Vec<PreparedPart>> {
    let mut prepared = Vec::new();
    for part in parts {
        let source = match &part.source {
            Source::Stored(stored) => PreparedSource::Stored(*stored),
            Source::Alert(alert) if pattern.is(alert) => PreparedSource::Made,
            Source::Alert(_) => continue,
            Source::Dpus(inner) => {
                PreparedSource::Dpus(prepare(&reports.reports.get(*inner)?.parts, pattern, reports)?.into())
            }
        };
        let unclassified = compiled(part.unclassified.as_ref(), reports)?;
        prepared.push(PreparedPart {
            source,
            instead: part.instead,
            has_or_alert: part.or_alert.as_ref().is_some_and(|alert| pattern.is(alert)),
            conditions: Arc::new(PartConditions {
                only: part.only.clone(),
                except: part.except.clone(),
                when: compiled(part.when.as_ref(), reports)?,
                unclassified: if pattern.by_class() { unclassified } else { None },
            }),
        });
    }
    Some(prepared)
}

/// The compiled guard, if there is one; none if it can fail.
fn compiled(guard: Option<&Guard>, reports: &Arc<Reports>) -> Option<Option<Predicate>> {
    guard.map_or(Some(None), |guard| guard.expr.compile(reports).into_dpu_predicate(0).ok().map(Some))
}

/// Whether some part contains the alert, and no earlier part hides it.
fn walk(parts: &[PreparedPart], filter: &impl AlertFilter, host: &Snapshot, dpu: &Dpu) -> bool {
    for part in parts {
        let lookup = match &part.source {
            PreparedSource::Stored(stored) => match stored.reports(&host.health, &dpu.health) {
                StoredReports::One(stored) => part.one(filter, stored, host, dpu),
                StoredReports::Many(stored) if stored.is_empty() && !part.has_or_alert => Lookup::Nothing,
                StoredReports::Many(stored) => part.several(filter, stored, host, dpu),
            },
            PreparedSource::Made => part.conditionally(Lookup::Found, host, dpu),
            PreparedSource::Dpus(parts) => part.dpus(parts, filter, host),
        };
        match lookup {
            Lookup::Nothing => {}
            Lookup::Found => return true,
            Lookup::Hidden => return false,
        }
    }
    false
}

/// The result of one part.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Lookup {
    /// No matching alert: continue.
    Nothing,
    /// A matching alert.
    Found,
    /// It replaces the rest of the report, and has no matching alert.
    Hidden,
}

impl PreparedPart {
    /// Whether the part matters only if a report is stored for the host itself.
    fn needs_host_report(&self) -> bool {
        let of_host = matches!(self.source, PreparedSource::Stored(stored) if !stored.is_of_dpu());
        of_host && !self.has_or_alert
    }

    /// The parts of each DPU's report, if this part merges those reports.
    fn dpus_parts(&self) -> Option<&[PreparedPart]> {
        match &self.source {
            PreparedSource::Dpus(parts) => Some(parts),
            _ => None,
        }
    }

    #[inline(always)]
    fn one(&self, filter: &impl AlertFilter, stored: Option<&HealthReport>, host: &Snapshot, dpu: &Dpu) -> Lookup {
        match stored {
            None if !self.has_or_alert => Lookup::Nothing,
            None => self.conditionally(Lookup::Found, host, dpu),
            Some(report) if report.alerts.iter().any(filter) => self.conditionally(Lookup::Found, host, dpu),
            Some(_) if self.instead => self.conditionally(Lookup::Hidden, host, dpu),
            Some(_) => Lookup::Nothing,
        }
    }

    fn several(
        &self,
        filter: &impl AlertFilter,
        stored: &BTreeMap<String, HealthReport>,
        host: &Snapshot,
        dpu: &Dpu,
    ) -> Lookup {
        let mut there = false;
        for (source, report) in stored {
            let taken = self.conditions.only.as_ref().is_none_or(|only| names_match(only, source))
                && !self.conditions.except.iter().any(|except| names_match(except, source));
            if taken {
                if report.alerts.iter().any(filter) {
                    return self.conditionally(Lookup::Found, host, dpu);
                }
                there = true;
            }
        }
        match there {
            true if self.instead => self.conditionally(Lookup::Hidden, host, dpu),
            false if self.has_or_alert => self.conditionally(Lookup::Found, host, dpu),
            _ => Lookup::Nothing,
        }
    }

    /// Applies the part's conditions to what was found.
    #[inline(never)]
    fn conditionally(&self, lookup: Lookup, host: &Snapshot, dpu: &Dpu) -> Lookup {
        let holds = |test: &Predicate| test(host, dpu);
        if !self.conditions.when.as_ref().is_none_or(holds) {
            Lookup::Nothing
        } else if lookup == Lookup::Found && self.conditions.unclassified.as_ref().is_some_and(holds) {
            if self.instead { Lookup::Hidden } else { Lookup::Nothing }
        } else {
            lookup
        }
    }

    fn dpus(&self, parts: &[PreparedPart], filter: &impl AlertFilter, host: &Snapshot) -> Lookup {
        let when = self.conditions.when.as_ref();
        let found = |dpu: &Dpu| when.is_none_or(|when| when(host, dpu)) && walk(parts, filter, host, dpu);
        if host.dpus.iter().any(found) { Lookup::Found } else { Lookup::Nothing }
    }
}

impl AlertPattern {
    /// Whether it matches by classification, which a part can remove from its alerts.
    fn by_class(&self) -> bool {
        matches!(self, Self::Class(_) | Self::Alert { .. })
    }

    fn is(&self, alert: &HealthAlert) -> bool {
        match self {
            Self::Any => true,
            Self::Probe(probe) => *alert.id == **probe,
            Self::Class(class) => has(alert, class),
            Self::Alert { probe, class } => *alert.id == **probe && has(alert, class),
        }
    }
}

fn has(alert: &HealthAlert, class: &str) -> bool {
    alert.classifications.iter().any(|known| *known == *class)
}

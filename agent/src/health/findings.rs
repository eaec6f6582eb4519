//! Collects the results of the probes in one health report, which `controller` converts to a message.

use std::sync::Arc;

use types::{HealthAlert, HealthReport, HealthSuccess};

use super::probe::Probe;

/// Source of this agent's reports, by its name at the site.
const SOURCE: &str = "forge-dpu-agent";

/// Classification of alerts that prevent new instances on the host.
pub const PREVENT_ALLOCATIONS: &str = "PreventAllocations";
/// Classification of alerts that keep the host in its state.
pub const PREVENT_HOST_STATE_CHANGES: &str = "PreventHostStateChanges";

/// What an alert prevents.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Severity {
    /// Nothing; it is only shown.
    Notice,
    /// New instances.
    PreventsAllocations,
    /// New instances, and every change of the host's state that waits for health.
    Critical,
}

impl Severity {
    /// The classifications of this severity, which include those of the lower ones.
    fn classifications(self) -> Vec<String> {
        let words: &[&str] = match self {
            Self::Notice => &[],
            Self::PreventsAllocations => &[PREVENT_ALLOCATIONS],
            Self::Critical => &[PREVENT_ALLOCATIONS, PREVENT_HOST_STATE_CHANGES],
        };
        words.iter().map(|&word| word.to_owned()).collect()
    }
}

/// The results of the probes: one success or one alert for each probe and target, sorted by both. An alert replaces a
/// success, and two alerts become one with both messages and the higher severity.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Findings {
    report: HealthReport,
    hbn_unreachable: bool,
}

impl Default for Findings {
    fn default() -> Self {
        Self { report: HealthReport { source: SOURCE.into(), ..HealthReport::default() }, hbn_unreachable: false }
    }
}

impl Findings {
    /// A probe found nothing wrong.
    pub(crate) fn success(&mut self, probe: Probe, target: Option<&str>) {
        let id = probe.id();
        if self.alert_place(id, target).is_ok() {
            return;
        }
        let successes = Arc::make_mut(&mut self.report.successes);
        if let Err(place) = successes.binary_search_by(|it| (&*it.id, it.target.as_deref()).cmp(&(id, target))) {
            successes.insert(place, HealthSuccess { id: id.to_owned(), target: target.map(str::to_owned) });
        }
    }

    /// A probe found something wrong.
    pub(crate) fn alert(&mut self, probe: Probe, target: Option<&str>, severity: Severity, message: impl Into<String>) {
        let id = probe.id();
        let (message, classifications) = (message.into(), severity.classifications());
        Arc::make_mut(&mut self.report.successes).retain(|it| (&*it.id, it.target.as_deref()) != (id, target));
        let place = self.alert_place(id, target);
        match place.map(|place| self.report.alerts.get_mut(place)) {
            Ok(Some(alert)) => {
                // The higher severity has the longer list.
                if alert.classifications.len() < classifications.len() {
                    alert.classifications = classifications;
                }
                if !format!("\n{}\n", alert.message).contains(&format!("\n{message}\n")) {
                    alert.message = format!("{}\n{message}", alert.message);
                }
            }
            Ok(None) => (),
            Err(place) => {
                let (id, target) = (id.to_owned(), target.map(str::to_owned));
                let alert = HealthAlert { id, target, message, classifications, ..HealthAlert::default() };
                self.report.alerts.insert(place, alert);
            }
        }
    }

    /// The position of the alert of a probe and target, or the position to insert it at.
    fn alert_place(&self, id: &str, target: Option<&str>) -> Result<usize, usize> {
        self.report.alerts.binary_search_by(|it| (&*it.id, it.target.as_deref()).cmp(&(id, target)))
    }

    /// Whether HBN, or a part of it, did not respond: it may come back in another state.
    pub(crate) fn is_hbn_unreachable(&self) -> bool {
        self.hbn_unreachable
    }

    /// Raises a critical alert because HBN did not respond.
    pub(super) fn hbn_unreachable(&mut self, probe: Probe, message: impl Into<String>) {
        self.hbn_unreachable = true;
        self.alert(probe, None, Severity::Critical, message);
    }

    /// Whether anything was checked.
    pub(crate) fn any(&self) -> bool {
        !self.report.successes.is_empty() || !self.report.alerts.is_empty()
    }

    /// Whether something was checked and nothing is in alert.
    pub(crate) fn is_healthy(&self) -> bool {
        self.any() && self.report.alerts.is_empty()
    }

    /// Whether a probe is in alert, for any target.
    pub(crate) fn has_alert(&self, probe: Probe) -> bool {
        self.report.alerts.iter().any(|alert| alert.id == probe.id())
    }

    /// Returns true if a probe has succeeded, for any target.
    pub(crate) fn has_any_success(&self, probe: Probe) -> bool {
        self.report.successes.iter().any(|it| it.id == probe.id())
    }

    /// Returns true if an alert keeps the host in its state, other than one of these probes.
    pub(crate) fn holds_host_besides(&self, probes: &[Probe]) -> bool {
        let others = self.report.alerts.iter().filter(|alert| !probes.iter().any(|probe| probe.id() == alert.id));
        others.flat_map(|alert| &alert.classifications).any(|class| class == PREVENT_HOST_STATE_CHANGES)
    }

    /// Whether a probe has succeeded for a target.
    pub(super) fn has_success(&self, probe: Probe, target: &str) -> bool {
        self.report.successes.iter().any(|it| it.id == probe.id() && it.target.as_deref() == Some(target))
    }

    /// The report, without times: the controller adds them.
    pub(crate) fn report(&self) -> &HealthReport {
        &self.report
    }
}

impl From<Findings> for HealthReport {
    fn from(findings: Findings) -> Self {
        findings.report
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_alert_replaces_a_success_and_takes_the_higher_severity() {
        let mut findings = Findings::default();
        assert!(!findings.is_healthy(), "nothing was checked");
        findings.success(Probe::BgpStats, None);
        assert!(findings.is_healthy());
        findings.alert(Probe::BgpStats, None, Severity::Notice, "one");
        findings.alert(Probe::BgpStats, None, Severity::Critical, "two");
        findings.alert(Probe::BgpStats, None, Severity::Notice, "one");
        findings.success(Probe::BgpStats, None);
        findings.success(Probe::FileExists, Some("x"));
        assert!(!findings.is_healthy());
        let report = findings.report();
        assert_eq!(report.alerts.len(), 1);
        assert_eq!(report.alerts[0].message, "one\ntwo");
        assert_eq!(report.alerts[0].classifications, ["PreventAllocations", "PreventHostStateChanges"]);
        assert_eq!(*report.successes, [HealthSuccess { id: "FileExists".into(), target: Some("x".into()) }]);
    }

    #[test]
    fn findings_are_sorted_by_probe_and_target_and_listed_once() {
        let mut findings = Findings::default();
        let (first, last) = ([Probe::BgpStats, Probe::FileExists], [Probe::Ifreload, Probe::ServiceRunning]);
        for (place, target) in [(1, Some("y")), (0, Some("x")), (1, None), (1, Some("x")), (1, Some("y"))] {
            findings.success(first[place], target);
            findings.alert(last[place], target, Severity::Notice, "a\nb");
            findings.alert(last[place], target, Severity::Notice, "a\nb");
        }
        let sorted = |a, b| [(a, Some("x")), (b, None), (b, Some("x")), (b, Some("y"))];
        let report = findings.report();
        let successes: Vec<_> = report.successes.iter().map(|it| (&*it.id, it.target.as_deref())).collect();
        assert_eq!(successes, sorted("BgpStats", "FileExists"));
        let alerts: Vec<_> = report.alerts.iter().map(|it| (&*it.id, it.target.as_deref())).collect();
        assert_eq!(alerts, sorted("Ifreload", "ServiceRunning"));
        assert!(report.alerts.iter().all(|alert| alert.message == "a\nb"));
    }
}

//! A cordon takes a host or a rack out of service. It is a health report, and the rules decide what that does.

use proto::{
    forge::{HealthReportApplyMode, HealthReportEntry},
    health::{HealthProbeAlert, HealthReport},
};
use rules::{Purpose, RuleSet};

/// All operators use this source, so that one can return a host that another has taken out of service.
pub const SOURCE: &str = "cordon";

/// Builds the report with the names that the site's rules use. A silent cordon also keeps alerts from paging anybody.
#[must_use]
pub fn report(rules: &RuleSet, reason: Option<&str>, is_silent: bool) -> HealthReportEntry {
    let name = |purpose| rules.purposes().name_to_raise(purpose).to_owned();
    let mut classifications = vec![name(Purpose::OutOfService)];
    if is_silent {
        classifications.push(name(Purpose::NoPaging));
    }
    let alert = HealthProbeAlert {
        id: name(Purpose::PlannedWork),
        message: reason.unwrap_or("out of service").to_owned(),
        classifications,
        ..Default::default()
    };
    let report = HealthReport { source: SOURCE.to_owned(), alerts: vec![alert], ..Default::default() };
    HealthReportEntry { report: Some(report), mode: HealthReportApplyMode::Merge.into() }
}

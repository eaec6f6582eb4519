//! Health reports as both services list them.

use fleet::{AppliedReport, ApplyMode};
use proto::forge;

pub(super) fn reports_to_proto(reports: Vec<AppliedReport>) -> forge::ListHealthReportResponse {
    let entry = |applied: AppliedReport| forge::HealthReportEntry {
        report: Some(applied.report.into()),
        mode: match applied.mode {
            ApplyMode::Merge => forge::HealthReportApplyMode::Merge,
            ApplyMode::Replace => forge::HealthReportApplyMode::Replace,
        } as i32,
    };
    forge::ListHealthReportResponse { health_report_entries: reports.into_iter().map(entry).collect() }
}

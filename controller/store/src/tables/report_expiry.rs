//! Health reports that operators have given an end.

use fleet::AppliedReport;
use proto::MachineId;
use types::Timestamp;

use crate::{error::Result, writer::Tx};

impl Tx {
    /// Removes the expired reports on a host, its DPUs and its rack. Returns their sources.
    pub async fn remove_expired_reports(&mut self, host: &MachineId, now: Timestamp) -> Result<Vec<String>> {
        let record = self.host_record(host).await?;
        let has_expired = |applied: &&AppliedReport| applied.report.expires_at.is_some_and(|at| at <= now);
        let mut sources = Vec::new();
        for (machine, reports) in &record.health {
            for applied in reports.iter().filter(has_expired) {
                self.remove_health_report(machine, &applied.report.source).await?;
                sources.push(applied.report.source.clone());
            }
        }
        for applied in record.rack_health.iter().filter(has_expired) {
            self.remove_rack_report(record.host.rack.as_deref().unwrap_or_default(), &applied.report.source).await?;
            sources.push(applied.report.source.clone());
        }
        Ok(sources)
    }
}

//! What the controller uses while nothing changes.

use std::time::Duration;

use anyhow::Result;

use super::Site;
use crate::site::DPUS;

impl Site {
    /// Returns the memory for each DPU, in KiB.
    pub(super) async fn steady(&mut self, time: Duration) -> Result<f64> {
        self.settle().await?;
        self.steady_cores(time).await?;
        let kib_a_dpu = self.daemon.resident_kib()? as f64 / (DPUS * self.plan.hosts) as f64;
        self.figures.add("steady: all memory, a DPU", "KiB", kib_a_dpu);
        Ok(kib_a_dpu)
    }

    /// Each host is evaluated once after a start, which is no steady cost.
    pub(super) async fn settle(&self) -> Result<()> {
        self.daemon.settled(self.plan.hosts).await
    }

    pub(super) async fn steady_cores(&mut self, time: Duration) -> Result<f64> {
        self.clear_log();
        let before = self.daemon.usage()?;
        tokio::time::sleep(time).await;
        let used = self.daemon.usage()?.since(&before);
        let streams = self.daemon.metrics()?.get("dpu_streams").copied().unwrap_or_default();
        self.figures.add("steady: streams", "", streams);
        self.figures.add("steady: CPU", "% of a core", 100.0 * used.cpu / used.seconds);
        self.add_failed_passes("steady");
        Ok(used.cpu / used.seconds)
    }
}

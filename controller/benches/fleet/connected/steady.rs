//! What the controller uses while nothing changes.

use std::{path::Path, time::Duration};

use anyhow::Result;

use super::Site;
use crate::{Arguments, site::DPUS, table};

/// Measures a polling and a notified site over the same seconds: a machine's speed changes by more than streams cost.
pub(super) async fn compare_cpu(arguments: &Arguments, program: &Path, hosts: usize) -> Result<()> {
    let mut polling = Site::start(arguments, program, hosts, false).await?;
    let mut notified = Site::start(arguments, program, hosts, true).await?;
    for site in [&mut polling, &mut notified] {
        site.settle().await?;
    }
    // Setting up the second site has held up the first one's agents.
    tokio::time::sleep(polling.period).await;
    let time = Duration::try_from_secs_f64(arguments.paced_seconds)?;
    let (without, with) = tokio::try_join!(polling.steady_cores(time), notified.steady_cores(time))?;
    for site in [&mut polling, &mut notified] {
        site.agents.shutdown().await;
        site.daemon.stop().await?;
    }
    println!("\n{}\n{}", program.display(), table::render(&[polling.figures, notified.figures]));
    println!("idle streams: {:+.0} % of CPU time", 100.0 * (with / without - 1.0));
    Ok(())
}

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
    async fn settle(&self) -> Result<()> {
        self.daemon.settled(self.plan.hosts).await
    }

    async fn steady_cores(&mut self, time: Duration) -> Result<f64> {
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

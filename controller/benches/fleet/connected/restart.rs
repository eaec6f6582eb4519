//! All DPUs connect anew after the controller was killed, and what that would cost with 200,000 of them.

use std::time::{Duration, Instant};

use anyhow::Result;
use proto::forge::{VersionRequest, forge_client::ForgeClient};

use super::{Site, dialer::Dialer, operator::Operator, until_last};

/// DPUs a second of a site with 200,000, which all connect within 30 seconds.
const LARGE_SITE_RATE: f64 = 200_000.0 / 30.0;

impl Site {
    /// Kills the controller. The standby takes over if there is one; otherwise it is started again after `outage`.
    pub(super) async fn restart(&mut self, outage: Duration) -> Result<()> {
        let start = if let Some(mut standby) = self.standby.take() {
            let seconds = standby.replace(&mut self.daemon).await?;
            self.daemon = standby;
            seconds
        } else {
            self.daemon.kill();
            tokio::time::sleep(outage).await;
            let began = Instant::now();
            self.daemon.start(false).await?;
            began.elapsed().as_secs_f64()
        };
        let (began, dpus) = (Instant::now(), self.all_dpus());
        self.clear_log();
        let (before, operator) = (self.daemon.usage()?, Operator::start(self.daemon.endpoint()?));
        let served = self.until("an answer after the restart", &dpus, |seen| seen.served).await?;
        let cpu_a_dpu = self.daemon.usage()?.since(&before).cpu / dpus.len() as f64;
        self.daemon.quiet().await?;
        let (observed, figures) = (operator.stop().await?, &mut self.figures);
        figures.add("restart: until it serves", "s", start);
        figures.add("restart: from then until all DPUs are served", "s", until_last(began, &served));
        figures.add("restart: hosts with HeartbeatTimeout", "", observed.timed_out.len() as f64);
        figures.add("restart: hosts not allocatable", "", observed.unallocatable.len() as f64);
        figures.add("restart: operator's slowest call", "ms", observed.latencies.quantile(1.0));
        figures.add("restart: operator's failed calls", "", observed.latencies.failed as f64);
        figures.add("restart: all CPU meanwhile, a DPU", "µs", 1e6 * cpu_a_dpu);
        figures.add("restart: the same for 200,000 DPUs in 30 s", "cores", cpu_a_dpu * LARGE_SITE_RATE);
        self.add_failed_passes("restart");
        Ok(())
    }

    /// The cost of a connection alone: handshake, one empty call, close. No agent may run meanwhile.
    pub(super) async fn handshakes(&mut self) -> Result<()> {
        // After a takeover, the second address is the one that is served.
        self.dialers.iter_mut().for_each(Dialer::turn_to_next_address);
        // The agents' connections are still being closed.
        tokio::time::sleep(self.period / 10).await;
        let (count, before) = (self.dialers.len().clamp(200, 3_000), self.daemon.usage()?);
        for dialer in self.dialers.iter().cycle().take(count) {
            ForgeClient::new(dialer.channel()?).version(VersionRequest::default()).await?;
        }
        let cpu = self.daemon.usage()?.since(&before).cpu / count as f64;
        self.figures.add("handshake: CPU", "µs", 1e6 * cpu);
        self.figures.add("handshake: the same for 200,000 DPUs in 30 s", "cores", cpu * LARGE_SITE_RATE);
        Ok(())
    }
}

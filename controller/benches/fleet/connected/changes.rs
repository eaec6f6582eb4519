//! How long changes take to reach DPUs. Each counts from before the caller's request, so its commit is included.

use std::{
    collections::HashMap,
    time::{Duration, Instant},
};

use anyhow::{Context as _, Result, ensure};
use futures_util::future::try_join_all;
use proto::{
    forge::{ManagedHostQuarantineState, SetManagedHostQuarantineStateRequest, forge_client::ForgeClient},
    site::{HostRef, site_client::SiteClient},
};
use tonic::transport::Channel;

use super::{MAX_PERIODS, Site, until_last};
use crate::{
    agents::Latencies,
    operators::change_group,
    site::{FreeHost, host_id},
    tenants::allocate_one,
};

const MAX_QUARANTINES: usize = 100;
const QUARANTINE_INTERVAL: Duration = Duration::from_millis(20);
const MAX_ALLOCATIONS: usize = 20;

/// The state whose action is the restart. The hosts stay in it, as they have no BMCs.
const RESTARTING: &str = "Assigned/WaitingForRebootToReady";

impl Site {
    /// Takes free hosts at even distances, and so from all phases of the period, each with its number.
    fn take_free(&mut self, most: usize) -> Result<Vec<(usize, FreeHost)>> {
        let count = most.min(self.plan.hosts / 8);
        let step = self.free.len() / count;
        let hosts: Vec<_> = (0..count).rev().map(|place| self.free.remove(place * step)).collect();
        let numbers: HashMap<_, _> = (1..=self.plan.hosts).map(|n| (host_id(n), n)).collect();
        hosts.into_iter().map(|host| Ok((*numbers.get(&host.id).context("an unknown host")?, host))).collect()
    }

    /// Quarantines one host after the other, and returns the time until each of their DPUs asked for it.
    async fn quarantine(&self, hosts: &[(usize, FreeHost)]) -> Result<Latencies> {
        let mut client = ForgeClient::new(self.daemon.endpoint()?.connect().await?);
        let (mut dpus, mut called) = (Vec::new(), Vec::new());
        for (number, host) in hosts {
            tokio::time::sleep(QUARANTINE_INTERVAL).await;
            for dpu in self.dpus_of(*number) {
                dpus.push(dpu);
                called.push(Instant::now());
            }
            let request = SetManagedHostQuarantineStateRequest {
                machine_id: Some((&host.id).into()),
                quarantine_state: Some(ManagedHostQuarantineState::default()),
            };
            client.set_managed_host_quarantine_state(request).await?;
        }
        let mut latencies = Latencies::default();
        for (asked, called) in self.until("their quarantine", &dpus, |seen| seen.changed).await?.into_iter().zip(called)
        {
            latencies.push(asked.saturating_duration_since(called));
        }
        Ok(latencies)
    }

    fn add_quantiles(&mut self, name: &str, latencies: &Latencies) {
        self.figures.add(&format!("{name}, p50"), "ms", latencies.quantile(0.5));
        self.figures.add(&format!("{name}, p99"), "ms", latencies.quantile(0.99));
    }

    pub(super) async fn single_quarantines(&mut self) -> Result<()> {
        let hosts = self.take_free(MAX_QUARANTINES)?;
        self.clear_log();
        let latencies = self.quarantine(&hosts).await?;
        self.add_quantiles("quarantine to the agent's request", &latencies);
        Ok(())
    }

    /// Changes the group of all instances. Each of their DPUs then sends two changed reports, a period apart.
    pub(super) async fn wide_change(&mut self) -> Result<()> {
        let hosts = self.take_free(MAX_QUARANTINES)?;
        // An instance has one interface, on the first DPU. The configuration of the other need not change.
        let rented = (1..=self.plan.hosts).filter(|host| self.plan.has_instance(*host));
        let dpus: Vec<usize> = rented.map(|host| self.dpus_of(host)[0]).collect();
        self.clear_log();
        let (before, began) = (self.daemon.usage()?, Instant::now());
        let (_, quarantines) = tokio::try_join!(change_group(&self.daemon), self.quarantine(&hosts))?;
        let asked = self.until("the changed group", &dpus, |seen| seen.changed).await?;
        let settled = self.until("the end of PostConfigCheckWait", &dpus, |seen| seen.settled).await?;
        self.daemon.quiet().await?;
        let used = self.daemon.usage()?.since(&before);
        let (changed, slowest) = {
            let log = self.log.lock();
            let changed = log.iter().filter(|seen| seen.changed.is_some()).count() as f64;
            (changed, log.iter().map(|seen| seen.slowest_report).max().unwrap_or_default())
        };
        self.add_quantiles("quarantine beside a wide change", &quarantines);
        let figures = &mut self.figures;
        figures.add("wide change: DPUs changed", "", changed);
        figures.add("wide change: until all have asked", "s", until_last(began, &asked));
        figures.add("wide change: until all have reported it as settled", "s", until_last(began, &settled));
        figures.add("wide change: slowest report", "ms", slowest.as_secs_f64() * 1e3);
        figures.add("wide change: all CPU meanwhile", "% of a core", 100.0 * used.cpu / used.seconds);
        figures.add("wide change: decisions a changed DPU", "", used.decisions / changed);
        figures.add("wide change: written a changed DPU", "KiB", used.written / 1024.0 / changed);
        self.add_failed_passes("wide change");
        Ok(())
    }

    pub(super) async fn allocations(&mut self) -> Result<()> {
        let (hosts, channel) = (self.take_free(MAX_ALLOCATIONS)?, self.daemon.endpoint()?.connect().await?);
        let each = hosts.into_iter().map(|(_, host)| until_restart(channel.clone(), host, self.period));
        let mut latencies = Latencies::default();
        for time in try_join_all(each).await? {
            latencies.push(time.saturating_sub(self.period));
        }
        self.add_quantiles("allocation to restart, beside PostConfigCheckWait", &latencies);
        Ok(())
    }
}

/// Allocates a host, and returns the time until the controller would restart it.
async fn until_restart(channel: Channel, host: FreeHost, period: Duration) -> Result<Duration> {
    let (asked, began) = (HostRef { host: host.id.to_string() }, Instant::now());
    allocate_one(ForgeClient::new(channel.clone()), host).await?;
    let mut operator = SiteClient::new(channel);
    loop {
        let host = operator.get_host(asked.clone()).await?.into_inner().summary.unwrap_or_default();
        if host.state == RESTARTING {
            return Ok(began.elapsed());
        }
        ensure!(began.elapsed() < period * MAX_PERIODS, "{} stays in {}: {}", host.name, host.state, host.reason);
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

//! The end: nothing fails any more, operators tidy up, and every host has to arrive where the rules let it.

use std::time::Duration;

use anyhow::{Result, bail};

use crate::{config::versions, site::Site};

/// Simulated time by which everything has to be in order.
const LIMIT: Duration = Duration::from_secs(4 * 3_600);
/// Time between two looks of an operator at hosts that need one.
const ROUND: Duration = Duration::from_secs(600);

impl Site {
    pub(crate) async fn settle(&mut self) -> Result<()> {
        (self.faults, self.down_until, self.full_until) = (0, Duration::ZERO, Duration::ZERO);
        self.say("from here on, nothing fails", "");
        self.mail.clear();
        self.end_step().await?;
        let end = self.clock.elapsed() + LIMIT;
        let mut round = self.clock.elapsed();
        loop {
            if self.clock.elapsed() >= round {
                self.tidy_up().await?;
                round = self.clock.elapsed() + ROUND;
            }
            self.next_actor().await?;
            self.run_drivers().await?;
            self.end_step().await?;
            let Some(open) = self.still_open().or_else(|| self.open_rollout()) else {
                return self.check_memory().await;
            };
            if self.clock.elapsed() > end {
                bail!("after {} h without a fault, {open}", LIMIT.as_secs() / 3_600);
            }
        }
    }

    /// What an operator does about hosts that need one, and a tenant about a network that a DPU refuses.
    async fn tidy_up(&mut self) -> Result<()> {
        for at in 0..self.hosts.len() {
            self.end_override(at).await?;
            self.end_quarantine(at).await?;
            self.read_truth().await?;
            self.attend(at).await?;
        }
        self.read_truth().await?;
        self.leave_refused_networks().await?;
        self.resume_rollout().await?;
        self.restore_route_servers().await?;
        // The last host may have been added again, and its DPUs can ask next.
        self.read_truth().await
    }

    /// What is not in order yet.
    fn still_open(&self) -> Option<String> {
        for host in &self.hosts {
            let Some(record) = self.truth.host(&host.id) else { return Some(format!("{} is missing", host.name)) };
            let state = record.life.state.as_str();
            let arrived = match &record.instance {
                None => state == "Ready",
                Some(instance) => {
                    state == "Assigned/Ready"
                        && instance.deletion_requested_at.is_none()
                        && instance.network_update.is_none()
                        && record.installation().is_none_or(|installation| !installation.is_unfinished())
                }
            };
            if !arrived {
                return Some(format!("{} is in {state}: {}", host.name, record.life.outcome.reason));
            }
            for dpu in self.dpus.iter().filter(|dpu| self.hosts[dpu.host].id == host.id) {
                let desired = record.host.desired_network_version.to_string();
                let config = dpu.given.first().filter(|config| versions(config).0 == desired);
                let open = config.map_or(Some("it has not said so".to_owned()), |config| dpu.hbn.differs_from(config));
                if let Some(why) = open {
                    return Some(format!("{} does not run {desired}: {why}", dpu.name));
                }
            }
        }
        None
    }
}

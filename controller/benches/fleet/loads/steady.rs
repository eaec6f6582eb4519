//! Starts the steady load: all DPUs at their pace.

use std::time::{Duration, Instant};

use anyhow::Result;

use super::{
    agent::{Agent, Pace},
    lane::Lane,
    quarantines::Target,
    tally::Tally,
};
use crate::site::{DPUS, Plan, dpu_id, host_id};

/// Each DPU has a stream and a call open, and a connection takes 256.
const DPUS_PER_CONNECTION: usize = 100;
/// The last so many hosts are the sample, whose DPUs poll more often: 100 times a second together.
const SAMPLED_HOSTS: usize = 100;
const SAMPLED_POLLS_PER_REPORT: u32 = 15;
/// Of so many hosts before these, the rented ones get quarantined. They poll at the usual pace.
const TARGET_HOSTS: usize = 40;

/// Starts all agents within one period. Returns the hosts that can be quarantined.
pub(super) async fn start(
    plan: &Plan,
    every: Duration,
    fleet: &Lane,
    measuring: &Lane,
    tally: &Tally,
) -> Result<Vec<Target>> {
    let first_sampled = plan.hosts + 1 - SAMPLED_HOSTS;
    let first_target = first_sampled - TARGET_HOSTS;
    let mut targets = Vec::new();
    for (hosts, lane, polls_per_report) in [
        (1..first_target, fleet, 1),
        (first_target..first_sampled, measuring, 1),
        (first_sampled..plan.hosts + 1, measuring, SAMPLED_POLLS_PER_REPORT),
    ] {
        let mut channels = Vec::new();
        for _ in 0..(hosts.len() * DPUS).div_ceil(DPUS_PER_CONNECTION) {
            channels.push(lane.connect().await?);
        }
        let began = Instant::now();
        for (host, channel) in hosts.zip(channels.iter().cycle()) {
            let mut dpus = Vec::new();
            for index in 0..DPUS {
                let agent = Agent::new(dpu_id(host, index), channel.clone(), tally.clone());
                dpus.push(agent.is_quarantined.subscribe());
                let pace =
                    Pace { first: began + every.mul_f64(fastrand::f64()), between_reports: every, polls_per_report };
                lane.runtime.spawn(agent.run(pace));
            }
            if (first_target..first_sampled).contains(&host) && plan.has_instance(host) {
                targets.push(Target { host: host_id(host), dpus });
            }
        }
    }
    Ok(targets)
}

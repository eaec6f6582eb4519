//! Other network settings are planned and rolled out, while DPUs poll.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use proto::site::{GetRolloutRequest, RolloutRequest, site_client::SiteClient};

use crate::{
    agents::{Fleet, Latencies},
    daemon::Daemon,
    site::NETWORK,
    table::Figures,
};

/// Compares the polls during a whole rollout with those before it. Each DPU polls once in `every`.
pub(crate) async fn measure(daemon: &Daemon, fleet: &Fleet, every: Duration, figures: &mut Figures) -> Result<()> {
    let ([alone, _], mut fleet) = fleet.follow(every).await?;
    let mut client = SiteClient::new(daemon.endpoint()?.connect().await?);
    let site_file = Some(format!("{NETWORK}  deny_prefixes: [203.0.113.0/24]\n"));
    let (request, began) = (RolloutRequest { site_file, ..RolloutRequest::default() }, Instant::now());
    let plan = client.plan_rollout(request.clone()).await?.into_inner();
    figures.add("rollout: plan", "s", began.elapsed().as_secs_f64());
    figures.add("rollout: changed", "DPUs", plan.dpus.into());

    let (began, mut rounds, mut reports) = (Instant::now(), Vec::new(), Vec::new());
    let mut status = client.start_rollout(request).await?.into_inner();
    while status.state == "running" {
        let (polls, reported);
        ([polls, reported], fleet) = fleet.follow(every).await?;
        rounds.push(polls);
        reports.push(reported);
        status = client.get_rollout(GetRolloutRequest {}).await?.into_inner();
    }
    ensure!(status.state == "done", "{status:?}");
    let worst = rounds.iter().map(|polls| polls.quantile(0.99)).fold(0.0, f64::max);
    let [beside, reports] = [rounds, reports].map(Latencies::new);
    figures.add("rollout: done after", "s", began.elapsed().as_secs_f64());
    figures.add("rollout: stages", "", status.stage.into());
    figures.add("polls alone: p99", "ms", alone.quantile(0.99));
    figures.add("polls beside it: p99", "ms", beside.quantile(0.99));
    figures.add("polls beside it: p99 of the worst round", "ms", worst);
    figures.add("polls beside it: p99 / p99 alone", "", beside.quantile(0.99) / alone.quantile(0.99));
    figures.add("reports beside it: p99", "ms", reports.quantile(0.99));
    figures.add("polls and reports beside it: failed", "calls", (beside.failed + reports.failed) as f64);
    Ok(())
}

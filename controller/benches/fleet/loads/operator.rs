//! The loads of an operator: the wide change, a rollout, and open pages.

use std::{
    net::SocketAddr,
    time::{Duration, Instant},
};

use anyhow::{Result, bail, ensure};
use proto::site::{GetRolloutRequest, RolloutRequest, SecurityGroup, site_client::SiteClient};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader},
    net::TcpStream,
};
use tonic::transport::Channel;

use crate::{
    agents::Latencies,
    daemon::Daemon,
    site::{GROUP, NETWORK, TENANT},
    table::Figures,
};

/// The pause between two looks at the progress. Each costs the controller a scrape or a status.
const LOOK_PAUSE: Duration = Duration::from_millis(500);

/// Quarantines and tenants keep up to so many DPUs unconfirmed, so a rollout does not wait for the last ones.
const RESTLESS_DPUS: u32 = 50;

/// Changes the group that the instances share, and returns the time until each has its new version.
pub(super) async fn change_widely(daemon: &Daemon, channel: Channel, stateful_egress: bool) -> Result<Duration> {
    let group = SecurityGroup {
        name: GROUP.to_owned(),
        tenant_organization_id: TENANT.to_owned(),
        stateful_egress,
        ..SecurityGroup::default()
    };
    let began = Instant::now();
    SiteClient::new(channel).put_security_group(group).await?;
    daemon.until_none_every(&["instance_renewals_due"], LOOK_PAUSE).await?;
    Ok(began.elapsed())
}

/// Rolls one more denied address out to all DPUs at once, which is the heaviest pace. Returns the time until they
/// have confirmed it, which 0.4.0 does not report.
pub(super) async fn roll_out(channel: Channel, number: usize) -> Result<Duration> {
    let denied: Vec<_> = (1..=number).map(|last| format!("203.0.113.{last}/32")).collect();
    let site_file = Some(format!("{NETWORK}  deny_prefixes: [{}]\n", denied.join(", ")));
    let mut client = SiteClient::new(channel);
    let began = Instant::now();
    let mut status =
        client.start_rollout(RolloutRequest { site_file, at_once: true, ..Default::default() }).await?.into_inner();
    while status.state == "running" || status.awaited_dpus > RESTLESS_DPUS {
        tokio::time::sleep(4 * LOOK_PAUSE).await;
        status = client.get_rollout(GetRolloutRequest {}).await?.into_inner();
    }
    ensure!(status.state == "done", "{status:?}");
    Ok(began.elapsed())
}

/// Reads the live updates of `/fleet` as a browser does, until it is dropped.
pub(super) async fn keep_page_open(address: SocketAddr) -> Result<()> {
    let mut stream = BufReader::new(TcpStream::connect(address).await?);
    stream.write_all(b"GET /fleet HTTP/1.0\r\nHost: localhost\r\nAccept: text/event-stream\r\n\r\n").await?;
    let mut status = String::new();
    stream.read_line(&mut status).await?;
    ensure!(status.contains(" 200 "), "/fleet: {status}");
    tokio::io::copy(&mut stream, &mut tokio::io::sink()).await?;
    bail!("the controller has closed an open page")
}

/// Compares `/fleet` with `/hosts`: their first loads, and then later ones, for which the controller may have kept something.
pub(super) fn compare_pages(daemon: &Daemon, figures: &mut Figures) -> Result<()> {
    let median = |path, loads| -> Result<f64> {
        let mut times = Latencies::default();
        for _ in 0..loads {
            let began = Instant::now();
            daemon.page(path)?;
            times.push(began.elapsed());
        }
        Ok(times.quantile(0.5))
    };
    for (which, loads) in [("first load", 1), ("later loads", 5)] {
        let fleet = median("/fleet", loads)?;
        let hosts = median("/hosts", loads)?;
        figures.add(&format!("/fleet, {which}"), "ms", fleet);
        figures.add(&format!("/hosts, {which}"), "ms", hosts);
        figures.add(&format!("/fleet as a multiple of /hosts, {which}"), "", fleet / hosts);
    }
    Ok(())
}

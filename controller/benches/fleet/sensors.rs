//! What the passes over hosts' sensors cost, and how soon they find a leak.

use std::{
    fmt::Write as _,
    path::Path,
    time::{Duration, Instant},
};

use anyhow::Result;
use testbed::{BMC_PASSWORD, BMC_USER, VendorBmc};

use crate::{
    daemon::Daemon,
    site::{NETWORK, host_id},
};

const LATENCY_SECS: f64 = 0.2;
/// Hosts that begin to leak at once. The figure is that of the last one.
const LEAKS: usize = 20;

pub(crate) async fn measure(program: &Path, hosts: usize, minutes: u32) -> Result<()> {
    let (directory, mut bmcs) = (tempfile::tempdir()?, Vec::new());
    let mut site = format!("{NETWORK}bmc: {{username: {BMC_USER}, password: '{BMC_PASSWORD}'}}\nhosts:\n");
    for host in 1..=hosts {
        let bmc = VendorBmc::start("hpe").await?;
        bmc.describe_parts();
        bmc.set_faults(|faults| faults.slow_secs = LATENCY_SECS);
        let (name, id, url) = (testbed::host_name(host), host_id(host), bmc.url());
        writeln!(site, "- {{name: {name}, machine_id: {id}, initial_state: Ready, bmc: {{url: '{url}'}}, dpus: []}}")?;
        bmcs.push(bmc);
    }
    std::fs::write(directory.path().join("site.yaml"), site)?;
    let mut daemon = Daemon::new(program, directory.path(), "controller", "sqlite:site.db")?;
    daemon.fix_address("[sensors]\nenabled = true\n")?;
    daemon.start(true).await?;
    let metric = |name: &str| anyhow::Ok(daemon.metrics()?.get(name).copied().unwrap_or_default());
    let passes = || anyhow::Ok([metric("sensors_quick_passes_total")?, metric("sensors_full_passes_total")?]);
    println!("{hosts} hosts\nminute  quick passes  full passes  cores  bytes written  resident MiB");
    for minute in 1..=minutes {
        let (usage, before) = (daemon.usage()?, passes()?);
        bmcs.iter().for_each(|bmc| bmc.set_temperature(20.0 + f64::from(minute)));
        tokio::time::sleep(Duration::from_secs(60)).await;
        let (used, after, resident) = (daemon.usage()?.since(&usage), passes()?, daemon.resident_kib()? >> 10);
        let (quick, full, cores) = (after[0] - before[0], after[1] - before[1], used.cpu / used.seconds);
        println!("{minute:6}  {quick:12}  {full:11}  {cores:5.2}  {:13}  {resident:12}", used.written);
    }
    let (began, leaks) = (Instant::now(), LEAKS.min(hosts));
    bmcs.iter().take(leaks).for_each(|bmc| bmc.set_leak(true));
    while metric("hosts_with_hardware_fault{class=\"leak\"}")? < leaks as f64 {
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    println!("{leaks} leaks are alerts after {:.0} s", began.elapsed().as_secs_f64());
    daemon.stop().await
}

//! A site whose controller keeps it in PostgreSQL. The store's own tests run there too, see `with-postgres`.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "helpers of tests, which end by panicking")]

use std::{fs, process::Command};

use anyhow::{Context as _, Result, ensure};
use testbed::{
    HostSide, Process, SECS, Site, SitePlan, on_site,
    real::{Part, Postgres, require},
    until,
};
use tokio::time::{Duration, sleep};

/// Starts a site whose controller uses `database`, and does something with it.
async fn on_postgres(database: &str, test: impl AsyncFnOnce(&mut Site) -> Result<()>) -> Result<()> {
    on_site(SitePlan { database: Some(database.to_owned()), ..SitePlan::new(1, 1) }, test).await
}

/// A second controller of the site, which waits, and its URL.
fn standby(site: &Site, database: &str) -> Result<(Process, String)> {
    let config = site.directory().join("standby.toml");
    let active = fs::read_to_string(site.directory().join("controller.toml"))?;
    fs::write(&config, format!("standby = true\n{active}"))?;
    let address = testbed::reserved_address()?.to_string();
    let mut command = Command::new(site.programs().join("site-controller"));
    command.arg("--config").arg(config).args(["--database", database, "--listen", &address]);
    let mut process = Process::new("standby", command, site.directory().join("logs/standby.log"));
    process.start()?;
    Ok((process, format!("http://{address}")))
}

/// Gives all agents a list of controllers.
async fn tell_agents(site: &mut Site, controllers: [String; 2]) -> Result<()> {
    let directory = site.directory().join("dpus");
    for (dpu, agent) in &mut site.agents {
        ensure!(agent.stop().await, "the agent of {dpu} did not end well");
        let config = directory.join(format!("{dpu}.toml"));
        let text = fs::read_to_string(&config)?;
        let (one, both) = (format!("controller = \"{}\"", controllers[0]), format!("controller = {controllers:?}"));
        ensure!(text.contains(&one), "no `{one}` in\n{text}");
        fs::write(&config, text.replace(&one, &both))?;
        agent.start()?;
    }
    Ok(())
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_tenant_notices_no_takeover() -> Result<()> {
    require(&[Part::Postgres]);
    let server = Postgres::start();
    let database = server.new_database();
    on_postgres(&database, async |site| {
        let host = site.ready_host().await?;
        let instance = site.rent(&host).await?;
        let dpu = host.primary()?;
        let (mut standby, url) = standby(site, &database)?;
        tell_agents(site, [site.url(), url.clone()]).await?;
        site.reaches(&host, "Assigned/Ready", SECS).await?;
        let before = site.runs(dpu)?;
        testbed::until("the standby", SECS, async || Ok(standby.log().contains("is a standby").then_some(()))).await?;
        // As `systemctl reload` does.
        standby.signal("HUP")?;
        tokio::time::sleep(std::time::Duration::from_millis(200)).await;
        ensure!(standby.is_running(), "a reload has ended the standby");

        // The next one says its address there when it serves.
        fs::remove_file(site.directory().join("controller.address"))?;
        site.controller.kill();
        site.controller = standby;
        site.start_controller().await?;
        ensure!(site.url() == url, "{} serves", site.url());
        site.dpus_ready(&host, SECS).await?;
        ensure!(site.runs(dpu)? == before, "the DPU changed with the controller");
        // The agents follow the new one.
        site.release_instance(&instance).await?;
        site.reaches(&host, "Ready", SECS).await?;
        ensure!(site.runs(dpu)? != before, "the DPU still has the tenant's network");
        Ok(())
    })
    .await
    .context("with a standby")
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_a_site_outlives_controller_and_database() -> Result<()> {
    require(&[Part::Postgres]);
    let mut server = Postgres::start();
    let database = server.new_database();
    on_postgres(&database, async |site| {
        let host = site.ready_host().await?;
        let instance = site.rent(&host).await?;
        let addresses = site.instance_addresses().await?;
        ensure!(addresses.len() == 1, "{addresses:?}");

        site.controller.kill();
        site.start_controller().await?;
        site.reaches(&host, "Assigned/Ready", SECS).await?;
        ensure!(site.instance_addresses().await? == addresses, "other addresses");

        // A site that cannot look a DPU up must not say that it does not know it.
        let dpu = host.primary()?;
        let before = site.runs(dpu)?;
        ensure!(!HostSide::of(&before).is_closed(), "the host is cut off already");
        server.pause();
        sleep(Duration::from_secs(2)).await;
        ensure!(site.runs(dpu)? == before, "the DPU changed while the database was away");
        ensure!(site.controller.is_running(), "the controller ended with its database");
        server.resume();

        until("the controller to find its database again", SECS, async || {
            Ok(site.list_hosts().await.is_ok().then_some(()))
        })
        .await?;
        site.dpus_ready(&host, SECS).await?;
        site.release_instance(&instance).await?;
        site.reaches(&host, "Ready", SECS).await?;
        ensure!(site.instance_addresses().await?.is_empty(), "an address was lost");
        let steps = site.history(&host).await?;
        ensure!(steps.windows(2).all(|pair| pair[0].to == pair[1].from), "the history has a gap: {steps:#?}");
        Ok(())
    })
    .await
    .context("on PostgreSQL")
}

//! The real processes are killed at any moment while tenants and monitors write. Nothing that was acknowledged is lost,
//! no address is announced for a host that does not hold it, and in the end all hosts are free. `tests/soak` runs it long.

use std::{collections::BTreeSet, env, time::Duration};

use anyhow::{Context as _, Result, ensure};
use proto::{
    forge::{HealthReportEntry, InsertMachineHealthReportRequest, Instance, TenantState, forge_client::ForgeClient},
    health::HealthReport,
};
use testbed::{
    HostPlan, SECS, Site, SitePlan, on_site,
    real::{Part, Postgres, require},
};
use tokio::{task::JoinSet, time::sleep};
use tonic::transport::Channel;

const MONITOR: &str = "soak";
/// On PostgreSQL, a controller moves no host for this long after its start.
const FENCING_DELAY: Duration = Duration::from_secs(5);

/// What the tenant of a host has been told, and what it may have caused without hearing of it.
#[derive(Default)]
struct Tenant {
    instance: Option<Instance>,
    may_have_released: bool,
    has_released: bool,
    instances: usize,
}

impl Tenant {
    /// Allocates the host, moves the instance to the other prefix, and releases it. Calls fail while that is too early.
    async fn act(&mut self, site: &Site, host: &HostPlan, prefixes: &[String]) -> Result<()> {
        let Some(known) = &self.instance else {
            let instance = match site.create_instance(host, &host.name, &prefixes[..1]).await {
                Ok(instance) => instance,
                // An earlier answer may have been lost.
                Err(_) => site.instance_on(host).await?,
            };
            *self = Self { instance: Some(instance), instances: self.instances + 1, ..Self::default() };
            return Ok(());
        };
        if site.tenant_state(known).await? != TenantState::Ready {
            return Ok(());
        }
        if version(known)? == 1 {
            self.instance = Some(site.update_instance(known, &prefixes[1..]).await?);
        } else {
            self.may_have_released = true;
            site.release_instance(known).await?;
            self.has_released = true;
        }
        Ok(())
    }

    async fn check(&mut self, site: &Site) -> Result<()> {
        let Some(known) = self.instance.take() else { return Ok(()) };
        self.instance = site.instance(&known).await?;
        let Some(found) = &self.instance else {
            ensure!(self.may_have_released, "an instance is lost: {known:?}");
            return Ok(());
        };
        ensure!(version(found)? >= version(&known)?, "an update is lost: {known:?}");
        let state = found.status.as_ref().and_then(|status| Some(status.tenant.as_ref()?.state()));
        let ends = matches!(state, Some(TenantState::Terminating | TenantState::Terminated));
        ensure!(ends || !self.has_released, "a release is lost: {found:?}");
        Ok(())
    }
}

fn version(instance: &Instance) -> Result<u64> {
    Ok(instance.config_version.parse::<proto::ConfigVersion>()?.number())
}

/// Writes reports with rising numbers until one fails, and returns the last that was acknowledged.
async fn monitor(mut client: ForgeClient<Channel>, host: HostPlan, mut number: u64) -> (HostPlan, u64) {
    loop {
        let report =
            HealthReport { source: MONITOR.into(), triggered_by: Some((number + 1).to_string()), ..Default::default() };
        let health_report_entry = Some(HealthReportEntry { report: Some(report), ..Default::default() });
        let request = InsertMachineHealthReportRequest { machine_id: Some((&host.id).into()), health_report_entry };
        if client.insert_machine_health_report(request).await.is_err() {
            return (host, number);
        }
        number += 1;
    }
}

async fn stored_number(site: &Site, host: &HostPlan) -> Result<u64> {
    let listed = site.tenant()?.list_machine_health_reports(proto::common::MachineId::from(&host.id)).await?;
    let mut reports = listed.into_inner().health_report_entries.into_iter().filter_map(|entry| entry.report);
    let number = reports.find(|report| report.source == MONITOR).and_then(|report| report.triggered_by);
    Ok(number.map_or(Ok(0), |number| number.parse())?)
}

/// Addresses of instances that DPUs announce, with the names of their hosts.
fn announced(site: &Site) -> Result<BTreeSet<(String, String)>> {
    let mut all = BTreeSet::new();
    for host in &site.plan.hosts {
        let routes = site.host_side(host.primary()?)?.announced;
        let addresses =
            routes.iter().filter_map(|route| route.strip_suffix("/32").filter(|address| address.starts_with("10.20.")));
        all.extend(addresses.map(|address| (address.to_owned(), host.name.clone())));
    }
    Ok(all)
}

/// What is announced before and after the list of addresses was read has to be on it. Instances are named as hosts are.
async fn check_addresses(site: &Site) -> Result<()> {
    let (before, held) = (announced(site)?, site.instance_addresses().await?);
    for (address, host) in before.intersection(&announced(site)?) {
        ensure!(
            held.iter().any(|held| (&held.address, &held.owner) == (address, host)),
            "{host} announces {address}: {held:?}"
        );
    }
    Ok(())
}

/// Everybody writes until the controller is killed, and an agent with it. Returns how many reports were acknowledged so far.
async fn round(site: &mut Site, tenants: &mut [Tenant], prefixes: &[String]) -> Result<u64> {
    let mut monitors = JoinSet::new();
    for host in &site.plan.hosts {
        monitors.spawn(monitor(site.tenant()?, host.clone(), stored_number(site, host).await?));
    }
    let acting = async {
        loop {
            for (tenant, host) in tenants.iter_mut().zip(&site.plan.hosts) {
                let _ = tenant.act(site, host, prefixes).await;
            }
            sleep(Duration::from_millis(100)).await;
        }
    };
    let _ = tokio::time::timeout(Duration::from_millis(fastrand::u64(100..2_000)), acting).await;
    site.controller.kill();
    fastrand::choice(site.agents.values_mut()).context("no agents")?.kill();
    let acknowledged = monitors.join_all().await;
    site.start_controller().await?;
    site.start_agents()?;
    for (host, number) in &acknowledged {
        let stored = stored_number(site, host).await?;
        ensure!(
            (*number..=number + 1).contains(&stored),
            "{}: report {number} was acknowledged, {stored} is stored",
            host.name
        );
    }
    for tenant in tenants {
        tenant.check(site).await?;
    }
    check_addresses(site).await?;
    Ok(acknowledged.iter().map(|(_, number)| number).sum())
}

async fn soak(name: &str, database: Option<String>) -> Result<()> {
    let kills = env::var("SOAK_KILLS").map_or(Ok(5), |kills| kills.parse())?;
    let seed = env::var("SOAK_SEED").map_or(Ok(1), |seed| seed.parse())?;
    println!("SOAK_SEED={seed}");
    fastrand::seed(seed);
    // A boot whose report is lost with the controller has to be repeated.
    on_site(SitePlan { database, recovery_secs: Some(15), ..SitePlan::new(3, 1) }, async |site| {
        site.ready_host().await?;
        let vpc = site.create_vpc("blue", &["10.20.0.0/24", "10.20.1.0/24"]).await?;
        let prefixes: Vec<String> = vpc.prefixes.into_iter().map(|prefix| prefix.id).collect();
        let (mut tenants, mut reports) = (<[Tenant; 3]>::default(), 0);
        for kill in 1..=kills {
            if site.plan.database.is_some() && kill % 4 == 0 {
                sleep(FENCING_DELAY).await;
            }
            reports = round(site, &mut tenants, &prefixes).await.with_context(|| format!("at kill {kill}"))?;
        }
        for host in &site.plan.hosts {
            if let Ok(instance) = site.instance_on(host).await {
                // It may have ended just now. If it has not, it stays, and that is found below.
                let _ = site.release_instance(&instance).await;
            }
        }
        testbed::until("all addresses to be free", 2.0 * SECS, async || Ok(site.instance_addresses().await?.is_empty().then_some(()))).await?;
        for host in &site.plan.hosts {
            site.reaches(host, "Ready", SECS).await?;
        }
        check_addresses(site).await?;
        let instances: usize = tenants.iter().map(|tenant| tenant.instances).sum();
        println!("{name}: {kills} kills of the controller and an agent, {instances} instances, {reports} reports, nothing lost");
        ensure!(instances > kills / 50 && reports > 0, "there was too little load");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn kills_lose_nothing_on_sqlite() -> Result<()> {
    soak("SQLite", None).await
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn needs_postgres_kills_lose_nothing() -> Result<()> {
    require(&[Part::Postgres]);
    let server = Postgres::start();
    soak("PostgreSQL", Some(server.new_database())).await
}

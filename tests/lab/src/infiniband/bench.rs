//! How soon a change is confirmed on a fabric of 1,024 ports, and how many reloads 128 instances cause.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use proto::{
    forge::{self, SyncState, forge_client::ForgeClient},
    site::{ListInstancesRequest, site_client::SiteClient},
};
use serde_json::{Value, json};

use super::site::Site;

const HOSTS: usize = 128;
const MOVES: usize = 9;

fn all_ports(partition: &Value) -> Value {
    json!({ "all_ports_partition_id": partition["id"] })
}

async fn instances(site: &Site) -> Result<Vec<forge::Instance>> {
    let request = ListInstancesRequest { page_size: 1_000, ..Default::default() };
    Ok(SiteClient::new(site.channel.clone()).list_instances(request).await?.into_inner().instances)
}

fn is_synced(instance: &forge::Instance) -> bool {
    instance
        .status
        .as_ref()
        .and_then(|status| status.infiniband.as_ref())
        .is_some_and(|ports| ports.configs_synced() == SyncState::Synced)
}

async fn change(site: &Site, instance: &forge::Instance, partition: &Value) -> Result<()> {
    let config = forge::InstanceConfig {
        infiniband: serde_json::from_value(all_ports(partition))?,
        ..instance.config.clone().unwrap_or_default()
    };
    let request = forge::InstanceConfigUpdateRequest {
        instance_id: instance.id.clone(),
        config: Some(config),
        ..Default::default()
    };
    ForgeClient::new(site.channel.clone()).update_instance_config(request).await?;
    Ok(())
}

pub(super) async fn measure() -> Result<()> {
    let site = Site::start(HOSTS, "").await?;
    let partitions = [site.json("ib create a --tenant acme")?, site.json("ib create b --tenant acme")?];
    let mut forge = ForgeClient::new(site.channel.clone());
    // The site gives its first two hosts away itself.
    let seeded = testbed::until("the site's own instances", 300.0, async || {
        Ok(Some(instances(&site).await?).filter(|all| all.len() == 2))
    })
    .await?;
    let config = seeded.first().and_then(|instance| instance.config.clone()).context("an instance has no config")?;
    let config = forge::InstanceConfig { infiniband: serde_json::from_value(all_ports(&partitions[0]))?, ..config };
    let request = |number| forge::InstanceAllocationRequest {
        machine_id: Some((&testbed::host_id(number)).into()),
        config: Some(config.clone()),
        allow_unhealthy_machine: true,
        ..Default::default()
    };
    let batch = forge::BatchInstanceAllocationRequest { instance_requests: (3..=HOSTS).map(request).collect() };
    let reloads = || site.agent.log().matches("reads its partitions again").count();
    let before = reloads();
    testbed::until("all hosts to be free", 300.0, async || Ok(Some(forge.allocate_instances(batch.clone()).await?)))
        .await?;
    let began = Instant::now();
    for instance in &seeded {
        change(&site, instance, &partitions[0]).await?;
    }
    let confirmed = async || {
        tokio::time::sleep(Duration::from_secs(1)).await;
        Ok(Some(instances(&site).await?).filter(|all| all.iter().all(is_synced)))
    };
    let all = testbed::until("all instances to be confirmed", 600.0, confirmed).await?;
    println!(
        "{HOSTS} instances at once: {} reloads, all ports confirmed after {:.0} s",
        reloads() - before,
        began.elapsed().as_secs_f64()
    );
    // Hosts that are being set up would share the processors.
    let settled = async || {
        tokio::time::sleep(Duration::from_secs(5)).await;
        let busy = site.dev.must("instance list")?.matches(" provisioning").count();
        anyhow::ensure!(busy <= HOSTS / 20, "{busy} instances are provisioning");
        Ok(Some(()))
    };
    testbed::until("the hosts to settle", 400.0, settled).await?;
    let mut times = Vec::new();
    for instance in all.iter().take(MOVES) {
        change(&site, instance, &partitions[1]).await?;
        let (began, request) =
            (Instant::now(), forge::InstancesByIdsRequest { instance_ids: Vec::from_iter(instance.id.clone()) });
        let look = async || {
            Ok(forge
                .find_instances_by_ids(request.clone())
                .await?
                .get_ref()
                .instances
                .iter()
                .any(is_synced)
                .then_some(()))
        };
        testbed::until("a move to be confirmed", 120.0, look).await?;
        times.push(began.elapsed().as_secs_f64());
    }
    times.sort_by(f64::total_cmp);
    println!(
        "from a move's commit to its confirmation: median {:.1} s, longest {:.1} s of {MOVES}",
        times[MOVES / 2],
        times[MOVES - 1]
    );
    Ok(())
}
